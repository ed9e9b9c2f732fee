package query

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"dongne/full/internal/unicode15"
	"dongne/full/logs/line"
)

// Wildcards are encoded as bytes that never occur in UTF-8, so that they differ from the literal
// characters * and ?.
const (
	anyRun = '\xff' // *
	anyOne = '\xfe' // ?
	star   = "\xff" // anyRun as a string
)

func hasWildcard(text string) bool {
	return strings.IndexByte(text, anyRun) >= 0 || strings.IndexByte(text, anyOne) >= 0
}

// phrase is a sequence of words to find, with the same punctuation between them as in the query.
type phrase struct {
	text       string   // in lower case, with encoded wildcards
	words      []word   // empty if the phrase has only punctuation
	separators []string // the text before the first word, between the words, and after the last
	near       bool     // any punctuation and a few other words may separate the words
	slop       int      // the number of other words that a near phrase allows
	rarest     int      // the index of the longest word, which is probably the rarest
	isVariant  bool     // this is another spelling of an earlier phrase in the leaf
}

// newPhrase divides a text into words and separators.
func newPhrase(text string) phrase {
	ph := phrase{text: toLower(text)}
	for pos := 0; ; {
		start, end := nextPattern(ph.text, pos)
		ph.separators = append(ph.separators, ph.text[pos:start])
		if start == end {
			return ph
		}
		ph.words = append(ph.words, newWord(ph.text[start:end]))
		if last := len(ph.words) - 1; ph.words[last].gap > ph.words[ph.rarest].gap {
			ph.rarest = last
		}
		pos = end
	}
}

// newNear returns a phrase whose words may be separated by any punctuation, and by a limited number
// of other words. The parameter slop is that limit.
func newNear(text string, slop int) phrase {
	ph := newPhrase(text)
	// A single word without punctuation has no separators to relax.
	if len(ph.words) > 1 || len(ph.words) == 1 && len(ph.separators[0])+len(ph.separators[1]) > 0 {
		ph.near, ph.slop = true, slop
	}
	return ph
}

// asTyped turns wildcards and control characters back into the text that the user typed.
var asTyped = strings.NewReplacer("\xff", "*", "\xfe", "?", "\n", `\n`, "\r", `\r`, "\t", `\t`)

// maxSpellings is the maximum number of phrases that spellings returns.
const maxSpellings = 4

// spellings returns a phrase and its variants. One variant treats the wildcards and escapes as
// literal text, because the \n in a pasted C:\new is not a newline. The other variants have their
// Hangul syllables decomposed into jamo.
func spellings(ph phrase) []phrase {
	texts := []string{ph.text}
	raw := asTyped.Replace(ph.text)
	if raw != ph.text && !ph.occursIn([]byte(raw)) {
		texts = append(texts, raw)
	}
	for _, text := range texts[:len(texts):len(texts)] {
		if decomposed := decomposeHangul(text); decomposed != text {
			texts = append(texts, decomposed)
		}
	}
	all := []phrase{ph}
	for _, text := range texts[1:] {
		variant := newPhrase(text)
		variant.near = ph.near
		variant.slop = ph.slop
		variant.isVariant = true
		all = append(all, variant)
	}
	return all
}

// toLower converts text to lower case in the same way as line.Hash, and preserves wildcards.
func toLower(text string) string {
	folded := make([]byte, 0, len(text))
	for i := 0; i < len(text); {
		r, n := utf8.DecodeRuneInString(text[i:])
		if text[i] >= anyOne {
			folded = append(folded, text[i])
		} else {
			folded = utf8.AppendRune(folded, unicode15.ToLower(r))
		}
		i += n
	}
	return string(folded)
}

// nextPattern is like line.NextWord, but treats wildcards as parts of words.
func nextPattern(text string, pos int) (start, end int) {
	skip := func(pos int, inWord bool) int {
		for pos < len(text) {
			r, n := utf8.DecodeRuneInString(text[pos:])
			if (text[pos] >= anyOne || line.IsWordRune(r)) != inWord {
				break
			}
			pos += n
		}
		return pos
	}
	start = skip(pos, false)
	return start, skip(start, true)
}

// matches reports whether a value contains the phrase. If the value is a number, the phrase must
// match all of it. The kind must not be line.Empty.
func (ph *phrase) matches(kind line.Kind, plain []byte) bool {
	if kind == line.Number {
		return matchWildcards(ph.text, plain)
	}
	return ph.occursIn(plain)
}

// occursIn reports whether text contains the phrase.
func (ph *phrase) occursIn(text []byte) bool {
	if len(ph.words) == 0 {
		return bytes.Contains(text, []byte(ph.text))
	}
	// Give up early if the rarest word cannot occur in the text.
	if ph.rarest > 0 && ph.words[ph.rarest].candidate(text, 0) == len(text) {
		return false
	}
	for pos := 0; ; {
		start, end := ph.words[0].next(text, pos)
		if start == len(text) {
			return false
		}
		if ph.near && ph.restFollows(text, end) || !ph.near && ph.matchesAt(text, start, end) {
			return true
		}
		// Color codes may interrupt the phrase, so try again without them. Do this only in the
		// first iteration, because it reads the entire text.
		if pos == 0 && !ph.near {
			if plain := withoutColors(text); len(plain) < len(text) {
				return ph.occursIn(plain)
			}
		}
		pos = end
	}
}

// escapeCode starts a terminal color code.
const escapeCode = 0x1b

