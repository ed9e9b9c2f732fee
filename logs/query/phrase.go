package query

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"dongne/logs/line"
)

// Wildcards are bytes that no UTF-8 has, so that they cannot be mistaken for a character.
const (
	anyRun = '\xff' // *
	anyOne = '\xfe' // ?
	star   = "\xff"
)

func hasWildcard(text string) bool {
	return strings.IndexByte(text, anyRun) >= 0 || strings.IndexByte(text, anyOne) >= 0
}

// phrase is a text to find: words that follow each other, with the same signs between them as in the question.
type phrase struct {
	text       string   // small letters, with wildcards
	words      []word   // none: it is signs alone
	separators []string // before the first word, between the words, and behind the last
	near       bool     // any signs will do, and at most slop other words among them
	slop       int
	rarest     int  // the word that is likely to be the rarest: the longest
	isVariant  bool // it is another spelling of the one before it
}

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

// newNear returns a phrase whose words may have any signs, and slop other words, among them.
func newNear(text string, slop int) phrase {
	ph := newPhrase(text)
	if len(ph.words) > 1 || len(ph.words) == 1 && len(ph.separators[0])+len(ph.separators[1]) > 0 {
		ph.near, ph.slop = true, slop
	}
	return ph
}

var asTyped = strings.NewReplacer("\xff", "*", "\xfe", "?", "\n", `\n`, "\r", `\r`, "\t", `\t`)

// maxSpellings is how many phrases spellings returns at most.
const maxSpellings = 4

// spellings returns a phrase, and the other ways in which a text may have it: in the letters of its Hangul; with * and ? as characters;
// with a \n that was meant as two, as in C:\new.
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
		variant.near, variant.slop, variant.isVariant = ph.near, ph.slop, true
		all = append(all, variant)
	}
	return all
}

// toLower makes small letters as line.Hash does, and leaves wildcards alone.
func toLower(text string) string {
	folded := make([]byte, 0, len(text))
	for i := 0; i < len(text); {
		r, n := utf8.DecodeRuneInString(text[i:])
		if text[i] >= anyOne {
			folded = append(folded, text[i])
		} else {
			folded = utf8.AppendRune(folded, unicode.ToLower(r))
		}
		i += n
	}
	return string(folded)
}

// nextPattern is line.NextWord for a text in which wildcards belong to words.
func nextPattern(text string, pos int) (start, end int) {
	skip := func(pos int, inWord bool) int {
		for pos < len(text) {
			r, n := utf8.DecodeRuneInString(text[pos:])
			if (text[pos] >= anyOne || line.InWord(r)) != inWord {
				break
			}
			pos += n
		}
		return pos
	}
	start = skip(pos, false)
	return start, skip(start, true)
}

// matches says whether a value that is not Empty has the phrase; of a Number that is its whole text.
func (ph *phrase) matches(kind line.Kind, plain []byte) bool {
	if kind == line.Number {
		return matchWildcards(ph.text, plain)
	}
	return ph.occursIn(plain)
}

// occursIn says whether the phrase stands in a text.
func (ph *phrase) occursIn(text []byte) bool {
	if len(ph.words) == 0 {
		return bytes.Contains(text, []byte(ph.text))
	}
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
		if pos == 0 && !ph.near { // once, as it reads all of the text
			if plain := withoutColors(text); len(plain) < len(text) {
				return ph.occursIn(plain)
			}
		}
		pos = end
	}
}

// escapeCode starts a colour code.
const escapeCode = 0x1b

// withoutColors removes the colour codes of a text, except those that are all that separates two
// words. The result has the same words as the text, which are the words that an index knows.
func withoutColors(text []byte) []byte {
	if bytes.IndexByte(text, escapeCode) < 0 {
		return text
	}
	plain := make([]byte, 0, len(text))
	for pos := 0; pos < len(text); {
		start, end := line.NextWord(text, pos)
		separators := line.Uncoloured(text[pos:start])
		if len(separators) == 0 && pos > 0 {
			separators = text[pos:start]
		}
		plain = append(append(plain, separators...), text[start:end]...)
		pos = end
	}
	return plain
}

// matchesAt says whether all of the phrase is in text, given the place of its first word.
func (ph *phrase) matchesAt(text []byte, start, end int) bool {
	if !endsWith(text[:start], ph.separators[0]) {
		return false
	}
	for i, separators := range ph.separators[1:] {
		next := skipSeparators(text, end, separators)
		if next < 0 || i+1 == len(ph.words) {
			return next >= 0
		}
		if start, end = line.NextWord(text, next); start != next || !ph.words[i+1].matches(text[start:end]) {
			return false
		}
	}
	return true
}

// skipSeparators returns where signs end that stand at a place of a text; -1: they do not. White space is as good as any other, and more of it, or of
// \, than was asked for does not matter: both change on the way from a line to the eye.
func skipSeparators(text []byte, pos int, separators string) int {
	if next := pos + len(separators); next < len(text) && string(text[pos:next]) == separators && !mayRepeat(rune(text[next])) {
		return next // as nearly always
	}
	for len(separators) > 0 {
		want, n := utf8.DecodeRuneInString(separators)
		r, m := utf8.DecodeRune(text[pos:])
		if m == 0 || !sameSeparator(want, r) {
			return -1
		}
		separators, pos = separators[n:], pos+m
		if next, _ := utf8.DecodeRuneInString(separators); mayRepeat(want) && !sameSeparator(want, next) {
			pos = len(text) - len(bytes.TrimLeftFunc(text[pos:], func(r rune) bool { return sameSeparator(want, r) }))
		}
	}
	return pos
}

// endsWith is behind for signs that a text ends with.
func endsWith(text []byte, separators string) bool {
	for len(separators) > 0 {
		want, n := utf8.DecodeLastRuneInString(separators)
		r, m := utf8.DecodeLastRune(text)
		if m == 0 || !sameSeparator(want, r) {
			return false
		}
		separators, text = separators[:len(separators)-n], text[:len(text)-m]
		if next, _ := utf8.DecodeLastRuneInString(separators); mayRepeat(want) && !sameSeparator(want, next) {
			text = bytes.TrimRightFunc(text, func(r rune) bool { return sameSeparator(want, r) })
		}
	}
	return true
}

// mayRepeat says whether more of a sign are as good.
func mayRepeat(r rune) bool { return r == '\\' || unicode.IsSpace(r) }

// sameSeparator says whether a sign of a text is the one that is wanted.
func sameSeparator(want, r rune) bool {
	return r == want || unicode.IsSpace(want) && unicode.IsSpace(r) || r >= utf8.RuneSelf && unicode.ToLower(r) == want
}

// restFollows says whether the words after the first one stand in text from at on. To take the next place of each is enough: it leaves the
// most slop to those after it.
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
			if slop--; slop < 0 {
				return false
			}
		}
	}
	return true
}

// hashes returns those of the words without wildcards, each once; of a long text only the first ones. beginnings says that the index has
// the beginnings of words, too; or else it does not help with a word that finds longer ones.
func (ph *phrase) hashes(withPrefixes bool) (all []uint32) {
	if strings.IndexByte(ph.text, escapeCode) >= 0 {
		return nil // some of its words are parts of colour codes, which no index has
	}
	for _, w := range ph.words[:min(len(ph.words), PhraseWordsMax)] {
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

// String writes the phrase as in a query.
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
