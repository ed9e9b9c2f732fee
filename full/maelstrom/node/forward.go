package node

import (
	"encoding/json"
	"slices"
	"time"

	"dongne/full/maelstrom/rawjson"
)

// This file forwards requests to one node, the proposer. Any node is allowed to write to the log,
// but if all nodes do so, they compete for the same slots. Forwarding is only an optimization. It
// uses these two messages, in which Q is a request and R is a result:
//
//	{"type":"forward", "msg_id":1, "requests":[Q …]}
//	{"type":"forward_ok", "in_reply_to":1, "results":[R …]}
//
// If the proposer does not reply in time, the node proposes the requests itself. The proposer may
// commit them too, so a state machine must recognize a request that it has already applied.

const (
	// forwardTimeout is how long a node waits for the proposer's reply.
	forwardTimeout = time.Second
	// suspicionPeriod is how long a proposer is skipped after it has failed to reply.
	suspicionPeriod = 3 * time.Second
	// maxForwardBytes limits the total size of the requests or results in one message. A single
	// item is sent even if it is larger.
	maxForwardBytes    = 32 << 10
	maxForwardRequests = 256
)

// forwarded is a forward message that is waiting for its reply.
type forwarded[Q, R any] struct {
	to       string
	msgID    int64
	deadline time.Duration
	requests []*pending[Q, R]
}

// proposer returns the first node that this node does not suspect of being unreachable. That may be
// this node itself.
func (p *replicated[Q, R]) proposer(now time.Duration) string {
	for _, name := range p.nodes {
		if name == p.id || p.suspectedUntil[name] <= now {
			return name
		}
	}
	return p.id
}

// forward sends the queued requests to the proposer. Only one message is in flight at a time, so
// the requests that arrive meanwhile share the next one.
func (p *replicated[Q, R]) forward(now time.Duration) {
	if len(p.toForward) == 0 || p.forwarded != nil {
		return
	}
	to := p.proposer(now)
	if to == p.id {
		for _, r := range p.toForward {
			p.addToBatch(now, r)
		}
		p.toForward = nil
		return
	}
	var requests []Q
	for _, r := range p.toForward[:min(len(p.toForward), maxForwardRequests)] {
		requests = append(requests, r.q)
	}
	encoded := encodePrefix(requests)
	p.forwarded = &forwarded[Q, R]{
		to:       to,
		msgID:    p.ids.Next(),
		deadline: now + forwardTimeout,
		requests: slices.Clip(p.toForward[:len(encoded)]),
	}
	p.toForward = p.toForward[len(encoded):]
	body := Body{"type": "forward", "msg_id": p.forwarded.msgID, "requests": encoded}
	p.send = append(p.send, Message{to, body})
}

// handleForward proposes another node's requests, and replies when all of them have finished. It
// never forwards them again, even if this node would have chosen a different proposer.
func (p *replicated[Q, R]) handleForward(now time.Duration, src string, r Request) {
	var requests []Q
	if err := json.Unmarshal(r.Requests, &requests); err != nil || r.MsgID == nil {
		return // treat a malformed message as lost
	}
	results := make([]R, len(requests))
	remaining := len(requests)
	failed := false
	for i, q := range requests {
		admitted := p.admit(q, func(result R, err error) {
			results[i] = result
			remaining--
			if err != nil {
				failed = true
			}
			if remaining == 0 {
				p.send = append(p.send, Message{src, forwardReply(*r.MsgID, results, failed)})
			}
		})
		if admitted != nil {
			p.addToBatch(now, admitted)
		}
	}
}

// forwardReply returns the reply to a forward message. An error makes the sender propose the
// requests itself.
func forwardReply[R any](msgID int64, results []R, failed bool) Body {
	if failed {
		body := ErrorBody(CodeCrash, "some of the forwarded requests failed")
		body["in_reply_to"] = msgID
		return body
	}
	return Body{"type": "forward_ok", "in_reply_to": msgID, "results": encodePrefix(results)}
}

// handleForwardReply finishes the requests whose results are in the reply. If some results did not
// fit, their requests are forwarded again.
func (p *replicated[Q, R]) handleForwardReply(now time.Duration, r Request) {
	requests := p.forwarded.requests
	var results []R
	err := json.Unmarshal(r.Results, &results)
	if r.Type != "forward_ok" || err != nil || len(results) == 0 || len(results) > len(requests) {
		p.abandonForward(now)
		return
	}
	p.forwarded = nil
	withoutResult := requests[len(results):]
	for _, request := range withoutResult {
		request.maybeProposed = true
	}
	p.toForward = slices.Concat(withoutResult, p.toForward)
	for i, result := range results {
		p.finish(requests[i], result, nil)
	}
}

// abandonForward marks the proposer as suspected of being unreachable, and proposes the forwarded
// requests on this node.
func (p *replicated[Q, R]) abandonForward(now time.Duration) {
	f := p.forwarded
	p.forwarded = nil
	p.suspectedUntil[f.to] = now + suspicionPeriod
	for _, request := range f.requests {
		request.maybeProposed = true
		p.addToBatch(now, request)
	}
	p.proposeAt = now // they have waited long enough
}

// encodePrefix returns the JSON of as many leading items as fit into a message. It always includes
// the first item.
func encodePrefix[T any](items []T) (encoded []json.RawMessage) {
	size := 0
	for _, item := range items {
		text := rawjson.Marshal(item)
		size += len(text)
		if len(encoded) > 0 && size > maxForwardBytes {
			break
		}
		encoded = append(encoded, text)
	}
	return encoded
}
