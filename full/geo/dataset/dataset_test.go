package dataset

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dongne/full/geo/plane"
	"dongne/full/geo/region"
	"dongne/full/geo/source"
	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testcheck"
)

// smallDataset returns a dataset with three neighborhoods: two adjacent squares, and a triangle
// inside the first square. One district contains both squares.
func smallDataset(t *testing.T) *Dataset {
	t.Helper()
	const unit = plane.Unit / 100
	arc := func(left, right int32, points ...plane.Point) region.Arc {
		for i := range points {
			points[i] = plane.Point{X: 127*plane.Unit + unit*points[i].X, Y: 37*plane.Unit + unit*points[i].Y}
		}
		zooms := make([]uint8, len(points))
		// Show an arc's first interior point, if there is one, only at the highest zoom level.
		zooms[1] = region.MaxZoom * uint8(min(1, len(points)-2))
		return region.Arc{Points: points, Zooms: zooms, Left: left, Right: right}
	}
	c, err := region.New([]region.Arc{
		arc(0, 1, plane.Point{X: 10}, plane.Point{X: 10, Y: 10}),
		arc(0, region.None, plane.Point{X: 10, Y: 10}, plane.Point{Y: 10}, plane.Point{}, plane.Point{X: 10}),
		arc(1, region.None, plane.Point{X: 10}, plane.Point{X: 20}, plane.Point{X: 20, Y: 10},
			plane.Point{X: 10, Y: 10}),
		arc(2, 0, plane.Point{X: 2, Y: 2}, plane.Point{X: 4, Y: 2}, plane.Point{X: 4, Y: 4},
			plane.Point{X: 2, Y: 2}),
	}, []region.Layer{
		{Name: "neighbourhood", Regions: []region.Region{
			{ID: "a", Name: "새빛동"}, {ID: "b", Name: "달맞이동", Properties: `{"code":"7"}`},
			{ID: "c", Parent: region.None},
		}},
		{Name: "district", Regions: []region.Region{{ID: "d", Name: "구", Parent: region.None}}},
	})
	testcheck.NoError(t, err)
	d := &Dataset{
		ValidFrom: "2026-01-31", Coverage: c, Pictures: []Picture{{"clusters", "<svg/>"}, {"cells", "<svg></svg>"}},
	}
	d.Report.Add(source.Finding{Kind: "gap", Feature: "a", Lon: 127.05, Lat: 37.05, Detail: "closed"})
	d.Version = VersionOf(Encode(d))
	return d
}

// contents holds all fields of a dataset that Encode stores.
type contents struct {
	Version, ValidFrom string
	Layers             []region.Layer
	Arcs               []region.Arc
	Report             source.Report
	Pictures           []Picture
}

func contentsOf(d *Dataset) contents {
	c := contents{d.Version, d.ValidFrom, d.Coverage.Layers(), nil, d.Report, d.Pictures}
	for i := range d.Coverage.Arcs() {
		c.Arcs = append(c.Arcs, d.Coverage.Arc(int32(i)))
	}
	return c
}

func TestEncodeRoundTrips(t *testing.T) {
	d := smallDataset(t)
	file := Encode(d)
	decoded, err := Decode(file)
	testcheck.NoError(t, err)
	if diff := cmp.Diff(contentsOf(d), contentsOf(decoded), cmp.AllowUnexported(source.Finding{})); diff != "" {
		t.Errorf("Decode(Encode(d)) mismatch (-want +got)\n%s", diff)
	}
	if string(Encode(decoded)) != string(file) {
		t.Error("Encode(Decode(file)) differs from file")
	}
	s, err := Inspect(bytes.NewReader(file), len(file))
	testcheck.NoError(t, err)
	if s.Version != d.Version || s.ValidFrom != d.ValidFrom ||
		!slices.Equal(s.Layers, []Layer{{"neighbourhood", 3}, {"district", 1}}) {
		t.Errorf("Inspect = %+v, want the dataset's version, start date and layers", s)
	}
	for _, r := range []struct{ layer, number int }{{0, 0}, {0, 1}, {0, 2}, {1, 0}} {
		if m := decoded.Mark(r.layer, int32(r.number)); !slices.Contains(s.Marks, m) {
			t.Errorf("region %v: mark %+v is missing from Inspect's marks %+v", r, m, s.Marks)
		}
	}
}

