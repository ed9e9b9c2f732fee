// Package nfc implements Unicode canonical composition (NFC), as specified in Unicode Standard
// Annex #15. For example, it composes the Hangul syllable 가 from its two letters (jamo), and é from
// e and a combining accent. Start reading at String.
package nfc

import (
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"dongne/full/internal/unicode15"
)

// A Hangul syllable consists of a leading consonant (19 choices), a vowel (21 choices) and an
// optional final consonant (27 choices, plus one for no final consonant).
const (
	syllableBase = '가'
	syllables    = leads * vowels * finals
	leads        = 19
	vowels       = 21
	finals       = 28
	leadBase     = 0x1100
	vowelBase    = 0x1161
	finalBase    = 0x11a7 // stands for no final consonant
)

// tables is the parsed form of the data in table.go.
type tables struct {
	composed    map[[2]rune]rune // the composition of each pair
	decomposed  map[rune][3]rune // the parts of each character, padded with zeros
	classRanges []classRange     // sorted
}

// A classRange is a range of characters with the same combining class.
type classRange struct {
	first, last rune
	class       uint8
}

var unicodeData = parseTables()

func parseTables() *tables {
	t := &tables{
		composed:   make(map[[2]rune]rune, len(compositions)/5),
		decomposed: make(map[rune][3]rune, len(compositions)/5),
	}
	// A word is a character followed by its two or three parts. The NUL pads a word with two parts.
	for word := range strings.SplitSeq(decompositions, " ") {
		r := [4]rune([]rune(word + "\x00")[:4])
		t.decomposed[r[0]] = [3]rune(r[1:])
	}
	// A word is a combining character followed by pairs. Each pair is a base character and the
	// result of composing it with the combining character.
	for word := range strings.SplitSeq(compositions, " ") {
		r := []rune(word)
		for i := 1; i < len(r); i += 2 {
			t.composed[[2]rune{r[i], r[0]}] = r[i+1]
			t.decomposed[r[i+1]] = [3]rune{r[i], r[0]}
		}
	}
	// A word is a combining class, a colon, and a list of hexadecimal code points or ranges.
	for word := range strings.SplitSeq(marks, " ") {
		class, ranges, _ := strings.Cut(word, ":")
		n, _ := strconv.Atoi(class)
		for s := range strings.SplitSeq(ranges, ",") {
			first, last, isRange := strings.Cut(s, "-")
			if !isRange {
				last = first
			}
			from, _ := strconv.ParseInt(first, 16, 32)
			to, _ := strconv.ParseInt(last, 16, 32)
			t.classRanges = append(t.classRanges,
				classRange{first: rune(from), last: rune(to), class: uint8(n)})
		}
	}
	slices.SortFunc(t.classRanges, func(a, b classRange) int { return int(a.first - b.first) })
	return t
}

// findClassRange returns the range that contains r, or nil.
func findClassRange(r rune) *classRange {
	ranges := unicodeData.classRanges
	low, high := 0, len(ranges)
	for low < high {
		middle := (low + high) / 2
		if r > ranges[middle].last {
			low = middle + 1
		} else {
			high = middle
		}
	}
	if low < len(ranges) && r >= ranges[low].first {
		return &ranges[low]
	}
	return nil
}

func isSyllable(r rune) bool { return uint32(r-syllableBase) < syllables }

// Combines reports whether r combines with the preceding character, or is a variation selector,
// which modifies that character's appearance.
func Combines(r rune) bool { return r >= 0x300 && !isSyllable(r) && findClassRange(r) != nil }

// combiningClass returns r's canonical combining class.
func combiningClass(r rune) uint8 {
	if !Combines(r) {
		return 0
	}
	return findClassRange(r).class
}

