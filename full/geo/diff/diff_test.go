package diff

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"dongne/full/geo/outline"
	"dongne/full/geo/plane"
	"dongne/full/geo/region"
	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testcheck"
)

// squareWidth is the side of one square in a picture, in grid units. It is about 11 m.
const squareWidth = 1000

// draw builds a coverage from a picture. Each letter in the picture is a square of land, and is the
// ID of the finest region that owns it. A space is a square without a region.
//
// Each layer is written like "neighbourhood: a=Apple<x b=Berry<x". The layer's name is followed by
// its regions, each as ID=NAME<PARENT_ID. The name and the parent are optional.
func draw(t *testing.T, picture string, layers ...string) *region.Coverage {
	t.Helper()
	var all []region.Layer
	for _, text := range layers {
		name, places, _ := strings.Cut(text, ": ")
		l := region.Layer{Name: name}
		for _, place := range strings.Fields(places) {
			place, parent, _ := strings.Cut(place, "<")
			id, name, _ := strings.Cut(place, "=")
			// Properties holds the parent's ID until all layers are known.
			l.Regions = append(l.Regions, region.Region{ID: id, Name: name, Properties: parent})
		}
		all = append(all, l)
	}
	for i, l := range all {
		for j := range l.Regions {
			r := &l.Regions[j]
			r.Parent = region.None
			if r.Properties != "" {
				r.Parent = all[i+1].Find(r.Properties)
			}
			r.Properties = ""
		}
	}
	a, err := plane.Arrange(squares(picture, all[0]))
	testcheck.NoError(t, err)
	owners := make([]int32, len(a.Faces))
	for i, f := range a.Faces {
		owners[i] = region.None
		if len(f.Areas) > 0 {
			owners[i] = f.Areas[0]
		}
	}
	c, err := outline.Coverage(a, owners, all...)
	testcheck.NoError(t, err)
	return c
}

func squares(picture string, l region.Layer) (lines []plane.Line) {
	for y, row := range strings.Split(picture, "\n") {
		for x, letter := range row {
			if letter == ' ' {
				continue
			}
			x, y := int32(x*squareWidth), int32(y*squareWidth)
			ring := []plane.Point{
				{X: x, Y: y}, {X: x + squareWidth, Y: y}, {X: x + squareWidth, Y: y + squareWidth},
				{X: x, Y: y + squareWidth}, {X: x, Y: y},
			}
			lines = append(lines, plane.Line{Points: ring, Area: l.Find(string(letter))})
		}
	}
	return lines
}

// squareArea is the area of one square, in square meters.
var squareArea = math.Pow(squareWidth/plane.Unit*math.Pi/180*6371008.8, 2)

func TestCompare(t *testing.T) {
	before := draw(t, "aabb\naabb\ncddd\ncdee",
		"neighbourhood: a=Apple<x b=Berry<x c=Cherry<x d=Date<y e=Elder<y", "district: x=X y=Y")
	after := draw(t, "aabb\naabb\ncccd\ncfgg",
		"neighbourhood: a=Apple<x b=Blueberry<x c=Cherry<z d=Date<x f=Fig<z g=Elder<z", "district: x=X z=Z")
	want := &Diff{Changed: 5. / 16, Layers: []Layer{{
		Name:    "neighbourhood",
		Changed: 5. / 16,
		Added:   []Place{{"f", "Fig"}},
		Removed: []Place{},
		Renamed: []Change{{Place{"b", "Blueberry"}, "Berry", "Blueberry"}},
		Recoded: []Change{{Place{"g", "Elder"}, "e", "g"}},
		Moved:   []Change{{Place{"c", "Cherry"}, "x", "z"}, {Place{"d", "Date"}, "y", "x"}},
		Reshaped: []Shape{
			{Place: Place{"c", "Cherry"}, Before: 2 * squareArea, After: 4 * squareArea},
			{Place: Place{"d", "Date"}, Before: 4 * squareArea, After: squareArea},
		},
		// Each Share lists From, To, the share of From's area, and the square meters.
		Crosswalk: []Share{
			{"d", "c", 0.5, 2 * squareArea}, {"d", "d", 0.25, squareArea}, {"d", "f", 0.25, squareArea},
			{"e", "g", 1, 2 * squareArea},
		},
	}, {
		Name:     "district",
		Changed:  0.5,
		Added:    []Place{{"z", "Z"}},
		Removed:  []Place{{"y", "Y"}},
		Renamed:  []Change{},
		Recoded:  []Change{},
		Moved:    []Change{},
		Reshaped: []Shape{{Place: Place{"x", "X"}, Before: 10 * squareArea, After: 9 * squareArea}},
		Crosswalk: []Share{
			{"x", "x", 0.8, 8 * squareArea}, {"x", "z", 0.2, 2 * squareArea},
			{"y", "x", 1. / 6, squareArea}, {"y", "z", 5. / 6, 5 * squareArea},
		},
	}}}
	options := cmp.Options{cmpopts.EquateApprox(0.01, 0), cmpopts.IgnoreUnexported(Layer{}, Shape{})}
	if diff := cmp.Diff(want, Compare(before, after), options); diff != "" {
		t.Errorf("Compare mismatch (-want +got):\n%s", diff)
	}
}

