package yaml

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// valid maps documents to their values in JSON.
var valid = map[string]string{
	"": `null`,
	"\ufeff# comment\n---\r\na: 1 # comment\r\nb:\r\n":    `{"a":1,"b":null}`,
	`"b c": "x: \"y\" # z"` + "\n'200': 'it''s'":          `{"b c":"x: \"y\" # z","200":"it's"}`,
	"/m:batch: {}\n/a/{b}: http://h:80/x#y":               `{"/m:batch":{},"/a/{b}":"http://h:80/x#y"}`,
	"a:\n- 1.5\n- b: null\n  c: true\n-\n  d: '1'\n- - e": `{"a":[1.5,{"b":null,"c":true},{"d":"1"},["e"]]}`,
	"a: [/x/{y}, {b: -2e3, \"c\":[1], d: x[0] y},]":       `{"a":["/x/{y}",{"b":-2000,"c":[1],"d":"x[0] y"}]}`,
	"a: [ # comment\n  1,\n  {b:\n    2}\n]\nc: 3":        `{"a":[1,{"b":2}],"c":3}`,
	"a: |\n  b\n\n    c: 'd\n  # e\n\n# f\ng: |-\n h":     `{"a":"b\n\n  c: 'd\n# e\n","g":"h"}`,
	"a: >+\n  b\n  c\n\n  d\n   e\n  f\n\n":               `{"a":"b c\nd\n e\nf\n\n"}`,
	"a: b\n  c\n\n  d\ne:\n  f\n  g":                      `{"a":"b c\nd","e":"f g"}`,
	"a: 'b\n  c: d'\ne: \"f\\\n  g\n\n  h\"":              `{"a":"b c: d","e":"fg\nh"}`,
	"a: &x\n  b: &y 2026-12-22":                           `{"a":{"b":"2026-12-22"}}`,
}

func TestValues(t *testing.T) {
	for text, wantJSON := range valid {
		var want any
		if err := json.Unmarshal([]byte(wantJSON), &want); err != nil {
			t.Fatal(err)
		}
		root, _ := Parse([]byte(text))
		got, err := root.Value()
		if diff := cmp.Diff(want, got); diff != "" || err != nil {
			t.Errorf("%q: %v (-want +got):\n%s", text, err, diff)
		}
	}
}

// An error names its line, and leaves the entries around it readable.
func TestErrors(t *testing.T) {
	for _, bad := range []string{
		"a: *x", "a: !!str 1", "a: |2", "a: @b", "a: b: c", "a: - b", `a: "b" c`, `a: "\q"`,
		"a: 'b", `a: "b`, "a: [1, 2", "a: [1 2: 3]", "a: [,]", "a: {b: 1", "a: {b}", "a: {b: 1, b: 2}",
		"a: 0x10", "a: True", "a: ~", "a: .5", "a: 010", "a: 1e999", "a: " + strings.Repeat("[", 1000),
		"a: 1\na: 2", "a: 1\n b: 2", "a: 1\n\tb", "a: 1\nb", "a:\nb", "a: 1\n- b", "a: |\n  b\n c",
		"a:\n   b: 1\n  c: 2", "a:\n  - b\n  c: 1",
	} {
		root, _ := Parse([]byte("first: 1\n" + bad + "\nlast: 2\n"))
		_, err := root.Value()
		want := fmt.Sprintf("line %d: ", 2+strings.Count(bad, "\n"))
		if err == nil || !strings.HasPrefix(err.Error(), want) || root.Get("last").Text() != "2" {
			t.Errorf("%q: error %v, last entry %v; want %s", bad, err, root.Get("last"), want)
		}
	}
}

func TestNodes(t *testing.T) {
	root, err := Parse([]byte("a:\n  b: Sell: things\n  c:\n  - d\n"))
	got := fmt.Sprintln(err != nil, root.Get("a", "b").Text(), root.Get("a", "c").Line,
		root.Get("a", "c").Children()[0].Line, root.Get("x", "y").Children())
	if want := "true Sell: things 3 4 []\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	for line, want := range map[string]string{
		"  /a:b: c": "2 /a:b true", "a:": "0 a true", "- a: b": "0  false", `"a": b`: "0  false",
	} {
		if got := fmt.Sprintln(Key(line)); got != want+"\n" {
			t.Errorf("Key(%q) = %s, want %s", line, got, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	for text := range valid {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		root, err := Parse(text)
		if _, valueErr := root.Value(); err != nil && valueErr == nil {
			t.Errorf("Value misses the error %v", err)
		}
	})
}
