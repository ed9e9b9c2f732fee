package demo

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"runtime"
	"slices"
	"testing"

	"dongne/full/geo/plane"
	"dongne/full/internal/testutil/testcheck"
)

// A parsedFeature is a line of the output, as a client would decode it.
type parsedFeature struct {
	ID         string
	Properties struct {
		ID, Name, District, Province, Fault, Kind string
		Bridge                                    bool
		Weight                                    int
	}
	Geometry struct {
		Type        string
		Coordinates json.RawMessage
	}
	shapes [][][]plane.Point // set only for regions
}

func generate(t *testing.T, o Options) []byte {
	t.Helper()
	var out bytes.Buffer
	testcheck.NoError(t, Write(&out, o))
	return out.Bytes()
}

// parseFeatures returns all features, and separately the regions among them.
func parseFeatures(t *testing.T, text []byte) (all, regions []parsedFeature) {
	t.Helper()
	for row := range bytes.Lines(text) {
		var l parsedFeature
		if err := json.Unmarshal(row, &l); err != nil {
			t.Fatalf("Unmarshal(%.200s) = %v, want valid JSON", row, err)
		}
		if l.ID != "" {
			var shapes [][][][2]float64
			coordinates := []byte(l.Geometry.Coordinates)
			if l.Geometry.Type == "Polygon" {
				coordinates = slices.Concat([]byte("["), coordinates, []byte("]"))
			}
			testcheck.NoError(t, json.Unmarshal(coordinates, &shapes))
			for _, shape := range shapes {
				var rings [][]plane.Point
				for _, ring := range shape {
					var points []plane.Point
					for _, p := range ring {
						points = append(points, plane.At(p[0], p[1]))
					}
					rings = append(rings, points)
				}
				l.shapes = append(l.shapes, rings)
			}
			regions = append(regions, l)
		}
		all = append(all, l)
	}
	return all, regions
}

func (l *parsedFeature) rings() [][]plane.Point { return slices.Concat(l.shapes...) }

// TestOutputIsStable pins the output's hash, because benchmark results depend on the data. It
// checks the hash only on amd64, because other CPUs round slightly differently.
func TestOutputIsStable(t *testing.T) {
	o := Options{Seed: 1, Regions: 300, Buildings: 1000}
	text := generate(t, o)
	got, want := fmt.Sprintf("%x", sha256.Sum256(text))[:12], "18cf003bf1dc"
	if got != want && runtime.GOARCH == "amd64" {
		t.Errorf("SHA-256 of the output = %s, want %s", got, want)
	}
	small := func(seed uint64) []byte { return generate(t, Options{Seed: seed, Regions: 10, Buildings: 10}) }
	if first := small(1); !bytes.Equal(first, small(1)) || bytes.Equal(first, small(2)) {
		t.Error("Write must return the same output for the same seed, and another output for another seed")
	}
}

func TestCountryHasAllKindsOfFeatures(t *testing.T) {
	const neighbourhoods, buildings = 600, 5000
	all, regions := parseFeatures(t, generate(t, Options{Seed: 1, Regions: neighbourhoods, Buildings: buildings}))
	kinds, points, islands, holes := map[string]int{}, 0, 0, 0
	for _, l := range all {
		kind := l.Properties.Kind
		if l.Properties.Bridge {
			kind = "bridge"
		}
		kinds[kind]++
		if kind == "building" && l.Properties.Weight < 1 {
			t.Fatalf("a building has the weight %d, want at least 1", l.Properties.Weight)
		}
	}
	for _, r := range regions {
		islands += len(r.shapes) - 1
		for _, ring := range r.rings() {
			points += len(ring)
		}
		holes += len(r.rings()) - len(r.shapes)
	}
	mean := points / neighbourhoods
	if len(regions) != neighbourhoods || mean < 180 || mean > 240 || islands < 50 || holes < 5 ||
		kinds["building"] != buildings {
		t.Errorf("got %d regions, %d points, %d islands, %d holes and %d buildings; "+
			"want 600 regions of 180 to 240 points, at least 50 islands and 5 holes, and 5000 buildings",
			len(regions), points, islands, holes, kinds["building"])
	}
	for _, kind := range []string{"river", "stream", "road", "railway", "bridge", "park", "forest"} {
		if kinds[kind] < 5 {
			t.Errorf("got %d features of the kind %s, want at least 5", kinds[kind], kind)
		}
	}
}

func TestInvalidOptionsAreRejected(t *testing.T) {
	for _, o := range []Options{{}, {Regions: MaxRegions + 1}, {Regions: 1, Buildings: -1}} {
		if err := Write(io.Discard, o); err == nil {
			t.Errorf("Write(%+v) succeeded, want an error", o)
		}
	}
}

// TestEachFaultIsInjectedOnce also checks that the features without a fault are unchanged.
func TestEachFaultIsInjectedOnce(t *testing.T) {
	o := Options{Seed: 3, Regions: 40}
	want := bytes.SplitAfter(generate(t, o), []byte("\n"))
	o.Faults = true
	text := generate(t, o)
	all, _ := parseFeatures(t, text)
	found := map[string]int{}
	for i, row := range bytes.SplitAfter(text, []byte("\n")) {
		if i == len(all) { // the empty string after the last newline
			break
		}
		if fault := all[i].Properties.Fault; fault != "" {
			found[fault]++
		} else if !slices.ContainsFunc(want, func(w []byte) bool { return bytes.Equal(w, row) }) {
			t.Errorf("a line changed although it has no fault: %.100s", row)
		}
	}
	for _, f := range faults {
		if n := found[f.name]; n != 1 && (f.name != "duplicate-id" || n != 2) {
			t.Errorf("%d features have the fault %s, want 1 (or 2 for duplicate-id)", n, f.name)
		}
	}
}
