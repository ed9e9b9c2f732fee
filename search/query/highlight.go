package query

import (
	"bytes"
	"cmp"
	"slices"
	"unicode/utf8"

	"dongne/internal/text"
)

// Span is a part of a text, in bytes.
type Span struct{ Start, End int }

// hits returns the parts of a text that match a pattern, in order. They may overlap.
func (q *Query) hits(s string) (hits []Span) {
	wanted := q.Wanted()
	var folded []byte
	for start, end := text.Next(s, 0); start < len(s) && len(wanted) > 0; start, end = text.Next(s, end) {
		folded = text.Fold(folded[:0], s[start:end])
		for _, i := range wanted {
			switch q.Patterns[i].Match(folded) {
			case text.None:
			case text.Part:
				from, to := part(s[start:end], folded, []byte(q.Patterns[i].Word))
				hits = append(hits, Span{start + from, start + to})
			default:
				hits = append(hits, Span{start, end})
			}
		}
	}
	slices.SortFunc(hits, func(a, b Span) int { return cmp.Compare(a.Start, b.Start) })
	return hits
}

// part returns where a folded part stands in a word; the whole word if that is not plain to see.
func part(word string, folded, sought []byte) (from, to int) {
	at := bytes.Index(folded, sought)
	if at < 0 || utf8.RuneCount(folded) != utf8.RuneCountInString(word) {
		return 0, len(word)
	}
	from = skip(word, utf8.RuneCount(folded[:at]))
	return from, from + skip(word[from:], utf8.RuneCount(sought))
}

// skip returns how many bytes some characters at the front of s have.
func skip(s string, characters int) int {
	for i := range s {
		if characters == 0 {
			return i
		}
		characters--
	}
	return len(s)
}

// Highlight returns the words of a text, as somebody wrote it, that answer a word of the question, in order and apart from each
// other. Of a word in which a part was found, such as 삼천리자전거, it is the part alone, where its letters are those that were searched
// for.
func (q *Query) Highlight(s string) []Span {
	var spans []Span
	for _, h := range q.hits(s) {
		if n := len(spans); n > 0 && h.Start <= spans[n-1].End {
			spans[n-1].End = max(spans[n-1].End, h.End)
		} else {
			spans = append(spans, h)
		}
	}
	return spans
}
