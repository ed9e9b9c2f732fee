package node_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/testutil/testcheck"
	_ "dongne/full/internal/testutil/testenv" // ignores exported settings
	"dongne/full/internal/text"
	"dongne/full/search/node"
	"dongne/full/search/segment"
	"dongne/full/search/shard"
)

// open opens a node with long timeouts, because the test machine may be busy.
func open(t testing.TB, config node.Config) *node.Node {
	t.Helper()
	config.Patience = 30
	n, err := node.Open(t.Context(), config)
	testcheck.NoError(t, err)
	return n
}

// startNode opens a node in a new directory, and closes it when the test ends.
func startNode(t testing.TB, config node.Config) *node.Node {
	t.Helper()
	config.Dir = t.TempDir()
	n := open(t, config)
	t.Cleanup(func() { n.Close() })
	return n
}

func search(t testing.TB, n *node.Node, s node.Search) node.SearchResult {
	t.Helper()
	f, err := n.Search(t.Context(), s)
	if err != nil {
		t.Fatalf("Search(%+v): %v", s, err)
	}
	return f
}

// pages iterates over the pages of a search, which must be complete.
func pages(t testing.TB, n *node.Node, s node.Search) iter.Seq[node.SearchResult] {
	s.RequireComplete = true
	return func(yield func(node.SearchResult) bool) {
		for {
			f := search(t, n, s)
			if !yield(f) || f.Next == "" {
				return
			}
			s.Cursor = f.Next
		}
	}
}

// wantFound fails the test unless a search finds exactly these IDs, in any order.
func wantFound(t testing.TB, n *node.Node, s node.Search, want []string) {
	t.Helper()
	diff := cmp.Diff(slices.Sorted(slices.Values(want)), slices.Sorted(slices.Values(allMatchIDs(t, n, s))))
	if diff != "" {
		t.Fatalf("Search(%+v) (-want +got)\n%s", s, diff)
	}
}

// reshard computes a plan with k shards on the node planner, and activates it on the node
// activator.
func reshard(t testing.TB, planner, activator *node.Node, k int) error {
	p, err := planner.Plan(t.Context(), k, shard.Weights{})
	if err != nil {
		return err
	}
	return activator.Activate(t.Context(), p.ID)
}

// writeCounted writes documents and counts their words, on which scores and corrections depend.
func writeCounted(t testing.TB, n *node.Node, documents ...segment.Document) {
	t.Helper()
	write(t, n, documents...)
	testcheck.NoError(t, n.Count(t.Context()))
}

func write(t testing.TB, n *node.Node, documents ...segment.Document) node.WriteResult {
	t.Helper()
	writes := make([]node.Write, len(documents))
	for i := range documents {
		writes[i] = node.Write{ID: documents[i].ID, Document: &documents[i]}
	}
	written, err := n.Write(t.Context(), "", writes)
	testcheck.NoError(t, err)
	return written
}

func listing(id, region, title string) segment.Document {
	return segment.Document{ID: id, Title: title, Region: region, Price: -1}
}

// allMatchIDs pages through a search, and returns the IDs of the listings that have all query
// words, in order. It checks that these listings come before those that lack a word, and that Total
// equals their number.
func allMatchIDs(t testing.TB, n *node.Node, s node.Search) (ids []string) {
	t.Helper()
	s.Count = true
	lacking := false
	for f := range pages(t, n, s) {
		for _, item := range f.Items {
			if len(item.Lacks) > 0 {
				lacking = true
				continue
			}
			ids = append(ids, item.Document.ID)
			if lacking {
				t.Errorf("Search(%+v): %s has all words, but comes after a listing that lacks some",
					s, item.Document.ID)
			}
		}
		if f.Next == "" && f.Total != int64(len(ids)) {
			t.Errorf("Search(%+v) has Total %d, want the %d returned matches", s, f.Total, len(ids))
		}
	}
	return ids
}

// regions returns regions named r0, r1 and so on. They form a grid with ten regions per row, 0.05
// degrees apart.
func regions(count int) []shard.Region {
	all := make([]shard.Region, count)
	for i := range all {
		all[i] = shard.Region{
			ID: fmt.Sprint("r", i), Lon: 127 + float64(i%10)/20, Lat: 37 + float64(i/10)/20, Documents: 1,
		}
	}
	return all
}

