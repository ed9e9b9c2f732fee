package segment_test

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/text"
	"dongne/full/search/query"
	"dongne/full/search/rank"
	"dongne/full/search/segment"
)

var vocabulary = strings.Fields(
	"자전거 자전거를 전기자전거 중고 중고로 새 팝니다 아이폰14 아이폰 iPhone 14 2014 책상 책 의자 의자가 삼천리 거울 겨울 겨울옷 급처 무료 나눔 a b c")

// randomVersions returns n versions with a small vocabulary, so that queries match many of them.
// Some versions belong to the same listing.
func randomVersions(rng *rand.Rand, n int) []segment.Version {
	versions := make([]segment.Version, n)
	for i := range versions {
		d := segment.Document{
			ID:       fmt.Sprint("d", rng.IntN(2*n)),
			Title:    randomText(rng, 1+rng.IntN(6)*rng.IntN(5)),
			Category: fmt.Sprint("c", rng.IntN(4)),
			Region:   fmt.Sprint("r", rng.IntN(8)),
			Price:    int64(rng.IntN(20)) - 1,
			Created:  int64(rng.IntN(1000)),
		}
		if rng.IntN(3) == 0 {
			d.Body = randomText(rng, rng.IntN(40))
		}
		if rng.IntN(4) > 0 {
			d.Placed, d.Lon, d.Lat = true, 127+rng.Float64(), 37+rng.Float64()
		}
		if rng.IntN(2) == 0 {
			d.Fields = []segment.Field{{Name: "size", Value: fmt.Sprint(rng.IntN(3))}}
		}
		if rng.IntN(2) == 0 {
			d.Fields = slices.Insert(d.Fields, 0, segment.Field{
				Name: segment.SellerField, Value: fmt.Sprint("s", rng.IntN(3)),
			})
		}
		versions[i] = segment.Version{Seq: uint64(1 + 3*i), Document: d}
	}
	return versions
}

func randomText(rng *rand.Rand, words int) string {
	text := make([]string, words)
	for i := range text {
		text[i] = vocabulary[min(rng.IntN(len(vocabulary)), rng.IntN(len(vocabulary)))]
	}
	return strings.Join(text, " ")
}

func buildSegment(t testing.TB, versions []segment.Version) *segment.Segment {
	t.Helper()
	data := segment.Build(versions)
	s, err := segment.Open(bytes.NewReader(data), int64(len(data)))
	testcheck.NoError(t, err)
	return s
}

// buildByMerging returns a segment with the given versions. It builds the segment by merging two
// others. Those also contain extra versions, which the merge drops.
func buildByMerging(t testing.TB, rng *rand.Rand, versions []segment.Version) *segment.Segment {
	t.Helper()
	var parts []*segment.Segment
	var docMap [][]uint32
	cut, kept := rng.IntN(len(versions)+1), uint32(0)
	for _, piece := range [][]segment.Version{versions[cut:], versions[:cut]} {
		dropped := randomVersions(rng, rng.IntN(len(piece)+1))
		for i := range dropped {
			dropped[i].Seq = piece[i].Seq + 1
		}
		s := buildSegment(t, slices.Concat(piece, dropped))
		newNumbers := make([]uint32, s.Len())
		for n := range newNumbers {
			newNumbers[n] = kept
			// The given versions have the Seqs 1, 4, 7 and so on, and an extra version has one of
			// those plus 1.
			if s.Seq(uint32(n))%3 == 2 {
				newNumbers[n] = segment.Dropped
				continue
			}
			kept++
		}
		parts, docMap = append(parts, s), append(docMap, newNumbers)
	}
	var merged bytes.Buffer
	if _, err := segment.Merge(&merged, parts, docMap); err != nil {
		t.Fatal(err)
	}
	data := merged.Bytes()
	if parts[0].Len()+parts[1].Len() == len(versions) && !bytes.Equal(data, segment.Build(versions)) {
		t.Fatal("Merge dropped no versions, but its output differs from that of Build")
	}
	s, err := segment.Open(bytes.NewReader(data), int64(len(data)))
	testcheck.NoError(t, err)
	return s
}

// randomNode returns a random query tree, and adds its patterns to q.
func randomNode(rng *rand.Rand, q *query.Query, depth int) *query.Node {
	if depth == 0 || rng.IntN(3) == 0 {
		words := 1
		if rng.IntN(4) == 0 {
			words = 2
		}
		l := &query.Leaf{First: len(q.Patterns)}
		for range words {
			mode := text.Mode(rng.IntN(int(text.BeforeHangul) + 1))
			folded := text.Fold(nil, vocabulary[rng.IntN(len(vocabulary))])
			p := text.Compile(string(folded), mode)
			l.Patterns, q.Patterns = append(l.Patterns, p), append(q.Patterns, p)
		}
		return &query.Node{Op: query.Match, Leaf: l}
	}
	n := &query.Node{Op: []query.Op{query.And, query.Or, query.Or, query.Not}[rng.IntN(4)]}
	children := 2 + rng.IntN(2)
	if n.Op == query.Not {
		children = 1
	}
	for range children {
		n.Children = append(n.Children, randomNode(rng, q, depth-1))
	}
	return n
}

