package cli

import (
	"slices"
	"strings"
)

// closestName returns the name that a misspelt word stands for most likely; "" if it is like none.
func closestName(word string, names []string) string {
	word = strings.ToLower(word)
	best, bestDistance := "", max(1, (len(word)+1)/4)+1 // a fourth of its letters may be wrong
	for _, name := range names {
		if d := editDistance(word, strings.ToLower(name)); d < min(bestDistance, len(word)) {
			best, bestDistance = name, d
		}
	}
	return best
}

// editDistance returns how many letters must be added, left out or changed, or swapped with the next one, to make one word of the other:
// the optimal string alignment distance, by dynamic programming over the beginnings of both.
func editDistance(from, to string) int {
	a, b := []rune(from), []rune(to)
	d := make([][]int, len(a)+1)
	for i := range d {
		d[i] = make([]int, len(b)+1)
		d[i][0] = i
		for j := 1; j <= len(b); j++ {
			if i == 0 {
				d[i][j] = j
				continue
			}
			substitution := d[i-1][j-1]
			if a[i-1] != b[j-1] {
				substitution++
			}
			d[i][j] = min(d[i-1][j]+1, d[i][j-1]+1, substitution)
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				d[i][j] = min(d[i][j], d[i-2][j-2]+1)
			}
		}
	}
	return d[len(a)][len(b)]
}

// unknownValueError is the error for a name that there is not.
func unknownValueError(option, word string, names []string) error {
	if suggestion := closestName(word, names); suggestion != "" {
		return badArgument("%s %q: did you mean %s?", option, word, suggestion)
	}
	return badArgument("%s %q: must be one of %s", option, word, strings.Join(names, ", "))
}

// typographicDashes are the dashes and minus signs that text programs and web pages make of those that one types.
const typographicDashes = "‐‑‒–—―−﹘﹣－"

// normalizeDashes puts typed dashes in place of typographic ones.
func normalizeDashes(word string) string {
	return strings.Map(func(c rune) rune {
		if strings.ContainsRune(typographicDashes, c) {
			return '-'
		}
		return c
	}, word)
}

// rejectTypographicDash rejects an argument that starts with a typographic dash. Its error suggests the intended
// option, or the -- that precedes the nodes' arguments.
func rejectTypographicDash(word string, options []string) error {
	normalized := normalizeDashes(word)
	if !strings.HasPrefix(normalized, "-") || strings.HasPrefix(word, "-") {
		return nil
	}
	name, value, hasValue := strings.Cut(strings.TrimLeft(normalized, "-"), "=")
	suggestion := withDashes(name)
	switch {
	case name == "":
		suggestion = "--"
	case !slices.Contains(options, name):
		if near := closestName(name, options); near != "" {
			suggestion = withDashes(near)
		}
	}
	if hasValue {
		suggestion += "=" + value
	}
	return badArgument("%q starts with a typographic dash; type %s instead", word, suggestion)
}

// withDashes is how an option is typed.
func withDashes(name string) string {
	if len(name) == 1 {
		return "-" + name
	}
	return "--" + name
}
