package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

const (
	timeoutSeconds = 5  // how long a client waits for a reply that a fault may have prevented
	silenceSeconds = 25 // how long it waits for any other reply
	maxAttempts    = 7  // for a request that fails without a fault; they span over 10 seconds
	maxClients     = 200
)

// An outcome is what a client knows about its request.
type outcome string

const (
	acknowledged outcome = "acknowledged" // It took effect.
	rejected     outcome = "rejected"     // It did not, and never will.
	open         outcome = "open"         // It may take effect, even much later.
)

// runClient repeats a workload's step until the faults are over. A step counts as two operations.
func (h *harness) runClient(w workload, client int) {
	meanSeconds := 2 * float64(h.clients) / h.rate // from the start of a step to the next start
	for next := h.now; ; {
		next += 2 * meanSeconds * rand.Float64()
		next = max(next, h.now-tick.Seconds()) // After a slow reply, do not make up for lost steps.
		if !h.sleep(next-h.now) || h.faultsOver {
			return
		}
		before := h.finished[client]
		w.step(client, h.nodes[client%len(h.nodes)])
		if h.finished[client] == before { // Without requests, injectFaults would wait forever.
			h.finished[client]++
		}
	}
}

// inPair runs a task twice concurrently, because requests that arrive together expose a missing
// lock. The second one has another address, because Maelstrom's clients send one request at a time.
func (h *harness) inPair(client int, task func(client int)) {
	h.together(2, func(i int) { task(client + i*h.clients) })
}

// call sends a request once. Silence is INVALID only with --availability, because a busy machine can
// cause it. After a fault it leaves the outcome open, and otherwise it makes the verdict UNKNOWN.
func (h *harness) call(client int, node string, request object) (body, outcome) {
	p := h.processes[node]
	if p == nil {
		h.stop(fmt.Errorf("the workload called %q, but the nodes are %v", node, h.nodes))
		return nil, open
	}
	sent := h.now
	givesUp := func() bool {
		waited := h.now - sent
		hasTimeout := h.alwaysAvailable || h.hadFault(sent)
		return p.exited || waited > silenceSeconds || (hasTimeout && waited > timeoutSeconds)
	}
	// Each client numbers its own requests, as in Maelstrom, so a msg_id is not unique among clients.
	src := fmt.Sprint("c", client)
	client %= h.clients // A pair has two addresses, but is one client.
	h.started[client]++
	msgID := initMsgID + h.started[client]
	request["msg_id"] = msgID
	id := fmt.Sprint(src, " ", msgID)
	// A restarted node gets no request before its reply to init, so wait for that reply first.
	kind := "init"
	firstLine := 0
	h.wait(func() bool { return p.ready || givesUp() })
	if p.ready {
		kind = fmt.Sprint(request["type"])
		h.logf("%s -> %s %v", src, node, request.toBody())
		firstLine = h.logLines
		h.deliver(src, p, request)
	}
	h.wait(func() bool { return h.replies[id] != nil || givesUp() })
	reply := h.replies[id]
	delete(h.replies, id)
	h.exchange = pattern{from: firstLine, to: h.logLines}.matching(fmt.Sprintf(
		`^\S+ (%s -> \S+ .*"msg_id"|\S+ -> %[1]s .*"in_reply_to"):%d\W`, src, msgID))
	h.finished[client]++
	h.replyCounts[cmp.Or(reply.kind(), "no reply")]++
	if reply != nil {
		h.lastReply[kind] = reply
	}

	switch {
	case reply == nil && h.now-sent > silenceSeconds:
		h.stop(h.silence(src, node, kind))
	case reply.kind() == kind+"_ok":
		h.checkFields(node, reply)
		return reply, acknowledged
	case reply != nil && reply.kind() != "error":
		h.stop(wrongReply(node, kind, reply).show(h.exchange))
	case h.alwaysAvailable:
		h.stop(h.unavailable(src, node, request, reply))
	case slices.Contains(definiteCodes, reply.code()):
		return reply, rejected
	}
	return reply, open
}

func wrongReply(node, kind string, reply body) *failure {
	f := invalid("The reply to %s must be %[1]s_ok, but %s sent %.200v.", kind, node, reply)
	return f.showStderr(node)
}

