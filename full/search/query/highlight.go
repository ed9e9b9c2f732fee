package query

import (
	"cmp"
	"slices"
	"strings"
	"unicode/utf8"

	"dongne/full/internal/text"
	"dongne/full/internal/unicode15"
)

// A Span is a range of bytes in a string.
type Span struct{ Start, End int }

// Highlight returns the ranges of s that match a word of the query. The ranges are in order, and
// are neither overlapping nor adjacent. If a longer word contains the query word, as Kinderfahrrad
// contains fahrrad, the range covers only that part.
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

// hits returns the ranges of s that match a pattern, in order. They may overlap.
func (q *Query) hits(s string) (hits []Span) {
	wanted := q.PositivePatterns()
	if len(wanted) == 0 {
		return nil
	}
	var folded []byte
	for start, end := text.Next(s, 0); start < len(s); start, end = text.Next(s, end) {
		folded = text.Fold(folded[:0], s[start:end])
		for _, i := range wanted {
			p := q.Patterns[i]
			class, from, to := p.Find(folded)
			switch {
			case class == text.None:
			case class == text.Compound, class == text.Part && string(folded[from:to]) == p.Word:
				part := originalSpan(s[start:end], folded, Span{from, to})
				hits = append(hits, Span{start + part.Start, start + part.End})
			default:
				hits = append(hits, Span{start, end})
			}
		}
	}
	slices.SortFunc(hits, func(a, b Span) int { return cmp.Compare(a.Start, b.Start) })
	return hits
}

// originalSpan converts a range of a folded word to a range of the original word. It returns the
// entire word if folding changed the number of characters.
func originalSpan(word string, folded []byte, part Span) Span {
	if utf8.RuneCount(folded) != utf8.RuneCountInString(word) {
		return Span{0, len(word)}
	}
	start := byteOffset(word, utf8.RuneCount(folded[:part.Start]))
	end := byteOffset(word, utf8.RuneCount(folded[:part.End]))
	rest := strings.TrimLeftFunc(word[end:], unicode15.IsMark) // a letter keeps its combining marks
	return Span{start, len(word) - len(rest)}
}

// byteOffset returns the number of bytes in the first n characters of s.
func byteOffset(s string, n int) int {
	for i := range s {
		if n == 0 {
			return i
		}
		n--
	}
	return len(s)
}
