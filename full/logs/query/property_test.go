package query

import (
	"fmt"
	"math/big"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	"pgregory.net/rapid"

	"dongne/full/internal/unicode15"
	"dongne/full/logs/line"
)

// queryCase is a query's text, and a naive implementation of its meaning.
type queryCase struct {
	text    string
	matches func(row []Cell) bool
}

var (
	letters = []string{
		"a", "b", "A", "i", "İ", "k", "\u212a", "é", "É", "한", "1", "5", "_", "\u0301", "pay", "Pay",
	}
	separators    = []string{" ", "-", "/", ".", "…"}
	paths         = []string{"x", "y.z", "a name", "NOT"}
	numberPattern = regexp.MustCompile(`^-?[0-9]+(\.[0-9]+)?([eE][-+]?[0-9]+)?$`)
)

// drawText joins up to maxParts random strings from the given lists.
func drawText(t *rapid.T, label string, maxParts int, from ...[]string) string {
	return strings.Join(rapid.SliceOfN(rapid.SampledFrom(slices.Concat(from...)), 1, maxParts).Draw(t, label), "")
}

func drawNumber(t *rapid.T) string {
	const pattern = `-?(0|[1-9][0-9]{0,3}|9007199254740993)(\.[05]{1,3})?([eE][+-]?[0-9])?`
	return rapid.StringMatching(pattern).Draw(t, "number")
}

// naiveWords returns the words of a text in lower case. The given wildcard characters count as
// parts of words.
func naiveWords(text, wildcards string) []string {
	return strings.FieldsFunc(unicode15.Lower(text), func(r rune) bool {
		return !unicode15.IsWordRune(r) && r != '_' && !strings.ContainsRune(wildcards, r)
	})
}

// naiveMatchWord matches a word recursively. If withWildcards is set, * and ? in the pattern are
// wildcards.
func naiveMatchWord(pattern, text []rune, withWildcards bool) bool {
	switch {
	case len(pattern) == 0:
		return len(text) == 0
	// Hangul also matches as a prefix.
	case !withWildcards && unicode.Is(unicode.Hangul, pattern[len(pattern)-1]) && len(text) > len(pattern):
		return naiveMatchWord(pattern, text[:len(pattern)], withWildcards)
	case withWildcards && pattern[0] == '*' && naiveMatchWord(pattern[1:], text, withWildcards):
		return true
	case len(text) == 0:
		return false
	case withWildcards && pattern[0] == '*':
		return naiveMatchWord(pattern, text[1:], withWildcards)
	}
	firstMatches := pattern[0] == text[0] || withWildcards && pattern[0] == '?'
	return firstMatches && naiveMatchWord(pattern[1:], text[1:], withWildcards)
}

// naivePhrase tries every way to match the words of pattern in order. The parameter slop is the
// number of other words that it is allowed to skip.
func naivePhrase(pattern, text []string, slop int, withWildcards bool) bool {
	if len(pattern) == 0 {
		return true
	}
	for skip := 0; skip <= slop && skip < len(text); skip++ {
		if naiveMatchWord([]rune(pattern[0]), []rune(text[skip]), withWildcards) &&
			naivePhrase(pattern[1:], text[skip+1:], slop-skip, withWildcards) {
			return true
		}
	}
	return false
}

// naiveTokens returns the words of a text in lower case, and each character between them as a
// separate token.
func naiveTokens(text, wildcards string) (pieces []string) {
	for text = strings.TrimSpace(unicode15.Lower(text)); text != ""; {
		piece := text[:len(text)-len(strings.TrimLeftFunc(text, func(r rune) bool {
			return unicode15.IsWordRune(r) || r == '_' || strings.ContainsRune(wildcards, r)
		}))]
		if piece == "" {
			_, n := utf8.DecodeRuneInString(text)
			piece = text[:n]
		}
		pieces, text = append(pieces, piece), text[len(piece):]
	}
	return pieces
}

// naiveFinds reports whether a value contains the pattern. If slop is -1, the punctuation must
// match too. Otherwise only the words count, and slop is the number of other words that are allowed
// between them.
func naiveFinds(pattern string, slop int, withWildcards bool, c Cell) bool {
	switch c.Kind {
	case line.Empty:
		return false
	case line.Number:
		return naiveMatchWord([]rune(unicode15.Lower(pattern)),
			[]rune(unicode15.Lower(string(c.Plain))), withWildcards)
	}
	if withWildcards && naiveFinds(pattern, slop, false, c) { // * and ? also match themselves
		return true
	}
	wildcards := ""
	if withWildcards {
		wildcards = "*?"
	}
	words, text := naiveTokens(pattern, wildcards), naiveTokens(string(c.Plain), "")
	if slop >= 0 {
		words, text = naiveWords(pattern, wildcards), naiveWords(string(c.Plain), "")
	}
	for i := range text {
		if naiveMatchWord([]rune(words[0]), []rune(text[i]), withWildcards) &&
			naivePhrase(words[1:], text[i+1:], max(0, slop), withWildcards) {
			return true
		}
	}
	return false
}

