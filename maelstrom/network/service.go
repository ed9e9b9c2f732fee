package network

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"

	"dongne/maelstrom/edn"
	"dongne/maelstrom/raw"
)

// These are the services that Maelstrom puts on the network beside the nodes: three key-value stores, of which
// lin-kv is linearizable, seq-kv sequentially consistent and lww-kv eventually consistent, and lin-tso, which counts.
//
// The stores take these requests; keys and values are any JSON, null included, and are equal if they mean the same:
// members of objects have no order, 1.0 is 1.00 and is not 1.
//
//	{"type":"read","key":k}                                                  read_ok with a value, error 20
//	{"type":"write","key":k,"value":v}                                       write_ok
//	{"type":"cas","key":k,"from":v,"to":w,"create_if_not_exists":true}       cas_ok, error 20, error 22
//
// The services are pure: time, network and luck are their caller's. Nothing is ever deleted, as a run is short.

// A Service answers requests; it is pure and not safe for concurrent use.
type Service interface {
	// Handle takes a request's body from src and returns the reply's body, without in_reply_to (the caller adds it); ok is
	// false where upstream does not answer (unknown type).
	Handle(src string, body json.RawMessage) (reply json.RawMessage, ok bool)
}

// Services returns new services by endpoint name. With compat they behave like upstream's: an
// unknown type gets no response, a missing member is null, a seq-kv client may go back in time (see
// seqKV), and lww-kv's replicas never converge (see lwwKV).
func Services(rng *rand.Rand, compat bool) map[string]Service {
	return map[string]Service{
		"lin-kv":  &server{"lin-kv", compat, storeRequests, linKV{}.execute},
		"seq-kv":  &server{"seq-kv", compat, storeRequests, newSeqKV(rng, compat).execute},
		"lww-kv":  &server{"lww-kv", compat, storeRequests, newLWWKV(rng, compat).execute},
		"lin-tso": &server{"lin-tso", compat, tsoRequests, new(linTSO).execute},
	}
}

// ServiceNames returns the endpoint names of the services.
func ServiceNames() []string { return []string{"lin-kv", "seq-kv", "lww-kv", "lin-tso"} }

// The members that a request must have, by type.
var (
	storeRequests = map[string][]string{"read": {"key"}, "write": {"key", "value"}, "cas": {"key", "from", "to"}}
	tsoRequests   = map[string][]string{"ts": nil}
)

// A server reads requests for what is behind it.
type server struct {
	name     string
	compat   bool
	required map[string][]string
	execute  func(src string, q request) json.RawMessage
}

// A request to a store. Keys and values are canonical.
type request struct {
	kind                 string
	key, value, from, to string
	create               bool // cas: a missing key is set
}

// Codes of errors, as Maelstrom numbers them.
const (
	codeNotSupported       = 10
	codeMalformedRequest   = 12
	codeKeyDoesNotExist    = 20
	codePreconditionFailed = 22
)

func (s *server) Handle(src string, body json.RawMessage) (json.RawMessage, bool) {
	q, errorReply := s.parse(body)
	if errorReply != nil {
		return errorReply, !s.compat
	}
	return s.execute(src, q), true
}

// parse returns a request, or else the error to answer.
func (s *server) parse(body json.RawMessage) (q request, errorReply json.RawMessage) {
	members := map[string]json.RawMessage{}
	for m := range raw.Members(body) {
		members[string(m.Name)] = m.Value
	}
	var isString bool
	if q.kind, isString = raw.Text(members["type"]); !isString {
		return q, errorBody(codeMalformedRequest, `the body needs a "type" that is a string`)
	}
	required, known := s.required[q.kind]
	if !known {
		return q, errorBody(codeNotSupported, "%s does not support requests of type %q", s.name, q.kind)
	}
	q.create = truthy(members["create_if_not_exists"])
	for _, name := range required {
		optional := s.compat || name == "from" && q.create // whoever creates has nothing to compare with
		if members[name] == nil && !optional {
			return q, errorBody(codeMalformedRequest, "a %s request needs the field %q", q.kind, name)
		}
	}
	q.key = edn.Canonical(members["key"])
	switch q.kind {
	case "write":
		q.value = edn.Canonical(members["value"])
	case "cas":
		q.from, q.to = edn.Canonical(members["from"]), edn.Canonical(members["to"])
	}
	return q, nil
}

// truthy is Clojure's notion of true.
func truthy(value json.RawMessage) bool {
	return value != nil && string(value) != "null" && string(value) != "false"
}

// apply runs the request on the value under its key, "" if there is none. It returns whether it stored a value, and which.
func (q request) apply(current string) (next string, stored bool, reply json.RawMessage) {
	switch {
	case q.kind == "write":
		return q.value, true, json.RawMessage(`{"type":"write_ok"}`)
	case q.kind == "cas" && (current == q.from || current == "" && q.create):
		return q.to, true, json.RawMessage(`{"type":"cas_ok"}`)
	case current == "":
		return "", false, errorBody(codeKeyDoesNotExist, "key does not exist")
	case q.kind == "cas":
		return current, false, errorBody(codePreconditionFailed, "current value %s is not %s",
			edn.Append(nil, edn.Raw(current)), edn.Append(nil, edn.Raw(q.from)))
	}
	return current, false, json.RawMessage(`{"type":"read_ok","value":` + current + `}`)
}

func errorBody(code int, format string, args ...any) json.RawMessage {
	return fmt.Appendf(nil, `{"type":"error","code":%d,"text":%s}`, code, raw.Marshal(fmt.Sprintf(format, args...)))
}

// A linKV is one atomic copy: canonical keys and values.
type linKV map[string]string

func (s linKV) execute(_ string, q request) json.RawMessage {
	next, stored, reply := q.apply(s[q.key])
	if stored {
		s[q.key] = next
	}
	return reply
}

// A linTSO is the next timestamp.
type linTSO int64

func (s *linTSO) execute(string, request) json.RawMessage {
	ts := *s
	*s++
	return fmt.Appendf(nil, `{"type":"ts_ok","ts":%d}`, ts)
}
