package line

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/unicode15"
)

// describeScalars returns a string of the form "path=text:kind" for each scalar of a line.
func describeScalars(raw []byte, cells []Cell) (all []string) {
	for i, path := range Paths(raw, cells) {
		c := cells[i]
		text := raw[c.Start:c.End]
		if c.Kind == String {
			text = Unescape(text, nil)
		}
		all = append(all, fmt.Sprintf("%s=%s:%v", path, text, c.Kind))
	}
	return all
}

// referenceScalars is like describeScalars, but uses encoding/json.
func referenceScalars(d *json.Decoder, path string) (all []string) {
	token, err := d.Token()
	if err != nil {
		panic(err)
	}
	if open, ok := token.(json.Delim); ok {
		for d.More() {
			childPath := path
			if open == '{' {
				key, _ := d.Token()
				childPath = key.(string)
				if path != "" {
					childPath = path + "." + childPath
				}
			}
			all = append(all, referenceScalars(d, childPath)...)
		}
		d.Token()
		return all
	}
	kinds := map[string]Kind{"string": String, "json.Number": Number, "bool": True, "<nil>": Null}
	kind := kinds[fmt.Sprintf("%T", token)]
	if token == nil {
		token = "null"
	}
	return append(all, fmt.Sprintf("%s=%v:%v", path, token, kind))
}

func nestingDepth(raw []byte) (deepest int) {
	d := json.NewDecoder(bytes.NewReader(raw))
	for n := 0; ; {
		switch token, err := d.Token(); {
		case err != nil:
			return deepest
		case token == json.Delim('{') || token == json.Delim('['):
			n++
			deepest = max(deepest, n)
		case token == json.Delim('}') || token == json.Delim(']'):
			n--
		}
	}
}

// compareWithEncodingJSON checks that Scan accepts the same objects as encoding/json, and finds the
// same scalars.
func compareWithEncodingJSON(t *testing.T, raw []byte) {
	cells, err := Scan(raw, nil)
	isObject := bytes.HasPrefix(bytes.TrimLeft(raw, " \t\r\n"), []byte("{"))
	want := json.Valid(raw) && isObject && utf8.Valid(raw) && nestingDepth(raw) <= MaxDepth
	if (err == nil) != want {
		t.Fatalf("Scan(%q) = %v, want valid: %v", raw, err, want)
	}
	if err != nil {
		if e := new(Error); !errors.As(err, &e) || e.Offset < 0 || e.Offset > len(raw) {
			t.Fatalf("Scan(%q) = %#v, want an *Error with an offset within the line", raw, err)
		}
		return
	}
	hasWhitespace := bytes.ContainsAny(raw, " \t\r\n") // as in "[ ]"
	if hasWhitespace || bytes.Contains(raw, []byte("{}")) || bytes.Contains(raw, []byte("[]")) {
		// The line might have an empty array or object. Scan reports those as scalars, but
		// referenceScalars does not, so the results cannot be compared. Check only that
		// describeScalars does not panic.
		describeScalars(raw, cells)
		return
	}
	d := json.NewDecoder(bytes.NewReader(raw))
	d.UseNumber()
	if diff := cmp.Diff(referenceScalars(d, ""), describeScalars(raw, cells)); diff != "" {
		t.Fatalf("%q (-encoding/json +ours):\n%s", raw, diff)
	}
}

var scanInputs = []string{
	`{}`, `{"a":1}`, ` {"a" : 1 } `, `{"a":{"b":[1,2.5e-3,"x"],"c":true},"d":null,"e":false}`,
	`{"a":"é한글\n\u00e9\ud83d\ude00\ud800x\/"}`,
	`{"a":[],"b":{},"c":[[],[1]]}`, `{"a":1,"a":2}`, `{"a.b":1,"a":{"b":2}}`, `{"":{"":1}}`,
	`{"long key and value":"` + strings.Repeat("0123456789", 20) + `"}`,
	`[1]`, `1`, ``, `{`, `{"a"`, `{"a":`, `{"a":1`, `{"a":1,}`, `{"a":[1,]}`, `{,}`, `{"a":[}`,
	`{"a":1]`, `{"a" 1}`, `{a:1}`, `{"a":01}`, `{"a":-}`, `{"a":1.}`, `{"a":1e}`,
	`{"a":tru}`, `{"a":truex}`, `{"a":"x`, `{"a":"\x"}`, `{"a":"\u12g4"}`, "{\"a\":\"\x00\"}",
	"{\"a\":\"\t\"}", "{\"a\":\"\xff\"}", `{"a":1}{}`, `{"a":1} x`, `{"a":-0}`, `{"a":- 1}`,
	`{"x":"` + strings.Repeat("한", 9) + `","y":"` + strings.Repeat("a", 7) + "\x1f" + `"}`,
	strings.Repeat(`{"a":`, 64) + "1" + strings.Repeat("}", 64),
	strings.Repeat(`{"a":`, 65) + "1" + strings.Repeat("}", 65),
	`{"a":` + strings.Repeat("[", testsize.Fewer(10000)),
}

