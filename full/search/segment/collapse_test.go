package segment_test

import (
	"context"
	"math/rand/v2"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/testutil/testcheck"
	"dongne/full/search/segment"
)

// TestCollapseGroupsMatchBruteForce runs a search, and takes the collapse groups of its hits. It
// compares two things with a brute-force search: the number of other matches in each group, and the
// results of a search that skips these groups.
func TestCollapseGroupsMatchBruteForce(t *testing.T) {
	for seed := range uint64(60) {
		rng := rand.New(rand.NewPCG(seed, 8))
		versions := randomVersions(rng, 1+rng.IntN(300))
		cut := rng.IntN(len(versions) + 1)
		segments := []*segment.Segment{buildSegment(t, versions[:cut]), buildByMerging(t, rng, versions[cut:])}
		search := func(request *segment.Request) *segment.Collector {
			collector, err := segment.NewCollector(request)
			for _, s := range segments {
				if err == nil {
					err = s.Search(context.Background(), collector, segment.NewTombstones(s))
				}
			}
			testcheck.NoError(t, err)
			return collector
		}
		request := randomRequest(rng, len(versions))
		request.Collapse, request.Limit = true, 5
		hits, _ := search(request).Hits()
		everyMatch := *request
		everyMatch.Collapse, everyMatch.Limit = false, len(versions)
		matches, _, _ := bruteForceSearch(&everyMatch, versions, nil)
		request.Groups = []segment.CollapseGroup{}
		want, keyByGroup, isHit := map[uint64]segment.GroupMatches{}, map[string]uint64{}, map[uint64]bool{}
		for _, h := range hits {
			if group := collapseGroupOf(&h.Document); group != "" {
				request.Groups = append(request.Groups, segment.CollapseGroup{
					Number: h.CollapseKey, Seller: attribute(&h.Document, segment.SellerField), Seq: h.Seq,
				})
				everyMatch.SkipGroups = append(everyMatch.SkipGroups, h.CollapseKey)
				keyByGroup[group], isHit[h.Seq] = h.CollapseKey, true
			} else if h.CollapseKey != 0 {
				t.Errorf("seed %d: %s has no seller but the collapse key %x, want 0",
					seed, h.Document.ID, h.CollapseKey)
			}
		}
		unskippedSeqs := []uint64{}
		for _, m := range matches {
			key, requested := keyByGroup[collapseGroupOf(&m.Document)]
			if requested && !isHit[m.Seq] {
				want[key] = want[key].Merge(segment.GroupMatches{Count: 1, First: m.Key})
			} else if !requested {
				unskippedSeqs = append(unskippedSeqs, m.Seq)
			}
		}
		if diff := cmp.Diff(want, search(request).GroupMatches()); diff != "" {
			t.Errorf("seed %d: GroupMatches() (-want +got):\n%s", seed, diff)
		}
		everyMatch.Collapse = true
		hitsAfterSkipping, _ := search(&everyMatch).Hits()
		for _, h := range hitsAfterSkipping {
			if _, skipped := keyByGroup[collapseGroupOf(&h.Document)]; skipped {
				t.Errorf("seed %d: got the hit %s, which belongs to one of SkipGroups", seed, h.Document.ID)
			}
		}
		if len(unskippedSeqs) > 0 && (len(hitsAfterSkipping) == 0 || hitsAfterSkipping[0].Seq != unskippedSeqs[0]) {
			t.Errorf("seed %d: with SkipGroups, the first hit is missing or wrong, "+
				"want the version at position %d",
				seed, unskippedSeqs[0])
		}
	}
}