// Parts returns the canonical decomposition of r, padded with zeros. The parts may be decomposable
// themselves. The result is all zeros if r has no decomposition.
func Parts(r rune) [3]rune {
	if isSyllable(r) {
		i := r - syllableBase
		parts := [3]rune{leadBase + i/finals/vowels, vowelBase + i/finals%vowels}
		if i%finals > 0 {
			parts[2] = finalBase + i%finals
		}
		return parts
	}
	parts := unicodeData.decomposed[r]
	// The tables omit uppercase letters, so derive their parts from those of the lowercase letter.
	if lower := lowercaseOf(r); parts[0] == 0 && lower != 0 {
		parts = unicodeData.decomposed[lower]
		if parts[0] != 0 {
			parts[0] = unicode15.ToUpper(parts[0])
		}
	}
	return parts
}

// lowercaseOf returns the lowercase form of an uppercase letter, or 0 for any other character.
func lowercaseOf(r rune) rune {
	if lower := unicode15.ToLower(r); lower != r && unicode15.ToUpper(lower) == r {
		return lower
	}
	return 0
}

// Compose sorts the marks of a cluster into canonical order and composes them. It works in place
// and returns the shortened slice. A cluster is one base character followed by combining
// characters.
func Compose(cluster []rune) []rune {
	// Sort the marks by combining class, with a stable insertion sort.
	for i := 1; i < len(cluster); i++ {
		isOutOfOrder := func(k int) bool {
			class := combiningClass(cluster[k])
			return class > 0 && combiningClass(cluster[k-1]) > class
		}
		for k := i; k > 0 && isOutOfOrder(k); k-- {
			cluster[k], cluster[k-1] = cluster[k-1], cluster[k]
		}
	}
	kept := cluster[:0]
	starter := -1             // the index in kept of the last character with class 0
	previousClass := uint8(0) // the class of the last character in kept
	for _, r := range cluster {
		class := combiningClass(r)
		// A mark can combine with the starter unless a mark of the same or a higher class is
		// between them.
		if starter >= 0 && (starter == len(kept)-1 || previousClass < class) {
			if composite := composePair(kept[starter], r); composite != 0 {
				kept[starter] = composite
				continue
			}
		}
		if class == 0 {
			starter = len(kept)
		}
		previousClass = class
		kept = append(kept, r)
	}
	return kept
}

// composePair returns the composition of two characters, or 0 if there is none.
func composePair(a, b rune) rune {
	switch {
	case a >= leadBase && a < leadBase+leads && b >= vowelBase && b < vowelBase+vowels:
		return syllableBase + ((a-leadBase)*vowels+b-vowelBase)*finals
	case isSyllable(a) && (a-syllableBase)%finals == 0 && b > finalBase && b < finalBase+finals:
		return a + b - finalBase
	}
	composite := unicodeData.composed[[2]rune{a, b}]
	if lower := lowercaseOf(a); composite == 0 && lower != 0 {
		composite = unicodeData.composed[[2]rune{lower, b}]
		// Return 0 if the composite has no uppercase form, as is the case for ẖ.
		if capital := unicode15.ToUpper(composite); capital != composite {
			return capital
		}
		return 0
	}
	return composite
}

// String returns s in composed form. Unlike full NFC, it leaves singletons unchanged. A singleton
// is a character that is canonically equivalent to one other character, such as a CJK compatibility
// ideograph.
func String(s string) string {
	if !strings.ContainsFunc(s, Combines) {
		return s
	}
	var buf []byte
	var cluster []rune
	flushCluster := func() {
		for _, r := range Compose(cluster) {
			buf = utf8.AppendRune(buf, r)
		}
		cluster = cluster[:0]
	}
	for _, r := range s {
		if !Combines(r) {
			flushCluster()
		}
		cluster = appendDecomposed(cluster, r)
	}
	flushCluster()
	return string(buf)
}

// Decompose returns s with every character replaced by its full decomposition.
func Decompose(s string) string {
	var all []rune
	for _, r := range s {
		all = appendDecomposed(all, r)
	}
	return string(all)
}

func appendDecomposed(all []rune, r rune) []rune {
	parts := Parts(r)
	if parts[0] == 0 {
		return append(all, r)
	}
	for _, part := range parts {
		if part != 0 {
			all = appendDecomposed(all, part)
		}
	}
	return all
}