func TestScanLikeEncodingJSON(t *testing.T) {
	for _, raw := range scanInputs {
		compareWithEncodingJSON(t, []byte(raw))
		for i := range raw { // every truncation
			compareWithEncodingJSON(t, []byte(raw[:i]))
		}
	}
}

func FuzzScan(f *testing.F) {
	for _, raw := range scanInputs {
		f.Add([]byte(raw))
	}
	f.Fuzz(compareWithEncodingJSON)
}

func TestEmptyContainersAreScalars(t *testing.T) {
	raw := []byte(`{"a":[],"b":{ },"c":[[],[1,{}]]}`)
	cells, err := Scan(raw, nil)
	want := []string{"a=[]:empty", "b={ }:empty", "c=[]:empty", "c=1:number", "c={}:empty"}
	if diff := cmp.Diff(want, describeScalars(raw, cells)); diff != "" || err != nil {
		t.Errorf("Scan() error = %v; scalars (-want +got):\n%s", err, diff)
	}
}

func TestScanErrors(t *testing.T) {
	for _, test := range []struct {
		raw    string
		offset int
		want   string
	}{
		{`[]`, 0, "want a JSON object"},
		{`{"a":nil}`, 5, "want a JSON value"},
		{`{"a":1 "b":2}`, 7, "want a comma or }"},
		{`{"a":[1 2]}`, 8, "want a comma or ]"},
		{"{\"a\":\"\x01\"}", 6, "control character (0x01)"},
		{"{\"a\":\"x\xffy\"}", 7, "invalid UTF-8"},
		{`{"a":"\q"}`, 6, "invalid escape sequence"},
		{`{"a":1}x`, 7, "unexpected data after"},
		{`{"a":12.x}`, 8, "want a JSON value"},
		{`{"a":"` + strings.Repeat("x", MaxBytes) + `"}`, MaxBytes, "at most 1048576 bytes"},
	} {
		_, err := Scan([]byte(test.raw), nil)
		var e *Error
		if !errors.As(err, &e) || e.Offset != test.offset || !strings.Contains(e.Text, test.want) {
			t.Errorf("Scan(%.20q) = %v, want %q at %d", test.raw, err, test.want, test.offset)
		}
	}
}

func words(text string) (all []string) {
	for start, end := NextWord([]byte(text), 0); start < len(text); start, end = NextWord([]byte(text), end) {
		all = append(all, text[start:end])
	}
	return all
}

func TestNextWord(t *testing.T) {
	for text, want := range map[string][]string{
		"":                          nil,
		" -":                        nil,
		"connection refused":        {"connection", "refused"},
		"/v1/user_id=42":            {"v1", "user_id", "42"},
		"동네에서 만나요!":                 {"동네에서", "만나요"},
		"e\u0301t\xffx":             {"e\u0301t", "x"},
		"\x1b[31mFATAL\x1b[0m bank": {"FATAL", "bank"},
		"\x1b[1;38;5;9mred\x1b[":    {"red"},
		"\x1bx \x1b[3":              {"x", "3"},
	} {
		if diff := cmp.Diff(want, words(text)); diff != "" {
			t.Errorf("words of %q (-want +got):\n%s", text, diff)
		}
	}
}

func TestHashFoldsCase(t *testing.T) {
	seen := map[uint32]string{}
	for _, word := range []string{
		"a", "b", "_", "\x7f", "0", "ab", "ba", "a_", "12345678", "123456789", "12345678a", "refused",
		"straße", "éa", "éb", "한국", "한글", "aaaaaaaa", "aaaaaaaaa",
	} {
		h := Hash([]byte(word))
		if Hash([]byte(strings.ToUpper(word))) != h && strings.ToLower(strings.ToUpper(word)) == word {
			t.Errorf("Hash(%q) differs from the hash in upper case, want them equal", word)
		}
		if seen[h] != "" {
			t.Errorf("%q and %q have the same hash, want different ones", word, seen[h])
		}
		seen[h] = word
	}
	if got := Hash([]byte("Refused")); got != 0x4d06e03 {
		t.Errorf("Hash(Refused) = %#x, want 0x4d06e03, because splits store it", got)
	}
}

func FuzzHash(f *testing.F) {
	f.Add("Kelvin K")
	f.Fuzz(func(t *testing.T, text string) {
		lower := unicode15.Lower(text)
		if Hash([]byte(text)) != Hash([]byte(lower)) && utf8.ValidString(text) {
			t.Errorf("Hash(%q) differs from the hash in lower case, want them equal", text)
		}
	})
}

