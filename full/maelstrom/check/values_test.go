package check

import (
	"testing"
	"time"

	"dongne/full/maelstrom/edn"
)

func TestCanonical(t *testing.T) {
	for _, c := range []struct {
		a, b  string
		equal bool
	}{
		{"1", "1", true},
		{"1", "1.0", false},
		{"1.0", "1e0", true},
		{"10", "1e1", false},
		{"-0", "0", true},
		{"1", `"1"`, false},
		{"18446744073709551616", "18446744073709551617", false},
		{`"a"`, `"\u0061"`, true},
		{`"a"`, `"b"`, false},
		{"null", "false", false},
		{`"null"`, "null", false},
		{`{"a":1,"b":[2]}`, ` {"b": [2], "a": 1}`, true},
		{`{"a":1}`, `{"a":2}`, false},
		{`{"a":{"b":1}}`, `{"a":{},"b":1}`, false},
		{"[1,2]", "[1, 2]", true},
		{"[1,2]", "[2,1]", false},
		{"[[1],2]", "[[1,2]]", false},
		{`["a","b"]`, `["a,b"]`, false},
	} {
		if got := edn.Canonical([]byte(c.a)) == edn.Canonical([]byte(c.b)); got != c.equal {
			t.Errorf("%s equals %s: %v, want %v", c.a, c.b, got, c.equal)
		}
	}
}

// An interner distinguishes the same values as edn.Canonical, including on its fast path for small
// integers.
func TestInternerNumbersDistinctValues(t *testing.T) {
	var x interner
	for i, value := range []string{"0", "7", "1048575", "1048576", "-1", "1.0", `"7"`, "[]"} {
		if n, isNew := x.intern([]byte(value)); n != i || !isNew {
			t.Errorf("intern(%s) = %d, %v, want %d, true", value, n, isNew, i)
		}
	}
	for value, want := range map[string]int{
		"0": 0, "-0": 0, "7": 1, "1048575": 2, "1048576": 3, "1e0": 5, `"\u0037"`: 6, "[ ]": 7,
	} {
		if n, isNew := x.intern([]byte(value)); n != want || isNew {
			t.Errorf("intern(%s) = %d, %v, want %d, false", value, n, isNew, want)
		}
	}
}

func TestCompareValues(t *testing.T) {
	ascending := []string{"null", "-5", "1", "1.5", "2", "9223372036854775808", "9223372036854775809"}
	for i, a := range ascending {
		for j, b := range ascending {
			x, _ := edn.Decode([]byte(a))
			y, _ := edn.Decode([]byte(b))
			want := max(-1, min(1, i-j))
			if order, ok := compareValues(x, y); !ok || order != want {
				t.Errorf("compareValues(%s, %s) = %d, %v, want %d, true", a, b, order, ok, want)
			}
		}
	}
	for _, c := range [][2]string{
		{"1", `"1"`}, {"true", "1"}, {"{}", "{}"}, {"[]", "{}"}, {"[1]", `["a"]`}, {`"a"`, "[]"},
	} {
		x, _ := edn.Decode([]byte(c[0]))
		y, _ := edn.Decode([]byte(c[1]))
		if order, ok := compareValues(x, y); ok {
			t.Errorf("compareValues(%s, %s) = %d, true, want false", c[0], c[1], order)
		}
	}
}

func TestSeconds(t *testing.T) {
	for duration, want := range map[time.Duration]string{
		3845 * time.Millisecond: "3.845 s", 20*time.Second + 400*time.Microsecond: "20 s",
		-3 * time.Millisecond: "-0.003 s",
	} {
		if got := seconds(duration); got != want {
			t.Errorf("seconds(%d) = %q, want %q", duration, got, want)
		}
	}
}