func TestSingleNodeSearchFeatures(t *testing.T) {
	t.Parallel()
	n := startNode(t, node.Config{Shards: 4})
	testcheck.NoError(t, n.SetRegions(t.Context(), regions(20)))
	write(t, n, listing("a", "r0", "빨간 자전거"), listing("b", "r19", "파란 자전거 자전거"),
		listing("c", "r1", "빨간 의자"), listing("d", "elsewhere", "자전거"))
	for _, c := range []struct {
		search node.Search
		want   []string
	}{
		{node.Search{Sort: segment.Newest, Limit: 3}, []string{"d", "c", "b", "a"}},
		{node.Search{Q: "자전거", Sort: segment.Newest, Limit: 1}, []string{"d", "b", "a"}},
		{node.Search{Q: "빨간", Regions: []string{"r1", "r19"}}, []string{"c"}},
		{node.Search{Regions: []string{"none"}}, nil},
		{node.Search{Q: "자전거", Near: &segment.Near{Lon: 127, Lat: 37, Km: 1}}, []string{"a"}},
		{node.Search{Sort: segment.Nearest, Near: &segment.Near{Lon: 127, Lat: 37, Km: 10}}, []string{"a", "c"}},
	} {
		if diff := cmp.Diff(c.want, allMatchIDs(t, n, c.search)); diff != "" {
			t.Errorf("Search(%+v) mismatch (-want +got)\n%s", c.search, diff)
		}
	}
	f, err := n.Search(t.Context(), node.Search{
		Q: "자전거", Regions: []string{"r0"}, Limit: 9, Highlight: true, Explain: true, Facets: []string{"region"},
	})
	if err != nil || len(f.Items) != 1 {
		t.Fatalf("Search() = %+v, %v; want one hit", f, err)
	}
	if hit := f.Items[0]; len(hit.Highlights["title"]) != 1 || len(hit.Explanation) != 1 || hit.Score <= 0 {
		t.Errorf("Search() found %+v, want a highlight, an explanation and a score", hit)
	}
	if f.Coverage.ShardsTotal != 1 || f.Coverage.DocShare != 1 || f.Total != -1 {
		t.Errorf("Search() = %+v, want an uncounted result from one shard", f)
	}
	if diff := cmp.Diff([]segment.Facet{{Value: "r0", Count: 1}}, f.Facets["region"]); diff != "" {
		t.Errorf("Search() facets (-want +got)\n%s", diff)
	}
	testcheck.NoError(t, n.Count(t.Context()))
	plain := search(t, n, node.Search{Q: "빨간 OR 자전거", Limit: 9})
	explained := search(t, n, node.Search{Q: "빨간 OR 자전거", Limit: 9, Explain: true})
	// Without Explain, a score comes from the indexes. With it, the score is recomputed from the
	// listing's text.
	for i := range plain.Items {
		if a, b := plain.Items[i], explained.Items[i]; a.Document.ID != b.Document.ID || a.Score != b.Score {
			t.Errorf("hit %s has score %v, but with Explain the score is %v for hit %s; want the same",
				a.Document.ID, a.Score, b.Score, b.Document.ID)
		}
	}
	if len(plain.Items) != 4 {
		t.Errorf("Search() found %d listings, want 4", len(plain.Items))
	}
	words, err := n.Suggest(t.Context(), "빨간 자", 5)
	if err != nil || !cmp.Equal(words, []segment.Facet{{Value: "자전거", Count: 3}}) {
		t.Errorf("Suggest() = %v, %v, want 자전거 with count 3", words, err)
	}
	if d, err := n.Document(t.Context(), "c"); err != nil || d.Title != "빨간 의자" || !d.Placed {
		t.Errorf("Document(c) = %+v, %v, want 빨간 의자 with coordinates", d, err)
	}
}

// TestSuggestOrdersByFrequency checks that the most frequent completion comes first. The query ends
// with an unfinished 자. The completion 작동 is in two listings, so it must precede 작은, although 작은
// could be 작 with a particle.
func TestSuggestOrdersByFrequency(t *testing.T) {
	t.Parallel()
	n := startNode(t, node.Config{})
	writeCounted(t, n, listing("a", "r0", "작은 의자"), listing("b", "r0", "작동 잘 됩니다"), listing("c", "r1", "작동 안 됩니다"))
	words, err := n.Suggest(t.Context(), "의자 자", 2)
	want := []segment.Facet{{Value: "작동", Count: 2}, {Value: "작은", Count: 1}}
	if diff := cmp.Diff(want, words); diff != "" || err != nil {
		t.Errorf("Suggest: %v (-want +got)\n%s", err, diff)
	}
}

