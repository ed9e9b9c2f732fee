package serve

import (
	"strings"
	"testing"
)

func TestLongListsAreNotDecoded(t *testing.T) {
	list := func(key, item string, n int) string {
		return `{"` + key + `":[` + strings.Repeat(item+",", n-1) + item + "]}"
	}
	for text, valid := range map[string]bool{
		list("Items", "{}", maxJSONListObjects):     true,
		list("Items", "{}", maxJSONListObjects+1):   false,
		list("Items", "null", maxJSONListObjects+1): false,
		list("Items", list("Legs", "{}", 16), 1000): true,
		list("Items", list("Legs", "{}", 200), 200): false,
		list("Points", "[1]", maxJSONListObjects+1): true,
	} {
		var body struct {
			Items  []struct{ Legs []*struct{} }
			Points [][]int
		}
		err := Unmarshal([]byte(text), &body)
		if (err == nil) != valid || (!valid && body.Items != nil) {
			t.Errorf("Unmarshal(%.30s…) = %v with %d items, want valid = %v",
				text, err, len(body.Items), valid)
		}
	}
}
