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

func wild(text string) bool {
	return strings.IndexByte(text, anyRun) >= 0 || strings.IndexByte(text, anyOne) >= 0
}

// phrase is a text to find: words that follow each other, with the same signs between them as in the question.
type phrase struct {
	text   string   // small letters, with wildcards
	words  []word   // none: it is signs alone
	signs  []string // before the first word, between the words, and behind the last
	near   bool     // any signs will do, and at most slop other words among them
	slop   int
	rarest int  // the word that is likely to be the rarest: the longest
	twin   bool // it is another spelling of the one before it
}

func newPhrase(text string) phrase {
	f := phrase{text: lower(text)}
	for at := 0; ; {
		start, end := nextPattern(f.text, at)
		f.signs = append(f.signs, f.text[at:start])
		if start == end {
			return f
		}
		f.words = append(f.words, newWord(f.text[start:end]))
		if last := len(f.words) - 1; f.words[last].gap > f.words[f.rarest].gap {
			f.rarest = last
		}
		at = end
	}
}

// newNear returns a phrase whose words may have any signs, and slop other words, among them.
func newNear(text string, slop int) phrase {
	f := newPhrase(text)
	if len(f.words) > 1 || len(f.words) == 1 && len(f.signs[0])+len(f.signs[1]) > 0 {
		f.near, f.slop = true, slop
	}
	return f
}

var asTyped = strings.NewReplacer("\xff", "*", "\xfe", "?", "\n", `\n`, "\r", `\r`, "\t", `\t`)

// spellingsMax is how many phrases spellings returns at most.
const spellingsMax = 4

// spellings returns a phrase, and the other ways in which a text may have it: in the letters of its Hangul; with * and ? as characters;
// with a \n that was meant as two, as in C:\new.
func spellings(f phrase) []phrase {
	texts := []string{f.text}
	raw := asTyped.Replace(f.text)
	if raw != f.text && !f.in([]byte(raw)) {
		texts = append(texts, raw)
	}
	for _, text := range texts[:len(texts):len(texts)] {
		if letters := divided(text); letters != text {
			texts = append(texts, letters)
		}
	}
	all := []phrase{f}
	for _, text := range texts[1:] {
		twin := newPhrase(text)
		twin.near, twin.slop, twin.twin = f.near, f.slop, true
		all = append(all, twin)
	}
	return all
}