// TestSearchMatchesBruteForce compares the results of random requests with a scan of all versions.
func TestSearchMatchesBruteForce(t *testing.T) {
	for _, seed := range testsize.Seeds(t, 6, 1500) {
		rng := rand.New(rand.NewPCG(seed, 7))
		versions := randomVersions(rng, 1+rng.IntN(200))
		if seed%5 == 0 { // so that lists have several blocks
			versions = randomVersions(rng, 1000+rng.IntN(1000))
		}
		cuts := []int{0, rng.IntN(len(versions) + 1), len(versions)}
		var segments []*segment.Segment
		var tombstones []*segment.Tombstones
		deletedAt := map[uint64]uint64{} // by Seq
		for i := range 2 {
			s := buildByMerging(t, rng, versions[cuts[i]:cuts[i+1]])
			segmentTombstones := segment.NewTombstones(s)
			for n := range s.Len() {
				if rng.IntN(5) == 0 {
					at := s.Seq(uint32(n)) + 1 + uint64(rng.IntN(500))
					segmentTombstones.MarkDeleted(uint32(n), at)
					deletedAt[s.Seq(uint32(n))] = at
				}
			}
			segments, tombstones = append(segments, s), append(tombstones, segmentTombstones)
		}
		for i := range 10 {
			request := randomRequest(rng, len(versions))
			if i >= 5 { // a single common word with several forms has its own code path
				p := []*text.Pattern{text.Compile([]string{"자전거", "중고"}[i%2], text.Parts)}
				request.Query = &query.Query{
					Root: &query.Node{Op: query.Match, Leaf: &query.Leaf{Patterns: p}}, Patterns: p,
				}
				request.Scoring.Frequencies = []int64{int64(len(versions) / 4)}
				request.Regions, request.Filter = nil, nil
			}
			want, wantTotal, wantFacets := bruteForceSearch(request, versions, deletedAt)
			collector, err := segment.NewCollector(request)
			testcheck.NoError(t, err)
			for _, i := range rng.Perm(2) {
				if err := segments[i].Search(context.Background(), collector, tombstones[i]); err != nil {
					t.Fatalf("seed %d: Search: %v", seed, err)
				}
			}
			got, err := collector.Hits()
			testcheck.NoError(t, err)
			for i := range got {
				got[i].CollapseKey = 0 // TestCollapseGroupsMatchBruteForce covers the keys
			}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Fatalf("seed %d: %+v %s: hits (-want +got):\n%.3000s",
					seed, request, formatQuery(request.Query.Root), diff)
			}
			if !request.Count {
				continue
			}
			diff := cmp.Diff(wantFacets, collector.Facets()["category"])
			if collector.Total() != wantTotal || diff != "" {
				t.Fatalf("seed %d: total %d, want %d; facets (-want +got):\n%s",
					seed, collector.Total(), wantTotal, diff)
			}
		}
	}
}

func formatQuery(n *query.Node) string {
	if n == nil {
		return "everything"
	}
	if n.Op == query.Match {
		words := ""
		for _, p := range n.Leaf.Patterns {
			words += fmt.Sprint(p.Word, "/", p.Mode, " ")
		}
		return words
	}
	children := ""
	for _, child := range n.Children {
		children += formatQuery(child)
	}
	return fmt.Sprint([]string{"", "AND", "OR", "NOT"}[n.Op], "(", children, ") ")
}

func randomRequest(rng *rand.Rand, writes int) *segment.Request {
	q := &query.Query{}
	if rng.IntN(8) > 0 {
		q.Root = randomNode(rng, q, rng.IntN(4))
	}
	request := &segment.Request{
		Query: q, Limit: 1 + rng.IntN(30), At: uint64(rng.IntN(4 * writes)), Scoring: rank.Scoring{
			Documents: int64(writes), Words: [...]int64{int64(3 * writes), int64(5 * writes)},
		},
	}
	for range q.Patterns {
		request.Scoring.Frequencies = append(request.Scoring.Frequencies, rng.Int64N(int64(writes)+2))
	}
	if rng.IntN(2) == 0 {
		// The listings were created in the first second of Unix time. Scoring.Now is a moment in
		// that second plus 0 to 5 weeks, so some listings are a week older than others when their
		// age is rounded down. They then get different age bonuses.
		request.Scoring.Now = rng.Int64N(6)*7*24*3600_000 + rng.Int64N(1000)
	}
	request.Collapse = rng.IntN(2) == 0
	if rng.IntN(3) == 0 {
		request.Regions = []string{"r1", fmt.Sprint("r", rng.IntN(9))}[:1+rng.IntN(2)]
		request.Regions = slices.Compact(request.Regions)
	}
	if rng.IntN(3) == 0 {
		request.Sort = segment.Sort(rng.IntN(5))
	}
	if request.Sort == segment.Nearest || rng.IntN(4) == 0 {
		request.Near = &segment.Near{Lon: 127.5, Lat: 37.5, Km: 40}
	}
	if rng.IntN(3) == 0 {
		request.Count, request.Facets = true, []string{"category"}
	}
	for range rng.IntN(3) {
		request.Filter = append(request.Filter, []query.Condition{
			{Field: "category", Values: []string{"c1", "c2"}, Not: rng.IntN(2) == 0},
			{Field: "fields.size", Values: []string{"1"}, Not: rng.IntN(2) == 0},
			{Field: "price", Min: 3, Max: 12, Not: rng.IntN(2) == 0},
			{Field: "created_at", Min: 100, Max: 800},
		}[rng.IntN(4)])
	}
	return request
}

