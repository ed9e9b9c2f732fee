package country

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
				t.Errorf("%s lies in %s and in %s", p.District, province, p.Province)
			}
			districts[p.District] = p.Province
			borders += len(p.Neighbors)
			for _, other := range p.Neighbors {
				if other == i || !slices.Contains(places[other].Neighbors, i) {
					t.Fatalf("%s lies next to %s, and not the other way round", p.ID, places[other].ID)
				}
			}
		}
		if len(places) != n || len(ids) != n || len(names) != n {
			t.Fatalf("%d places, %d ids, %d names, want %d", len(places), len(ids), len(names), n)
		}
		if n < DefaultRegions {
			continue
		}
		if mean := float64(borders) / float64(n); mean < 5 || mean > 6 || len(districts) < 220 || len(districts) > 260 {
			t.Errorf("%d districts; %.1f neighbours of a place", len(districts), mean)
		}
		if pieces := countComponents(places); pieces != 6 {
			t.Errorf("the mainland and the islands are %d pieces, want 6", pieces)
		}
		near := make([]float64, n)
		for i := range near {
			near[i] = nearestNeighborKm(places, i)
		}
		slices.Sort(near)
		if near[n/10] < 0.5 || near[n/2] > 2 || near[n*9/10] < 5 || near[n*9/10] > 15 {
			t.Errorf("km to the nearest neighbour: %.1f, %.1f, %.1f at 10, 50, 90 %%", near[n/10], near[n/2], near[n*9/10])
		}
	}
	if !reflect.DeepEqual(New(7, 50), New(7, 50)) || reflect.DeepEqual(New(7, 50), New(8, 50)) {
		t.Error("a seed does not make one country, or all make the same")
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
			if todo = todo[:len(todo)-1]; !seen[at] {
				seen[at] = true
				todo = append(todo, places[at].Neighbors...)
			}
		}
	}
	return n
}

func BenchmarkNew(b *testing.B) {
	for b.Loop() {
		New(1, DefaultRegions)
	}
}
