package shard_test

import (
	"bytes"
	"encoding/json"
	"encoding/xml"
	"errors"
	"io"
	"slices"
	"testing"

	"dongne/full/search/demo"
	"dongne/full/search/shard"
)

const maxSVGBytes = 1 << 20

// elementTexts returns the text of each SVG element with the given name.
func elementTexts(t *testing.T, svg []byte, name string) (all []string) {
	t.Helper()
	inside := false
	for d := xml.NewDecoder(bytes.NewReader(svg)); ; {
		token, err := d.Token()
		if errors.Is(err, io.EOF) {
			return all
		}
		if err != nil {
			t.Fatalf("SVG: %v", err)
		}
		switch token := token.(type) {
		case xml.StartElement:
			inside = token.Name.Local == name
		case xml.CharData:
			if inside {
				all = append(all, string(token))
			}
		case xml.EndElement:
			inside = false
		}
	}
}

func TestSVG(t *testing.T) {
	regions := demo.Regions(1, demo.DefaultRegions)
	// The plan omits the first two regions, so they have no shard.
	p := shard.NewTable(1, &shard.Plan{K: 32, Shards: bisected(regions[2:], 32)}, nil, 0, nil).
		Plan(regions[2:], shard.Weights{})
	regions[0].Name, regions[1].Name = "<script>&\x00\x1b\"\uffff\xff", "새 동네"
	svg := shard.SVG(regions, p)
	names := elementTexts(t, svg, "title") // regions without a shard come last
	want := []string{"<script>&\ufffd\ufffd\"\ufffd\ufffd: no shard", "새 동네: no shard"}
	if got := names[len(names)-2:]; len(names) != len(regions) || !slices.Equal(got, want) {
		t.Errorf("the SVG has %d of %d regions, the last are %q, want %q",
			len(names), len(regions), got, want)
	}
	if got := len(elementTexts(t, svg, "text")); got != 2*p.K {
		t.Errorf("the SVG has %d text elements, want 2 for each of %d shards", got, p.K)
	}
	if len(svg) > maxSVGBytes {
		t.Errorf("the SVG has %d bytes, want at most %d", len(svg), maxSVGBytes)
	}
	empty := shard.NewTable(1, &shard.Plan{K: 3}, nil, 0, nil).Plan(nil, shard.Weights{})
	if got := len(elementTexts(t, shard.SVG(nil, empty), "text")); got != 3 {
		t.Errorf("without regions the SVG has %d texts, want 3", got)
	}
}

func TestGeoJSON(t *testing.T) {
	regions := syntheticRegions(1, 150)
	p := compute(t, regions, 4, shard.Weights{}, nil)
	var collection struct {
		Type     string
		Features []struct {
			ID         string
			Geometry   struct{ Coordinates [][][2]float64 }
			Properties struct {
				Shard int
				Load  float64
			}
		}
	}
	err := json.Unmarshal(shard.GeoJSON(regions, p), &collection)
	if err != nil || len(collection.Features) != len(regions) {
		t.Fatalf("GeoJSON has %d features, want %d; error %v", len(collection.Features), len(regions), err)
	}
	table, loads := shard.NewTable(1, p, nil, 0, nil), make([]float64, p.K)
	for i, f := range collection.Features {
		loads[f.Properties.Shard] += f.Properties.Load
		if f.ID != regions[i].ID || f.Properties.Shard != table.Shard(f.ID) {
			t.Errorf("feature %d has ID %q and shard %d, which differ from the plan",
				i, f.ID, f.Properties.Shard)
		}
		ring := f.Geometry.Coordinates[0]
		if len(ring) < 4 || ring[0] != ring[len(ring)-1] {
			t.Errorf("%s has the ring %v, want a closed ring with at least 4 points", f.ID, ring)
		}
		for _, corner := range ring { // no other region may be closer to a corner
			at := shard.Region{Lon: corner[0], Lat: corner[1]}
			for _, other := range regions {
				// The tolerance of 0.25 km allows for the projection's distortion.
				if own := haversine(at, regions[i]); haversine(at, other) < own-0.25 {
					t.Errorf("a corner of %s is %.2f km from its center, but only %.2f km from %s",
						f.ID, own, haversine(at, other), other.ID)
				}
			}
		}
	}
	for s, load := range loads {
		if diff := load - p.Loads[s]; diff > 1e-9 || diff < -1e-9 {
			t.Errorf("the features of shard %d have a total load of %v, want %v", s, load, p.Loads[s])
		}
	}
}
