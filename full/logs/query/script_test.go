package query

import (
	"testing"
	"unicode"
)

// Every build must accept the same scripts, or it could not read another build's deletions.
func TestStorableScripts(t *testing.T) {
	isAccepted := func(pattern string) bool {
		q, err := Parse(`a NOT ~"` + pattern + `"`)
		return err == nil && q.Root.CheckStorable() == nil
	}
	for pattern, want := range map[string]bool{
		`\p{Han}\pL`:          true,
		`\p{Cc}\p{Zs}\p{Any}`: true,
		`\\p{Garay}`:          true,
		`\p{old italic}`:      false,
		`\p{Garay}`:           false,
		`a[\P{^garay}]`:       false,
	} {
		if got := isAccepted(pattern); got != want {
			t.Errorf("%s is accepted: %t, want %t", pattern, got, want)
		}
	}
	accepted := 0
	for name := range unicode.Scripts {
		if isAccepted(`\p{` + name + `}`) {
			accepted++
		}
	}
	if want := 117; accepted != want { // all that Go 1.26 can parse
		t.Errorf("%d scripts are accepted, want %d", accepted, want)
	}
}
