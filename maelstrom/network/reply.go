package network

import (
	"encoding/json"

	"dongne/maelstrom/raw"
)

// Serve lets a service handle a message and returns its reply, or false if it does not reply.
func Serve(s Service, m Message) (Message, bool) {
	reply, ok := s.Handle(m.Src, m.Body)
	if !ok {
		return Message{}, false
	}
	return Message{Src: m.Dest, Dest: m.Src, Body: inReplyTo(m.Body, reply)}, true
}

// inReplyTo returns a service's reply with the in_reply_to of its request, if that had a msg_id. That is the node's own, and comes back
// whatever it is, as from upstream's services (src/maelstrom/service.clj).
func inReplyTo(request, reply json.RawMessage) json.RawMessage {
	id := raw.Get(request, "msg_id")
	if id == nil || string(id) == "null" {
		return reply
	}
	answer := append(make([]byte, 0, len(reply)+len(`,"in_reply_to":`)+len(id)), reply[:len(reply)-1]...)
	return append(append(append(answer, `,"in_reply_to":`...), id...), '}')
}
