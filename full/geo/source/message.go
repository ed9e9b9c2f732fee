package source

import (
	"fmt"
	"strings"
)

const (
	// messagePrefix starts every coded message. It distinguishes such a message from the plain
	// sentences that earlier releases stored.
	messagePrefix  = "@"
	valueSeparator = "\t"

	useFileIDs = "; to use the file's IDs, set the option id or layers"
)

// Message returns the Detail of a finding in its stored form, such as "@removed-spikes 2": a code
// from messageTexts, followed by its tab-separated values.
//
// A dataset's version is a hash of its file, which includes the report. Storing codes means that a
// sentence can be reworded without changing any version.
func Message(code string, values ...any) string {
	detail, separator := messagePrefix+code, " "
	for _, value := range values {
		detail += separator + fmt.Sprint(value)
		separator = valueSeparator
	}
	return strings.ToValidUTF8(detail, "\ufffd") // so that JSON preserves it exactly
}

// Text returns the finding's Detail as a sentence. It returns Detail unchanged in two cases: if an
// earlier release stored a sentence there, and if a later release stored a code that this release
// does not know.
func (f Finding) Text() string {
	message, isCoded := strings.CutPrefix(f.Detail, messagePrefix)
	code, joined, _ := strings.Cut(message, " ")
	format, isKnown := messageTexts[code]
	if !isCoded || !isKnown {
		return f.Detail
	}
	var values []any
	for _, value := range strings.SplitN(joined, valueSeparator, strings.Count(format, "%")) {
		values = append(values, value)
	}
	plural := "s"
	if len(values) > 0 && values[0] == "1" {
		plural = ""
	}
	return fmt.Sprintf(strings.ReplaceAll(format, "(s)", plural), values...)
}

// WithTexts returns a copy of findings in which each Detail is a sentence. The result is never nil.
func WithTexts(findings []Finding) []Finding {
	result := make([]Finding, len(findings))
	for i, f := range findings {
		f.Detail = f.Text()
		result[i] = f
	}
	return result
}

// messageTexts holds the sentence for each code. Each value needs exactly one %s or %q, and "(s)"
// marks a plural that depends on the first value.
//
// You may reword a sentence. Do not change a code or its values, because datasets store them.
var messageTexts = map[string]string{
	// Rings.
	"closed-ring":                 "closed a ring whose last point differs from its first",
	"removed-short-ring":          "removed a ring with fewer than three points",
	"removed-spiral":              "removed a ring that circles the Earth more than once",
	"removed-repeated-points":     "removed %s repeated point(s)",
	"removed-empty-ring":          "removed a ring of %s points that encloses no area",
	"split-at-antimeridian":       "split a ring where it crosses the antimeridian",
	"removed-spikes":              "removed %s spike(s)",
	"removed-polar-ring":          "removed a tiny ring around a pole, because the land continues there",
	"dropped-tangled":             "dropped the feature, because its rings intersect too often",
	"reversed-ring":               "reversed a ring that has the wrong winding order",
	"removed-hole-equal-to-shell": "removed a hole that covers its entire polygon",
	"removed-duplicate-ring":      "removed a duplicate ring",
	"merged-nested-polygons":      "merged a polygon into another polygon of the region that contains it",
	"removed-hole-around-shell":   "removed a hole that surrounds its polygon",
	"removed-nested-hole":         "removed a hole that is inside another hole",
	"hole-became-island":          "treated a hole outside its polygon as an island",
	"kept-self-intersection":      "a ring touches or crosses itself; it is not changed",
	"merged-overlapping-polygons": "merged overlapping polygons of the region",
	"kept-touching-hole":          "a hole touches or crosses another ring of its polygon; it is not changed",

	// Features.
	"ignored-invalid-properties": "ignored %s property value(s) with invalid JSON",
	"ignored-deep-values":        "ignored values that are nested too deeply",
	"removed-invalid-positions":  "removed %s position(s) with invalid coordinates",
	"dropped-invalid-geometry":   "dropped the feature, because it has no valid coordinates",
	"dropped-without-geometry":   "dropped the feature, because it has no geometry",
	"ignored-named-point":        "ignored a point, because a point with a name is a label and not a building",
	"dropped-line":               "dropped a line, because it is not a known kind of barrier",
	"dropped-unknown-type":       "dropped a geometry of the unknown type %q",
	"dropped-without-rings":      "dropped the feature, because it has no valid ring",
	"dropped-other-polygon":      "dropped a polygon that is neither a region nor a barrier",
	"swapped-axes":               "swapped the coordinates, because latitude came before longitude",
	"removed-out-of-range":       "removed %s out-of-range position(s), such as %s",
	"skipped-object":             "skipped %s feature(s) in the TopoJSON object %q; the main object %q has %s",

	// Names and IDs.
	"lost-characters":     "%q contains U+FFFD, so an earlier conversion lost characters",
	"repaired-latin1":     "%q was decoded as Latin-1 by mistake; changed it to %q", // in old datasets
	"composed-characters": "converted %q from decomposed characters to Unicode NFC",
	"derived-id":          "the region has no ID or name; its ID is derived from its location",
	"suffixed-id":         "%s regions have the ID %q; appended this region's geohash to it",
	"guessed-layers":      "the layers are %s",
	"conflicting-parents": "this feature puts %q in %q, but another puts it in %q, which is used",
	"merged-features":     "merged %s features with the ID %q into one region",
	"axes-look-swapped": "the region is far from the other regions, but would be near them " +
		"if longitude and latitude were swapped; it is not changed",
	"kept-id":           "%s %q keeps its ID from the previous dataset",
	"replaced-taken-id": "%s %q is a different place in the previous dataset, so it gets a derived ID",
	"kept-id-over-key":  "%s %q keeps its ID from the previous dataset" + useFileIDs,
	"replaced-taken-key": "%s %q is a different place in the previous dataset, " +
		"so it gets a derived ID" + useFileIDs,

	// Overlaps and gaps.
	"lost-overlap":         "%s overlap %q and were assigned to it, because it is smaller",
	"closed-gap":           "assigned a gap of %s to this region, because it has the longest border with the gap",
	"dropped-without-land": "dropped the region, because it has no area or smaller regions cover all of it",
	"second-parent":        "%s %q is already in %q, but this feature puts it in %q; the first parent is used",

	// Levels.
	"parent-by-id":             "the region overlaps no %s; assigned it to %s, based on its ID",
	"without-parent":           "the region overlaps no %s, so it has no parent",
	"parent-by-land":           "the region's ID suggests %s, but %s percent of its land is in %s, which is used",
	"parent-by-majority":       "only %s percent of the region is in %s; assigned all of it to that parent",
	"added-uncovered-land":     "%s of %s are not in any %s; added that land as a new region of that layer",
	"dropped-without-children": "dropped %s, because it is not the parent of any %s",
	"dropped-uncovered-land":   "dropped %s of %s that are not in any %s",
}
