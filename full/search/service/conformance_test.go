package service

// The conformance suite checks that every engine gives a request the same meaning. It uses only the
// HTTP API. TestConformance runs it on the built-in engine, and TestOpenSearch on a real cluster.

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/search/api"
	"dongne/full/search/node"
	"dongne/full/search/segment"
)

func TestConformance(t *testing.T) { runConformance(t, startBuiltIn) }

// runConformance runs each test of the suite on a new, empty service.
func runConformance(t *testing.T, startEmpty func(*testing.T) *subject) {
	tests := map[string]func(*subject){
		"Syntax":           testSyntax,
		"Particles":        testParticles,
		"JoinedWords":      testJoinedWords,
		"MissingSpaces":    testMissingSpaces,
		"RareSpellings":    testRareSpellings,
		"Variants":         testVariants,
		"Loanwords":        testLoanwords,
		"Corrections":      testCorrections,
		"Guesses":          testGuesses,
		"Accents":          testAccents,
		"Punctuation":      testHyphensAndApostrophes,
		"AttachedUnits":    testAttachedUnits,
		"RareUnits":        testRareUnits,
		"JoinedPrefixes":   testJoinedPrefixes,
		"LongPlaceNames":   testLongPlaceNames,
		"Spellings":        testSpellings,
		"Plurals":          testPluralsAndCompounds,
		"LongTitles":       testLongTitles,
		"Synonyms":         testSynonyms,
		"PlaceNames":       testPlaceNames,
		"Suggestions":      testSuggestions,
		"Highlights":       testHighlights,
		"Attributes":       testAttributes,
		"LargeFacet":       testLargeFacet,
		"Pagination":       testPagination,
		"Writes":           testWrites,
		"LateRegions":      testLateRegions,
		"ConcurrentWrites": testConcurrentWrites,
	}
	for _, name := range slices.Sorted(maps.Keys(tests)) {
		t.Run(name, func(t *testing.T) { tests[name](startEmpty(t)) })
	}
}

// A subject is a search service under test. Its searches see all writes that were made with load.
type subject struct {
	servetest.Client
	t          *testing.T
	position   string // the log position of the last call to load
	countWords func() // if set, updates the engine's vocabulary after a write
}

func startBuiltIn(t *testing.T) *subject {
	n, client := start(t, t.TempDir(), nil)
	return &subject{Client: client, t: t, countWords: func() {
		testcheck.NoError(t, n.Count(t.Context()))
	}}
}

// load sends lines to the bulk route, which must accept all of them.
func (s *subject) load(lines ...string) {
	s.t.Helper()
	reply := s.Post("/documents:bulk", strings.Join(lines, "\n"),
		"Content-Type", "application/x-ndjson")
	reply.Want(200).WantText(fmt.Sprintf(`"accepted":%d,`, len(lines)))
	s.position = servetest.Decode[node.WriteResult](reply).Position
	if s.countWords != nil {
		s.countWords()
	}
}

// titled returns the bulk line of a listing in the region r0.
func titled(id, title string) string { return located(id, "r0", title) }

// located returns the bulk line of a listing.
func located(id, region, title string) string {
	return bulkLine(api.Document{ID: id, Region: region, Title: title, Created: "2026-01-01T00:00:00Z"})
}

func bulkLine(d api.Document) string {
	line, _ := json.Marshal(d) // has only strings and finite numbers
	return string(line)
}

// copies returns n listings with the same title, and their IDs separated by spaces.
func copies(n int, idPrefix, title string) (lines []string, ids string) {
	for i := range n {
		id := fmt.Sprint(idPrefix, i)
		lines = append(lines, titled(id, title))
		ids += " " + id
	}
	return lines, ids
}

// guessed appends "?" to each of the IDs, which marks it as a guess in searchCase.want.
func guessed(ids string) string { return " " + strings.Join(strings.Fields(ids), "? ") + "?" }

// A resultPage is the body of a response from /search.
type resultPage struct {
	Items []struct {
		Document   api.Document
		Km         float64
		Highlights map[string][]string
		Lacks      []string
		Guess      bool
	}
	Next      string
	Total     int
	Facets    map[string][]segment.Facet
	Corrected bool
	Places    []string
	Coverage  node.Coverage
}

