package query

import (
	"bytes"
	"regexp"
	"slices"
	"strings"

	"dongne/full/logs/line"
)

// Leaf is a term of a query. It tests one value at a time.
type Leaf struct {
	Path string // the dotted path of the field, or "" for any field
	test testKind

	// AcceptShape is set only by [Shape]. Such a leaf tests no values.
	AcceptShape func(blank []byte) bool
	// IsLevel is set only by [Level]. Such a leaf tests the line's level instead of its values.
	IsLevel bool
	// Accept is the test of a leaf from [Satisfies]. You can also set it on a single phrase, or on a
	// leaf from [Equals]. It is then a second test, which runs only on the values that pass the first.
	Accept func(line.Kind, []byte) bool

	phrases []phrase // for testPhrase; one of them must match

	// These are set if there are more than maxLinearPhrases phrases. Both hold indexes into phrases.
	byFirstWord  map[uint32][]int // by the hash of the phrase's first word
	otherPhrases []int            // the phrases that cannot be looked up by their first word

	words                [][]uint32 // the result of Words
	wordsWithoutPrefixes [][]uint32 // the same, for an index that has no word prefixes

	pattern *regexp.Regexp         // for testRegexp
	include func(path string) bool // selects the fields instead of Path; see InFields

	low, high bound // for testRange; other tests keep their text in low.text
	isNumeric bool  // the bounds are numbers

	rangeErr error // the result of CheckRanges
}

// testKind is the kind of test that a leaf applies to a value.
type testKind uint8

const (
	testPhrase testKind = iota
	testExists
	testEquals
	testRange
	testRegexp
	testContains
	testFunc
)

// bound is one end of a range.
type bound struct {
	text      string
	set       bool
	inclusive bool
	number    decimal
}

// maxLinearPhrases is the maximum number of phrases that are tried one after another. Longer lists are
// looked up by the words of the value.
const maxLinearPhrases = 10

// Exists reports whether the leaf tests only that the field is present.
func (l *Leaf) Exists() bool { return l.test == testExists }

// Substring returns the text of a leaf from [Contains], and "" for any other leaf.
func (l *Leaf) Substring() string {
	if l.test != testContains {
		return ""
	}
	return l.low.text
}

// AppliesTo reports whether the leaf applies to the values of a field.
func (l *Leaf) AppliesTo(path string) bool {
	switch {
	case l.include != nil:
		return l.include(path)
	case l.Path == "":
		return !isTimeField(path)
	}
	return l.Path == path
}

// Words returns alternative lists of word hashes. A matching line contains all words of at least
// one list, in the fields that the leaf applies to. If the result is nil, any line might match. The
// caller must not modify the result. Set withPrefixes if the index has word prefixes (see
// [Prefixes]).
func (l *Leaf) Words(withPrefixes bool) [][]uint32 {
	if withPrefixes {
		return l.words
	}
	return l.wordsWithoutPrefixes
}

// Match reports whether a value matches. The parameter plain is the result of line.Unescape for a
// string, and the JSON token for any other kind. Match allocates only to remove color codes.
func (l *Leaf) Match(kind line.Kind, plain []byte) bool {
	switch {
	case l.test == testExists:
		return true
	case kind == line.Empty:
		return false
	case l.test == testEquals:
		return string(plain) == l.low.text && (l.Accept == nil || l.Accept(kind, plain))
	case l.test == testRange:
		return l.inRange(kind, plain)
	case l.test == testRegexp:
		return l.pattern.Match(plain)
	case l.test == testContains:
		return bytes.Contains(plain, []byte(l.low.text))
	case l.test == testFunc:
		return l.Accept(kind, plain)
	case l.byFirstWord != nil:
		return l.matchLongList(kind, plain)
	}
	for i := range l.phrases {
		if l.phrases[i].matches(kind, plain) {
			return l.Accept == nil || l.Accept(kind, plain)
		}
	}
	return false
}

// matchLongList implements Match for a leaf with many phrases. It tries a phrase only if the value
// contains the phrase's first word, and tries no phrase twice.
func (l *Leaf) matchLongList(kind line.Kind, plain []byte) bool {
	var tried [maxSpellings*MaxWords/64 + 1]uint64 // a bit set of indexes into l.phrases
	for start, end := line.NextWord(plain, 0); start < len(plain); start, end = line.NextWord(plain, end) {
		for _, i := range l.byFirstWord[line.Hash(plain[start:end])] {
			if tried[i/64]>>(i%64)&1 == 0 && l.phrases[i].matches(kind, plain) {
				return true
			}
			tried[i/64] |= 1 << (i % 64)
		}
	}
	for _, i := range l.otherPhrases {
		if l.phrases[i].matches(kind, plain) {
			return true
		}
	}
	return false
}

// inRange reports whether a value is within the leaf's bounds. Numeric bounds compare numbers, and
// other bounds compare strings.
func (l *Leaf) inRange(kind line.Kind, plain []byte) bool {
	if !l.isNumeric {
		return kind == line.String &&
			(!l.low.set || string(plain) > l.low.text || l.low.inclusive && string(plain) == l.low.text) &&
			(!l.high.set || string(plain) < l.high.text || l.high.inclusive && string(plain) == l.high.text)
	}
	if kind != line.Number && kind != line.String {
		return false
	}
	d, ok := parseDecimal(plain)
	if !ok {
		return false
	}
	if l.low.set {
		if c := d.compare(&l.low.number); c < 0 || c == 0 && !l.low.inclusive {
			return false
		}
	}
	if l.high.set {
		if c := d.compare(&l.high.number); c > 0 || c == 0 && !l.high.inclusive {
			return false
		}
	}
	return true
}