// withoutColors removes the color codes from a text, except where they are the only separator
// between two words. The result therefore has the same words as the original text, and agrees with
// the index.
func withoutColors(text []byte) []byte {
	if bytes.IndexByte(text, escapeCode) < 0 {
		return text
	}
	plain := make([]byte, 0, len(text))
	for pos := 0; pos < len(text); {
		start, end := line.NextWord(text, pos)
		separators := line.StripColors(text[pos:start])
		if len(separators) == 0 && pos > 0 {
			separators = text[pos:start]
		}
		plain = append(append(plain, separators...), text[start:end]...)
		pos = end
	}
	return plain
}

// matchesAt reports whether the entire phrase matches, given that its first word is at
// text[start:end].
func (ph *phrase) matchesAt(text []byte, start, end int) bool {
	if !endsWith(text[:start], ph.separators[0]) {
		return false
	}
	for i, separators := range ph.separators[1:] {
		next := skipSeparators(text, end, separators)
		if next < 0 || i+1 == len(ph.words) {
			return next >= 0
		}
		start, end = line.NextWord(text, next)
		if start != next || !ph.words[i+1].matches(text[start:end]) {
			return false
		}
	}
	return true
}

// skipSeparators returns the position after the given separators if they occur in text at pos, and
// -1 otherwise. Any whitespace character matches any other. The text may have more whitespace or
// backslashes than the query, because both often change when a line is displayed.
func skipSeparators(text []byte, pos int, separators string) int {
	next := pos + len(separators)
	if next < len(text) && string(text[pos:next]) == separators && !mayRepeat(rune(text[next])) {
		return next // the common case
	}
	for len(separators) > 0 {
		want, n := utf8.DecodeRuneInString(separators)
		r, m := utf8.DecodeRune(text[pos:])
		if m == 0 || !sameSeparator(want, r) {
			return -1
		}
		separators = separators[n:]
		pos += m
		// At the end of a run of spaces or backslashes in the query, skip the rest of that run in
		// the text.
		following, _ := utf8.DecodeRuneInString(separators)
		if mayRepeat(want) && !sameSeparator(want, following) {
			rest := bytes.TrimLeftFunc(text[pos:], func(r rune) bool { return sameSeparator(want, r) })
			pos = len(text) - len(rest)
		}
	}
	return pos
}

// endsWith reports whether text ends with separators, by the rules of skipSeparators.
func endsWith(text []byte, separators string) bool {
	for len(separators) > 0 {
		want, n := utf8.DecodeLastRuneInString(separators)
		r, m := utf8.DecodeLastRune(text)
		if m == 0 || !sameSeparator(want, r) {
			return false
		}
		separators, text = separators[:len(separators)-n], text[:len(text)-m]
		preceding, _ := utf8.DecodeLastRuneInString(separators)
		if mayRepeat(want) && !sameSeparator(want, preceding) {
			text = bytes.TrimRightFunc(text, func(r rune) bool { return sameSeparator(want, r) })
		}
	}
	return true
}

// mayRepeat reports whether a separator in a query also matches a run of such separators in a text.
func mayRepeat(r rune) bool { return r == '\\' || unicode.IsSpace(r) }

// sameSeparator reports whether the character r of a text matches the separator want.
func sameSeparator(want, r rune) bool {
	return r == want || unicode.IsSpace(want) && unicode.IsSpace(r) ||
		r >= utf8.RuneSelf && unicode15.ToLower(r) == want
}

// restFollows reports whether the phrase's remaining words occur in text after pos, with at most
// ph.slop other words between them in total. It is enough to take the nearest occurrence of each
// word, because that skips the fewest other words.
func (ph *phrase) restFollows(text []byte, pos int) bool {
	slop := ph.slop
	for i := range ph.words[1:] {
		for {
			start, end := line.NextWord(text, pos)
			if start == len(text) {
				return false
			}
			pos = end
			if ph.words[i+1].matches(text[start:end]) {
				break
			}
			slop--
			if slop < 0 {
				return false
			}
		}
	}
	return true
}

// hashes returns the distinct hashes of the phrase's first MaxPhraseWords words. It omits words
// with wildcards. If withPrefixes is false, the index has no word prefixes, so the words that match
// as a prefix are omitted too.
func (ph *phrase) hashes(withPrefixes bool) (all []uint32) {
	if strings.IndexByte(ph.text, escapeCode) >= 0 {
		return nil // some of its words are parts of color codes, which are not indexed
	}
	for _, w := range ph.words[:min(len(ph.words), MaxPhraseWords)] {
		if hasWildcard(w.pattern) || w.isPrefix && !withPrefixes {
			continue
		}
		h := line.Hash([]byte(w.pattern))
		if w.isPrefix {
			h = line.Hash(indexedPrefix(w.pattern))
		}
		if !slices.Contains(all, h) {
			all = append(all, h)
		}
	}
	return all
}

// String returns the phrase in query syntax.
func (ph *phrase) String() string {
	switch {
	case ph.near:
		return fmt.Sprintf("%s~%d", Quote(ph.text), ph.slop)
	case !hasWildcard(ph.text):
		return bareOrQuoted(ph.text)
	}
	var b strings.Builder
	for i, r := range ph.text {
		switch {
		case ph.text[i] == anyRun:
			b.WriteByte('*')
		case ph.text[i] == anyOne:
			b.WriteByte('?')
		case isBareRune(i, r):
			b.WriteRune(r)
		default:
			b.WriteString(`\` + string(r))
		}
	}
	return b.String()
}
