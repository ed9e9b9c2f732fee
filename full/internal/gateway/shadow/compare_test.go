package shadow

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	_ "dongne/full/internal/testsize" // fixes rapid's seed
)

// jsonResponse returns a recorded 200 response with a JSON body. header has pairs of names and
// values.
func jsonResponse(body string, header ...string) *recordedResponse {
	r := &http.Response{StatusCode: 200, Header: http.Header{"Content-Type": {"application/json"}}}
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	recorded := newRecordedResponse(http.MethodGet, r)
	recorded.body = []byte(body)
	return recorded
}

func gzipped(text string) string {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	w.Write([]byte(text))
	w.Close()
	return b.String()
}

func TestCompareJSON(t *testing.T) {
	// In each case, where is the location of the first difference, or "" if the bodies are equal.
	for _, c := range []struct{ first, second, where string }{
		{`{"a":1,"b":[true,null,"x"]}`, " {\"b\" : [ true, null, \"\\u0078\" ], \"a\" : 1 }\n", ""},
		{`{"n":1}`, `{"n":1.0}`, ""},
		{`{"n":1200}`, `{"n":12E+2}`, ""},
		{`{"n":-0.0}`, `{"n":0}`, ""},
		{`{"n":0.001}`, `{"n":1e-3}`, ""},
		{`{"n":9007199254740993}`, `{"n":9007199254740992}`, "/n"},
		{`{"n":1}`, `{"n":-1}`, "/n"},
		{`{"n":1}`, `{"n":10}`, "/n"},
		{`{"n":1e999999999999}`, `{"n":1e999999999998}`, "/n"},
		{`{"n":1}`, `{"n":"1"}`, "/n"},
		{`{"n":null}`, `{}`, "/n"},
		{`{"n":null}`, `{"n":false}`, "/n"},
		{`{"a":1}`, `{"a":1,"n":1}`, "/n"},
		{`{"n":{}}`, `{"n":[]}`, "/n"},
		{`{"n":""}`, `{"n":[]}`, "/n"},
		{`{"d":1,"b":1,"a":1,"c":1,"e":1,"f":1,"g":1,"h":1}`, `{}`, "/a"},
		{`{}`, `{"d":1,"b":1,"a":1,"c":1,"e":1,"f":1,"g":1,"h":1}`, "/a"},
		{`[1,2,3]`, `[1,2]`, "/2"},
		{`[1,2]`, `[1,3,2]`, "/1"},
		{`{"x/y":{"~":1}}`, `{"x/y":{"~":2}}`, "/x~1y/~0"},
		{`1`, `2`, "whole"},
		{`{}`, `[]`, "whole"},
		{`{"items":[{"at":1,"id":2}]}`, `{"items":[{"at":1,"id":3}]}`, "/items/0/id"},
		{`{"a":1}`, `{"a":1} `, ""},
		{`{"a":1}`, `{"a":1}{}`, "byte 7"}, // invalid JSON is compared byte by byte
		{`{"a":`, `{"b":`, "byte 2"},
		{``, ``, ""},
		{``, `{}`, "byte 0"},
	} {
		outcome, where := compare(jsonResponse(c.first), jsonResponse(c.second))
		if where != c.where || (outcome == Same) != (c.where == "") {
			t.Errorf("compare(%s, %s) = %v at %q, want %q", c.first, c.second, outcome, where, c.where)
		}
	}
}

