package samplecountry

import (
	"math"
	"reflect"
	"slices"
	"testing"
)

func nearestNeighborKm(places []Place, i int) float64 {
	nearest := math.Inf(1)
	for _, other := range places[i].Neighbors {
		nearest = min(nearest, places[i].Km(places[other].Point))
	}
	return nearest
}

func TestNew(t *testing.T) {
	for _, n := range []int{0, 1, 10, 100, DefaultRegions} {
		places := New(7, n)
		ids, names, districts, borders := map[string]bool{}, map[string]bool{}, map[string]string{}, 0
		for i, p := range places {
			ids[p.ID], names[p.District+p.Name] = true, true
			if province, ok := districts[p.District]; ok && province != p.Province {
				t.Errorf("district %s is in both %s and %s, want one province", p.District, province, p.Province)
			}
			districts[p.District] = p.Province
			borders += len(p.Neighbors)
			for _, other := range p.Neighbors {
				if other == i || !slices.Contains(places[other].Neighbors, i) {
					t.Fatalf("%s has the neighbor %s, want a different place that lists it as a neighbor too",
						p.ID, places[other].ID)
				}
			}
		}
		if len(places) != n || len(ids) != n || len(names) != n {
			t.Fatalf("New returned %d places with %d distinct IDs and %d distinct names, want %d of each", len(places), len(ids), len(names), n)
		}
		if n < DefaultRegions {
			continue
		}
		mean := float64(borders) / float64(n)
		if mean < 5 || mean > 6 || len(districts) < 220 || len(districts) > 260 {
			t.Errorf("%d districts and %.1f neighbors per place, want 220 to 260 and 5 to 6", len(districts), mean)
		}
		if components := countComponents(places); components != 6 {
			t.Errorf("the mainland and the islands form %d components, want 6", components)
		}
		nearestKm := make([]float64, n)
		for i := range nearestKm {
			nearestKm[i] = nearestNeighborKm(places, i)
		}
		slices.Sort(nearestKm)
		p10, p50, p90 := nearestKm[n/10], nearestKm[n/2], nearestKm[n*9/10]
		if p10 < 0.5 || p50 > 2 || p90 < 5 || p90 > 15 {
			t.Errorf("km to the nearest neighbor at the 10th, 50th and 90th percentile: %.1f, %.1f, %.1f; "+
				"want at least 0.5, at most 2, and 5 to 15", p10, p50, p90)
		}
	}
	if !reflect.DeepEqual(New(7, 50), New(7, 50)) || reflect.DeepEqual(New(7, 50), New(8, 50)) {
		t.Error("want New to return the same country for one seed, and different ones for different seeds")
	}
}

// countComponents returns the number of connected groups of places.
func countComponents(places []Place) (n int) {
	seen := make([]bool, len(places))
	for i := range places {
		if seen[i] {
			continue
		}
		n++
		for todo := []int{i}; len(todo) > 0; {
			at := todo[len(todo)-1]
			todo = todo[:len(todo)-1]
			if !seen[at] {
				seen[at] = true
				todo = append(todo, places[at].Neighbors...)
			}
		}
	}
	return n
}
