package paycheck

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestDifference(t *testing.T) {
	long := strings.Repeat("역", 500)
	for _, c := range []struct{ a, b, want string }{
		{`{"a":1,"b":[2]}`, `{"b": [2], "a": 1}`, ""},
		{`{"z":1,"a":1}`, `{"z":2,"a":2}`, "z is 1 on n1, but 2 on n2"},
		{`{"a":[{"b":1},{"b":2}]}`, `{"a":[{"b":1},{"b":3}]}`, "a[1].b is 2 on n1, but 3 on n2"},
		{`{"a":[1]}`, `{"a":[1,"x"]}`, `a[1] is missing on n1, but "x" on n2`},
		{`{}`, `{"a":null}`, "a is missing on n1, but null on n2"},
		{`{"a":{}}`, `{"a":[]}`, "a is {} on n1, but [] on n2"},
		// These two numbers are equal as float64 values.
		{`{"a":9007199254740993}`, `{"a":9007199254740992}`,
			"a is 9007199254740993 on n1, but 9007199254740992 on n2"},
		// A long value is cut after 100 characters, including its opening quote.
		{`{"a":"` + long + `"}`, `{"a":""}`, `a is "` + strings.Repeat("역", 99) + `… on n1, but "" on n2`},
		{`{broken`, `{}`, `the value is "{broken" on n1, but {} on n2`},
		{``, `1`, `the value is "" on n1, but 1 on n2`},
	} {
		got := Difference(json.RawMessage(c.a), json.RawMessage(c.b), "on n1", "on n2")
		if got != c.want {
			t.Errorf("Difference(%.40s, %.40s) = %q, want %q", c.a, c.b, got, c.want)
		}
	}
}