func TestCompare(t *testing.T) {
	failed := jsonResponse(`{}`)
	failed.status = 500
	oversized := jsonResponse("")
	oversized.tooLarge = true
	const typeField, encodingField = "Content-Type", "Content-Encoding"
	const text, zip, brotli, problem = "text/plain", "gzip", "br", "application/problem+json"
	for name, c := range map[string]struct {
		first, second *recordedResponse
		want          Outcome
		where         string
	}{
		"status is compared first": {jsonResponse(`{}`), failed, Status, ""},
		"different Location": {jsonResponse(`{}`, "Location", `"1"`),
			jsonResponse(`{}`, "Location", `"2"`), Header, "Location"},
		"missing Location": {
			jsonResponse(`{}`, "Location", `"1"`), jsonResponse(`{}`), Header, "Location",
		},
		"ignored header": {jsonResponse(`{}`, "Date", "1"), jsonResponse(`{}`, "Date", "2"), Same, ""},
		"different media type": {
			jsonResponse(`{}`), jsonResponse(`{}`, typeField, text), Header, "Content-Type",
		},
		"equivalent media types": {
			jsonResponse(`{}`, typeField, "Application/JSON;charset=UTF-8"),
			jsonResponse(`{ }`, typeField, `application/json; charset="utf-8"`), Same, "",
		},
		"problem+json": {
			jsonResponse(`{}`, typeField, problem), jsonResponse(`{ }`, typeField, problem), Same, "",
		},
		"text is compared as bytes": {
			jsonResponse(`{}`, typeField, text), jsonResponse(`{ }`, typeField, text), Body, "byte 1",
		},
		"text is shorter": {
			jsonResponse(`ab`, typeField, text), jsonResponse(`a`, typeField, text), Body, "byte 1",
		},
		"primary too large": {oversized, jsonResponse(`{}`), Uncompared, ""},
		"shadow too large":  {jsonResponse(`{}`), oversized, Uncompared, ""},
		"gzip, equal": {jsonResponse(gzipped(`{"a":1}`), encodingField, zip),
			jsonResponse(`{ "a":1}`), Same, ""},
		"gzip, different": {
			jsonResponse(gzipped(`{"a":1}`), encodingField, zip),
			jsonResponse(`{"a":2}`, encodingField, "identity"), Body, "/a",
		},
		"gzip, invalid JSON": {jsonResponse(gzipped(`{`), encodingField, zip), jsonResponse(`{`), Same, ""},
		"invalid media types": {
			jsonResponse(`a`, typeField, "//"), jsonResponse(`a`, typeField, "/"), Header, "Content-Type",
		},
		"invalid gzip": {jsonResponse(`{}`, encodingField, zip), jsonResponse(`{}`), Uncompared, ""},
		"truncated gzip": {
			jsonResponse(gzipped(`{}`)[:20], encodingField, zip), jsonResponse(`{}`), Uncompared, "",
		},
		"gzip bomb": {jsonResponse(gzipped(strings.Repeat(" ", maxBodyBytes+1)), encodingField, zip),
			jsonResponse(`{}`), Uncompared, ""},
		"unknown encoding, equal": {
			jsonResponse(`x`, encodingField, brotli), jsonResponse(`x`, encodingField, brotli), Same, "",
		},
		"unknown encoding, different": {jsonResponse(`x`, encodingField, brotli),
			jsonResponse(`y`, encodingField, brotli),
			Uncompared, ""},
	} {
		if got, where := compare(c.first, c.second); got != c.want || where != c.where {
			t.Errorf("%s: compare = %v at %q, want %v at %q", name, got, where, c.want, c.where)
		}
	}
}

// A long pointer is truncated, and remains valid UTF-8.
func TestPointerIsBounded(t *testing.T) {
	got := formatPointer([]string{strings.Repeat("동", 1000), "x"})
	if len(got) > maxPointerBytes+len("…") || !strings.HasPrefix(got, "/동동") ||
		strings.ToValidUTF8(got, "?") != got {
		t.Errorf("formatPointer = %q (%d bytes), want a valid UTF-8 prefix of at most 256 bytes", got, len(got))
	}
}

// randomValue generates a JSON value whose leaves are consecutive numbers. *leaf holds the last
// number that has been used.
func randomValue(rng *rand.Rand, depth int, leaf *int) any {
	switch kind := rng.IntN(3); {
	case depth == 0 || kind == 0:
		*leaf++
		return json.Number(strconv.Itoa(*leaf))
	case kind == 1:
		all := make([]any, rng.IntN(4))
		for i := range all {
			all[i] = randomValue(rng, depth-1, leaf)
		}
		return all
	default:
		all := map[string]any{}
		for i := range rng.IntN(4) {
			all[fmt.Sprintf("m~%d/", i)] = randomValue(rng, depth-1, leaf)
		}
		return all
	}
}

