// This file has the verdicts other than VALID, and selects their evidence.

package main

import "fmt"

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

// trace adds a value's broadcast, and the messages that carried it to a node.
func (f *failure) trace(node string, value int) *failure {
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
// value from seq-kv. The read was sent in the state sentIn, so later states lack nothing for it.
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
		f.text += excerpt(dir+"/"+f.node+".log", 15, anyLine, goCrash)
	}
}
