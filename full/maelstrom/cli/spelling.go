package cli

import (
	"slices"
	"strings"
)

// closestName returns the name that is most similar to a misspelled word, or "" if none is similar
// enough.
func closestName(word string, names []string) string {
	word = strings.ToLower(word)
	maxDistance := max(1, (len(word)+1)/4) // about a quarter of the letters may be wrong
	best, bestDistance := "", maxDistance+1
	for _, name := range names {
		if d := editDistance(word, strings.ToLower(name)); d < min(bestDistance, len(word)) {
			best, bestDistance = name, d
		}
	}
	return best
}

// editDistance returns how many insertions, deletions, substitutions and swaps of adjacent
// characters turn one word into the other. This is the optimal string alignment distance.
func editDistance(from, to string) int {
	a, b := []rune(from), []rune(to)
	// d[i][j] is the distance between a[:i] and b[:j].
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

// unknownValueError returns the error for a value that is not one of names. It suggests a similar
// name, or lists all of them.
func unknownValueError(option, word string, names []string) error {
	if suggestion := closestName(word, names); suggestion != "" {
		return badArgument("%s %q: did you mean %s?", option, word, suggestion)
	}
	return badArgument("%s %q: must be one of %s", option, word, strings.Join(names, ", "))
}

// typographicDashes are the characters that word processors and web pages substitute for a hyphen.
const typographicDashes = "‐‑‒–—―−﹘﹣－"

// normalizeDashes replaces typographic dashes with hyphens.
func normalizeDashes(word string) string {
	return strings.Map(func(c rune) rune {
		if strings.ContainsRune(typographicDashes, c) {
			return '-'
		}
		return c
	}, word)
}

// rejectTypographicDash returns an error if word starts with a typographic dash. The error suggests
// the option that was probably intended. If word consists only of dashes, the error suggests "--",
// which precedes the nodes' arguments.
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

// withDashes returns an option's name with its prefix: "-" for a one-letter name, and "--"
// otherwise.
func withDashes(name string) string {
	if len(name) == 1 {
		return "-" + name
	}
	return "--" + name
}
