package serve

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

type attachment struct {
	URL  string `json:"url"`
	Size int64  `json:"size"`
}

type base struct {
	Kind string `json:"kind"`
}

type message struct {
	base
	Text   string            `json:"text"`
	Attach []attachment      `json:"attachments,omitempty"`
	Labels map[string]string `json:"labels"`
	ByName map[string]attachment
	At     *time.Time             `json:"at"`
	Raw    json.RawMessage        `json:"raw"`
	Count  uint8                  `json:"count"`
	Any    any                    `json:"any"`
	Times  map[string][]time.Time `json:"times"`
	Levels []struct {
		At level    `json:"at"`
		X  []*level `json:"x"`
	} `json:"levels"`
	Hidden  string `json:"-"`
	private string //lint:ignore U1000 encoding/json must not see it
}

// level has its own UnmarshalJSON, which rejects numbers over 9.
type level int

func (l *level) UnmarshalJSON(text []byte) error {
	var n int
	if json.Unmarshal(text, &n) != nil {
		return errors.New("want a number")
	}
	if n > 9 {
		return fmt.Errorf("%d is over 9", n)
	}
	*l = level(n)
	return nil
}

func TestDecode(t *testing.T) {
	deep := strings.Repeat("[", maxJSONDepth+1) + strings.Repeat("]", maxJSONDepth+1)
	// Each row has a body, the expected problem code ("" if the body is valid), and a part of the
	// problem's detail.
	for _, tt := range []struct{ body, code, detail string }{
		{`{"text":"a"}`, "", ""},
		{" \n{ \"text\" : \"a\" , \"kind\" : \"k\" }\t", "", ""},
		{`{"text":"\ud83d\ude00\u00e9\\ud800\"","attachments":[{"url":"u","size":1},{"size":2}],"ByName":{"a":{"size":1},"b":{}}}`, "", ""},
		{`{"labels":{"text":"x","TEXT":"y"},"raw":{"x":[1,{"y":null}]},"any":{"b":[true,-1.5e3]},"at":"2026-01-02T03:04:05Z"}`, "", ""},
		{`{"attachments":[],"labels":{},"at":null}`, "", ""},
		{"", "json-empty", "empty"},
		{" \n", "json-empty", "empty"},
		{"null", "json-type", "null"},
		{"{", "json-syntax", "byte 0"},
		{`{"text":}`, "json-syntax", "byte 8"},
		{`{"text":"a"} {}`, "json-syntax", "byte 13"},
		{`{"text":"a"},`, "json-syntax", "byte 12"},
		{"{\"text\":\"a\xff\"}", "json-encoding", "byte 10"},
		{"{\"text\":\"\u00e9\xc3\"}", "json-encoding", "byte 11"},
		{`{"text":"\ud800"}`, "json-encoding", "byte 9"},
		{`{"text":"\udc00\ud800"}`, "json-encoding", "byte 9"},
		{`{"text":"\ud800x"}`, "json-encoding", "byte 9"},
		{`{"text":"\ud800\u0041"}`, "json-encoding", "byte 9"},
		{`{"\ud800":1}`, "json-encoding", "byte 2"},
		{`{"text":"a","text":"b"}`, "json-duplicate", `"text"`},
		{`{"text":"a","te\u0078t":"b"}`, "json-duplicate", `"text"`},
		{`{"attachments":[{},{"url":"a","url":"a"}]}`, "json-duplicate", `"attachments[1].url"`},
		{`{"any":{"a":[{"b":1,"b":2}]}}`, "json-duplicate", `"any.a[0].b"`},
		{`{"raw":{"a":1,"a":2}}`, "json-duplicate", `"raw.a"`},
		{`{"labels":{"a":"1","a":"2"}}`, "json-duplicate", `"labels.a"`},
		{`{"Text":"a"}`, "json-unknown-field", `"Text"`},
		{`{"ByName":{"k":{"Size":1}}}`, "json-unknown-field", `"ByName.k.Size"`},
		{`{"Hidden":"a"}`, "json-unknown-field", `"Hidden"`},
		{`{"private":"a"}`, "json-unknown-field", `"private"`},
		{`{"base":{}}`, "json-unknown-field", `"base"`},
		{`{"attachments":[{"url":"a","x":1}]}`, "json-unknown-field", `"attachments[0].x"`},
		{`{"text":1}`, "json-type", `"text": want a string, got number`},
		{`{"count":256}`, "json-type", `"count"`},
		{`{"count":-1}`, "json-type", `"count"`},
		{`{"count":1.5}`, "json-type", `"count"`},
		{`{"attachments":{}}`, "json-type", `"attachments": want an array, got object`},
		{`{"attachments":[{"size":1},{"size":"1"}]}`, "json-type",
			`"attachments[1].size": want an integer in range, got string`},
		{`{"ByName":{"k":{"size":true}}}`, "json-type", `"ByName.k.size"`},
		{`[]`, "json-type", "the body: want an object, got array"},
		{`"text"`, "json-type", "the body: want an object, got string"},
		{`{"at":"yesterday"}`, "json-value", `"at": `},
		{`{"times":{"a":["2026-01-02T03:04:05Z","yesterday"]}}`, "json-value", `"times.a[1]": `},
		{`{"levels":[{"at":1},{"at":10,"x":[2,11]}]}`, "json-value", `"levels[1].at": 10 is over 9`},
		{`{"levels":[{"at":1,"x":[{"deep":[]},11]}]}`, "json-value", `"levels[0].x[0]": want a number`},
		{`{"levels":[{"at":1,"x":[2,11]}]}`, "json-value", `"levels[0].x[1]": 11 is over 9`},
		{`{"any":` + deep + `}`, "json-depth", "64"},
		{strings.Repeat("[", 10_000) + strings.Repeat("]", 10_000), "json-depth", "64"},
	} {
		var m message
		err := Unmarshal([]byte(tt.body), &m)
		var e *Error
		switch {
		case tt.code == "" && err != nil:
			t.Errorf("Unmarshal(%.60s) = %v, want nil", tt.body, err)
		case tt.code == "":
			var want message
			if err := json.Unmarshal([]byte(tt.body), &want); err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(want, m, cmp.AllowUnexported(message{}, base{})); diff != "" {
				t.Errorf("Unmarshal(%.60s) mismatch (-want +got):\n%s", tt.body, diff)
			}
		case !errors.As(err, &e) || e.Status() != 400 || e.Code() != tt.code ||
			!strings.Contains(e.detail, tt.detail):
			t.Errorf("Unmarshal(%.60s) = %v, want 400 %s with %q", tt.body, err, tt.code, tt.detail)
		}
	}
	mustPanic(t, "non-pointer", func() { Unmarshal([]byte("{}"), message{}) })
}

