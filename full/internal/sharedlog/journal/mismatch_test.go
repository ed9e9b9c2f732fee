package journal

import (
	"strings"
	"testing"
	"time"
)

func TestDecodingErrorNamesField(t *testing.T) {
	type Stamp struct {
		At *time.Time `json:"at"`
	}
	type item struct {
		Stamp
		ID    uint64 `json:"id,string"`
		Name  string `json:"name"`
		Price int    `json:"price"`
		Parts []item `json:"parts"`
		Size  [1]int `json:"size"`
	}
	type state struct {
		Items  map[string]*item `json:"items"`
		Counts map[int]int      `json:"counts"`
	}
	for _, c := range []struct{ stored, want string }{
		{`{"items":{"k":{"id":"1","price":"x"}}}`, `field "items.*.price" is a JSON string`},
		{`{"items":{"name":{"price":"x"}}}`, `field "items.*.price" is a JSON string`},
		{`{"items":{"a.name":{"price":"x"}}}`, `field "items.*.price" is a JSON string`},
		{`{"items":{"k":{"PRICE":"x"}}}`, `field "items.*.PRICE" is a JSON string`},
		{`{"ITEMS":{"k":{"price":"x"}}}`, `field "ITEMS.*.price" is a JSON string`},
		{`{"items":{"k":{"parts":[{},{"name":1}]}}}`, `field "items.*.parts.*.name" is a JSON number`},
		{`{"items":{"k":{"parts":{"name":1}}}}`, `field "items.*.parts" is a JSON object`},
		{`{"items":{"a":null,"k":[1]}}`, `field "items.*" is a JSON array`},
		{`{"items":{"k":{"gone":1,"size":[1,"x"],"name":1}}}`, `field "items.*.name" is a JSON number`},
		{`{"items":{"k":{"at":1}}}`, `field "items.*.at"`},
		{`{"items":{"k":{"at":"today"}}}`, `field "items.*.at"`},
		{`{"items":{"k":{"id":1}}}`,
			`field "items.*.id" is 1, which does not fit the type uint64 with the option "string"`},
		{`{"counts":{"x":1}}`, `field "counts" `},
		{`[]`, `a JSON array does not fit the type journal.state`},
	} {
		_, err := decodeExactly([]byte(c.stored), stateKind, new(state))
		if err == nil || !strings.HasPrefix(err.Error(), c.want) {
			t.Errorf("decodeExactly(%s) = %v, want an error that starts with %s", c.stored, err, c.want)
		}
	}
}
