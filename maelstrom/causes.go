// This file follows the value, key or request that broke a rule through the nodes and the stores.

package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// traceSend adds the request that wrote a value, and a node's last messages with that value.
func (f *failure) traceSend(node string, value int) *failure {
	return f.show(messages(anyClient, anyNode).with(value), messages(node, anyone).with(value))
}

// traceDelivery adds the request that wrote a value, and the last messages that carried it to a node.
// It also adds the lost ones between all nodes, because a neighbor may have missed the value too.
func (f *failure) traceDelivery(node string, value int) *failure {
	return f.show(messages(anyClient, anyNode).with(value), messages(anyone, node).with(value),
		messages(anyNode, anyNode).with("LOST").with(value))
}

// handling selects a client's request, its reply, and the node's calls of the stores between them.
func handling(node string, exchange pattern) []pattern {
	return []pattern{exchange, messages(node, anyStore).between(exchange.from, exchange.to).last(4)}
}

// An update is a write or a cas that has reached a store. If it failed, the value is unchanged.
type update struct {
	node, store, key string
	before, after    string
	increment        int // what a cas of numbers tries to add
	line             int // in the message log
}

// number returns the integer in a JSON text, or 0.
func number(text string) int {
	n, _ := strconv.Atoi(text)
	return n
}

// traceOverwrite adds the last update for which describeLoss returns a text, the node's read before
// it, and the update that it has overwritten.
func (h *harness) traceOverwrite(f *failure, describeLoss func(update) string) {
	for _, u := range slices.Backward(h.updates) {
		loss := describeLoss(u)
		if loss == "" {
			continue
		}
		f.text += fmt.Sprintf(" %s %s in the key %.100s. A write can replace a newer value than the "+
			"one that the node has read, so use a cas from that value.", u.node, loss, u.key)
		reads := messages(u.node, u.store).with("read " + u.key)
		writes := messages(anyNode, u.store).with(u.key).matching(" (write|cas)_ok ")
		f.show(reads.between(0, u.line).last(1), writes.between(0, u.line).last(2))
		return
	}
}

// erasing returns a function that describes an update if it has erased one of the values.
func erasing(values ...int) func(update) string {
	return func(u update) string {
		for _, value := range values {
			text := strconv.Itoa(value)
			if strings.Contains(u.before, text) && !strings.Contains(u.after, text) {
				return "erased " + text
			}
		}
		return ""
	}
}

// An rpc is a node's request to another node.
type rpc struct {
	dest, msgID string
	line        int  // in the message log
	isLost      bool // whether the request or its reply was
}

// trackRPC remembers a node's last request to each peer, until the peer's reply arrives.
func (h *harness) trackRPC(from *process, m message, isLost bool) {
	replyID, requestID := string(m.Body["in_reply_to"]), string(m.Body["msg_id"])
	if replyID == "" && requestID != "" {
		from.awaited = slices.DeleteFunc(from.awaited, func(r rpc) bool { return r.dest == m.Dest })
		from.awaited = append(from.awaited, rpc{m.Dest, requestID, h.logLines, isLost})
	}
	to := h.processes[m.Dest]
	i := slices.IndexFunc(to.awaited, func(r rpc) bool { return r.dest == from.node && r.msgID == replyID })
	if i >= 0 && isLost {
		to.awaited[i].isLost = true
	} else if i >= 0 {
		to.awaited = slices.Delete(to.awaited, i, i+1)
	}
}

// traceWait follows the requests without a reply from a silent node to the next one, and so on. It
// then adds the probable causes.
func (h *harness) traceWait(f *failure, node string) {
	for visited := map[string]bool{}; !visited[node] && len(h.processes[node].awaited) > 0; {
		visited[node] = true
		awaited := h.processes[node].awaited
		r := awaited[len(awaited)-1]
		f.text += fmt.Sprintf(" %s has no reply from %s.", node, r.dest)
		f.show(messages(anyone, node).between(0, r.line).last(1), anyLine.between(r.line, r.line))
		if r.isLost {
			f.text += " A partition has lost that request or its reply, so a node must not wait for it."
			return
		}
		node = r.dest
	}
	if h.nodeMessages > 0 {
		f.text += " A node that holds a lock or stops reading stdin while it waits for a reply can " +
			"cause a deadlock."
	}
	f.text += " Check that each node handles the request's type, sets dest and in_reply_to, flushes " +
		"stdout, and reads every line that has arrived."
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
	return f.show(messages(node, "seq-kv").with(key).with("STALE").last(1))
}