func TestEveryChangeChangesVersion(t *testing.T) {
	seen := map[string]string{}
	for name, change := range map[string]func(*Dataset){
		"nothing":  func(*Dataset) {},
		"day":      func(d *Dataset) { d.ValidFrom = "2026-02-01" },
		"name":     func(d *Dataset) { d.Coverage.Layers()[0].Regions[0].Name = "동" },
		"report":   func(d *Dataset) { d.Report = source.Report{} },
		"pictures": func(d *Dataset) { d.Pictures = nil },
		"zoom":     func(d *Dataset) { d.Coverage.Arc(1).Zooms[1]-- },
	} {
		d := smallDataset(t)
		change(d)
		version := VersionOf(Encode(d))
		if other, ok := seen[version]; ok || len(version) != 12 {
			t.Errorf("changes %q and %q have the version %q, want distinct 12-digit versions",
				name, other, version)
		}
		seen[version] = name
	}
}

// TestDamagedFileIsRejected flips every bit of a file, and truncates it at every byte.
func TestDamagedFileIsRejected(t *testing.T) {
	file := Encode(smallDataset(t))
	wantDamaged := func(data []byte, format string, args ...any) {
		t.Helper()
		if d, err := Decode(data); d != nil || !errors.Is(err, ErrDamaged) {
			t.Fatalf("%s: Decode = %v, %v; want ErrDamaged", fmt.Sprintf(format, args...), d, err)
		}
		if s, err := Inspect(bytes.NewReader(data), len(data)); s != nil || !errors.Is(err, ErrDamaged) {
			t.Fatalf("%s: Inspect = %v, %v; want ErrDamaged", fmt.Sprintf(format, args...), s, err)
		}
	}
	for at := range file {
		wantDamaged(file[:at], "cut at byte %d", at)
		for bit := range 8 {
			file[at] ^= 1 << bit
			wantDamaged(file, "bit %d of byte %d", bit, at)
			file[at] ^= 1 << bit
		}
	}
	wantDamaged(append(file, 0), "one byte more")
	at := strings.Index(string(file), "pictures") + sectionHeaderBytes
	file[at+2] ^= 1
	want := fmt.Sprintf(`section "pictures", bytes %d to %d,`, at, len(file))
	if _, err := Decode(file); !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("Decode = %v, want an error that contains %s", err, want)
	}
}

// TestInvalidContentWithValidChecksums corrupts a section and recomputes the checksums. Decode must
// succeed or return ErrDamaged, and never panic.
func TestInvalidContentWithValidChecksums(t *testing.T) {
	file, rng, rejected := Encode(smallDataset(t)), rand.New(rand.NewPCG(1, 1)), 0
	tries := testsize.Fewer(5_000)
	for range tries {
		_, sections, err := readSections(bytes.NewReader(file), len(file), len(sectionNames))
		testcheck.NoError(t, err)
		var contents [len(sectionNames)][]byte
		for i := range sections {
			contents[i] = sections[i].Next(sections[i].Len())
		}
		c := &contents[rng.IntN(len(contents))]
		switch at := rng.IntN(len(*c)); rng.IntN(3) {
		case 0:
			(*c)[at] ^= 1 << rng.IntN(8)
		case 1:
			*c = (*c)[:at]
		case 2:
			*c = slices.Insert(*c, at, slices.Repeat([]byte{255}, rng.IntN(11))...)
		}
		if _, err := Decode(assembleFile(contents)); errors.Is(err, ErrDamaged) {
			rejected++
		} else if err != nil {
			t.Fatal(err)
		}
	}
	if rejected < tries/5 {
		t.Errorf("Decode rejected %d of %d files, want at least a fifth", rejected, tries)
	}
}
