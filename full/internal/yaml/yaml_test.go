package yaml

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// validDocuments are documents and their values in JSON.
var validDocuments = []struct{ text, json string }{
	// These cases cover empty documents, comments, quotes and keys.
	{"", `null`},
	{"\ufeff# comment\n---\r\na: 1 # comment\r\nb:\r\n", `{"a":1,"b":null}`},
	{`"b c": "x: \"y\" # z"` + "\n'200': 'it''s'", `{"b c":"x: \"y\" # z","200":"it's"}`},
	{"/m:batch: {}\n/a/{b}: http://h:80/x#y", `{"/m:batch":{},"/a/{b}":"http://h:80/x#y"}`},
	// These cases cover block and flow collections.
	{"a:\n- 1.5\n- b: null\n  c: true\n-\n  d: '1'\n- - e",
		`{"a":[1.5,{"b":null,"c":true},{"d":"1"},["e"]]}`},
	{"a: [/x/{y}, {b: -2e3, \"c\":[1], d: x[0] y},]",
		`{"a":["/x/{y}",{"b":-2000,"c":[1],"d":"x[0] y"}]}`},
	{"a: [ # comment\n  1,\n  {b:\n    2}\n]\nc: 3", `{"a":[1,{"b":2}],"c":3}`},
	// These cases cover scalars of several lines.
	{"a: |\n  b\n\n    c: 'd\n  # e\n\n# f\ng: |-\n h", `{"a":"b\n\n  c: 'd\n# e\n","g":"h"}`},
	{"a: >+\n  b\n  c\n\n  d\n   e\n  f\n\n", `{"a":"b c\nd\n e\nf\n\n"}`},
	{"a: b\n  c\n\n  d\ne:\n  f\n  g", `{"a":"b c\nd","e":"f g"}`},
	{"a: 'b\n  c: d'\ne: \"f\\\n  g\n\n  h\"", `{"a":"b c: d","e":"fg\nh"}`},
	// These cases cover anchors, aliases and merge keys.
	{"a: &x\n  b: &y 2026-12-22\nc: *x\nd: [*y, &z 1, *z]",
		`{"a":{"b":"2026-12-22"},"c":{"b":"2026-12-22"},"d":["2026-12-22",1,1]}`},
	{"- &a {b: 1, c: 1}\n- &d {c: 2, e: 2}\n- b: 3\n  <<: [*a, *d]\n- {<<: *d, '<<x': 1}\n- '<<': 1",
		`[{"b":1,"c":1},{"c":2,"e":2},{"b":3,"c":1,"e":2},{"c":2,"e":2,"<<x":1},{"<<":1}]`},
	// This case covers explicit indentation indicators.
	{"a: |2\n    b \n  c\nd: >1-\n  e\nf: |\n \tg\n   \n",
		`{"a":"  b \nc\n","d":" e","f":"\tg\n  \n"}`},
	// These cases cover directives, document markers, line endings and plain JSON.
	{"%YAML 1.2\n--- # c\na:\t1 \n\t\n...\n---\n", `{"a":1}`},
	{"a: 1\rb: 2\r", `{"a":1,"b":2}`},
	{"{\n\t\"a\" : [1,{\"b\":\"\\ud83d\\ude00\\/\"}],\n\"c\":{}}", `{"a":[1,{"b":"😀/"}],"c":{}}`},
	// These cases cover scalar types, tags, escapes and explicit keys.
	{`[~, True, FALSE, 0x1F, 0o17, 010, +1., -.5, 0, 1e3, 1.2.3, ., -e1, yes]`,
		`[null,true,false,31,15,10,1,-0.5,0,1000,"1.2.3",".","-e1","yes"]`},
	{`[!!str 1, !!float "2", "\x41\_\e\ ", token: [], {a: , b: 1}]`,
		`["1",2,"A\u00a0\u001b ",{"token":[]},{"a":null,"b":1}]`},
	{"? a\n: b: 1\n  c: 2\n? d\ne: 3", `{"a":{"b":1,"c":2},"d":null,"e":3}`},
}

func TestValidDocumentsHaveExpectedValues(t *testing.T) {
	for _, tt := range validDocuments {
		var want any
		if err := json.Unmarshal([]byte(tt.json), &want); err != nil {
			t.Fatal(err)
		}
		root, _ := Parse([]byte(tt.text))
		got, err := root.Value()
		if diff := cmp.Diff(want, got); diff != "" || err != nil {
			t.Errorf("%q: %v (-want +got):\n%s", tt.text, err, diff)
		}
	}
}