// lower makes small letters as line.Hash does, and leaves wildcards alone.
func lower(text string) string {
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
func nextPattern(text string, at int) (start, end int) {
	skip := func(at int, belonging bool) int {
		for at < len(text) {
			r, n := utf8.DecodeRuneInString(text[at:])
			if (text[at] >= anyOne || line.InWord(r)) != belonging {
				break
			}
			at += n
		}
		return at
	}
	start = skip(at, false)
	return start, skip(start, true)
}

// matches says whether a value that is not Empty has the phrase; of a Number that is its whole text.
func (f *phrase) matches(kind line.Kind, plain []byte) bool {
	if kind == line.Number {
		return like(f.text, plain)
	}
	return f.in(plain)
}

// in says whether the phrase stands in a text.
func (f *phrase) in(text []byte) bool {
	if len(f.words) == 0 {
		return bytes.Contains(text, []byte(f.text))
	}
	if f.rarest > 0 && f.words[f.rarest].candidate(text, 0) == len(text) {
		return false
	}
	for at := 0; ; {
		start, end := f.words[0].next(text, at)
		if start == len(text) {
			return false
		}
		if f.near && f.follows(text, end) || !f.near && f.stands(text, start, end) {
			return true
		}
		if at == 0 && !f.near { // once, as it reads all of the text
			if plain := withoutColours(text); len(plain) < len(text) {
				return f.in(plain)
			}
		}
		at = end
	}
}

// escapeCode starts a colour code.
const escapeCode = 0x1b

// withoutColours removes the colour codes of a text, except those that are all that separates two
// words. The result has the same words as the text, which are the words that an index knows.
func withoutColours(text []byte) []byte {
	if bytes.IndexByte(text, escapeCode) < 0 {
		return text
	}
	plain := make([]byte, 0, len(text))
	for at := 0; at < len(text); {
		start, end := line.NextWord(text, at)
		signs := line.Uncoloured(text[at:start])
		if len(signs) == 0 && at > 0 {
			signs = text[at:start]
		}
		plain = append(append(plain, signs...), text[start:end]...)
		at = end
	}
	return plain
}

// stands says whether all of the phrase is in text, given the place of its first word.
func (f *phrase) stands(text []byte, start, end int) bool {
	if !endsWith(text[:start], f.signs[0]) {
		return false
	}
	for i, signs := range f.signs[1:] {
		next := behind(text, end, signs)
		if next < 0 || i+1 == len(f.words) {
			return next >= 0
		}
		if start, end = line.NextWord(text, next); start != next || !f.words[i+1].fits(text[start:end]) {
			return false
		}
	}
	return true
}

// behind returns where signs end that stand at a place of a text; -1: they do not. White space is as good as any other, and more of it, or of
// \, than was asked for does not matter: both change on the way from a line to the eye.
func behind(text []byte, at int, signs string) int {
	if next := at + len(signs); next < len(text) && string(text[at:next]) == signs && !many(rune(text[next])) {
		return next // as nearly always
	}
	for len(signs) > 0 {
		want, n := utf8.DecodeRuneInString(signs)
		r, m := utf8.DecodeRune(text[at:])
		if m == 0 || !same(want, r) {
			return -1
		}
		signs, at = signs[n:], at+m
		if next, _ := utf8.DecodeRuneInString(signs); many(want) && !same(want, next) {
			at = len(text) - len(bytes.TrimLeftFunc(text[at:], func(r rune) bool { return same(want, r) }))
		}
	}
	return at
}

// endsWith is behind for signs that a text ends with.
func endsWith(text []byte, signs string) bool {
	for len(signs) > 0 {
		want, n := utf8.DecodeLastRuneInString(signs)
		r, m := utf8.DecodeLastRune(text)
		if m == 0 || !same(want, r) {
			return false
		}
		signs, text = signs[:len(signs)-n], text[:len(text)-m]
		if next, _ := utf8.DecodeLastRuneInString(signs); many(want) && !same(want, next) {
			text = bytes.TrimRightFunc(text, func(r rune) bool { return same(want, r) })
		}
	}
	return true
}

// many says whether more of a sign are as good.
func many(r rune) bool { return r == '\\' || unicode.IsSpace(r) }

// same says whether a sign of a text is the one that is wanted.
func same(want, r rune) bool {
	return r == want || unicode.IsSpace(want) && unicode.IsSpace(r) || r >= utf8.RuneSelf && unicode.ToLower(r) == want
}

// follows says whether the words after the first one stand in text from at on. To take the next place of each is enough: it leaves the
// most slop to those after it.
func (f *phrase) follows(text []byte, at int) bool {
	slop := f.slop
	for i := range f.words[1:] {
		for {
			start, end := line.NextWord(text, at)
			if start == len(text) {
				return false
			}
			at = end
			if f.words[i+1].fits(text[start:end]) {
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
func (f *phrase) hashes(beginnings bool) (all []uint32) {
	if strings.IndexByte(f.text, escapeCode) >= 0 {
		return nil // some of its words are parts of colour codes, which no index has
	}
	for _, w := range f.words[:min(len(f.words), PhraseWordsMax)] {
		if wild(w.pattern) || w.longer && !beginnings {
			continue
		}
		h := line.Hash([]byte(w.pattern))
		if w.longer {
			h = line.Hash(indexed(w.pattern))
		}
		if !slices.Contains(all, h) {
			all = append(all, h)
		}
	}
	return all
}

// String writes the phrase as in a query.
func (f *phrase) String() string {
	switch {
	case f.near:
		return fmt.Sprintf("%s~%d", Quote(f.text), f.slop)
	case !wild(f.text):
		return bareOrQuoted(f.text)
	}
	var b strings.Builder
	for i, r := range f.text {
		switch {
		case f.text[i] == anyRun:
			b.WriteByte('*')
		case f.text[i] == anyOne:
			b.WriteByte('?')
		case plain(i, r):
			b.WriteRune(r)
		default:
			b.WriteString(`\` + string(r))
		}
	}
	return b.String()
}
