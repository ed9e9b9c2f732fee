package source

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"dongne/full/internal/nfc"
)

// normalizedText returns a property's text in Unicode NFC, the composed form that keyboards
// produce. Some sources, such as macOS file names, use the decomposed form, which would not match a
// search. normalizedText reports a change, and characters that the file has lost, as findings.
func (r *reader) normalizedText(s *regionFeature, name string) string {
	text := propertyText(s.fields, name)
	if strings.ContainsRune(text, '\ufffd') {
		r.addRegionFinding(s, "encoding", Message("lost-characters", text))
	}
	composed := nfc.String(text)
	if composed != text {
		r.addRegionFinding(s, "decomposed", Message("composed-characters", composed))
	}
	return composed
}

// checkNamesLegible fails if most regions have names that were garbled by decoding them with the
// wrong encoding.
func (r *reader) checkNamesLegible() error {
	garbledCount, example := 0, ""
	for _, s := range r.regionFeatures {
		if i := slices.IndexFunc(s.places, func(p Place) bool { return isGarbled(p.Name) }); i >= 0 {
			garbledCount, example = garbledCount+1, s.places[i].Name
		}
	}
	if 2*garbledCount <= len(r.regionFeatures) {
		return nil
	}
	return fmt.Errorf("%d of %d regions have names such as %q: an earlier conversion lost their characters; "+
		"use the original file, or convert it again with the right encoding", garbledCount,
		len(r.regionFeatures), example)
}

// isGarbled reports whether at least half of a name consists of the replacement character U+FFFD.
func isGarbled(name string) bool {
	return name != "" && 2*strings.Count(name, "\ufffd") >= utf8.RuneCountInString(name)
}
