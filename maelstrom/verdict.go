// This file has the verdicts other than VALID, and finds their evidence in the logs.

package main

import (
	"cmp"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
)

const (
	exitInvalid   = 1 // A node broke a rule.
	exitUnknown   = 2 // The run proves nothing.
	exitArguments = 254
	exitFailed    = 255 // The harness could not do its job.
)

// A failure is any result other than VALID.
type failure struct {
	text     string
	exitCode int
	patterns []pattern // for the lines of the message log that concern it
	node     string    // the node whose stderr concerns it, if any

	isUnsupported bool // whether the command needs the full harness
}

func (f *failure) Error() string { return f.text }

func invalid(format string, args ...any) *failure {
	return &failure{text: fmt.Sprintf("INVALID: "+format, args...), exitCode: exitInvalid}
}

func unknown(format string, args ...any) *failure {
	return &failure{text: fmt.Sprintf("UNKNOWN: "+format, args...), exitCode: exitUnknown}
}

func usageError(format string, args ...any) *failure {
	return &failure{text: fmt.Sprintf(format, args...) + "\n" + usage, exitCode: exitArguments}
}

func unsupported(format string, args ...any) *failure {
	return &failure{text: fmt.Sprintf(format, args...), exitCode: exitArguments, isUnsupported: true}
}

// showStderr adds the end of a node's stderr to the explanation.
func (f *failure) showStderr(node string) *failure {
	f.node = node
	return f
}

// show adds the last few lines of the message log that match each pattern.
func (f *failure) show(patterns ...pattern) *failure {
	f.patterns = append(f.patterns, patterns...)
	return f
}

// traceSend adds the request that wrote a value, and a node's last messages with that value.
func (f *failure) traceSend(node string, value int) *failure {
	return f.show(messages(anyClient, anyNode).with(value), messages(node, anyone).with(value))
}

// traceDelivery adds a value's broadcast, and the messages that carried it to a node.
func (f *failure) traceDelivery(node string, value int) *failure {
	return f.show(messages(anyClient, anyNode).with(value), messages(anyone, node).with(value))
}

// traceSum adds a node's last messages, and any add whose delta is the difference.
func (f *failure) traceSum(node string, difference int) *failure {
	return f.show(messages(node, anyone), anyLine.with(difference))
}

// traceTransfers adds the transfers' requests, and their writes that succeeded or had a fault.
func (f *failure) traceTransfers(transfers ...transfer) *failure {
	writes := anyLine.with("cas_ok").or(anyLine.with("write_ok")).or(anyLine.with("FAULT"))
	for _, t := range transfers {
		f.show(messages(anyone, anyNode).with(t.id), writes.with(t.id))
	}
	return f
}

// newestState returns the number of seq-kv's newest state.
func (h *harness) newestState() int { return len(h.stores["seq-kv"].changes) }

// addStaleRead adds the probable cause of a read that lacks something, if the node still has an old
// value from seq-kv. The read was sent in the state sentIn, so only an older state can be the cause.
func (h *harness) addStaleRead(f *failure, node string, sentIn int) *failure {
	key := ""
	latest := -1
	for read, state := range h.stores["seq-kv"].stale {
		if read.node == node && latest < state && state < sentIn {
			key = read.key
			latest = state
		}
	}
	if key == "" {
		return f
	}
	f.text += fmt.Sprintf(" seq-kv gave %s an old value of the key %.100s, as it may do to any "+
		"read. To get the newest one, first write a unique value to another key.", node, key)
	return f.show(messages(node, "seq-kv").with(key).with("STALE"))
}

// explain adds the evidence from the logs in dir.
func (f *failure) explain(dir string) {
	if len(f.patterns) == 0 {
		f.show(messages(anyClient, anyNode), messages(anyNode, anyClient))
	}
	// The faults are first, because the last pattern that matches a line decides how to shorten it.
	patterns := append([]pattern{anyLine.with("FAULT")}, f.patterns...)
	f.text += excerpt(dir+"/messages.log", 3, patterns...)
	if f.node != "" {
		f.text += excerpt(dir+"/node-logs/"+f.node+".log", 15, anyLine, goCrash)
	}
}

// A pattern is a regular expression that selects lines of a log.
type pattern string

const (
	anyLine pattern = `^`
	goCrash pattern = `^(panic|fatal error):`

	// These can replace an address in a call of messages.
	anyNode   = `[^c\W]\w*`
	anyClient = `c\d+`
	anyone    = `\S+`
)

// messages selects the messages from one address to another.
func messages(src, dest string) pattern {
	return pattern(`^\S+ ` + src + ` -> ` + dest + ` `)
}

// with selects the lines in which a word or a value follows. The value 12 does not match 123.
func (p pattern) with(value any) pattern {
	return p + pattern(`(.*?\W)??`+regexp.QuoteMeta(fmt.Sprint(value))+`(\W|$)`)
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
