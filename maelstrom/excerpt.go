// This file finds lines in the logs.

package main

import (
	"cmp"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
)

// A pattern is a regular expression that selects lines of a log.
type pattern string

const (
	anyLine pattern = `^`
	goCrash pattern = `^(panic|fatal error):`

	// These can replace an address in a call of messages.
	anyNode   = `n\d+`
	anyClient = `c\d+`
	anyone    = `\S+`
)

// messages selects the messages from one address to another.
func messages(src, dest string) pattern {
	return pattern(`^\S+ ` + src + ` -> ` + dest + `\b`)
}

// with selects the lines in which a word or a value follows. The value 12 does not match 123.
func (p pattern) with(value any) pattern {
	return p + pattern(`.*?\W`+regexp.QuoteMeta(fmt.Sprint(value))+`(\W|$)`)
}

func (p pattern) or(other pattern) pattern { return "(" + p + "|" + other + ")" }

// Maelstrom's Go library logs each message, which would push a node's own output out of view.
var noise = regexp.MustCompile(`^$|^\S+ \S+ (Sent|Received) \{`)

// excerpt returns the last few lines of a file that match each pattern, with their numbers. The
// stores' faults have their own limit, because a node's retries would push them out of view. It
// shortens a long line to its start and the text around the end of the match.
func excerpt(path string, limit int, patterns ...pattern) string {
	data, err := os.ReadFile(path)
	if err != nil {
		return "\n\n" + err.Error() // The verdict stands without the evidence.
	}
	lines := strings.Split(string(data), "\n")
	chosen := make([]string, len(lines))
	for _, p := range patterns {
		compiled := regexp.MustCompile(strings.ToValidUTF8(string(p), "."))
		found := map[bool]int{} // by isStoreFault
		for i, line := range slices.Backward(lines) {
			isStoreFault := strings.Contains(line, ": FAULT, ")
			if found[isStoreFault] == limit {
				continue
			}
			match := compiled.FindStringIndex(line)
			if match == nil || noise.MatchString(line) {
				continue
			}
			if end := match[1]; end > 130 {
				line = fmt.Sprintf("%.70s ... %s", line, strings.ToValidUTF8(line[end-20:], ""))
			}
			chosen[i] = fmt.Sprintf("\n%6d  %.190s", i+1, line)
			found[isStoreFault]++
		}
	}
	return "\n\n" + path + ":" + cmp.Or(strings.Join(chosen, ""), " no matching lines")
}
