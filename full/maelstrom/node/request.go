package node

import (
	"encoding/json"
	"fmt"

	"dongne/full/maelstrom/network"
	"dongne/full/maelstrom/rawjson"
)

// A Request is a received message: a client's request, or a reply from a service or another node.
// Its json.RawMessage fields share their memory with Data.
type Request struct {
	network.Head
	Src  string
	Data json.RawMessage // the whole body

	Echo, Message, Element, Delta json.RawMessage
	Topology                      map[string][]string

	// The members of replies, and of forwarded requests.
	Code                     int64
	Value, Requests, Results json.RawMessage
}

// A Body is the body of an outgoing message.
type Body = map[string]any

// The Maelstrom error codes that the programs send or interpret.
const (
	CodeNotSupported       = 10
	CodeUnavailable        = 11
	CodeMalformedRequest   = 12
	CodeCrash              = 13
	CodeAbort              = 14
	CodeKeyDoesNotExist    = 20
	CodePreconditionFailed = 22
	CodeTxnConflict        = 30
)

// ParseRequest parses the body of a message from src. If the body is malformed, errBody is the
// error to reply with.
func ParseRequest(src string, data json.RawMessage) (r Request, errBody Body) {
	r.Src, r.Data = src, data
	for m := range rawjson.Members(data) {
		if err := r.setMember(m); err != nil {
			return r, ErrorBody(CodeMalformedRequest, "the request is malformed: %v", err)
		}
	}
	return r, nil
}

func (r *Request) setMember(m rawjson.Member) error {
	switch string(m.Name) {
	case "echo":
		r.Echo = m.Value
	case "message":
		r.Message = m.Value
	case "element":
		r.Element = m.Value
	case "delta":
		r.Delta = m.Value
	case "value":
		r.Value = m.Value
	case "requests":
		r.Requests = m.Value
	case "results":
		r.Results = m.Value
	case "code":
		r.Code, _ = rawjson.Integer(m.Value)
	case "topology":
		return json.Unmarshal(m.Value, &r.Topology)
	}
	return r.Head.SetMember(m)
}

// decode unmarshals the whole body into v. Any json.RawMessage in v gets compact JSON. If the body
// does not match the type of v, decode returns the error to reply with.
func (r Request) decode(v any) (errBody Body) {
	if err := json.Unmarshal(rawjson.Marshal(r.Data), v); err != nil {
		return ErrorBody(CodeMalformedRequest, "the %s request is malformed: %v", r.Type, err)
	}
	return nil
}

// ErrorBody returns the body of an error reply.
func ErrorBody(code int, format string, args ...any) Body {
	return Body{"type": "error", "code": code, "text": fmt.Sprintf(format, args...)}
}

// Unsupported returns the error reply for a message type that the program does not handle.
func (r Request) Unsupported() Body {
	return ErrorBody(CodeNotSupported, "message type %q is not supported", r.Type)
}

// missing returns the error reply for a request without a required member.
func (r Request) missing(member string) Body {
	return ErrorBody(CodeMalformedRequest, "the %s request lacks the field %q", r.Type, member)
}

// reply returns the message that replies to r with b. It returns none if b is nil, r has no msg_id,
// or r is itself a reply.
func (r Request) reply(b Body) []Message {
	if b == nil || r.MsgID == nil || r.InReplyTo != nil {
		return nil
	}
	b["in_reply_to"] = *r.MsgID
	return []Message{{To: r.Src, Body: b}}
}
