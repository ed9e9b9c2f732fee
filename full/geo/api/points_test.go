package api

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"dongne/full/geo/plane"
	"dongne/full/internal/serve"
	_ "dongne/full/internal/testsize" // fixes the seed of rapid

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"pgregory.net/rapid"
)

var anyPoint = rapid.Custom(func(t *rapid.T) plane.Point {
	return plane.Point{
		X: rapid.Int32Range(plane.MinX, plane.MaxX).Draw(t, "x"),
		Y: rapid.Int32Range(plane.MinY, plane.MaxY).Draw(t, "y"),
	}
})

// TestTypicalBatchesUseFastParser checks that typical JSON and NDJSON bodies are parsed exactly.
func TestTypicalBatchesUseFastParser(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		points := rapid.SliceOfN(anyPoint, 0, 20).Draw(t, "points")
		var pairs, lines []string
		for _, p := range points {
			lon, lat := p.LonLat()
			pair := fmt.Sprintf("[%s,%s]",
				strconv.FormatFloat(lon, 'f', -1, 64), strconv.FormatFloat(lat, 'f', -1, 64))
			pairs, lines = append(pairs, pair), append(lines, pair+"\n")
		}
		space := rapid.SampledFrom([]string{"", " ", "\n\t"}).Draw(t, "space")
		text := `{"at":"x", "points":[` + strings.Join(pairs, ",") + `],"layers":["points","]"]}`
		text = strings.ReplaceAll(text, ",", space+","+space)
		got, opts, ok := parseBatchFast([]byte(text), nil)
		diff := cmp.Diff(points, got, cmpopts.EquateEmpty())
		if !ok || diff != "" || opts.At != "x" || len(opts.Layers) != 2 {
			t.Fatalf("parseBatchFast(%s): ok %v, options %+v, points (-want +got):\n%s",
				text, ok, opts, diff)
		}
		got, err := parseNDJSON([]byte(strings.Join(lines, "")), nil)
		if diff := cmp.Diff(points, got, cmpopts.EquateEmpty()); err != nil || diff != "" {
			t.Fatalf("parseNDJSON(%q): error %v, points (-want +got):\n%s", lines, err, diff)
		}
	})
}

// TestFastParserMatchesSlowParser changes random bytes of a valid body. If the fast parser accepts
// the result, the slow parser must return the same points and options.
func TestFastParserMatchesSlowParser(t *testing.T) {
	const text = `{"points":[[127.1,37.5],[-0.25,10],[0,-90]],"layers":["a"],"at":""}`
	accepted := 0
	rapid.Check(t, func(t *rapid.T) {
		mutant := []byte(text)
		for range rapid.IntRange(0, 3).Draw(t, "changes") {
			at := rapid.IntRange(0, len(mutant)-1).Draw(t, "at")
			mutant[at] = rapid.SampledFrom([]byte(`{}[]",:.0159-+e \n`)).Draw(t, "byte")
		}
		got, opts, ok := parseBatchFast(mutant, nil)
		if !ok {
			return
		}
		accepted++
		want, wantOpts, err := parseBatchSlow(mutant, nil)
		if diff := cmp.Diff(want, got) + cmp.Diff(wantOpts, opts); err != nil || diff != "" {
			t.Fatalf("parseBatchSlow(%s): error %v, mismatch (-slow +fast):\n%s", mutant, err, diff)
		}
	})
	if accepted == 0 {
		t.Error("parseBatchFast accepted no input, so nothing was compared")
	}
}

func TestInvalidPointsAreExplained(t *testing.T) {
	for text, want := range map[string]string{
		`{"points":[[1,2],[1]]}`:                     "points[1]: want two numbers, longitude and latitude",
		`{"points":[[1,null]]}`:                      "points[0]: want two numbers, longitude and latitude",
		`{"points":[[37.5,127.1]]}`:                  "points[0]: latitude 127.1 is not between -90 and 90; longitude comes first",
		`{"points":[[1,2],[200,0]]}`:                 "points[1]: longitude 200 is not between -180 and 180",
		`{}`:                                         "points: want an array of points such as [127.1,37.5]",
		`{"points":[[1,2]],"points":[]}`:             `"points" appears more than once`,
		`{"points":[[1,"2"]]}`:                       `"points[0][1]": want a number, got string`,
		`{"points":[[1,2]],"layer":"a"}`:             `"layer" is not a known field`,
		`{"points":[[01,2]]}`:                        ", at byte 13",
		`{"points":[` + tooMany("[1,2]", ",") + `]}`: "the request has 10001 points; the limit is 10000",
	} {
		if _, _, err := parseBatch([]byte(text), nil); err == nil || !strings.Contains(serve.Detail(err), want) {
			t.Errorf("parseBatch(%.60s) = %v, want %s", text, err, want)
		}
	}
	for text, want := range map[string]string{
		"[1,2]\n\n[1]\n":              "line 3: want two numbers, longitude and latitude",
		"{\"lon\":1}":                 "line 1: want two numbers, longitude and latitude",
		"[1,2]\r\n{\"lat\":1,x}":      "line 2: " + syntaxError(`{"lat":1,x}`),
		"[1,2] [3,4]":                 "line 1: " + syntaxError("[1,2] [3,4]"),
		tooMany("[1,2]", "\n") + "\n": "the request has 10001 points; the limit is 10000",
	} {
		if _, err := parseNDJSON([]byte(text), nil); err == nil || !strings.Contains(serve.Detail(err), want) {
			t.Errorf("parseNDJSON(%.60q) = %v, want %s", text, err, want)
		}
	}
	got, err := parseNDJSON([]byte("{\"lon\":127.1,\"lat\":37.5}\n  \n[1e2,-1]"), nil)
	if err != nil || !cmp.Equal(got, []plane.Point{plane.At(127.1, 37.5), plane.At(100, -1)}) {
		t.Errorf("parseNDJSON with an object and an exponent = %v, %v; want two points", got, err)
	}
}

// syntaxError returns the message of encoding/json for invalid JSON.
func syntaxError(text string) string { return json.Unmarshal([]byte(text), new(any)).Error() }

// tooMany returns maxBatchPoints + 1 copies of text, joined by the separator.
func tooMany(text, separator string) string {
	return strings.Repeat(text+separator, maxBatchPoints) + text
}

func TestParseCoordinate(t *testing.T) {
	for text, want := range map[string]int64{
		"127.1": 1271000000, "-0.00000015": -2, "0.00000014": 1, "180": plane.MaxX,
		"1e2": 100 * plane.Unit, "+5": 5 * plane.Unit, ".5": plane.Unit / 2,
	} {
		if got, ok := parseCoordinate(text, 180); !ok || got != want {
			t.Errorf("parseCoordinate(%q) = %d, %v, want %d", text, got, ok, want)
		}
	}
	for _, text := range []string{
		"", "x", "180.0000001", "-181", "NaN", "Inf", "1 ", "127,1", "9999999999999999999999",
	} {
		if got, ok := parseCoordinate(text, 180); ok {
			t.Errorf("parseCoordinate(%q) = %d, want it rejected", text, got)
		}
	}
}
