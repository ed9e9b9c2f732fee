// Package interpret decides what a search query means. It does no I/O, and every search engine
// calls it, so that all engines find the same listings.
//
// Start at FirstPage. It rewrites the query in several steps, in the syntax of package query. The
// engine runs each rewritten version, until there are enough hits. Each step only adds alternatives
// for the typed words. The steps are:
//
//  1. Equivalents: 자전거 for 자전거가, iphone for 아이폰, 케익 for 케이크, and "아이폰 케이스" for
//     아이폰케이스.
//  2. The other keyboard layout: 아이폰 for dkdlvhs.
//  3. Unfinished words, and the parts of a joined word anywhere in a listing.
//  4. Words that differ in one letter, or in one syllable of a long Korean word.
//  5. The smallest parts of a joined Korean word. This step runs even if there are enough hits.
//  6. Listings that lack one of the words.
//
// The hits of the first version that has any are the matches. The listings that later steps add are
// guesses, and so are all listings that lack a word. The guesses have their own query, which
// excludes the matches. They therefore follow the matches in every sort order, and are not counted.
//
// Words that name regions are also tried as places, which restrict the search to those regions. The
// engine's cursor stores the Text, Scoring and Reading of the query that ended a page, and the
// engine passes them to NextPage.
package interpret

import (
	"dongne/full/internal/text"
	"dongne/full/search/query"
	"dongne/full/search/rank"
	"dongne/full/search/segment"
)

// enoughHits is the number of hits at which a plain query is not widened further. A query is plain
// if it has no quotes, OR or minus sign. Other queries are widened only if they have no hits.
const enoughHits = 20

// Vocabulary has the words of a collection and the number of listings that contain each. See
// segment.Lexicon, which implements it.
type Vocabulary interface {
	Documents() int64
	Frequency(p *text.Pattern) int64
	Suggest(p *text.Pattern, limit int) []segment.Facet
	Scoring(q *query.Query) rank.Scoring
}

// Index is the information about a collection of listings that interpretation depends on.
type Index struct {
	Words    Vocabulary
	Synonyms Synonyms
	Places   Places
}

// Query is a query as it was typed, or one of its rewritten versions.
type Query struct {
	Text    string
	Match   text.Mode
	Regions []string // nil means all regions
	Limit   int      // a rewritten query may have a higher limit than the typed one
	Count   bool
	Facets  []string
	Scoring rank.Scoring // FirstPage fills in the statistics and keeps the other fields
	Reading

	// These fields are set in the queries that an engine is asked to run.
	Parsed    *query.Query
	FromStart bool // the engine must ignore its cursor
	CountOnly bool // only Total and Facets are used
}

// Reading records how a query was interpreted. Its JSON encoding is part of released cursors.
type Reading struct {
	// Corrected is set if the typed words matched nothing, and other words were used instead.
	Corrected bool `json:",omitempty"`
	// Parts is set if a listing is allowed to lack one of the query's words. It lists those words.
	Parts []Operand `json:",omitempty"`
	// Places are the words that were removed from the text and used to select regions.
	Places []string `json:",omitempty"`
	// Guess is set if the query finds guesses.
	Guess bool `json:",omitempty"`
	// All is set together with Guess, and is the query for the matches. Totals and facets count the
	// hits of this query, and not the guesses.
	All string `json:",omitempty"`
	// Guesses, if set, is the query for the guesses, which follow the last hit of this query.
	Guesses *Guesses `json:",omitempty"`
}

// Guesses describes the query for the guesses. It has only the fields that differ from the query
// for the matches.
type Guesses struct {
	Text    string
	Scoring rank.Scoring
	Parts   []Operand `json:",omitempty"`
}

// Operand is a query word that a listing is allowed to lack.
type Operand struct {
	Typed string
	Any   string // a query for the word and its alternatives
}

// Result is the outcome of running one query.
type Result[P any] struct {
	Query   Query // set by this package
	Page    P     // the engine's own representation of the hits
	Hits    int   // the number of hits in Page
	Total   int64
	Facets  map[string][]segment.Facet
	Partial bool // some shards did not respond
}

// FirstPage interprets a typed query, and calls run for one or more rewritten queries. It returns
// the result for the matches, followed by the result for the guesses if there are any. It fails if
// the query cannot be parsed, or if run fails before anything was found.
func FirstPage[P any](
	index Index, typed Query, run func(Query) (Result[P], error),
) ([]Result[P], error) {
	if err := typed.parse(); err != nil {
		return nil, err
	}
	candidates := append([]Query{typed}, index.Places.candidates(typed)...)
	var best []Result[P]
	for _, candidate := range candidates {
		candidate.Count = candidate.Count || len(candidates) > 1
		results, err := widen(index, candidate, run)
		if err != nil {
			return nil, err
		}
		// Many place names are also ordinary words: 전동 is a neighborhood, but 전동 킥보드 is an electric
		// scooter. A word is treated as a place only if that finds at least as many listings as the
		// best candidate so far.
		if best == nil || results[0].Total >= max(best[0].Total, 1) {
			best = results
		}
	}
	return best, nil
}

