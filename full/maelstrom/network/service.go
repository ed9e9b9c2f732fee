package network

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"

	"dongne/full/maelstrom/edn"
	"dongne/full/maelstrom/rawjson"
)

// This file has the services that Maelstrom adds to the network. Three are key-value stores: lin-kv
// is linearizable, seq-kv is sequentially consistent, and lww-kv is eventually consistent. The
// fourth, lin-tso, returns increasing timestamps.
//
// The stores accept the requests below, each of which is shown with its possible replies. Error 20
// means that the key does not exist, and error 22 that its value is not the expected one. Keys and
// values can be any JSON, including null, and are compared by value. The order of an object's
// members does not matter. The number 1.0 equals 1.00, but it does not equal the integer 1.
//
//	{"type":"read","key":k}                                             read_ok with a value, error 20
//	{"type":"write","key":k,"value":v}                                  write_ok
//	{"type":"cas","key":k,"from":v,"to":w,"create_if_not_exists":true}  cas_ok, error 20, error 22
//
// The services are pure state machines, so the caller provides the network and the randomness. They
// never delete a key, because runs are short.

// A Service handles requests. It does no I/O, and is not safe for concurrent use.
type Service interface {
	// Handle returns the body of the reply to a request from src. The caller adds in_reply_to. The
	// result ok is false if there is no reply: to an error, or to an invalid request in compat mode.
	Handle(src string, body json.RawMessage) (reply json.RawMessage, ok bool)
}

// Services returns new services by endpoint name. If compat is set, they behave like upstream's
// services in these ways:
//   - A request of an unknown type gets no reply.
//   - A missing member of a request counts as null.
//   - A seq-kv client can read an older state than it read before (see seqKV).
//   - The replicas of lww-kv never converge (see lwwKV).
func Services(rng *rand.Rand, compat bool) map[string]Service {
	seq := newSeqKV(rng, compat)
	return map[string]Service{
		"lin-kv":  &server{"lin-kv", compat, storeRequests, linKV{}.execute},
		"seq-kv":  SeqKVService{&server{"seq-kv", compat, storeRequests, seq.execute}, seq},
		"lww-kv":  &server{"lww-kv", compat, storeRequests, newLWWKV(rng, compat).execute},
		"lin-tso": &server{"lin-tso", compat, tsoRequests, new(linTSO).execute},
	}
}

// ServiceNames returns the endpoint names of the services.
func ServiceNames() []string { return []string{"lin-kv", "seq-kv", "lww-kv", "lin-tso"} }

// These maps list the required members of each request type.
var (
	storeRequests = map[string][]string{
		"read":  {"key"},
		"write": {"key", "value"},
		"cas":   {"key", "from", "to"},
	}
	tsoRequests = map[string][]string{"ts": nil}
)

// A server parses and validates requests, and passes them to a service's implementation.
type server struct {
	name     string
	compat   bool
	required map[string][]string
	execute  func(src string, q request) json.RawMessage
}

// A request is a parsed request to a store. Its keys and values are canonical JSON.
type request struct {
	kind                 string
	key, value, from, to string
	create               bool // a cas creates the key if it does not exist
}

// These are Maelstrom's error codes.
const (
	codeNotSupported       = 10
	codeMalformedRequest   = 12
	codeKeyDoesNotExist    = 20
	codePreconditionFailed = 22
)

func (s *server) Handle(src string, body json.RawMessage) (json.RawMessage, bool) {
	q, errorReply := s.parse(body)
	if errorReply != nil {
		return errorReply, !s.compat && q.kind != "error" // the node might reply to it, forever
	}
	return s.execute(src, q), true
}

// parse parses a request. If the request is invalid, it returns the error reply instead.
func (s *server) parse(body json.RawMessage) (q request, errorReply json.RawMessage) {
	members := map[string]json.RawMessage{}
	for m := range rawjson.Members(body) {
		members[string(m.Name)] = m.Value
	}
	var isString bool
	q.kind, isString = rawjson.Text(members["type"])
	if !isString {
		return q, errorBody(codeMalformedRequest, `the body needs a "type" that is a string`)
	}
	required, known := s.required[q.kind]
	if !known {
		return q, errorBody(codeNotSupported, "%s does not support requests of type %q", s.name, q.kind)
	}
	q.create = truthy(members["create_if_not_exists"])
	for _, name := range required {
		optional := s.compat || name == "from" && q.create // a new key has no value to compare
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

// truthy reports whether a value counts as true in Clojure, the language of upstream Maelstrom. In
// Clojure, everything except nil and false counts as true.
func truthy(value json.RawMessage) bool {
	return value != nil && string(value) != "null" && string(value) != "false"
}

// apply runs the request against the current value of its key, which is "" if the key does not
// exist. It returns the key's next value, whether the request wrote it, and the reply.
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
	return fmt.Appendf(nil, `{"type":"error","code":%d,"text":%s}`,
		code, rawjson.Marshal(fmt.Sprintf(format, args...)))
}

// A linKV is a linearizable store. It has a single copy of the data, in canonical JSON.
type linKV map[string]string

func (s linKV) execute(_ string, q request) json.RawMessage {
	next, stored, reply := q.apply(s[q.key])
	if stored {
		s[q.key] = next
	}
	return reply
}

// A linTSO is a timestamp oracle. Its value is the next timestamp.
type linTSO int64

func (s *linTSO) execute(string, request) json.RawMessage {
	ts := *s
	*s++
	return fmt.Appendf(nil, `{"type":"ts_ok","ts":%d}`, ts)
}
