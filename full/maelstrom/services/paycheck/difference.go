package paycheck

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"dongne/full/maelstrom/edn"
	"dongne/full/maelstrom/rawjson"
)

// maxValueRunes limits how much of a value a violation shows.
const maxValueRunes = 100

// Difference describes the first field in which the JSON encodings of a and b differ. It returns ""
// if they are equal. The order of an object's members does not matter. If whereA is "on n1" and
// whereB is "on n2", a result looks like this:
//
//	last.text is "hi" on n1, but missing on n2
func Difference(a, b any, whereA, whereB string) string {
	x, y := encode(a), encode(b)
	if equalJSON(x, y) {
		return ""
	}
	path, x, y := findDifference("", x, y)
	path = strings.TrimPrefix(path, ".")
	if path == "" {
		path = "the value"
	}
	return fmt.Sprintf("%s is %s %s, but %s %s", path, showValue(x), whereA, showValue(y), whereB)
}

// encode returns a value as JSON. If that fails, as it does for a malformed json.RawMessage, it
// returns the value's text as a JSON string.
func encode(value any) json.RawMessage {
	text, err := json.Marshal(value)
	if err != nil {
		return rawjson.Marshal(fmt.Sprintf("%s", value))
	}
	return text
}

// equalJSON reports whether two values are equal. A missing value (nil) differs from null.
func equalJSON(x, y json.RawMessage) bool {
	if x == nil || y == nil {
		return x == nil && y == nil
	}
	return bytes.Equal(x, y) || edn.Canonical(x) == edn.Canonical(y)
}

// findDifference descends into two unequal values. It returns the path of their first difference
// and the two values at that path; a missing value is nil.
func findDifference(path string, x, y json.RawMessage) (string, json.RawMessage, json.RawMessage) {
	// The first byte tells objects and arrays from other values. Only two objects or two arrays can
	// be compared part by part.
	if x == nil || y == nil || x[0] != y[0] {
		return path, x, y
	}
	for _, m := range slices.AppendSeq(slices.Collect(rawjson.Members(x)), rawjson.Members(y)) {
		name := string(m.Name)
		a, b := rawjson.Get(x, name), rawjson.Get(y, name)
		if !equalJSON(a, b) {
			return findDifference(path+"."+name, a, b)
		}
	}
	xs, ys := slices.Collect(rawjson.Elements(x)), slices.Collect(rawjson.Elements(y))
	for i := range max(len(xs), len(ys)) {
		a, b := elementAt(xs, i), elementAt(ys, i)
		if !equalJSON(a, b) {
			return findDifference(fmt.Sprintf("%s[%d]", path, i), a, b)
		}
	}
	return path, x, y
}

func elementAt(array []json.RawMessage, i int) json.RawMessage {
	if i >= len(array) {
		return nil
	}
	return array[i]
}

func showValue(value json.RawMessage) string {
	runes := []rune(string(value))
	switch {
	case value == nil:
		return "missing"
	case len(runes) > maxValueRunes:
		return string(runes[:maxValueRunes]) + "…"
	}
	return string(value)
}

// firstMismatch returns the first index at which two lists differ, or -1 if they are equal.
func firstMismatch[T comparable](a, b []T) int {
	for i := range min(len(a), len(b)) {
		if a[i] != b[i] {
			return i
		}
	}
	if len(a) != len(b) {
		return min(len(a), len(b))
	}
	return -1
}

// entryDifference describes how the entries at index i of two statements differ.
func entryDifference(a, b []Entry, i int, whereA, whereB string) string {
	switch {
	case i >= len(a):
		return fmt.Sprintf("it is missing %s, but belongs to %s %s", whereA, b[i].Transfer, whereB)
	case i >= len(b):
		return fmt.Sprintf("it belongs to %s %s, but is missing %s", a[i].Transfer, whereA, whereB)
	}
	return Difference(a[i], b[i], whereA, whereB)
}

// describeLegs returns legs in the form "a -100 KRW, b +100 KRW".
func describeLegs(legs []Leg) string {
	if len(legs) == 0 {
		return "none"
	}
	var parts []string
	for _, leg := range legs {
		parts = append(parts, fmt.Sprintf("%s %+d %s", leg.Account, leg.Amount.Amount, leg.Amount.Currency))
	}
	return strings.Join(parts, ", ")
}
