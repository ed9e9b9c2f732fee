package text

import (
	"slices"
	"strings"

	"dongne/full/internal/nfc"
	"dongne/full/internal/unicode15"
)

// maxClusterRunes limits the size of a cluster. Additional combining marks are dropped.
const maxClusterRunes = 31

// A cluster is a base character and its combining marks, in folded form. Characters never combine
// across clusters.
type cluster struct {
	runes [maxClusterRunes]rune
	n     int
}

// A replacementRange has the replacements for a range of consecutive characters: the character
// first+i is replaced by to[i].
type replacementRange struct {
	first, last rune
	to          []rune
}

var replacementRanges = parseReplacements() // sorted

func parseReplacements() (all []replacementRange) {
	for word := range strings.SplitSeq(replacements, " ") {
		r := []rune(word)
		all = append(all, replacementRange{first: r[0], last: r[0] + rune(len(r)-2), to: r[1:]})
	}
	return all
}

// replaceRune returns the replacement of r from table.go, or r if it has none.
func replaceRune(r rune) rune {
	i, _ := slices.BinarySearchFunc(replacementRanges, r, func(s replacementRange, r rune) int {
		return int(s.last - r)
	})
	if i < len(replacementRanges) && r >= replacementRanges[i].first {
		return replacementRanges[i].to[r-replacementRanges[i].first]
	}
	return r
}

// needsOnlyLowercasing reports whether folding r is the same as lowercasing it, provided that no
// combining mark follows. That is true for three ranges of code points. The first covers Latin, the
// second covers kana, Chinese characters and Hangul syllables, and the third covers emoji.
func needsOnlyLowercasing(r rune) bool {
	return r < 0x340 || r >= 0x3040 && r < 0xf900 || r >= 0x1f000 && r < 0x2f800
}

// add appends the decomposition of r, in lowercase and normal width.
func (c *cluster) add(r rune) {
	r = unicode15.ToLower(replaceRune(r))
	switch parts := nfc.Parts(r); {
	case parts[0] != 0:
		for _, part := range parts {
			if part != 0 {
				c.add(part)
			}
		}
	case !isVariationSelector(r):
		c.appendRune(r)
	}
}

func (c *cluster) appendRune(r rune) {
	if c.n < len(c.runes) {
		c.runes[c.n] = r
		c.n++
	}
}

// isVariationSelector reports whether r changes only the appearance of the previous character. That
// includes U+20E3, which draws a keycap around a digit.
func isVariationSelector(r rune) bool {
	return r >= 0xfe00 && r <= 0xfe0f || r >= 0xe0100 && r <= 0xe01ef || r == 0x20e3
}

// compose combines the characters of the cluster as NFC does. It also removes a dot above after i,
// so that İ folds to i.
func (c *cluster) compose() {
	c.n = len(nfc.Compose(c.runes[:c.n]))
	const combiningDotAbove = 0x307
	if c.n > 1 && c.runes[0] == 'i' && c.runes[1] == combiningDotAbove {
		c.n = 1 + copy(c.runes[1:], c.runes[2:c.n])
	}
}