// TestTypoIsCorrectedOnEveryPage checks that a search without exact matches uses similar words.
func TestTypoIsCorrectedOnEveryPage(t *testing.T) {
	t.Parallel()
	n := startNode(t, node.Config{})
	write(t, n, listing("a", "r0", "bicycle"), listing("b", "r1", "red bicycle"), listing("c", "r1", "chair"))
	s := node.Search{Q: "bicicle", Match: text.Parts, Limit: 1}
	f, err := n.Search(t.Context(), s)
	if err != nil || !f.Corrected || len(f.Items) != 1 {
		t.Errorf("Search(bicicle) = %+v, %v, want one corrected hit", f, err)
	}
	if ids := allMatchIDs(t, n, s); len(ids) != 2 {
		t.Errorf("all pages of Search(bicicle) have %q, want two listings", ids)
	}
	s.Match = text.Whole
	if len(allMatchIDs(t, n, s)) > 0 {
		t.Error("Search(bicicle) for whole words has hits, want no correction")
	}
}

// TestMissingSpacesAndPartialSyllablesMatch checks all pages of queries with omitted spaces or an
// unfinished last syllable.
func TestMissingSpacesAndPartialSyllablesMatch(t *testing.T) {
	t.Parallel()
	n := startNode(t, node.Config{})
	writeCounted(t, n,
		listing("a", "r0", "접이식 자전거"), listing("b", "r1", "미니 접이식 자전거를 팝니다"),
		listing("c", "r1", "새 의자"), listing("d", "r1", "의자 팝니다"),
		listing("e", "r2", "아이폰14 케이스"), listing("f", "r3", "아이폰 14"))
	for q, want := range map[string][]string{
		"접이식자전거":          {"a", "b"},
		"미니접이식자전거":        {"b"},
		"접이식자전거팝니다 OR 새의": {"b"},
		"접이식자전거 -미니":      {"a"},
		"자저":              {"a", "b"},
		"의자 파":            {"d"},
		"접이식의자":           nil,
		"없는자전거":           nil,
		"아이폰14":           {"f"},
		"아이폰14 케이스":       nil, // listing e is outside the searched regions
		"ㅈ":               nil,
	} {
		s := node.Search{
			Q: q, Match: text.Parts, Sort: segment.Newest, Limit: 1, Regions: []string{"r0", "r1", "r3"},
		}
		wantFound(t, n, s, want)
		if f, err := n.Search(t.Context(), s); err != nil || f.Corrected {
			t.Errorf("Search(%q): Corrected = %t, error %v; want false", q, f.Corrected, err)
		}
	}
}

// TestLaterPagesIgnoreNewWrites checks that all pages see the listings as of the first page, even
// after a restart.
func TestLaterPagesIgnoreNewWrites(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	n := open(t, node.Config{Dir: dir})
	want := []string{}
	for i := range 30 {
		id := fmt.Sprint("d", i)
		write(t, n, listing(id, fmt.Sprint("r", i), "자전거"))
		want = append(want, id)
	}
	slices.Reverse(want)
	s := node.Search{Q: "자전거", Limit: 7}
	var got []string
	for {
		f := search(t, n, s)
		for _, item := range f.Items {
			got = append(got, item.Document.ID)
		}
		s.Cursor = f.Next
		if f.Next == "" {
			break
		}
		// Between pages, replace a listing that was already returned, move one that has not been
		// returned yet, and add a new one.
		write(t, n, listing(got[len(got)-1], "r1", "의자"), listing("d0", "r9", "자전거"),
			listing(fmt.Sprint("new", len(got)), "r2", "자전거"))
		// Restart the node after the second page.
		if len(got) == 14 {
			n.Close()
			n = open(t, node.Config{Dir: dir})
		}
	}
	defer n.Close()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("pages mismatch (-want +got)\n%s", diff)
	}
	f := search(t, n, node.Search{Q: "자전거", Limit: 7})
	for _, s := range []node.Search{
		{Q: "의자", Cursor: f.Next}, {Q: "자전거", Cursor: f.Next + "A"}, {Q: "자전거", Cursor: "none"},
	} {
		if _, err := n.Search(t.Context(), s); !errors.Is(err, node.ErrCursor) {
			t.Errorf("Search(%q, cursor %.10q…): %v, want %v", s.Q, s.Cursor, err, node.ErrCursor)
		}
	}
}