// checkFields checks that a reply has no field that Maelstrom would reject.
func (h *harness) checkFields(node string, reply body) {
	allowed, isKnown := replyFields[h.workloadName+" "+reply.kind()]
	for name := range reply {
		if isKnown && !slices.Contains([]string{allowed, "type", "msg_id", "in_reply_to"}, name) {
			f := invalid("A reply must have only the fields of its type, but %s sent %s with %q. "+
				"Its fields are: type msg_id in_reply_to %s", node, reply.kind(), name, allowed)
			h.stop(f.show(h.exchange))
		}
	}
}

// unavailable returns the failure for a request that got an error or no reply.
func (h *harness) unavailable(client, node string, request object, reply body) *failure {
	result := fmt.Sprintf("sent no reply within %d seconds", timeoutSeconds)
	if reply != nil {
		result = fmt.Sprintf("replied with %.200v", reply)
	}
	f := invalid("With --availability total, every request must succeed, but %s %s to %s's %.200s.",
		node, result, client, encode(request))
	if reply == nil {
		h.traceWait(f, node)
	}
	return f.blame(h.exchange).show(messages(node, anyone)).showStderr(node)
}

// silence returns the failure for a node that has not replied to a client's request.
func (h *harness) silence(client, node, kind string) *failure {
	f := unknown("%s has not replied to %s's %s for %d seconds without faults.",
		node, client, kind, silenceSeconds)
	h.traceWait(f, node)
	return f.blame(messages(client, node).last(1)).show(messages(node, anyone)).showStderr(node)
}

// hadFault reports whether a fault may have affected a request that was sent at the given time.
func (h *harness) hadFault(sent float64) bool {
	return h.cutOff != nil || h.withoutStores != "" || sent < h.calmSince
}

// retry repeats a request until it succeeds, or until the bank rejects it for good. The request
// must be safe to repeat. With anyNode, each attempt goes to a random node.
func (h *harness) retry(client int, node string, request object) (reply body, result outcome) {
	isAnyNode := node == anyNode
	for failures := 0; failures < maxAttempts && h.ctx.Err() == nil; {
		if isAnyNode {
			node = pick(h.nodes...)
		}
		sent := h.now
		reply, result = h.call(client, node, request)
		isFinal := request["type"] == "transfer" && reply.code() == codePrecondition
		if result == acknowledged || isFinal {
			return reply, result
		}
		if reply != nil && !h.hadFault(sent) {
			failures++
		}
		h.sleep(0.1 + float64(failures)/2)
	}
	f := unknown("%s keeps replying to %s with %.300v.", node, request["type"], reply)
	h.stop(f.showStderr(node))
	return nil, open
}

// eventually repeats a check until it returns no failure. "Eventually" needs a deadline, but this
// one counts only the checks in a row that showed no progress.
func (h *harness) eventually(check func() (f *failure, progressed bool)) {
	const pauseSeconds = 0.1
	for idle := 0.0; h.ctx.Err() == nil; {
		f, progressed := check()
		switch {
		case f == nil:
			return
		case progressed:
			idle = 0
		case idle >= h.recoverySeconds:
			h.stop(f)
		default:
			h.sleep(pauseSeconds)
			h.log.Sync() // If the disk is stalling the nodes, it stalls the harness too.
			idle += pauseSeconds
		}
	}
}

// A sender is call or retry.
type sender func(client int, node string, request object) (body, outcome)

// read stores one field of a node's reply in value, and reports whether the read succeeded.
func (h *harness) read(send sender, client int, node, field string, value any) bool {
	reply, result := send(client, node, object{"type": "read"})
	return result == acknowledged && h.decode(node, reply, field, value)
}

// decode stores one field of a reply in value, or ends the run and returns false.
func (h *harness) decode(node string, reply body, field string, value any) bool {
	if err := json.Unmarshal(reply[field], value); err != nil {
		goType := strings.TrimPrefix(fmt.Sprintf("%T", value), "*")
		f := invalid("The reply must have the field %q, of the Go type %s, but %s sent %.200v.",
			field, goType, node, reply)
		h.stop(f.show(h.exchange))
		return false
	}
	return true
}