// drawPhrase returns a random word or phrase, and its naive matcher.
func drawPhrase(t *rapid.T) (text string, matches func(Cell) bool) {
	if rapid.Bool().Draw(t, "quoted") {
		slop := rapid.IntRange(-1, 3).Draw(t, "slop")
		words := "a" + drawText(t, "phrase", 6, letters, separators, []string{"*", `"`})
		quoted := Quote(words)
		if slop >= 0 {
			quoted += fmt.Sprintf("~%d", slop)
		}
		return quoted, func(c Cell) bool { return naiveFinds(words, slop, false, c) }
	}
	word := drawText(t, "word", 2, letters) + drawText(t, "rest", 4, letters, []string{"-", "/", "."})
	if rapid.Bool().Draw(t, "wild") {
		word = rapid.SampledFrom([]string{"", "?", "*"}).Draw(t, "prefix") + word +
			rapid.SampledFrom([]string{"?", "*", "*b", "-*"}).Draw(t, "suffix")
	}
	effective := word
	if word[0] == '*' && strings.ContainsRune("-/.", rune(word[len(word)-2])) {
		// The parser drops a final * after punctuation; see trimStars.
		effective = strings.TrimSuffix(word, "*")
	}
	return word, func(c Cell) bool { return naiveFinds(effective, -1, true, c) }
}

func mustParseRat(text string) *big.Rat {
	r, ok := new(big.Rat).SetString(text)
	if !ok {
		panic(text)
	}
	return r
}

// drawTerm returns a random term without a field, and its naive matcher.
func drawTerm(t *rapid.T) (text string, matches func(Cell) bool) {
	switch rapid.IntRange(0, 5).Draw(t, "test") {
	case 0: // an exact value
		word := drawText(t, "value", 3, letters, separators)
		return "=" + Quote(word), func(c Cell) bool { return c.Kind != line.Empty && string(c.Plain) == word }
	case 1: // a numeric range
		low, high := drawNumber(t), drawNumber(t)
		return fmt.Sprintf("[%s TO %s}", low, high), func(c Cell) bool {
			return numberPattern.Match(c.Plain) && mustParseRat(string(c.Plain)).Cmp(mustParseRat(low)) >= 0 &&
				mustParseRat(string(c.Plain)).Cmp(mustParseRat(high)) < 0
		}
	case 2: // a comparison of strings
		low := "a" + drawText(t, "bound", 3, letters, separators)
		return ">" + Quote(low), func(c Cell) bool { return c.Kind == line.String && string(c.Plain) > low }
	case 3: // a list
		var texts []string
		var matchers []func(Cell) bool
		for range rapid.IntRange(1, maxLinearPhrases+5).Draw(t, "items") {
			text, matches := drawPhrase(t)
			texts, matchers = append(texts, text), append(matchers, matches)
		}
		return "IN [" + strings.Join(texts, " ") + "]", func(c Cell) bool {
			return slices.ContainsFunc(matchers, func(matches func(Cell) bool) bool { return matches(c) })
		}
	}
	return drawPhrase(t)
}

// drawQuery returns a random query that is nested at most depth levels.
func drawQuery(t *rapid.T, depth int) queryCase {
	op := rapid.IntRange(0, 6).Draw(t, "op") // 0 is AND, 1 is OR, 2 is NOT, and the rest are terms
	if depth == 0 || op > 2 {
		text, matches := drawTerm(t)
		path := rapid.SampledFrom(append([]string{""}, paths...)).Draw(t, "path")
		if path != "" {
			text = Quote(path) + ":" + text
		}
		return queryCase{text, func(row []Cell) bool {
			return slices.ContainsFunc(row, func(c Cell) bool {
				return (path == "" || path == c.Path) && matches(c)
			})
		}}
	}
	a, b := drawQuery(t, depth-1), drawQuery(t, depth-1)
	switch op {
	case 0:
		return queryCase{"(" + a.text + ") (" + b.text + ")", func(row []Cell) bool {
			return a.matches(row) && b.matches(row)
		}}
	case 1:
		return queryCase{"(" + a.text + ") OR (" + b.text + ")", func(row []Cell) bool {
			return a.matches(row) || b.matches(row)
		}}
	}
	return queryCase{"NOT (" + a.text + ")", func(row []Cell) bool { return !a.matches(row) }}
}

