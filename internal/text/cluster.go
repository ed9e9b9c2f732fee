package text

import (
	"slices"
	"strings"
	"unicode"

	"dongne/internal/nfc"
)

// maxClusterRunes is the most characters that are looked at together: one, and marks that combine with it. More marks are left out.
const maxClusterRunes = 31

// cluster is a character and what combines with it, folded. Nothing beyond a cluster combines with any of it.
type cluster struct {
	runes [maxClusterRunes]rune
	n     int
}

// replacementRange is neighbouring characters, and what becomes of each of them.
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

// replaceRune returns what becomes of r.
func replaceRune(r rune) rune {
	i, _ := slices.BinarySearchFunc(replacementRanges, r, func(s replacementRange, r rune) int { return int(s.last - r) })
	if i < len(replacementRanges) && r >= replacementRanges[i].first {
		return replacementRanges[i].to[r-replacementRanges[i].first]
	}
	return r
}

// needsOnlyLowercasing says of most characters that nothing but their case is folded when they stand alone: those of Latin, Korean and emoji among them.
func needsOnlyLowercasing(r rune) bool {
	return r < 0x340 || r >= 0x3040 && r < 0xf900 || r >= 0x1f000 && r < 0x2f800
}

// add appends what r consists of, in lower case and of usual width.
func (c *cluster) add(r rune) {
	r = unicode.ToLower(replaceRune(r))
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

// isVariationSelector says whether r only chooses how the character before it looks, such as the colours of an emoji or the frame of a digit.
func isVariationSelector(r rune) bool {
	return r >= 0xfe00 && r <= 0xfe0f || r >= 0xe0100 && r <= 0xe01ef || r == 0x20e3
}

// compose makes one character of several. A small i keeps no other dot on top of it: İ is i, too.
func (c *cluster) compose() {
	c.n = len(nfc.Compose(c.runes[:c.n]))
	if c.n > 1 && c.runes[0] == 'i' && c.runes[1] == 0x307 {
		c.n = 1 + copy(c.runes[1:], c.runes[2:c.n])
	}
}
