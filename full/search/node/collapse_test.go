package node_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/text"
	"dongne/full/search/node"
	"dongne/full/search/segment"
)

// TestDuplicateListingsAreCollapsed checks that a seller's listings with the same title appear as
// one hit with a count, across regions and for any page size. Totals and other sort orders include
// all duplicates.
func TestDuplicateListingsAreCollapsed(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 7, 1, 0, 0, 0, 0, time.UTC)
	n := startNode(t, node.Config{Shards: 4, Now: func() time.Time { return now }})
	rng := rand.New(rand.NewPCG(1, 2))
	var documents []segment.Document
	for i := range 200 {
		title := []string{"자전거 팝니다", "자전거, 팝니다!", "새 자전거 팝니다", "팝니다 자전거"}[rng.IntN(4)]
		d := listing(fmt.Sprint("d", i), fmt.Sprint("r", rng.IntN(20)), title)
		d.Created = now.Add(-time.Duration(rng.IntN(40*24)) * time.Hour).UnixMilli()
		d.Price = []int64{1, 5000, 0, 99999}[rng.IntN(4)]
		if seller := rng.IntN(12); seller > 0 {
			d.Fields = []segment.Field{{Name: "seller", Value: fmt.Sprint("s", seller)}}
		}
		documents = append(documents, d)
	}
	writeCounted(t, n, documents...)
	groupOf := func(d *segment.Document) string {
		if len(d.Fields) == 0 {
			return d.ID
		}
		return d.Fields[0].Value + string(text.Fold(nil, d.Title))
	}
	for _, s := range []node.Search{
		{Q: "자전거"}, {Q: "새 자전거"}, {Q: "자전거", Filter: "price:100.."},
		{Q: "자전거", Regions: []string{"r1", "r2", "r3", "r4"}},
	} {
		var firstRun []string
		for _, s.Limit = range []int{100, 30, 7, 1} {
			s.Match, s.Count = text.Parts, true
			seen, ids := map[string]bool{}, []string{}
			hitsAndDuplicates, total := int64(0), int64(-1)
			for f := range pages(t, n, s) {
				if len(f.Items) < s.Limit && f.Next != "" {
					t.Errorf("Search(%+v) returned %d hits on a page before the last, want a full page",
						s, len(f.Items))
				}
				for _, item := range f.Items {
					if seen[groupOf(&item.Document)] {
						t.Errorf("Search(%+v): %q of one seller was returned twice",
							s, groupOf(&item.Document))
					}
					seen[groupOf(&item.Document)] = true
					if len(item.Lacks) == 0 {
						hitsAndDuplicates += 1 + item.MoreBySeller
					}
					ids = append(ids, item.Document.ID)
				}
				total = f.Total
			}
			if hitsAndDuplicates != total {
				t.Errorf("Search(%+v): hits plus MoreBySeller = %d, want the total %d",
					s, hitsAndDuplicates, total)
			}
			if firstRun == nil {
				firstRun = ids
			} else if !slices.Equal(ids, firstRun) {
				t.Errorf("Search(%+v) = %q, want %q as with the largest page size", s, ids, firstRun)
			}
		}
	}
	for _, s := range []node.Search{
		{Limit: 9}, {Q: "자전거", Sort: segment.Newest, Limit: 9}, {Q: "자전거", Match: text.Whole, Limit: 9},
	} {
		if found := allMatchIDs(t, n, s); len(found) != len(documents) {
			t.Errorf("Search(%+v) found %d listings, want all %d", s, len(found), len(documents))
		}
	}
}

// TestDuplicatesAreCollapsedAcrossNodes checks that every node returns the same hits when the
// duplicates are on other nodes' shards.
func TestDuplicatesAreCollapsedAcrossNodes(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, 6, 1)
	all := regions(30)
	testcheck.NoError(t, c.nodes[0].SetRegions(t.Context(), all))
	var documents []segment.Document
	for i := range 90 {
		d := listing(fmt.Sprint("d", i), all[i%30].ID, "자전거 "+[]string{"팝니다", "팔아요"}[i%2])
		d.Fields = []segment.Field{{Name: "seller", Value: fmt.Sprint("s", i%7)}}
		documents = append(documents, d)
	}
	written := write(t, c.nodes[0], documents...)
	var first []string
	for i, n := range c.nodes {
		var found []string
		s := node.Search{Q: "자전거", Match: text.Parts, Limit: 3, MinPosition: written.Position}
		for f := range pages(t, n, s) {
			for _, item := range f.Items {
				found = append(found, fmt.Sprint(item.Document.ID, "+", item.MoreBySeller))
			}
		}
		slices.Sort(found) // the order may differ, because word counts can lag
		if first == nil {
			first = found
		}
		if len(found) != 14 || !slices.Equal(found, first) {
			t.Errorf("node %d found %q and node 1 found %q; "+
				"want the same 14 hits, for 7 sellers with 2 titles each",
				i+1, found, first)
		}
	}
}

// TestAgeAndPriceAdjustRanking checks that among equal titles, newer listings rank higher and
// placeholder prices rank lower. A worse text match still comes last.
func TestAgeAndPriceAdjustRanking(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 7, 1, 0, 0, 0, 0, time.UTC)
	n := startNode(t, node.Config{Now: func() time.Time { return now }})
	var documents []segment.Document
	for _, d := range []struct {
		id, title string
		ageDays   int
		price     int64
	}{
		{"new", "자전거 팝니다", 1, 50_000},
		{"worse", "아주 좋은 새 전기자전거 팝니다", 0, 50_000},
		{"bait", "자전거 팝니다", 2, 99_999_999},
		{"old", "자전거 팝니다", 60, 50_000},
		{"free", "자전거 팝니다", 9, 0},
	} {
		document := listing(d.id, "r1", d.title)
		document.Created, document.Price = now.AddDate(0, 0, -d.ageDays).UnixMilli(), d.price
		documents = append(documents, document)
	}
	for i := range 20 {
		documents = append(documents, listing(fmt.Sprint(i), "r1", "의자 팝니다"))
	}
	writeCounted(t, n, documents...)
	s := node.Search{Q: "자전거", Match: text.Parts, Limit: 2}
	wantIDs := []string{"new", "free", "old", "bait", "worse"}
	if found := allMatchIDs(t, n, s); !slices.Equal(found, wantIDs) {
		t.Errorf("Search(%+v) found %q, want %q", s, found, wantIDs)
	}
	s.Limit, s.Explain = 9, true
	f := search(t, n, s)
	// These are the expected adjustments of each hit in wantIDs, with "+" for a bonus and "-" for a
	// penalty.
	for i, want := range []string{"+age", "+age", "", "+age-price", "+age"} {
		got, sum := "", 0.0
		for _, p := range f.Items[i].Explanation {
			sum += p.Score
			if p.Adjustment != "" {
				got += map[bool]string{true: "+", false: "-"}[p.Score > 0] + p.Adjustment
			}
		}
		if item := f.Items[i]; got != want || sum < item.Score-1e-6 || sum > item.Score+1e-6 {
			t.Errorf("%s has explanation %+v and score %v, "+
				"want parts that sum to the score, with the adjustments %q",
				item.Document.ID, item.Explanation, item.Score, want)
		}
	}
}
