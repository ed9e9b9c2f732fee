package node_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"

	"dongne/internal/testutil/testcheck"
	"dongne/search/node"
	"dongne/search/segment"
)

// derivedListings returns listings with a derived region, at evenly spaced longitudes.
func derivedListings(count int, region string) []segment.Document {
	all := make([]segment.Document, count)
	for i := range all {
		all[i] = listing(fmt.Sprint("d", i), region, "자전거")
		all[i].Placed, all[i].Lon, all[i].Lat, all[i].Derived = true, 127+float64(i)/10_000, 37, true
	}
	return all
}

// countInRegions returns the number of listings in the regions.
func countInRegions(t *testing.T, n *node.Node, regions ...string) int64 {
	t.Helper()
	return search(t, n, node.Search{Regions: regions, Count: true, RequireComplete: true}).Total
}

// TestRelocateUpdatesOnlyDerivedRegions interrupts and resumes a relocation, during which two
// listings are written. The new regions must survive a restart without any lookup.
func TestRelocateUpdatesOnlyDerivedRegions(t *testing.T) {
	t.Parallel()
	config := node.Config{Dir: t.TempDir(), Shards: 4}
	n := open(t, config)
	const count = 1300 // more than one batch
	write(t, n, derivedListings(count, "old")...)
	write(t, n, listing("named", "old", "의자"))
	writeConcurrently := sync.OnceFunc(func() { // writes two listings that Relocate has just read
		d := derivedListings(count, "old")
		d[count-1].Derived, d[count-1].Title = false, "팔렸어요"
		if _, err := n.Write(t.Context(), "", []node.Write{{ID: d[count-1].ID, Document: &d[count-1]},
			{ID: d[count-2].ID}}); err != nil {
			t.Error(err)
		}
	})
	newBorders := func(_ context.Context, places [][2]float64) ([]string, error) {
		writeConcurrently()
		regions := make([]string, len(places))
		for i, p := range places {
			regions[i] = "west"
			if p[0] >= 127.1 {
				regions[i] = "east"
			}
			if p[0] < 127.005 {
				regions[i] = "" // the point is now outside all regions
			}
		}
		return regions, nil
	}
	calls := 0
	first, err := n.Relocate(t.Context(), func(ctx context.Context, places [][2]float64) ([]string, error) {
		calls++
		if calls == 2 { // simulates a crash
			return nil, errors.New("away")
		}
		return newBorders(ctx, places)
	}, false)
	if err == nil || first != 500-2 {
		t.Errorf("interrupted Relocate() = %d, %v, want 498 and an error", first, err)
	}
	if moved, err := n.Relocate(t.Context(), newBorders, false); first+moved != count-50-2 || err != nil {
		t.Errorf("Relocate moved %d and then %d listings, want %d in total; error %v",
			first, moved, count-50-2, err)
	}
	if moved, err := n.Relocate(t.Context(), newBorders, true); moved != 0 || err != nil {
		t.Errorf("third Relocate() = %d, %v, want 0", moved, err)
	}
	for range 2 {
		if east, west, old := countInRegions(t, n, "east"), countInRegions(t, n, "west"),
			countInRegions(t, n, "old"); east != count-1000-2 || west != 950 || old != 50+2 {
			t.Errorf("east %d, west %d, old %d; want 298, 950, 52", east, west, old)
		}
		if d, err := n.Document(t.Context(), fmt.Sprint("d", count-1)); err != nil ||
			d.Title != "팔렸어요" || d.Region != "old" {
			t.Errorf("Document of the concurrently written listing = %+v, %v, want its new title and its old region", d, err)
		}
		testcheck.NoError(t, n.Close())
		n = open(t, config)
	}
	n.Close()
}