// prepare computes the fields that Match and Words use.
func (l *Leaf) prepare() {
	l.isNumeric = l.test == testRange
	for _, b := range []*bound{&l.low, &l.high} {
		if b.set {
			var ok bool
			b.number, ok = parseDecimal([]byte(b.text))
			l.isNumeric = l.isNumeric && ok
		}
	}
	switch l.test {
	case testExists:
		l.phrases = nil // a list that contains * matches any value, so drop its phrases
	case testEquals:
		l.phrases = []phrase{newPhrase(l.low.text)} // only so that its words are looked up in the index
	}
	l.words, l.wordsWithoutPrefixes = l.requiredWords(true), l.requiredWords(false)
	if len(l.phrases) <= maxLinearPhrases {
		return
	}
	l.byFirstWord = map[uint32][]int{}
	for i, ph := range l.phrases {
		if len(ph.words) == 0 || hasWildcard(ph.words[0].pattern) || ph.words[0].isPrefix {
			l.otherPhrases = append(l.otherPhrases, i)
		} else {
			h := line.Hash([]byte(ph.words[0].pattern))
			l.byFirstWord[h] = append(l.byFirstWord[h], i)
		}
	}
}

// requiredWords computes the result of [Leaf.Words]. It omits the list for a variant spelling if
// that list includes all words of the previous list. A lookup of the previous list already finds
// the lines with that variant.
func (l *Leaf) requiredWords(withPrefixes bool) (all [][]uint32) {
	for i := range l.phrases {
		words := l.phrases[i].hashes(withPrefixes)
		if len(words) == 0 {
			return nil
		}
		last := len(all) - 1
		isMissing := func(h uint32) bool { return !slices.Contains(words, h) }
		if last >= 0 && l.phrases[i].isVariant && !slices.ContainsFunc(all[last], isMissing) {
			continue
		}
		all = append(all, words)
	}
	return all
}

// write prints the leaf in query syntax.
func (l *Leaf) write(b *strings.Builder) {
	if l.Path != "" {
		b.WriteString(bareOrQuoted(l.Path) + ":")
	} else if l.test == testRange {
		b.WriteString("*:") // without a field name, < and > would be parsed as text
	}
	switch {
	case l.test == testExists:
		b.WriteByte('*')
	case l.test == testEquals:
		b.WriteString("=" + bareOrQuoted(l.low.text))
	case l.test == testRange:
		l.writeRange(b)
	case l.test == testRegexp:
		b.WriteString(`~"` + l.low.text + `"`)
	case l.test == testContains:
		b.WriteString(`~` + Quote(regexp.QuoteMeta(l.low.text)))
	case l.test == testFunc:
		b.WriteString("(function)")
	default:
		l.writePhrases(b)
	}
}

func (l *Leaf) writePhrases(b *strings.Builder) {
	var texts []string
	for i := range l.phrases {
		if !l.phrases[i].isVariant {
			texts = append(texts, l.phrases[i].String())
		}
	}
	switch {
	case len(texts) > 1:
		b.WriteString("IN [" + strings.Join(texts, " ") + "]")
	case l.Path != "" && strings.HasPrefix(texts[0], "//"):
		b.WriteString(" " + texts[0]) // without the space, :// would be parsed as part of a URL
	default:
		b.WriteString(texts[0])
	}
}

func (l *Leaf) writeRange(b *strings.Builder) {
	switch {
	case !l.high.set:
		b.WriteString(l.low.symbol(">=", ">") + bareOrQuoted(l.low.text))
	case !l.low.set:
		b.WriteString(l.high.symbol("<=", "<") + bareOrQuoted(l.high.text))
	default:
		b.WriteString(l.low.symbol("[", "{") + bareOrQuoted(l.low.text) + " TO ")
		b.WriteString(bareOrQuoted(l.high.text) + l.high.symbol("]", "}"))
	}
}

// symbol chooses between the notations for an inclusive and an exclusive bound.
func (b *bound) symbol(inclusive, exclusive string) string {
	if b.inclusive {
		return inclusive
	}
	return exclusive
}

// bareOrQuoted returns text unchanged if it is a simple word, and in quotes otherwise.
func bareOrQuoted(text string) string {
	if text == "" || slices.Contains(keywords, text) {
		return Quote(text)
	}
	for i, r := range text {
		if !isBareRune(i, r) {
			return Quote(text)
		}
	}
	return text
}

// Quote returns text as a quoted phrase for Parse.
func Quote(text string) string {
	escaper := strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`, "\r", `\r`, "\t", `\t`)
	return `"` + escaper.Replace(text) + `"`
}

// isBareRune reports whether a character can appear unescaped at the given offset in a word.
func isBareRune(offset int, r rune) bool {
	return r == '.' || r == '/' || r == '@' || r == '-' && offset > 0 || line.IsWordRune(r)
}
