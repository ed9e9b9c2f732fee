package network

import (
	"encoding/json"

	"dongne/full/maelstrom/rawjson"
)

// Serve lets a service handle a message and returns its reply, or false if it does not reply.
func Serve(s Service, m Message) (Message, bool) {
	reply, ok := s.Handle(m.Src, m.Body)
	if !ok {
		return Message{}, false
	}
	return Message{Src: m.Dest, Dest: m.Src, Body: inReplyTo(m.Body, reply)}, true
}

// inReplyTo adds in_reply_to to a service's reply if the request has a msg_id. The msg_id is copied
// whatever its JSON type is, as in upstream's services (src/maelstrom/service.clj).
func inReplyTo(request, reply json.RawMessage) json.RawMessage {
	id := rawjson.Get(request, "msg_id")
	if id == nil || string(id) == "null" {
		return reply
	}
	body := make([]byte, 0, len(reply)+len(`,"in_reply_to":`)+len(id))
	body = append(body, reply[:len(reply)-1]...) // without the closing brace
	body = append(body, `,"in_reply_to":`...)
	return append(append(body, id...), '}')
}