// NextPage continues a query that FirstPage chose. It returns the query's result, followed by the
// result for the guesses if there are any. The fields Text, Scoring and Reading of q come from the
// cursor. All other fields come from the client's request.
func NextPage[P any](
	index Index, q Query, run func(Query) (Result[P], error),
) ([]Result[P], error) {
	q.Regions = index.Places.narrow(q.Regions, q.Places)
	result, err := runQuery(q, run)
	if err != nil {
		return nil, err
	}
	if q.Guesses != nil {
		guesses, err := runQuery(q.forGuesses(*q.Guesses), run)
		return []Result[P]{result, guesses}, err
	}
	needsCounts := q.Count || len(q.Facets) > 0
	if q.All == "" || !needsCounts {
		return []Result[P]{result}, nil
	}

	// The cursor is in the guesses, but totals and facets must describe the matches.
	matches := q
	matches.Text, matches.Limit = q.All, 1
	matches.FromStart, matches.CountOnly = true, true
	if err := matches.parse(); err != nil {
		return nil, err
	}
	matches.Scoring = index.Words.Scoring(matches.Parsed)
	counted, err := run(matches)
	result.Total, result.Facets = counted.Total, counted.Facets
	return []Result[P]{result}, err
}

// runQuery parses q if necessary, and runs it. It stores q in the result's Query field.
func runQuery[P any](q Query, run func(Query) (Result[P], error)) (Result[P], error) {
	if q.Parsed == nil {
		if err := q.parse(); err != nil {
			return Result[P]{}, err
		}
	}
	result, err := run(q)
	result.Query = q
	return result, err
}

// forGuesses returns the query for the guesses that follow q's matches.
func (q Query) forGuesses(g Guesses) Query {
	q.Guess = true
	q.All = q.Text
	q.Guesses = nil
	q.Text, q.Parsed = g.Text, nil
	q.Scoring, q.Parts = g.Scoring, g.Parts
	q.FromStart = true
	q.Count, q.Facets = false, nil
	return q
}

// widen runs a query, and then wider versions of it until there are enough hits. It returns the
// result for the matches, followed by the result for the guesses if there are any.
func widen[P any](
	index Index, typed Query, run func(Query) (Result[P], error),
) ([]Result[P], error) {
	wantedHits := 1
	if typed.Parsed.Plain() {
		wantedHits = enoughHits
	}
	typed.Limit = max(typed.Limit, wantedHits)

	r := newRewriter(index, typed)
	r.addEquivalents()
	q, err := r.rewrite()
	if err != nil { // the alternatives made the query too long
		r = newRewriter(index, typed)
		q, err = r.rewrite()
	}
	if err != nil {
		return nil, err
	}
	matches, err := runQuery(q, run)
	var guesses Result[P]

	steps := []struct {
		apply  func(hasHits bool) bool
		always bool
	}{
		{apply: r.addOtherLayout},
		{apply: r.addSplits},
		{apply: r.addSimilar},
		{apply: r.addSpaced, always: true},
		{apply: r.allowMissing},
	}
	for _, step := range steps {
		enough := matches.Hits+guesses.Hits >= wantedHits
		if err != nil || matches.Partial || enough && !step.always {
			continue
		}
		hasHits := matches.Hits > 0
		changed := step.apply(hasHits)
		if !changed {
			continue
		}
		if hasHits {
			r.excluded = matches.Query.Text
		}
		wider, rewriteErr := r.rewrite()
		// Skip a step that makes the query too long.
		if rewriteErr != nil {
			continue
		}
		if !hasHits && wider.Parts == nil {
			matches, err = runQuery(wider, run)
			continue
		}

		// The wider query finds guesses, because there already are matches or because it allows
		// missing words.
		next := Guesses{wider.Text, wider.Scoring, wider.Parts}
		q = matches.Query.forGuesses(next)
		q.Parsed, q.Corrected = wider.Parsed, wider.Corrected
		result, runErr := runQuery(q, run)
		if hasHits && (runErr != nil || result.Partial) {
			continue // keep the complete result of the narrower query
		}
		guesses, err = result, runErr
		if guesses.Hits > 0 || guesses.Partial {
			matches.Query.Guesses = &next
		}
	}
	if matches.Query.Guesses == nil {
		return []Result[P]{matches}, err
	}
	return []Result[P]{matches, guesses}, err
}

func (q *Query) parse() (err error) {
	q.Parsed, err = query.ParseReworded(q.Text, q.Match)
	return err
}

// CompileLacks returns a function that lists the typed words that a listing lacks. A listing lacks
// a word if it contains neither the word nor one of its alternatives. CompileLacks is slow, because
// it parses q.Parts, so call it only once for a page.
func (q Query) CompileLacks() func(*segment.Document) []string {
	type compiledPart struct {
		typed  string
		parsed *query.Query
	}
	var parts []compiledPart
	for _, part := range q.Parts {
		parsed, err := query.ParseReworded(part.Any, q.Match)
		if err != nil {
			continue
		}
		parts = append(parts, compiledPart{part.Typed, parsed})
	}
	return func(d *segment.Document) (words []string) {
		if len(parts) == 0 {
			return nil
		}
		matches := rank.Matcher(rank.Document{Title: d.Title, Body: d.Body})
		for _, part := range parts {
			if !matches(part.parsed) {
				words = append(words, part.typed)
			}
		}
		return words
	}
}
