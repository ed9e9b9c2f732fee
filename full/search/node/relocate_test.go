package node_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"

	"dongne/full/internal/testutil/testcheck"
	"dongne/full/search/node"
	"dongne/full/search/segment"
)

// These are values for the last argument of Relocate.
const allLocalShards, firstReplicasOnly = true, false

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

// TestRelocateUpdatesOnlyDerivedRegions interrupts and resumes a relocation. While it runs, a
// client overwrites one listing and deletes another. The new regions must survive a restart without
// another lookup.
func TestRelocateUpdatesOnlyDerivedRegions(t *testing.T) {
	t.Parallel()
	config := node.Config{Dir: t.TempDir(), Shards: 4}
	n := open(t, config)
	const count = 1300 // more than one batch
	// Under the new borders, 50 listings are outside all regions, the next 950 are in the west, and
	// the remaining 300 are in the east. Two of the eastern ones are written concurrently.
	const outside, concurrent = 50, 2
	write(t, n, derivedListings(count, "old")...)
	write(t, n, listing("named", "old", "의자"))
	writeConcurrently := sync.OnceFunc(func() { // writes two listings that Relocate has just read
		d := derivedListings(count, "old")
		d[count-1].Derived, d[count-1].Title = false, "팔렸어요"
		writes := []node.Write{
			{ID: d[count-1].ID, Document: &d[count-1]},
			{ID: d[count-2].ID}, // a deletion
		}
		if _, err := n.Write(t.Context(), "", writes); err != nil {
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
	movedFirst, err := n.Relocate(t.Context(), func(
		ctx context.Context, places [][2]float64,
	) ([]string, error) {
		calls++
		if calls == 2 { // simulates a crash
			return nil, errors.New("away")
		}
		return newBorders(ctx, places)
	}, firstReplicasOnly)
	if err == nil || movedFirst != 500-concurrent { // one batch has 500 listings
		t.Errorf("interrupted Relocate() = %d, %v, want 498 and an error", movedFirst, err)
	}
	moved, err := n.Relocate(t.Context(), newBorders, firstReplicasOnly)
	if want := count - outside - concurrent; movedFirst+moved != want || err != nil {
		t.Errorf("Relocate moved %d and then %d listings, want %d in total; error %v",
			movedFirst, moved, want, err)
	}
	if moved, err := n.Relocate(t.Context(), newBorders, allLocalShards); moved != 0 || err != nil {
		t.Errorf("third Relocate() = %d, %v, want 0", moved, err)
	}
	for range 2 {
		east, west := countInRegions(t, n, "east"), countInRegions(t, n, "west")
		// Two more listings stay in the old region: "named", whose region is not derived, and the
		// listing that the client overwrote.
		old := countInRegions(t, n, "old")
		if east != 300-concurrent || west != 950 || old != outside+2 {
			t.Errorf("the regions east, west and old have %d, %d and %d listings; want 298, 950 and 52",
				east, west, old)
		}
		d, err := n.Document(t.Context(), fmt.Sprint("d", count-1))
		if err != nil || d.Title != "팔렸어요" || d.Region != "old" {
			t.Errorf("Document of the concurrently written listing = %+v, %v, "+
				"want its new title and its old region", d, err)
		}
		testcheck.NoError(t, n.Close())
		n = open(t, config)
	}
	n.Close()
}