// search sends a search for q. The additional URL parameters have the form "a=1&b=2", without
// escaping.
func (s *subject) search(q, parameters string) *servetest.Reply {
	s.t.Helper()
	values := url.Values{"q": {q}, "min_position": {s.position}}
	for parameter := range strings.SplitSeq(parameters, "&") {
		if name, value, ok := strings.Cut(parameter, "="); ok {
			values.Set(name, value)
		}
	}
	return s.Get("/search?" + values.Encode())
}

// page returns one page of results, which must be complete.
func (s *subject) page(q, parameters string) resultPage {
	s.t.Helper()
	reply := s.search(q, parameters).Want(200)
	page := servetest.Decode[resultPage](reply)
	if !page.Coverage.Complete {
		s.t.Errorf("the results are incomplete: %v", reply)
	}
	return page
}

// An outcome is the result of a search, across all of its pages.
type outcome struct {
	// Hits has the IDs in order. A guess is written as "id-word" if the listing lacks that query
	// word, and otherwise as "id?".
	Hits      []string
	Total     int
	Facets    map[string][]segment.Facet
	Corrected bool
	Places    []string
}

// readAll follows the cursors of a search to its last page. It checks that all pages report the
// same total, facets, correction and place names.
func (s *subject) readAll(q, parameters string, pageSize int) outcome {
	s.t.Helper()
	const maxHits = 5000
	var first outcome
	var hits []string
	for cursor := ""; len(hits) < maxHits; {
		page := s.page(q, fmt.Sprintf("%s&count=true&limit=%d&cursor=%s", parameters, pageSize, cursor))
		summary := outcome{
			Total: page.Total, Facets: page.Facets, Corrected: page.Corrected, Places: page.Places,
		}
		if cursor == "" {
			first = summary
		}
		if diff := cmp.Diff(first, summary); diff != "" {
			s.t.Errorf("q=%s&%s (-first page +later page):\n%s", q, parameters, diff)
		}
		for _, item := range page.Items {
			hit := strings.Join(append([]string{item.Document.ID}, item.Lacks...), "-")
			if item.Guess && item.Lacks == nil {
				hit += "?"
			}
			if !item.Guess && item.Lacks != nil {
				s.t.Errorf("q=%s&%s: %s lacks a word, but is not a guess", q, parameters, hit)
			}
			hits = append(hits, hit)
		}
		if page.Next == "" {
			break
		}
		if len(page.Items) != pageSize {
			s.t.Fatalf("q=%s&%s: a page before the last one has %d listings, want %d",
				q, parameters, len(page.Items), pageSize)
		}
		cursor = page.Next
	}
	first.Hits = hits
	return first
}

// A searchCase is a search with its expected outcome.
type searchCase struct {
	q, params string // params has the other URL parameters, as in "a=1&b=2"

	// want lists the IDs of the hits, with this notation:
	//
	//	a b     a and b, in any order
	//	a > b   a ranks before b
	//	a?      a is a guess
	//	a-word  a is a guess that lacks that query word
	//
	// The expected total is the number of hits that are not guesses.
	want      string
	corrected bool
	places    []string
}

// check runs each search twice: with all results on one page, and with them spread over several
// pages.
func (s *subject) check(cases ...searchCase) {
	s.t.Helper()
	for _, c := range cases {
		want := outcome{Corrected: c.corrected, Places: c.places}
		var rankSizes []int
		for rank := range strings.SplitSeq(c.want, ">") {
			hits := strings.Fields(rank)
			want.Hits = append(want.Hits, hits...)
			rankSizes = append(rankSizes, len(hits))
		}
		for _, hit := range want.Hits {
			if !strings.ContainsAny(hit, "-?") {
				want.Total++
			}
		}
		sortWithinRanks(want.Hits, rankSizes)
		for _, pageSize := range []int{100, len(want.Hits)/3 + 1} {
			got := s.readAll(c.q, c.params, pageSize)
			sortWithinRanks(got.Hits, rankSizes)
			if !cmp.Equal(want, got) {
				s.t.Errorf("q=%s&%s&limit=%d\n got %+v\nwant %+v", c.q, c.params, pageSize, got, want)
				break
			}
		}
	}
}

// sortWithinRanks splits hits into consecutive groups of the given sizes, and sorts each group. Two
// results then compare equal if they differ only in the order within a group.
func sortWithinRanks(hits []string, rankSizes []int) {
	for _, size := range rankSizes {
		size = min(size, len(hits))
		slices.Sort(hits[:size])
		hits = hits[size:]
	}
}
