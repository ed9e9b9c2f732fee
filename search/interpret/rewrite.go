package interpret

import (
	"slices"
	"strings"
	"unicode/utf8"

	"dongne/internal/text"
	"dongne/search/query"
	"dongne/search/rank"
)

// rewriter collects alternatives for the words of a query, and writes queries that include them.
type rewriter struct {
	Index
	typed Query

	alternatives map[int][]string // queries that may replace a word, by the index of its pattern
	corrected    bool
	parts        []Operand // if not nil, a listing may lack one of these
	required     int       // the index of the part that no listing may lack, or -1
}

func newRewriter(index Index, typed Query) *rewriter {
	return &rewriter{Index: index, typed: typed, alternatives: map[int][]string{}, required: -1}
}

// words iterates over the words that may get alternatives, with the indexes of their patterns. It
// skips single letters, because too many words start with them.
func (r *rewriter) words(yield func(i int, word string) bool) {
	for _, i := range r.typed.Parsed.Wanted() {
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

// isHangul reports whether a word starts with a Hangul syllable, or with one of the rare
// characters that follow them in Unicode.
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
	return r.Words.Frequency(text.Compile(word, mode))
}

// replacements returns a query for each word that has alternatives, by the index of its pattern.
func (r *rewriter) replacements() map[int]string {
	replacements := map[int]string{}
	for i, alternatives := range r.alternatives {
		word := r.typed.Parsed.Patterns[i].Word
		replacements[i] = "(" + word + " OR " + strings.Join(alternatives, " OR ") + ")"
	}
	return replacements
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
	if err := q.parse(); err != nil {
		return Query{}, err
	}
	q.Scoring = r.scoring(q.Parsed)
	return q, nil
}

// allButOne returns a query for listings that lack at most one part, but not the required one. A
// listing with all parts matches several of the query's branches, so it scores higher.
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

// scoring returns the statistics for a rewritten query. An alternative counts as at least twice as
// frequent as the typed word, so that the typed word scores higher.
func (r *rewriter) scoring(rewritten *query.Query) rank.Scoring {
	type key struct {
		word string
		mode text.Mode
	}
	floors := map[key]int64{}
	var typed []key
	for i, word := range r.words {
		if r.alternatives[i] == nil {
			continue
		}
		frequency := r.frequency(word, text.Parts)
		if frequency > 0 {
			typed = append(typed, key{word, text.Parts})
		}
		for _, alternative := range r.alternatives[i] {
			parsed, err := query.Parse(alternative, text.Parts)
			if err != nil {
				continue
			}
			for _, p := range parsed.Patterns {
				k := key{p.Word, p.Mode}
				floors[k] = max(floors[k], 2*frequency)
			}
		}
	}

	statistics := r.Words.Scoring(rewritten)
	scoring := r.typed.Scoring
	scoring.Documents = statistics.Documents
	scoring.Words = statistics.Words
	scoring.Frequencies = statistics.Frequencies
	for i, p := range rewritten.Patterns {
		k := key{p.Word, p.Mode}
		if !slices.Contains(typed, k) {
			scoring.Frequencies[i] = max(scoring.Frequencies[i], floors[k])
		}
	}
	return scoring
}
