// This file has the network, which carries the messages of the nodes.

package main

import (
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"time"
)

// route passes a line from a node's stdout to a store, another node or a client. This is the entire
// network: a partition only means that route does not pass some messages on.
func (h *harness) route(from *process, line []byte) {
	h.routed.Add(1)
	m, err := h.parseMessage(from.node, line)
	if err != nil {
		h.stop(err)
		return
	}
	if !isClient(m.Dest) {
		h.countMessage()
	}
	isCut := slices.Contains(h.cutOff, from.node) != slices.Contains(h.cutOff, m.Dest)
	switch {
	case h.stores[m.Dest] != nil:
		h.callStore(from, m)
	case h.processes[m.Dest] != nil && isCut:
		h.logf("%s -> %s LOST %v", from.node, m.Dest, m.Body)
		h.faultCounts["lost between nodes"]++
	default:
		h.logf("%s -> %s %v", from.node, m.Dest, m.Body)
		h.transmit(m)
	}
	if h.processes[m.Dest] != nil {
		h.trackRPC(from, m, isCut)
	}

	if !from.ready && isClient(m.Dest) && string(m.Body["in_reply_to"]) == encode(initMsgID) {
		from.ready = true
		if m.Body.kind() != "init_ok" {
			h.stop(wrongReply(from.node, "init", m.Body))
		}
	}
}

// countMessage counts a message that is not for a client, even if it will be lost, as Maelstrom does.
func (h *harness) countMessage() {
	h.nodeMessages++
	h.lastMessageAt = h.now
}

// onlyKnownFields rejects the same top-level fields as the schema Message in Maelstrom's net.clj.
var onlyKnownFields = jsonv2.JoinOptions(json.DefaultOptionsV1(),
	jsonv2.RejectUnknownMembers(true), jsonv2.MatchCaseInsensitiveNames(false),
	json.ReportErrorsWithLegacySemantics(false))

// parseMessage returns a failure unless the line is a message between existing addresses. The src
// need not be the node itself, as in Maelstrom's net.clj, so a node can forward a request.
func (h *harness) parseMessage(node string, line []byte) (message, error) {
	exists := func(address string) bool {
		return h.processes[address] != nil || h.stores[address] != nil || isClient(address)
	}
	var m message
	err := jsonv2.Unmarshal(line, &m, onlyKnownFields)
	switch {
	case errors.Is(err, jsonv2.ErrUnknownName):
		return m, invalid("A message must have only the fields src, dest, body and an optional id, "+
			"but %s printed %#.200q. Put other fields into the body.", node, line)
	case err != nil || m.Body == nil:
		return m, invalid("Each line on stdout must be one JSON object with src, dest and body, "+
			"but %s printed %#q. Use stderr for logs.", node, clip(string(line), 200))
	case !exists(m.Src):
		f := invalid("%s sent a message from %q, which does not exist. Did it send this before "+
			"it had the node_id from init? %.200s", node, m.Src, line)
		return m, f.show(messages(anyone, node))
	case m.Dest == "lww-kv" || m.Dest == "lin-tso":
		return m, unsupported("%s uses %s, but the only stores are seq-kv and lin-kv", node, m.Dest)
	case !exists(m.Dest):
		return m, invalid("%s sent a message to %q, which does not exist: %.200s", node, m.Dest, line)
	}
	return m, nil
}

var isClient = regexp.MustCompile("^" + anyClient + "$").MatchString

// transmit passes a message to a node after the latency, or to a client immediately.
func (h *harness) transmit(m message) {
	to := h.processes[m.Dest]
	switch {
	case to == nil:
		id := m.Dest + " " + string(m.Body["in_reply_to"])
		if h.replies[id] == nil { // Only the first reply counts, as in Maelstrom's client.clj.
			h.replies[id] = m.Body
			h.changed.Broadcast()
		}
	case h.latency == 0: // A timer would reorder the messages.
		h.deliver(m.Src, to, m.Body)
	default:
		// This is real time, like the nodes' timeouts. On the run's clock, a busy machine would
		// delay the message until its sender retries, and the retries would slow the clock further.
		time.AfterFunc(h.latency, func() {
			h.inTurn(func() { h.deliver(m.Src, to, m.Body) })
		})
	}
}

// deliver puts a message into a process's inbox, unless the process has exited.
func (h *harness) deliver(src string, to *process, content any) {
	switch {
	case to.exited:
	case len(to.inbox) == cap(to.inbox):
		h.stop(unknown("%s has %d unread messages.", to.node, cap(to.inbox)).showStderr(to.node))
	default:
		h.delivered++
		to.inbox <- fmt.Sprintf(`{"id":%d,"src":%s,"dest":%s,"body":%s}`,
			h.delivered, encode(src), encode(to.node), encode(content))
	}
}
