package segment_test

import (
	"context"
	"math/rand/v2"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dongne/internal/testutil/testcheck"
	"dongne/search/segment"
)

// TestOffers asks for offers that were found, and compares what is told of them, and what is found without them, with what all matches say.
func TestOffers(t *testing.T) {
	for seed := range uint64(60) {
		r := rand.New(rand.NewPCG(seed, 8))
		versions := randomVersions(r, 1+r.IntN(300))
		cut := r.IntN(len(versions) + 1)
		segments := []*segment.Segment{open(t, versions[:cut]), merged(t, r, versions[cut:])}
		ask := func(request *segment.Request) *segment.Found {
			f, err := segment.NewFound(request)
			for _, s := range segments {
				if err == nil {
					err = s.Search(context.Background(), f, segment.NewDeaths(s))
				}
			}
			testcheck.NoError(t, err)
			return f
		}
		request := randomRequest(r, len(versions))
		request.Once, request.Limit = true, 5
		hits, _ := ask(request).Hits()
		all := *request
		all.Once, all.Limit = false, len(versions)
		matches, _, _ := brute(&all, versions, nil)
		request.Others = []segment.Offer{}
		want, numbers, known := map[uint64]segment.Others{}, map[string]uint64{}, map[uint64]bool{}
		for _, h := range hits {
			if offer := offerOf(&h.Document); offer != "" {
				request.Others = append(request.Others, segment.Offer{Number: h.Offer, Seller: attribute(&h.Document, segment.SellerField), Seq: h.Seq})
				all.Except = append(all.Except, h.Offer)
				numbers[offer], known[h.Seq] = h.Offer, true
			} else if h.Offer != 0 {
				t.Errorf("seed %d: %s has no seller, and offer %x", seed, h.Document.ID, h.Offer)
			}
		}
		rest := []uint64{}
		for _, m := range matches {
			if number, asked := numbers[offerOf(&m.Document)]; asked && !known[m.Seq] {
				want[number] = want[number].Join(segment.Others{Count: 1, First: m.Key})
			} else if !asked {
				rest = append(rest, m.Seq)
			}
		}
		if diff := cmp.Diff(want, ask(request).Others()); diff != "" {
			t.Errorf("seed %d: others (-want +got):\n%s", seed, diff)
		}
		all.Once = true
		without, _ := ask(&all).Hits()
		for _, h := range without {
			if _, known := numbers[offerOf(&h.Document)]; known {
				t.Errorf("seed %d: %s is of an offer that was not wanted", seed, h.Document.ID)
			}
		}
		if len(rest) > 0 && (len(without) == 0 || without[0].Seq != rest[0]) {
			t.Errorf("seed %d: without them, write %d is not the first", seed, rest[0])
		}
	}
}