// bruteForceSearch computes the expected result of a request by checking every version.
func bruteForceSearch(
	request *segment.Request, versions []segment.Version, deletedAt map[uint64]uint64,
) (hits []segment.Hit, total int64, facets []segment.Facet) {
	scorer := rank.New(request.Scoring)
	hits = []segment.Hit{}
	counts := map[string]int64{}
	for _, v := range versions {
		d := v.Document
		matches, score, _ := scorer.Explain(request.Query,
			rank.Document{Title: d.Title, Body: d.Body, Created: d.Created, Price: d.Price})
		deleted := deletedAt[v.Seq] != 0 && deletedAt[v.Seq] <= request.At
		visible := v.Seq <= request.At && !deleted
		if !matches || !visible || !passesFilters(request, d) {
			continue
		}
		total++
		counts[d.Category]++
		hits = append(hits, segment.Hit{
			Key: segment.Key{Value: sortValue(request, d, score), Seq: v.Seq}, Document: d,
		})
	}
	slices.SortFunc(hits, func(a, b segment.Hit) int { return a.Compare(b.Key) })
	if request.Collapse {
		seen := map[string]bool{"": true}
		hits = slices.DeleteFunc(hits, func(h segment.Hit) bool {
			group := collapseGroupOf(&h.Document)
			duplicate := group != "" && seen[group]
			seen[group] = true
			return duplicate
		})
	}
	for c, n := range counts {
		facets = append(facets, segment.Facet{Value: c, Count: n})
	}
	slices.SortFunc(facets, func(a, b segment.Facet) int {
		if a.Count != b.Count {
			return int(b.Count - a.Count)
		}
		return strings.Compare(a.Value, b.Value)
	})
	if facets == nil {
		facets = []segment.Facet{}
	}
	return hits[:min(len(hits), request.Limit)], total, facets
}

// collapseGroupOf returns the seller and the folded title, or "" if there is no seller.
func collapseGroupOf(d *segment.Document) string {
	if seller := attribute(d, segment.SellerField); seller != "" {
		return seller + ": " + string(text.Fold(nil, d.Title))
	}
	return ""
}

func attribute(d *segment.Document, name string) string {
	for _, f := range d.Fields {
		if f.Name == name {
			return f.Value
		}
	}
	return ""
}

func passesFilters(request *segment.Request, d segment.Document) bool {
	if request.Regions != nil && !slices.Contains(request.Regions, d.Region) {
		return false
	}
	if n := request.Near; n != nil && (!d.Placed || distance(request, d) > n.Km) {
		return false
	}
	for _, c := range request.Filter {
		holds := false
		switch c.Field {
		case "category":
			holds = slices.Contains(c.Values, d.Category)
		case "fields.size":
			holds = slices.Contains(c.Values, attribute(&d, "size"))
		case "price":
			holds = d.Price >= max(c.Min, 0) && d.Price <= c.Max
		case "created_at":
			holds = d.Created >= c.Min && d.Created <= c.Max
		}
		if holds == c.Not {
			return false
		}
	}
	return true
}

// distance returns a document's distance from request.Near in km. It rounds the coordinates to 1e-7
// degrees, as a segment does.
func distance(request *segment.Request, d segment.Document) float64 {
	round := func(x float64) float64 { return float64(int32(x*1e7+0.5)) / 1e7 }
	return segment.Distance(request.Near.Lon, request.Near.Lat, round(d.Lon), round(d.Lat))
}

func sortValue(request *segment.Request, d segment.Document, score int64) int64 {
	switch request.Sort {
	case segment.Newest:
		return -d.Created
	case segment.Cheapest:
		if d.Price < 0 {
			return 1<<63 - 1
		}
		return d.Price
	case segment.MostExpensive:
		return -d.Price
	case segment.Nearest:
		return int64(distance(request, d) * 1000)
	}
	return -score
}
