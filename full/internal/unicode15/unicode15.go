// Package unicode15 classifies characters and converts their case as Unicode 15.0 does, in every
// build. The tables of package unicode change with the Go version, and so do strings.ToLower, the
// verb %q and the classes of package regexp. Use this package instead wherever a result is stored
// and later compared with a new one, as in a word index, a hash or a cursor.
//
// Releases up to 0.6.0 used the tables of the Go version that built them: Unicode 15 with Go 1.26,
// and Unicode 17 with Go 1.27. The functions with New or 17 in their names recognize the data of
// such a build with Go 1.27.
package unicode15

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// IsMark reports whether r is in the general category M.
func IsMark(r rune) bool { return classOf(r) == mark }

// IsNumber reports whether r is in the general category N.
func IsNumber(r rune) bool { return classOf(r) == number }

// IsWordRune reports whether r is a letter, a mark or a number.
func IsWordRune(r rune) bool { return classOf(r)&(letter|mark|number) != 0 }

// IsPrint reports whether r is a letter, a mark, a number, punctuation, a symbol or the ASCII space.
func IsPrint(r rune) bool { return classOf(r)&printable != 0 }

// IsVisible reports whether r is a letter, a number, punctuation or a symbol, and is not blank like
// the Hangul filler U+3164. It is also true for all characters that Unicode 17 has added, because a
// build with Go 1.27 has accepted titles that consist of them.
func IsVisible(r rune) bool {
	isBlank := r == ' ' || unicode.Is(unicode.Other_Default_Ignorable_Code_Point, r)
	return !isBlank && classOf(r)&(letter|number|symbol|newWordRune|newSymbol) != 0
}

// IsNewWordRune reports whether r is a letter, a mark or a number in Unicode 17, but not in Unicode
// 15. A text without such a character has the same words in both versions, also in lowercase.
func IsNewWordRune(r rune) bool { return classOf(r) == newWordRune }

// NewWordRuneClass returns the characters of IsNewWordRune as the content of a class in a regular
// expression, in the form a-cx-z.
func NewWordRuneClass() string {
	var ranges []rune
	for entry := range strings.FieldsSeq(newWordRunes) {
		first, last := parseRange(entry)
		ranges = append(ranges, first, '-', last)
	}
	return string(ranges)
}

// ToLower returns the lowercase form of r, or r if it has none.
func ToLower(r rune) rune {
	if r < utf8.RuneSelf {
		return unicode.ToLower(r) // faster, and the same in every version
	}
	return cmp.Or(lowerByRune[r], r)
}

// ToUpper returns the uppercase form of r, or r if it has none.
func ToUpper(r rune) rune { return cmp.Or(upperByRune[r], r) }

// Lower returns s in lowercase, as strings.ToLower does in Go 1.26.
func Lower(s string) string {
	if strings.ContainsFunc(s, func(r rune) bool { return r >= utf8.RuneSelf }) {
		return strings.Map(ToLower, s)
	}
	return strings.ToLower(s) // faster for ASCII
}

// Quote returns s as a Go string literal, as strconv.Quote and the verb %q do in Go 1.26.
func Quote(s string) string { return quote(s, printable) }

// Quote17 is like Quote, but returns the result of Go 1.27.
func Quote17(s string) string { return quote(s, printable|newWordRune|newSymbol) }

// quote returns s as a Go string literal. It escapes the characters that are not in the given
// classes.
func quote(s string, unescaped class) string {
	var b strings.Builder
	for s != "" {
		r, n := utf8.DecodeRuneInString(s)
		if n > 1 && classOf(r)&unescaped != 0 {
			b.WriteRune(r)
		} else {
			quoted := strconv.QuoteToASCII(s[:n]) // uses no table
			b.WriteString(quoted[1 : len(quoted)-1])
		}
		s = s[n:]
	}
	return `"` + b.String() + `"`
}

// A class is a bit for one of the lists in table.go, or a set of such bits.
type class uint8

const (
	letter class = 1 << iota
	mark
	number
	symbol
	newWordRune
	newSymbol

	printable = letter | mark | number | symbol
)

// tableEnd follows the last ideograph of Unicode 17. The only later characters with a class are the
// variation selectors from U+E0100.
const tableEnd = 0x33480

var (
	classByRune = parseClasses()
	lowerByRune = parseMapping(lowercase)
	upperByRune = parseMapping(uppercase)
)

// classOf returns the class of r, or 0 if it has none.
func classOf(r rune) class {
	switch {
	case r >= 0 && r < tableEnd:
		return classByRune[r]
	case r >= 0xe0100 && r <= 0xe01ef:
		return mark
	}
	return 0
}

func parseClasses() *[tableEnd]class {
	lists := map[class]string{
		letter: letters, mark: marks, number: numbers, symbol: symbols,
		newWordRune: newWordRunes, newSymbol: newSymbols,
	}
	table := new([tableEnd]class)
	for class, list := range lists {
		for entry := range strings.FieldsSeq(list) {
			first, last := parseRange(entry)
			for r := first; r <= min(last, tableEnd-1); r++ {
				table[r] = class
			}
		}
	}
	return table
}

func parseMapping(list string) map[rune]rune {
	mapping := map[rune]rune{}
	for entry := range strings.FieldsSeq(list) {
		from, to, _ := strings.Cut(entry, ">")
		first, last := parseRange(from)
		distance := parseRune(strings.TrimPrefix(to, ">")) - first
		step := rune(strings.Count(entry, ">"))
		for r := first; r <= last; r += step {
			mapping[r] = r + distance
		}
	}
	return mapping
}

func parseRange(entry string) (first, last rune) {
	from, to, _ := strings.Cut(entry, "-")
	return parseRune(from), parseRune(cmp.Or(to, from))
}

func parseRune(hex string) rune {
	r, err := strconv.ParseInt(hex, 16, 32)
	if err != nil {
		panic(fmt.Sprintf("unicode15: invalid table: %v", err))
	}
	return rune(r)
}
