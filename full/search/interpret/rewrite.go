package interpret

import (
	"maps"
	"math"
	"slices"
	"strings"
	"unicode/utf8"

	"dongne/full/internal/text"
	"dongne/full/search/query"
	"dongne/full/search/rank"
)

// rewriter collects alternatives for the words of a query, and writes queries that include them.
type rewriter struct {
	Index
	typed Query

	// The keys of these three maps are indexes of the typed query's patterns.
	alternatives map[int][]string // queries that are ORed with the word
	pieces       map[int][]string // the words that a joined word was split into
	joined       map[int]string   // the query that replaces a phrase such as t-shirts
	excluded     string           // if not empty, a query whose matches are omitted
	corrected    bool
	parts        []Operand // if not nil, a listing may lack one of these
	required     int       // the index of the part that no listing may lack, or -1

	frequencies map[patternKey]int64 // a cache, because compiling a pattern is slow
}

type patternKey struct {
	word string
	mode text.Mode
}

func newRewriter(index Index, typed Query) *rewriter {
	return &rewriter{
		Index:        index,
		typed:        typed,
		alternatives: map[int][]string{},
		pieces:       map[int][]string{},
		joined:       map[int]string{},
		required:     -1,
		frequencies:  map[patternKey]int64{},
	}
}

// words iterates over the query words that can get alternatives, with the indexes of their
// patterns. It skips single letters, because too many words start with them.
func (r *rewriter) words(yield func(i int, word string) bool) {
	for _, i := range r.typed.Parsed.PositivePatterns() {
		p := r.typed.Parsed.Patterns[i]
		letter := !isHangul(p.Word) && utf8.RuneCountInString(p.Word) == 1
		if p.Mode != text.Parts || letter {
			continue
		}
		if !yield(i, p.Word) {
			return
		}
	}
}

// isHangul reports whether a word starts with a Hangul syllable. It also returns true for the rare
// characters that come after the Hangul syllables in Unicode.
func isHangul(word string) bool { return word >= "가" }

// add adds alternatives for the word of pattern i.
func (r *rewriter) add(i int, alternatives ...string) {
	for _, alternative := range alternatives {
		if !slices.Contains(r.alternatives[i], alternative) {
			r.alternatives[i] = append(r.alternatives[i], alternative)
		}
	}
}

// frequency returns the number of listings that match a word.
func (r *rewriter) frequency(word string, mode text.Mode) int64 {
	key := patternKey{word, mode}
	count, ok := r.frequencies[key]
	if !ok {
		count = r.Words.Frequency(text.Compile(word, mode))
		r.frequencies[key] = count
	}
	return count
}

// replacements returns a query for each word that has alternatives, by the index of its pattern.
func (r *rewriter) replacements() map[int]string {
	replacements := maps.Clone(r.joined)
	for i, alternatives := range r.alternatives {
		replacements[i] = anyOf(r.typed.Parsed.Patterns[i].Word, alternatives)
	}
	return replacements
}

// anyOf returns a query for a word or any of its alternatives.
func anyOf(word string, alternatives []string) string {
	if len(alternatives) == 0 {
		return word
	}
	return "(" + word + " OR " + strings.Join(alternatives, " OR ") + ")"
}

// rewrite returns the query with all alternatives so far. It fails if that query is too long.
func (r *rewriter) rewrite() (Query, error) {
	q := r.typed
	q.Corrected, q.Parts = r.corrected, r.parts
	if r.parts == nil {
		q.Text = r.typed.Parsed.Reworded(r.replacements())
	} else {
		q.Text = allButOne(r.parts, r.required)
	}
	if r.excluded != "" {
		q.Text = "(" + q.Text + ") -(" + r.excluded + ")"
	}
	if err := q.parse(); err != nil {
		return Query{}, err
	}
	q.Scoring = r.scoring(q.Parsed)
	return q, nil
}

// allButOne returns a query for the listings that lack at most one part. The part with the index
// required must be present, unless required is -1. A listing with all parts matches several of the
// query's branches, so it scores higher.
func allButOne(parts []Operand, required int) string {
	var branches []string
	for missing := range parts {
		var present []string
		for i, part := range parts {
			if i != missing || i == required {
				present = append(present, part.Any)
			}
		}
		branches = append(branches, "("+strings.Join(present, " ")+")")
	}
	return strings.Join(branches, " OR ")
}

// scoring returns the statistics for a rewritten query. It overstates the frequency of
// alternatives, so that the typed word scores higher.
func (r *rewriter) scoring(rewritten *query.Query) rank.Scoring {
	floors := map[string]int64{}
	var typed []patternKey
	for i, word := range r.words {
		if r.alternatives[i] == nil {
			continue
		}
		frequency := r.frequency(word, text.Parts)
		if frequency == 0 {
			continue
		}
		typed = append(typed, patternKey{word, text.Parts})
		for _, alternative := range r.alternatives[i] {
			parsed, err := query.Parse(alternative, text.Whole) // only its words are needed
			if err != nil {
				continue
			}
			floor := alternativeFrequency(frequency, r.Words.Documents(), countWords(parsed.Root))
			for _, p := range parsed.Patterns {
				floors[p.Word] = max(floors[p.Word], floor)
			}
		}
	}

	statistics := r.Words.Scoring(rewritten)
	scoring := r.typed.Scoring
	scoring.Documents = statistics.Documents
	scoring.Words = statistics.Words
	scoring.Frequencies = statistics.Frequencies
	for i, p := range rewritten.Patterns {
		if !slices.Contains(typed, patternKey{p.Word, p.Mode}) {
			scoring.Frequencies[i] = max(scoring.Frequencies[i], floors[p.Word])
		}
	}
	return scoring
}

// alternativeFrequency returns the frequency to assume for each word of an alternative, so that the
// alternative's words together weigh half as much as the typed word. It inverts package rank's
// formula for the inverse document frequency.
func alternativeFrequency(typedFrequency, documents int64, wordCount int) int64 {
	odds := (float64(max(documents-typedFrequency, 0)) + 0.5) / (float64(typedFrequency) + 0.5)
	odds = math.Pow(odds, 1/float64(2*wordCount))
	return int64(math.Ceil(float64(documents+1)/(odds+1) - 0.5))
}

// countWords returns the number of words that a listing needs to match a query without NOT.
func countWords(n *query.Node) int {
	switch n.Op {
	case query.Match:
		return len(n.Leaf.Patterns)
	case query.And:
		return len(n.Children)
	}
	return 1
}