// writeJSON encodes a value with a random member order, number format and whitespace. It writes -1
// in place of the leaf whose value is changedLeaf, and returns that leaf's JSON pointer. With a
// changedLeaf of 0, no leaf changes.
func writeJSON(b *strings.Builder, rng *rand.Rand, v any, path string, changedLeaf int) (where string) {
	b.WriteString([]string{"", " ", "\n"}[rng.IntN(3)])
	switch v := v.(type) {
	case []any:
		b.WriteByte('[')
		for i, e := range v {
			if i > 0 {
				b.WriteByte(',')
			}
			where += writeJSON(b, rng, e, path+"/"+strconv.Itoa(i), changedLeaf)
		}
		b.WriteByte(']')
	case map[string]any:
		names := make([]string, 0, len(v))
		for name := range v {
			names = append(names, name)
		}
		slices.Sort(names)
		rng.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
		b.WriteByte('{')
		for i, name := range names {
			if i > 0 {
				b.WriteByte(',')
			}
			fmt.Fprintf(b, "%q:", name)
			escaped := strings.NewReplacer("~", "~0", "/", "~1").Replace(name)
			where += writeJSON(b, rng, v[name], path+"/"+escaped, changedLeaf)
		}
		b.WriteByte('}')
	case json.Number:
		if string(v) == strconv.Itoa(changedLeaf) {
			b.WriteString("-1")
			return path
		}
		fmt.Fprintf(b, []string{"%s", "%s.0", "%se0", "%s0e-1"}[rng.IntN(4)], v)
	}
	return where
}

// checkDiff tests an implementation of diffBodies on a random value. A reformatted copy must
// compare equal, and a copy with one changed leaf must differ at that leaf.
func checkDiff(diff func(one, two []byte, asJSON bool) string, seed uint64) error {
	rng := rand.New(rand.NewPCG(seed, 0))
	leaves := 0
	v := randomValue(rng, 4, &leaves)
	var original, reformatted, changed strings.Builder
	writeJSON(&original, rng, v, "", 0)
	writeJSON(&reformatted, rng, v, "", 0)
	if got := diff([]byte(original.String()), []byte(reformatted.String()), true); got != "" {
		return fmt.Errorf("seed %d: found a difference at %q between %s and %s, want none",
			seed, got, original.String(), reformatted.String())
	}
	if leaves == 0 {
		return nil
	}
	want := writeJSON(&changed, rng, v, "", 1+rng.IntN(leaves))
	if want == "" {
		want = "whole"
	}
	if got := diff([]byte(original.String()), []byte(changed.String()), true); got != want {
		return fmt.Errorf("seed %d: found a difference at %q between %s and %s, want %q",
			seed, got, original.String(), changed.String(), want)
	}
	return nil
}

func TestDiffBodiesFindsTheChangedValue(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		if err := checkDiff(diffBodies, rapid.Uint64().Draw(t, "seed")); err != nil {
			t.Fatal(err)
		}
	})
}

// diffBodies never panics, is symmetric, and finds no difference between equal bodies.
func FuzzDifference(f *testing.F) {
	f.Add([]byte(`{"a":[1,{"b":null}]}`), []byte(`{"a":[1.0,{"b":0e9}]}`))
	f.Add([]byte(`-1e-5`), []byte(`"\ud800"`))
	f.Fuzz(func(t *testing.T, one, two []byte) {
		forward, backward := diffBodies(one, two, true), diffBodies(two, one, true)
		if forward != backward {
			t.Errorf("diffBodies(one, two) = %q and diffBodies(two, one) = %q, want the same", forward, backward)
		}
		if got := diffBodies(one, slices.Clone(one), true); got != "" {
			t.Errorf("diffBodies(one, one) = %q, want no difference", got)
		}
	})
}
