package node_test

import (
	"testing"

	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/text"
	"dongne/full/search/demo"
	"dongne/full/search/node"
	"dongne/full/search/segment"
)

// nodeWithListings returns a node with sample listings, and a circle around the center of each
// region.
func nodeWithListings(b *testing.B, documents int) (*node.Node, []segment.Near) {
	b.Helper()
	n := open(b, node.Config{Dir: b.TempDir()})
	b.Cleanup(func() { n.Close() })
	regions := demo.Regions(1, 1000)
	testcheck.NoError(b, n.SetRegions(b.Context(), regions))
	listing := demo.Listings(1, regions)
	for range documents / 1000 {
		writes := make([]node.Write, 1000)
		for i := range writes {
			d := listing()
			writes[i] = node.Write{ID: d.ID, Document: &d}
		}
		if _, err := n.Write(b.Context(), "", writes); err != nil {
			b.Fatal(err)
		}
	}
	testcheck.NoError(b, n.Count(b.Context()))
	places := make([]segment.Near, len(regions))
	for i, r := range regions {
		places[i] = segment.Near{Lon: r.Lon, Lat: r.Lat, Km: 6}
	}
	return n, places
}

func BenchmarkSearch(b *testing.B) {
	n, places := nodeWithListings(b, 50_000)
	words := []string{"자전거", "아이폰", "원목 의자", "냉장고"}
	for name, near := range map[string]bool{"near": true, "everywhere": false} {
		b.Run(name, func(b *testing.B) {
			for i := 0; b.Loop(); i++ {
				s := node.Search{Q: words[i%len(words)], Match: text.Parts, Limit: 20}
				if near {
					s.Near = &places[i*37%len(places)]
				}
				if f, err := n.Search(b.Context(), s); err != nil || !f.Coverage.Complete {
					b.Fatalf("Search returned coverage %+v and error %v, want a complete result",
						f.Coverage, err)
				}
			}
		})
	}
}