// TestRenamedNodeNeedsNewPlan restarts a node under another name. The node then has no shards until
// a new plan assigns some to it, and its log must name the node that the shards belong to.
func TestRenamedNodeNeedsNewPlan(t *testing.T) {
	t.Parallel()
	var log bytes.Buffer
	config := node.Config{Dir: t.TempDir(), Shards: 2}
	n := open(t, config)
	write(t, n, listing("a", "r0", "자전거"))
	n.Close()
	config.Name, config.Logger = "other", slog.New(slog.NewTextHandler(&log, nil))
	n = open(t, config)
	if f, err := n.Search(t.Context(), node.Search{}); !errors.Is(err, node.ErrIncomplete) {
		t.Errorf("Search: %+v, %v; want %v", f, err, node.ErrIncomplete)
	}
	testcheck.NoError(t, n.SetRegions(t.Context(), regions(2)))
	if ids := allMatchIDs(t, n, node.Search{}); len(ids) != 1 {
		t.Errorf("Search after a new plan found %q, want one listing", ids)
	}
	n.Close()
	if !strings.Contains(log.String(), "nodes=[n1]") {
		t.Errorf("the log does not name the unknown node n1:\n%s", &log)
	}
}

// TestOpenPreparesLexicon checks that a node builds its index for partial matches during Open. For
// a large collection, the first search would time out if it had to build that index.
func TestOpenPreparesLexicon(t *testing.T) {
	t.Parallel()
	config := node.Config{Dir: t.TempDir(), Shards: 2}
	n := open(t, config)
	write(t, n, listing("a", "r0", "자전거"))
	testcheck.NoError(t, n.Close())
	n = open(t, config)
	defer n.Close()
	if !n.WordsPrepared() {
		t.Error("the words of the collection are not prepared")
	}
}

// TestIdempotencyKeysSurviveRestart checks that a retry with the same key is replayed, and that a
// different request with that key is rejected.
func TestIdempotencyKeysSurviveRestart(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	n := open(t, node.Config{Dir: dir})
	writes := make([]node.Write, 10_001) // needs several slots
	for i := range writes {
		d := listing(fmt.Sprint("d", i), "r0", "자전거")
		writes[i] = node.Write{ID: d.ID, Document: &d}
	}
	first, err := n.Write(t.Context(), "k", writes)
	if err != nil || first.Replayed {
		t.Fatalf("first Write() = %+v, %v, want success without a replay", first, err)
	}
	write(t, n, listing("d7", "r0", "의자"))
	for range 2 {
		writes[0].Document.Created++ // a default creation time differs in a retry
		retry, err := n.Write(t.Context(), "k", writes)
		if err != nil || !retry.Replayed || retry.Position != first.Position {
			t.Errorf("retried Write() = %+v, %v; want a replay with position %q", retry, err, first.Position)
		}
		if _, err := n.Write(t.Context(), "k", writes[:9]); !errors.Is(err, node.ErrKeyReused) {
			t.Errorf("Write of other listings with the same key = %v, want %v", err, node.ErrKeyReused)
		}
		n.Close()
		n = open(t, node.Config{Dir: dir})
	}
	defer n.Close()
	f, err := n.Search(t.Context(), node.Search{Q: "자전거", Count: true})
	if err != nil || f.Total != int64(len(writes)-1) {
		t.Errorf("Search found %d documents (error %v), want all but the overwritten one", f.Total, err)
	}
	if _, err := n.Document(t.Context(), "none"); !errors.Is(err, node.ErrUnknown) {
		t.Errorf("Document(none) = %v, want %v", err, node.ErrUnknown)
	}
	// The first position is not a number in base 36, and the second is ahead of the log.
	for _, position := range []string{"?", "zzzzzzzzz"} {
		_, err := n.Search(context.Background(), node.Search{MinPosition: position})
		if !errors.Is(err, node.ErrPosition) {
			t.Errorf("Search with MinPosition %q = %v, want %v", position, err, node.ErrPosition)
		}
	}
}
