package split

import (
	"bytes"
	"strings"
)

// These functions evaluate a substring term (query.Contains) without reconstructing most strings.
// An occurrence of the substring either lies within the constant text of a template, or overlaps a
// variable. Variables are complete words, so in the second case a variable contains one of the
// substring's words.

// evaluateSubstring returns the verdict for the strings of a template that has holes.
func (m *templateVerdicts) evaluateSubstring(template []byte, buf *scratch) uint8 {
	if strings.IndexByte(m.leaf.Substring(), hole) >= 0 {
		return verdictMaybe
	}
	if valueMatches(m.leaf, quoted, template, buf) {
		return verdictYes
	}
	return ifOverlaps
}

// mayOverlap returns verdictMaybe if an occurrence of substring may overlap one of the variables.
// Otherwise it returns verdictNo.
func (v *variables) mayOverlap(substring string) uint8 {
	isDelimiter := func(c rune) bool { return c >= 0x80 || !inVariable[c] }
	for word := range strings.FieldsFuncSeq(substring, isDelimiter) {
		if bytes.Contains(v.all(), []byte(word)) {
			return verdictMaybe
		}
	}
	return verdictNo
}