// An error names its line, and leaves the entries around it readable.
func TestErrorAffectsOnlyItsEntry(t *testing.T) {
	for _, bad := range []string{
		"a: *x", "a: &x [*x]", "a: *b* c", "a: !x 1", "a: |0", "a: > b", "<<: 1", "a: \xff", "a: \x00",
		`a: "\ud83d"`, "a: @b", "a: b: c", "a: - b", `a: "b" c`, `a: "\q"`,
		"a: 'b", `a: "b`, "a: [1, 2", "a: [,]", "a: {b: 1", "a: {b}", "a: {b: 1, b: 2}",
		"a: .inf", "a:\n  " + strings.Repeat("- ", 1000),
		"a: " + strings.Repeat("[", 1000),
		"a: 1\na: 2", "a: 1\n b: 2", "a: 1\n\tb",
		"a:\n\tb", "a:\n \tb: 1", "a: 1\nb", "a:\nb", "a: 1\n- b", "a: |\n  b\n c",
		"a:\n   b: 1\n  c: 2", "a:\n  - b\n  c: 1",
	} {
		root, _ := Parse([]byte("first: 1\n" + bad + "\nlast: 2\n"))
		_, err := root.Value()
		// The error is on the last line of the bad entry, which starts on line 2.
		want := fmt.Sprintf("line %d: ", 2+strings.Count(bad, "\n"))
		if err == nil || !strings.HasPrefix(err.Error(), want) || root.Get("last").Text() != "2" {
			t.Errorf("%q: error %v, last entry %v; want %s", bad, err, root.Get("last"), want)
		}
	}
}

func TestNodesAreReadableDespiteErrors(t *testing.T) {
	root, err := Parse([]byte("a:\n  b: Sell: things\n  c:\n  - d\n"))
	got := fmt.Sprintln(err != nil, root.Get("a", "b").Text(), root.Get("a", "c").Line,
		root.Get("a", "c").Children()[0].Line, root.Get("x", "y").Children())
	if want := "true Sell: things 3 4 []\n"; got != want {
		t.Errorf("error, text, line numbers and missing children = %q, want %q", got, want)
	}
}

func TestSecondDocumentIsRejected(t *testing.T) {
	_, err := Parse([]byte("a: 1\n---\nb: 2\n"))
	if err == nil || !strings.HasPrefix(err.Error(), "line 3: a second document") {
		t.Errorf("Parse returned %v, want an error about a second document on line 3", err)
	}
}

func TestAliasLimits(t *testing.T) {
	// Each list item has aliases to the previous item, so either the size or the depth grows with
	// every line. The anchors are named a, aa, aaa and so on.
	for name, value := range map[string]string{"size": "[*a, *a, *a]", "depth": "[[[[[*a]]]]]"} {
		text := "- &a [x]\n"
		for i := range 50 {
			previous := strings.ReplaceAll(value, "*a", "*a"+strings.Repeat("a", i))
			text += fmt.Sprintf("- &aa%s %s\n", strings.Repeat("a", i), previous)
		}
		if _, err := Parse([]byte(text)); err == nil || !strings.Contains(err.Error(), "aliases expand") {
			t.Errorf("%s: Parse returned %v, want an error about the alias limits", name, err)
		}
	}
}

func TestWriteYAMLAndJSON(t *testing.T) {
	const source = `{z: 3.1.0, "200": [a, {b: "1", c: [no]}, [], 12345678901234567890], d: "e\n f\n", g: "h: i"}`
	const wantYAML = `z: 3.1.0
"200":
  - a
  - b: "1"
    c:
      - "no"
  - []
  - 12345678901234567890
d: |
  e
   f
g: "h: i"
`
	const wantJSON = `{"z":"3.1.0","200":["a",{"b":"1","c":["no"]},[],12345678901234567890],` +
		`"d":"e\n f\n","g":"h: i"}`
	root, _ := Parse([]byte(source))
	if diff := cmp.Diff(wantYAML+wantJSON, string(root.YAML())+string(root.JSON())); diff != "" {
		t.Errorf("mismatch (-want +got):\n%s", diff)
	}
}

// Any document that Parse accepts must be written as valid JSON, and as YAML that has the same
// value.
func FuzzRoundTrip(f *testing.F) {
	for _, tt := range validDocuments {
		f.Add([]byte(tt.text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		root, err := Parse(text)
		if err != nil {
			return
		}
		again, err := Parse(root.YAML())
		if err != nil || !json.Valid(root.JSON()) || string(again.JSON()) != string(root.JSON()) {
			t.Errorf("%s was written as\n%s\nand read as %s, %v", root.JSON(), root.YAML(), again.JSON(), err)
		}
	})
}