// The errors of encoding/json for these types depend on the Go version, but the problems must not.
func TestDecodeSpecialTypes(t *testing.T) {
	type body struct {
		At     time.Time               `json:"at"`
		Times  map[string][]*time.Time `json:"times"`
		Addr   *netip.Addr             `json:"addr"`
		Bytes  []byte                  `json:"bytes"`
		Number json.Number             `json:"number"`
		ID     uint64                  `json:"id,string"`
		Text   string                  `json:"text"`
	}
	check := func(text, code, detail string) {
		t.Helper()
		err := Unmarshal([]byte(text), new(body))
		if e, ok := errors.AsType[*Error](err); !ok || e.Code() != code || e.detail != detail {
			t.Errorf("Unmarshal(%s) = %v, want %s with %s", text, err, code, detail)
		}
	}
	const wantTime = `: want an RFC 3339 string, such as "2026-01-31T09:30:00Z"`
	for _, value := range []string{`1800000000`, `{}`, `[]`, `true`, `""`, `"2026-01-31"`, `"\"\n"`} {
		check(`{"at":`+value+`}`, "json-value", `"at"`+wantTime)
		check(`{"times":{"a":[null, `+value+`]}}`, "json-value", `"times.a[1]"`+wantTime)
	}
	for _, value := range []string{`1`, `{}`, `true`, `""`, `"x"`, `"-1"`, `"1.5"`} {
		check(`{"id": `+value+`}`, "json-value", `"id": want a string that contains an integer in range`)
	}
	check(`{"addr":1}`, "json-type", `"addr": want a string, got number`)
	check(`{"addr":{}}`, "json-type", `"addr": want a string, got object`)
	check(`{"bytes":1}`, "json-type", `"bytes": want a base64 string, got number`)
	check(`{"bytes":"x"}`, "json-value", `"bytes": the string is not valid base64`)
	check(`{"number":true}`, "json-type", `"number": want a number, got bool`)
	check(`{"number":"x"}`, "json-value", `"number": the string is not a valid number`)
	check(`{"id":"1","at":"2026-01-31T09:30:00\u005A","text":1}`,
		"json-type", `"text": want a string, got number`)
}

func TestDecodeTimeWithEscapes(t *testing.T) {
	const text = `["2026-01-31T18:30:00\u002B09:00","2026-01-31T09:30:00\u005A"]`
	want := time.Date(2026, 1, 31, 9, 30, 0, 0, time.UTC)
	data := []byte(text)
	var got []time.Time
	err := Unmarshal(data, &got)
	if err != nil || !cmp.Equal(got, []time.Time{want, want}) {
		t.Errorf("Unmarshal(%s) = %v, %v; want %v twice", text, got, err, want)
	}
	if string(data) != text {
		t.Errorf("Unmarshal changed its input to %s", data)
	}
}

