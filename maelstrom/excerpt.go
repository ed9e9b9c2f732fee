// This file selects the lines of a log that a verdict shows. The message log has three forms:
//
//	0.50s n0 -> n1 gossip {"values":[100001]}                          a message
//	0.50s n0 -> seq-kv read "sum" {"msg_id":7} => read_ok {"value":5}  a store's request and reply
//	0.50s FAULT: [n0 n2] cannot reach the other nodes                  a fault of the nodes
//
// LOST or STALE can precede the type of a message or a reply.

package main

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// A pattern selects lines of a log.
type pattern struct {
	expressions []string // A line must match all of these regular expressions.
	from, to    int      // see between
	limit       int      // how many of the last matches it selects, or 0 for three
}

// These can replace an address in a call of messages.
const (
	anyNode   = `[^c\W]\w*`
	anyClient = `c\d+`
	anyStore  = `\w+-kv`
	anyone    = `\S+`
)

var (
	anyLine  = pattern{}
	anyFault = anyLine.matching(`^\S+ FAULT: `)
	goCrash  = anyLine.matching(`^(panic|fatal error):`)
)

// messages selects the messages from one address to another.
func messages(src, dest string) pattern {
	return anyLine.matching(`^\S+ ` + src + ` -> ` + dest + ` `)
}

func (p pattern) matching(expression string) pattern {
	p.expressions = append(slices.Clip(p.expressions), strings.ToValidUTF8(expression, "."))
	return p
}

// with selects the lines that contain a word or a value. The value 12 does not match 123.
func (p pattern) with(value any) pattern {
	return p.matching(`\W` + regexp.QuoteMeta(fmt.Sprint(value)) + `(\W|$)`)
}

// between selects the lines from one number to another. 0 means the log's start or end.
func (p pattern) between(from, to int) pattern {
	p.from = from
	p.to = to
	return p
}

// last selects that many of the last matches.
func (p pattern) last(count int) pattern {
	p.limit = count
	return p
}

// An excerpt has some lines of a log, shortened, by their numbers.
type excerpt map[int]string

func (e excerpt) numbers() []int { return slices.Sorted(maps.Keys(e)) }

// add adds the last lines that match each pattern, and returns the highest number of those. Twice as
// many lost messages may be added besides, so that a node's retries do not push them out of view.
func (e excerpt) add(lines []string, patterns ...pattern) (highest int) {
	for _, p := range patterns {
		var compiled []*regexp.Regexp
		for _, expression := range p.expressions {
			compiled = append(compiled, regexp.MustCompile(expression))
		}
		limit := cmp.Or(p.limit, 3)
		left := map[bool]int{false: limit, true: 2 * limit} // by isLost
		for i, line := range slices.Backward(lines[:min(cmp.Or(p.to, len(lines)), len(lines))]) {
			isLost := strings.Contains(line, " LOST ")
			misses := func(r *regexp.Regexp) bool { return !r.MatchString(line) }
			if i+1 < p.from || left[isLost] == 0 || slices.ContainsFunc(compiled, misses) ||
				noise.MatchString(line) {
				continue
			}
			e[i+1] = shorten(line, compiled...)
			left[isLost]--
			highest = max(highest, i+1)
		}
	}
	return highest
}

// Maelstrom's Go library logs each message, which would push a node's own output out of view.
var noise = regexp.MustCompile(`^$|^\S+ \S+ ((Sent|Received) \{|Node \w+ initialized$)`)

// shorten cuts a long message, or a store's request and reply, to its start and the text around the
// values that the expressions find.
func shorten(line string, expressions ...*regexp.Regexp) string {
	parts := strings.SplitN(line, " => ", 2)
	for i, part := range parts {
		for _, r := range expressions {
			if match := r.FindStringIndex(part); match != nil && match[0] > 90 {
				value := strings.ToValidUTF8(part[match[0]-12:], "")
				part = clip(part, 50) + " " + clip(value, 48)
			}
		}
		parts[i] = clip(part, 180)
	}
	return strings.Join(parts, " => ")
}

// clip cuts a text after a number of characters.
func clip(text string, length int) string {
	if start := fmt.Sprintf("%.*s", length, text); len(start) < len(text) {
		return start + " …"
	}
	return text
}

// clients returns the clients that send or receive a message, in the order of their first one.
func (e excerpt) clients() (names []string) {
	for _, number := range e.numbers() {
		for _, address := range messageLine.FindStringSubmatch(e[number]) {
			if isClient(address) && !slices.Contains(names, address) {
				names = append(names, address)
			}
		}
	}
	return names
}

// format returns the lines with their numbers, after the log's path. It is empty without lines.
func (e excerpt) format(path string) (text string) {
	if len(e) > 0 {
		text = "\n\n" + path + ":"
	}
	for _, number := range e.numbers() {
		text += fmt.Sprintf("\n%6d  %s", number, e[number])
	}
	return text
}
