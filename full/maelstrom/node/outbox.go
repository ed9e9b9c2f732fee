package node

import (
	"encoding/json"
	"time"
)

// An Outbox holds a program's outgoing messages until Ready returns them. A program without a disk
// or timers embeds it, and then only has to implement Receive.
type Outbox struct{ send []Message }

// Send queues a message.
func (o *Outbox) Send(to string, body any) { o.send = append(o.send, Message{to, body}) }

// Reply queues b as the reply to r. It does nothing if b is nil or r expects no reply.
func (o *Outbox) Reply(r Request, b Body) { o.send = append(o.send, r.reply(b)...) }

// A Handler returns the reply to a request, or nil if it replies later or never.
type Handler = func(now time.Duration, r Request) Body

// Handle parses a message and replies with the handler's result, or with an error if the message is
// malformed.
func (o *Outbox) Handle(now time.Duration, src string, data json.RawMessage, handle Handler) {
	r, errBody := ParseRequest(src, data)
	if errBody != nil {
		o.Reply(r, errBody)
		return
	}
	o.Reply(r, handle(now, r))
}

// Persisted implements Program.
func (o *Outbox) Persisted(time.Duration, int) {}

// Ready implements Program.
func (o *Outbox) Ready(time.Duration) Output {
	out := Output{Send: o.send}
	o.send = nil
	return out
}

// Wake implements Program.
func (o *Outbox) Wake() time.Duration { return -1 }

// A responder is a Program that replies to each request immediately, and does nothing else.
type responder struct {
	Outbox
	handle Handler
}

// StartResponder returns a program that replies to each request with the handler's result. The
// program has no options, so StartResponder fails if s.Args is not empty.
func StartResponder(s Start, handle Handler) (Program, error) {
	if err := parseOptions(s.Args); err != nil {
		return nil, err
	}
	return &responder{handle: handle}, nil
}

// Receive implements Program.
func (p *responder) Receive(now time.Duration, src string, data json.RawMessage) {
	p.Handle(now, src, data, p.handle)
}
