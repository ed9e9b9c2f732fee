package node_test

import (
	"fmt"
	"testing"

	"dongne/full/internal/text"
	"dongne/full/search/node"
	"dongne/full/search/segment"
)

// TestPlaceholderSeller checks that a seller's listings with the same title are collapsed into one
// hit, unless nearly all listings have that seller.
func TestPlaceholderSeller(t *testing.T) {
	t.Parallel()
	n := startNode(t, node.Config{Shards: 4})
	add := func(count int, title, seller string) {
		var documents []segment.Document
		for i := range count {
			d := listing(fmt.Sprint(title, i), fmt.Sprint("r", i%10), title)
			d.Fields = []segment.Field{{Name: "seller", Value: seller}}
			documents = append(documents, d)
		}
		writeCounted(t, n, documents...)
	}
	wantHits := func(want int) {
		t.Helper()
		hits := 0
		for page := range pages(t, n, node.Search{Q: "golf", Match: text.Parts, Limit: 7}) {
			hits += len(page.Items)
		}
		if hits != want {
			t.Errorf("golf has %d hits, want %d", hits, want)
		}
	}
	add(26, "golf", "privat")
	wantHits(1) // too few listings to treat the seller as a placeholder
	add(40, "polo", "privat")
	add(3, "passat", "gewerblich")
	wantHits(26) // 66 of 69 listings have the seller "privat"
	add(30, "astra", "dealer")
	wantHits(1) // only 66 of 99 have that seller now
}