func TestTime(t *testing.T) {
	for _, text := range []string{
		"2026-12-18T01:25:53Z", "2026-12-18T01:25:53.123456789Z", "2026-12-18T01:25:53.1+09:00",
		"1969-12-31T23:59:59.9-11:30", "2024-02-29T00:00:00Z", "2000-02-29T12:00:00Z",
		"1678-01-01T00:00:00Z", "2261-12-31T23:59:59Z",
	} {
		want, err := time.Parse(time.RFC3339Nano, text)
		testcheck.NoError(t, err)
		if got, ok := Time(String, []byte(text)); !ok || got != want.UnixNano() {
			t.Errorf("Time(%s) = %v %v, want %v", text, time.Unix(0, got).UTC(), ok, want)
		}
	}
	const seconds = 1734485153
	const invalid = -1 // the text is not a time
	for text, want := range map[string]int64{
		"2026-12-18 01:25:53":      1797557153e9,
		"2026-12-18T01:25:53+0900": 1797557153e9 - 32400e9,
		"2026-12-18t01:25:53,":     invalid,
		"1734485153":               seconds * 1e9,
		"1734485153.25":            seconds*1e9 + 25e7,
		"1734485153123":            seconds*1e9 + 123e6,
		"1734485153123456":         seconds*1e9 + 123456e3,
		"1734485153123456789":      seconds*1e9 + 123456789,
		"1734485153123.5":          seconds*1e9 + 1235e5,
		"2026-12-18T01:25:53 GMT":  1797557153e9,
		"631152000":                631152000e9,
		// Small numbers are durations or uptimes.
		"-1":        invalid,
		"0":         invalid,
		"35":        invalid,
		"0.004":     invalid,
		"350000000": invalid,

		"1734485153.":           seconds * 1e9,
		"":                      invalid,
		"yesterday":             invalid,
		"2023-02-29T00:00:00Z":  invalid,
		"9999-12-31T23:59:59Z":  invalid,
		"1677-01-01T00:00:00Z":  invalid,
		"2026-13-01T00:00:00Z":  invalid,
		"2026-12-18T24:00:00Z":  invalid,
		"2026-12-18T01:25:53.Z": invalid,
		"99999999999999999999":  invalid,
		"1e9":                   invalid,
		"1.x":                   invalid,
		"-":                     invalid,
		"9300000000":            invalid, // the year 2264 does not fit in nanoseconds
	} {
		got, ok := Time(String, []byte(text))
		if ok != (want != invalid) || ok && got != want {
			t.Errorf("Time(%q) = %d %v, want %d", text, got, ok, want)
		}
	}
	if _, ok := Time(True, []byte("true")); ok {
		t.Error("Time(true) succeeded, want failure")
	}
}

func TestUnixNanoOfEveryDay(t *testing.T) {
	for day := time.Date(1678, 1, 1, 0, 0, 0, 0, time.UTC); day.Year() < 2262; day = day.AddDate(0, 0, 1) {
		parts := timeParts{year: day.Year(), month: int(day.Month()), day: day.Day()}
		if got, ok := parts.unixNano(Clock{}); !ok || got != day.UnixNano() {
			t.Fatalf("unixNano(%v) = %d, %v; want %d", day, got, ok, day.UnixNano())
		}
	}
}

const sample = `{"time":"2026-12-18T01:25:53.123456Z","service":"pay","level":"info","trace_id":"4bf92f3577b34da6a3ce929d0e0e4736","user":"u104233","method":"POST","path":"/transfers/{transfer}/capture","status":201,"latency_ms":12.873,"http":{"bytes":1932,"proto":"HTTP/1.1","peer":"10.3.7.19"},"msg":"captured the hold for the listing after the buyer confirmed the handover at the station"}`

func BenchmarkScan(b *testing.B) {
	b.SetBytes(int64(len(sample)))
	var cells []Cell
	for b.Loop() {
		cells, _ = Scan([]byte(sample), cells[:0])
	}
}

func BenchmarkWords(b *testing.B) {
	text := []byte("captured the hold for the listing after the buyer confirmed the handover at the station")
	b.SetBytes(int64(len(text)))
	for b.Loop() {
		for start, end := NextWord(text, 0); start < len(text); start, end = NextWord(text, end) {
			Hash(text[start:end])
		}
	}
}

func TestIsTooFarAhead(t *testing.T) {
	parse := func(text string) int64 {
		ns, ok := Time(String, []byte(text))
		if !ok {
			t.Fatalf("Time(%q) failed, want a time", text)
		}
		return ns
	}
	for _, test := range []struct {
		written, arrival string
		want             bool
	}{
		{"2027-03-01T09:30:00Z", "2027-03-01T09:00:00Z", false},
		{"2027-03-01T09:30:00.000000001Z", "2027-03-01T09:00:00Z", true},
		{"1678-01-01T00:00:00Z", "2027-03-01T09:00:00Z", false},
		{"2261-12-31T00:00:00Z", "2027-03-01T09:00:00Z", true},
		// The server's clock is not set.
		{"2025-12-29T09:00:00Z", "1970-01-01T00:00:10Z", false},
		{"2099-01-01T00:00:00Z", "1970-01-01T00:00:10Z", true},
	} {
		if got := IsTooFarAhead(parse(test.written), parse(test.arrival)); got != test.want {
			t.Errorf("IsTooFarAhead(%s, %s) = %t, want %t", test.written, test.arrival, got, test.want)
		}
	}
}