// TestCompareRenamedLayer checks that renaming a layer does not count as reassigning land.
func TestCompareRenamedLayer(t *testing.T) {
	before := draw(t, "aabb", "neighbourhood: a b")
	// Each key is the expected share of reassigned land.
	for want, after := range map[float64]*region.Coverage{
		0:    draw(t, "aabb", "district: a b"),
		0.25: draw(t, "aaab", "district: a<x b<x", "province: x"),
		1:    draw(t, "ccdd", "district: c=C d=D"),
	} {
		if d := Compare(before, after); math.Abs(d.Changed-want) > 0.001 || len(d.Layers) < 2 {
			t.Errorf("Compare: Changed = %v, want %v, and at least two layers in %+v",
				d.Changed, want, d.Layers)
		}
	}
}

func TestCompareSame(t *testing.T) {
	c := draw(t, "ab\n b", "block: a b nowhere")
	got, err := json.Marshal(Compare(c, c))
	want := `{"changed":0,"layers":[{"layer":"block","changed":0,"added":[],"removed":[],"renamed":[],"recoded":[],"moved":[],"reshaped":[],` +
		`"crosswalk":[]}]}`
	if string(got) != want || err != nil {
		t.Errorf("Compare(c, c) = %s, %v, want %s", got, err, want)
	}
}

// TestCompareRecodedParent checks that a province's new ID does not count as a move of its
// children.
func TestCompareRecodedParent(t *testing.T) {
	before := draw(t, "ab", "neighbourhood: a<x b<x", "province: x")
	after := draw(t, "ab", "block: a<c b<c", "neighbourhood: c<y", "province: y")
	d := Compare(before, after)
	var names []string
	for _, l := range d.Layers {
		names = append(names, l.Name)
	}
	if diff := cmp.Diff([]string{"block", "neighbourhood", "province"}, names); diff != "" {
		t.Errorf("layers mismatch (-want +got):\n%s", diff)
	}
	after = draw(t, "ab", "neighbourhood: a<y b<y", "province: y")
	d = Compare(before, after)
	if l := d.Layers[0]; len(l.Moved) > 0 || d.Changed != 0 {
		t.Errorf("Moved = %v, Changed = %v; want no changes", l.Moved, d.Changed)
	}
	if got, want := d.Layers[1].Recoded, []Change{{Place{ID: "y"}, "x", "y"}}; !slices.Equal(got, want) {
		t.Errorf("Recoded = %v, want %v", got, want)
	}
}

// TestCrosswalkMatchesCountedSquares draws two random pictures. It compares their crosswalk with
// one that it computes by counting the squares for each pair of old and new letters.
func TestCrosswalkMatchesCountedSquares(t *testing.T) {
	const side, letters = 6, " abcd"
	for seed := range uint64(testsize.Fewer(200)) {
		r := rand.New(rand.NewPCG(seed, 0))
		pictures := [2]string{}
		for i := range pictures {
			for range side {
				for range side {
					pictures[i] += string(letters[r.IntN(len(letters))])
				}
				pictures[i] += "\n"
			}
		}
		count, size := map[[2]string]float64{}, map[string]float64{}
		for i, from := range pictures[0] {
			count[[2]string{strings.TrimSpace(string(from)), strings.TrimSpace(pictures[1][i : i+1])}]++
			size[strings.TrimSpace(string(from))]++
		}
		delete(count, [2]string{})
		var want []Share
		for key, n := range count {
			s := Share{key[0], key[1], n / size[key[0]], n * squareArea}
			if s.From == "" {
				s.Share = 0
			}
			if s.From != s.To || s.Share < 1 {
				want = append(want, s)
			}
		}
		before, after := draw(t, pictures[0], "block: a b c d"), draw(t, pictures[1], "block: a b c d")
		got := Compare(before, after).Layers[0].Crosswalk
		byID := cmpopts.SortSlices(func(s, t Share) bool { return s.From+"<"+s.To < t.From+"<"+t.To })
		options := cmp.Options{
			cmpopts.EquateApprox(0.01, 0), cmpopts.IgnoreUnexported(Layer{}, Shape{}), byID,
		}
		if diff := cmp.Diff(want, got, options); diff != "" {
			t.Fatalf("seed %d, %q: mismatch (-want +got):\n%s", seed, pictures, diff)
		}
	}
}

// TestCompareRedrawn changes every region slightly, and region d far more. Only d must be listed as
// reshaped. Region y gets the new ID z but keeps its name and roughly its place, so it must be
// listed as recoded.
func TestCompareRedrawn(t *testing.T) {
	names := "neighbourhood:"
	var rows []string
	for _, id := range "abcdefghijklmnopqrstuvwxy" {
		names += fmt.Sprintf(" %c=%c동", id, id)
		rows = append(rows, strings.Repeat(string(id), 20))
	}
	before := draw(t, strings.Join(rows, "\n"), names)
	for i, row := range rows {
		rows[i] = " " + row[1:] // every region loses one square
	}
	rows[3] = "dddddddddd          "
	after := draw(t, strings.ReplaceAll(strings.Join(rows, "\n"), "y", "z"),
		strings.Replace(names, "y=y동", "z=y동", 1))
	l := Compare(before, after).Layers[0]
	if len(l.Reshaped) != 1 || l.Reshaped[0].ID != "d" {
		t.Errorf("Reshaped = %v, want only d", l.Reshaped)
	}
	want := []Change{{Place: Place{"z", "y동"}, From: "y", To: "z"}}
	if !slices.Equal(l.Recoded, want) || len(l.Added)+len(l.Removed) > 0 {
		t.Errorf("Recoded = %v, Added = %v, Removed = %v; want only y recoded to z",
			l.Recoded, l.Added, l.Removed)
	}
}
