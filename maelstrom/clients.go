package main

import (
	"cmp"
	"encoding/json"
	"fmt"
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

// call sends a request once. Silence is never INVALID, because a busy machine can cause it. After a
// fault it leaves the outcome open, and otherwise it makes the verdict UNKNOWN.
func (h *harness) call(client int, node string, request object) (body, outcome) {
	p := h.processes[node]
	if p == nil {
		h.stop(fmt.Errorf("the workload called %q, but the nodes are %v", node, h.nodes))
		return nil, open
	}
	sent := h.now
	givesUp := func() bool {
		waited := h.now - sent
		return p.exited || waited > silenceSeconds || (waited > timeoutSeconds && h.hadFault(sent))
	}
	h.lastMsgID++
	request["msg_id"] = h.lastMsgID
	src := fmt.Sprint("c", client)
	id := fmt.Sprint(src, " ", h.lastMsgID)
	// A restarted node gets no request before its reply to init, so wait for that reply first.
	kind := "init"
	h.wait(func() bool { return p.ready || givesUp() })
	if p.ready {
		kind = fmt.Sprint(request["type"])
		h.logf("%s -> %s %s %s", src, node, kind, encode(request))
		h.deliver(src, p, request)
	}
	h.wait(func() bool { return h.replies[id] != nil || givesUp() })
	reply := h.replies[id]
	delete(h.replies, id)
	h.finished[client%h.clients]++ // A step may use client+h.clients as a second name.
	h.counts[cmp.Or(reply.kind(), "no reply")]++
	if reply != nil {
		h.lastReply[kind] = reply
	}

	switch {
	case reply == nil && h.now-sent > silenceSeconds:
		h.stop(silence(src, node, kind))
	case reply.kind() == kind+"_ok":
		return reply, acknowledged
	case reply != nil && reply.kind() != "error":
		h.stop(wrongReply(node, kind, reply))
	case slices.Contains(definiteCodes, reply.code()):
		return reply, rejected
	}
	return reply, open
}

func wrongReply(node, kind string, reply body) *failure {
	f := invalid("The reply to %s must be %[1]s_ok, but %s sent %.200v.", kind, node, reply)
	return f.showStderr(node)
}

// silence returns the failure for a node that has not replied to a client's request.
func silence(client, node, kind string) *failure {
	f := unknown("%s has not replied to %s's %s for %d seconds without faults. Is it stuck, did "+
		"it omit in_reply_to or a flush of stdout, or did it leave a line in its buffer for stdin?",
		node, client, kind, silenceSeconds)
	f.show(messages(node, anyone), messages(client, node).or(messages(node, client)))
	return f.showStderr(node)
}

// hadFault reports whether a fault may have affected a request that was sent at the given time.
func (h *harness) hadFault(sent float64) bool { return h.cutOff != nil || sent < h.calmSince }

// retry repeats a request until it succeeds, or until the bank rejects it for good. The request
// must be safe to repeat.
func (h *harness) retry(client int, node string, request object) (reply body, result outcome) {
	for failures := 0; failures < maxAttempts && h.ctx.Err() == nil; {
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

// A sender is call or retry.
type sender func(client int, node string, request object) (body, outcome)

// read stores one field of a node's reply in value, and reports whether the read succeeded.
func (h *harness) read(send sender, client int, node, field string, value any) bool {
	reply, result := send(client, node, object{"type": "read"})
	if result != acknowledged {
		return false
	}
	if err := json.Unmarshal(reply[field], value); err != nil {
		goType := strings.TrimPrefix(fmt.Sprintf("%T", value), "*")
		f := invalid("A read must have the field %q, of the Go type %s, but %s sent %.200v.",
			field, goType, node, reply)
		h.stop(f.show(messages(node, anyClient), messages(node, anyone).with("FAULT")))
		return false
	}
	return true
}