// drawRow returns a random line. Some of its values contain the query's quoted text, so that
// matches are likely.
func drawRow(t *rapid.T, query string) (row []Cell) {
	for _, path := range append(paths, paths...) {
		c := Cell{Path: path, Kind: line.Kind(rapid.IntRange(int(line.String), int(line.Empty)).Draw(t, "kind"))}
		switch c.Kind {
		case line.String:
			maxPieces := rapid.SampledFrom([]int{1, 3, 30}).Draw(t, "pieces")
			c.Plain = []byte(drawText(t, "text", maxPieces, letters, separators, strings.Split(query, `"`)))
		case line.Number:
			c.Plain = []byte(drawNumber(t))
		default:
			c.Plain = []byte(map[line.Kind]string{
				line.True: "true", line.False: "false", line.Null: "null", line.Empty: "[]",
			}[c.Kind])
		}
		row = append(row, c)
	}
	return row
}

func TestMatchRowAgreesWithNaiveMatcher(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		tc := drawQuery(t, 3)
		q, err := Parse(tc.text)
		if err != nil {
			t.Fatalf("Parse(%q): %v", tc.text, err)
		}
		checkRoundTrip(t, q)
		for range 5 {
			row := drawRow(t, tc.text)
			if got, want := q.MatchRow(row), tc.matches(row); got != want {
				t.Fatalf("query %s: MatchRow(%s) = %v, want %v", tc.text, row, got, want)
			}
			checkWords(t, q.Root, row)
		}
	})
}

// checkRoundTrip checks that Parse(q.String()) returns the same query.
func checkRoundTrip(t rapid.TB, q *Query) {
	t.Helper()
	text := q.String()
	if len(text) > MaxTextBytes {
		return
	}
	if again, err := Parse(text); err != nil || !reflect.DeepEqual(again, q) {
		t.Fatalf("Parse(%q) = %v, %v, want the query that it was printed from", text, again, err)
	}
}

// checkWords fails if a value matches although it lacks the words that Leaf.Words requires.
func checkWords(t rapid.TB, n *Node, row []Cell) {
	t.Helper()
	for _, child := range n.Children {
		checkWords(t, child, row)
	}
	if n.Op != Term || n.Leaf.Words(true) == nil {
		return
	}
	for _, c := range row {
		var present []uint32
		text := c.Plain
		for start, end := line.NextWord(text, 0); start < len(text); start, end = line.NextWord(text, end) {
			present = append(present, line.Hash(c.Plain[start:end]))
			Prefixes(c.Plain[start:end], func(prefix []byte) { present = append(present, line.Hash(prefix)) })
		}
		allPresent := func(words []uint32) bool {
			return !slices.ContainsFunc(words, func(h uint32) bool { return !slices.Contains(present, h) })
		}
		if n.Leaf.Match(c.Kind, c.Plain) && !slices.ContainsFunc(n.Leaf.Words(true), allPresent) {
			t.Fatalf("%s matches %s, which lacks the words that Words() requires", &Query{n}, c)
		}
	}
}

func FuzzParse(f *testing.F) {
	for _, text := range []string{
		`level:error AND "connection refused" service:pay* latency_ms:>=500 NOT path:/health`,
		`"a \"b\\"~2 OR -(c:[1 TO 5e3} "d e":IN [f, g* "h"])`,
		`http://x/y?z a\:b:="C, d" *:* x:{* TO "TO"] --i`, "\u212a* \ufffd \x00é", `>=1 <b {a TO b} [* TO 1]`,
	} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		q, err := Parse(text)
		if err != nil {
			if syntaxErr := err.(*Error); syntaxErr.Column < 1 || syntaxErr.Column > len(text)+1 {
				t.Fatal(err)
			}
			return
		}
		checkRoundTrip(t, q)
		row := []Cell{
			{"a", line.String, []byte(text)}, {"b", line.Number, []byte("15.5e3")},
			{"c", line.Null, []byte("null")},
		}
		q.MatchRow(row)
		checkWords(t, q.Root, row)
	})
}

// The word search relies on these properties of Unicode's case mapping.
func TestUnicodeCaseAssumptions(t *testing.T) {
	for r := rune(0); r <= unicode.MaxRune; r++ {
		lower := unicode15.ToLower(r)
		if lower != r && (r >= 0x80 || lower >= 0x80) && !hasOtherEncodings(lower) {
			t.Errorf("the lower case of %c is %c, but hasOtherEncodings is false for it", r, lower)
		}
		if unicode15.ToLower(lower) != lower || line.IsWordRune(r) != line.IsWordRune(lower) {
			t.Errorf("%c: want ToLower to be idempotent and to preserve IsWordRune", r)
		}
	}
}
