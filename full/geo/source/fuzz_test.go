package source_test

import (
	"encoding/json"
	"fmt"
	"math/big"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/google/go-cmp/cmp"

	"dongne/full/geo/plane"
	"dongne/full/geo/source"
	"dongne/full/internal/testutil/testcheck"
)

// checkInvariants returns an error if data violates the documented invariants of Data.
func checkInvariants(data *source.Data) error {
	for _, r := range data.Regions {
		if len(r.Places) != len(data.Layers) || r.Places[0].ID == "" ||
			!json.Valid([]byte(r.Properties)) || len(r.Polygons) == 0 {
			return fmt.Errorf("invalid region %+v in layers %q", r, data.Layers)
		}
		for _, ring := range slices.Concat(r.Polygons...) {
			n := len(ring) - 1
			if n < 3 || ring[0] != ring[n] {
				return fmt.Errorf("ring %v is not closed", ring)
			}
			for i := range n {
				a, b, c := ring[i], ring[i+1], ring[(i+2)%n]
				straight := plane.Orient(a, b, c) == 0
				if a == b || straight && !plane.EmptyBox.Add(a, c).Contains(b) {
					return fmt.Errorf("ring %v has a spike or a point twice: %v", ring, b)
				}
			}
		}
	}
	for _, b := range data.Barriers {
		if len(b.Points) < 2 {
			return fmt.Errorf("barrier %+v has fewer than two points", b)
		}
	}
	return nil
}

func FuzzRead(f *testing.F) {
	for _, seed := range []string{
		village, features(`"id":"a","name":"b"`, `"id":"a","name":"b"`, `"id":"a","name":"c"`),
		`{"type":"MultiPolygon","coordinates":[[[[0,0],[9,0],[9,9],[0,0]],[[5,1],[6,1],[6,2],[5,1]]],[[[0,0],[9,0],[9,9],[0,0]]]]}`,
		`{"type":"Polygon","coordinates":[[[-150,-70],[-60,-75],[30,-70],[120,-75],[-150,-70]]]}`,
		`{"type":"Polygon","coordinates":[[[170,0],[-170,0],[-170,10],[170,10]]]}`,
		`{"type":"LineString","properties":{"kind":"river"},"coordinates":[[179,0],[-179,1],[NaN,1e9]]}`,
		`{"type":"Topology","transform":{"scale":[0.5,1],"translate":[1,2]},"objects":{"a":{"type":"Polygon","arcs":[[0,-2]]}},` +
			`"arcs":[[[0,0],[4,4]],[[0,0],[4,0],[0,4]]]}`,
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		data, _, err := source.Read(strings.NewReader(text), source.Options{})
		if err != nil {
			return
		}
		testcheck.NoError(t, checkInvariants(data))
		again, _, err := source.Read(iotest.HalfReader(strings.NewReader(text)), source.Options{})
		if diff := cmp.Diff(data, again); err != nil || diff != "" {
			t.Fatalf("Read in short chunks: error %v, mismatch (-want +got):\n%s", err, diff)
		}
	})
}

var decimalPattern = regexp.MustCompile(`^-?[0-9]{1,3}(\.[0-9]{1,30})?$`)

// FuzzCoordinate checks that degrees are rounded to the nearest grid unit, with halves rounded away
// from zero.
func FuzzCoordinate(f *testing.F) {
	for _, seed := range []string{
		"0", "-0.00000005", "127.12345675", "89.99999995", "-7.123456749999999999999", "180", "5",
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		degrees, ok := new(big.Rat).SetString(text)
		if !decimalPattern.MatchString(text) || !ok || new(big.Rat).Abs(degrees).Cmp(big.NewRat(180, 1)) > 0 {
			return
		}
		want := new(big.Rat).Mul(degrees, big.NewRat(1e7, 1)).FloatString(0)
		data, _ := read(t, `{"type":"Point","coordinates":[`+text+`,0]}`, source.Options{})
		if got := data.Buildings[0].X; fmt.Sprint(got) != strings.Replace(want, "-0", "0", 1) {
			t.Errorf("%s is read as %d, want %s", text, got, want)
		}
	})
}