func TestDecodeContentType(t *testing.T) {
	c := serveHandler(t, Service{Routes: routes{"POST /": func(w http.ResponseWriter, r *http.Request) error {
		var text string
		if err := Decode(r, &text); err != nil {
			return err
		}
		return JSON(w, 200, text)
	}}})
	const body = `"<&>"`
	c.Post("/", body).WantBody(body).
		WantHeader("Content-Type", "application/json").
		WantHeader("Cache-Control", "no-store")
	c.Post("/", body, "Content-Type", "application/json; charset=UTF-8", "Content-Encoding", "identity").Want(200)
	for _, kind := range []string{"", "text/plain", "application/json; charset=euc-kr", "application/json;;"} {
		c.Post("/", body, "Content-Type", kind).WantProblem(415, "content-type")
	}
	c.Post("/", body, "Content-Encoding", "gzip").WantProblem(415, "content-encoding")
}

// node is a random JSON value. An object stores its keys in a slice, so that the test can add a
// duplicate.
type node struct {
	text   string // the JSON of a scalar; empty for an array or object
	keys   []string
	values []*node
	array  bool
}

func (n *node) render(b *bytes.Buffer) {
	open, end := "{", "}"
	switch {
	case n.text != "":
		b.WriteString(n.text)
		return
	case n.array:
		open, end = "[", "]"
	}
	b.WriteString(open)
	for i, v := range n.values {
		if i > 0 {
			b.WriteString(" ,")
		}
		if !n.array {
			key, _ := json.Marshal(n.keys[i])
			fmt.Fprintf(b, "%s\n: ", key)
		}
		v.render(b)
	}
	b.WriteString(end)
}

// drawNode generates a value with at most the given depth. It appends each non-empty object that it
// generates to *objects. The kinds 0 and 1 are scalars, kind 2 is an array, and the other kinds are
// objects.
func drawNode(t *rapid.T, depth int, objects *[]*node) *node {
	kind := rapid.IntRange(0, 4).Draw(t, "kind")
	if depth == 0 || kind <= 1 {
		scalars := []string{
			"0", "-1.5e3", "true", "null", `""`, `"a\"]}\\"`, `"\ud83d\ude00{["`, `"동네"`, `"\u005c\u0022"`,
		}
		return &node{text: rapid.SampledFrom(scalars).Draw(t, "scalar")}
	}
	n := &node{array: kind == 2}
	for range rapid.IntRange(0, 4).Draw(t, "length") {
		n.values = append(n.values, drawNode(t, depth-1, objects))
	}
	if !n.array {
		key := rapid.StringMatching(`[a-c"\\{:é]{1,2}`)
		keys := rapid.SliceOfNDistinct(key, len(n.values), len(n.values), rapid.ID)
		n.keys = keys.Draw(t, "keys")
		if len(n.keys) > 0 {
			*objects = append(*objects, n)
		}
	}
	return n
}

// A value without duplicate keys decodes exactly as with encoding/json. After one key is duplicated
// at any depth, it is rejected.
func TestDecodeAgreesWithEncodingJSON(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var objects []*node
		root := &node{array: true, values: []*node{drawNode(t, 5, &objects)}}
		var text bytes.Buffer
		root.render(&text)
		var want, got any
		if err := json.Unmarshal(text.Bytes(), &want); err != nil {
			t.Fatalf("the test generated invalid JSON: %v: %s", err, text.Bytes())
		}
		if err := Unmarshal(text.Bytes(), &got); err != nil {
			t.Fatalf("Unmarshal(%s) = %v, want nil", text.Bytes(), err)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Fatalf("Unmarshal(%s) mismatch (-want +got):\n%s", text.Bytes(), diff)
		}
		if len(objects) == 0 {
			return
		}
		o := objects[rapid.IntRange(0, len(objects)-1).Draw(t, "object")]
		duplicate := rapid.IntRange(0, len(o.keys)-1).Draw(t, "key")
		at := rapid.IntRange(0, len(o.keys)).Draw(t, "at")
		o.keys = slices.Insert(o.keys, at, o.keys[duplicate])
		o.values = slices.Insert(o.values, at, &node{text: "1"})
		text.Reset()
		root.render(&text)
		var e *Error
		if err := Unmarshal(text.Bytes(), &got); !errors.As(err, &e) || e.Code() != "json-duplicate" {
			t.Fatalf("Unmarshal(%s) = %v, want json-duplicate", text.Bytes(), err)
		}
	})
}

// Unmarshal never panics, and accepts only input that encoding/json accepts too.
func FuzzDecode(f *testing.F) {
	for _, s := range []string{
		`{"text":"\ud800\udc00"}`, `[{"a":[1,2,{"b":null}]}]`, `"\u`, "{\"\xff\":1}", ` 1 `, `{"any":{"":{}}}`,
	} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		var m message
		var a any
		if Unmarshal(data, &m) == nil && json.Unmarshal(data, &m) != nil {
			t.Errorf("Unmarshal accepts %q as a message, but encoding/json rejects it", data)
		}
		if Unmarshal(data, &a) == nil && json.Unmarshal(data, &a) != nil {
			t.Errorf("Unmarshal accepts %q as any, but encoding/json rejects it", data)
		}
	})
}
