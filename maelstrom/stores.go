package main

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
)

const maxSeqKVLag = 31 // in states, as in Maelstrom

// A store is seq-kv or lin-kv. Each change creates a new state. A sequentially consistent store may
// show a node any old state, as long as that node never goes back:
//
//	state 1  n0 writes x=1
//	state 2  n1 writes x=2    n0 may now read x=1 forever, but n1 may not
//	state 3  n0 writes y=7    n0 has seen state 3, so it reads x=2 from now on
//
// A linearizable store is the same, except that it shows only the newest state.
type store struct {
	maxLag  int               // how many states a request may be behind
	values  map[string]string // the newest state
	changes []change          // Change n led from state n to state n+1.
	seen    map[string]int    // by node: the last state that it saw
	stale   map[access]int    // the state that a node last saw a key in, if its value there was old
	wasRead map[string]bool   // by key
	unlucky string            // the node whose next request gets the oldest state that is allowed
}

type (
	change struct{ key, oldValue string }
	access struct{ node, key string }
)

func newStore(maxLag int) *store {
	return &store{
		maxLag:  maxLag,
		values:  map[string]string{},
		seen:    map[string]int{},
		stale:   map[access]int{},
		wasRead: map[string]bool{},
	}
}

// execute runs a read, a write or a compare-and-swap, and reports whether it changed a value.
func (s *store) execute(node string, request body) (reply object, changed bool) {
	state := max(s.seen[node], len(s.changes)-s.maxLag)
	if node == s.unlucky {
		s.unlucky = ""
	} else {
		state += rand.N(len(s.changes) - state + 1)
	}
	key := canonical(request["key"])
	value := s.values[key]
	for _, later := range slices.Backward(s.changes[state:]) { // Undo them.
		if later.key == key {
			value = later.oldValue
		}
	}

	delete(s.stale, access{node, key})
	// A request that changes nothing stays in the past, even a write of the same value.
	reply, next := apply(request, value)
	if next == value {
		s.seen[node] = state
		if value != s.values[key] {
			s.stale[access{node, key}] = state
		}
		return reply, false
	}
	// The past cannot change, so any other request runs again on the newest state.
	value = s.values[key]
	reply, next = apply(request, value)
	s.values[key] = next
	s.changes = append(s.changes, change{key, value})
	s.seen[node] = len(s.changes)
	return reply, next != value
}

// apply returns the reply to a request for a key with the given value, and the key's next value.
// A missing key has the value "". It follows Maelstrom's service.clj, also in the text for a failed
// cas, which some nodes parse.
func apply(request body, value string) (reply object, next string) {
	create := canonical(request["create_if_not_exists"])
	creates := value == "" && create != "null" && create != "false"
	kind := request.kind()
	switch {
	case kind == "write":
		return object{"type": "write_ok"}, canonical(request["value"])
	case kind == "cas" && (creates || value == canonical(request["from"])):
		return object{"type": "cas_ok"}, canonical(request["to"])
	case kind != "cas" && kind != "read":
		return errorReply(codeNotSupported, "not supported"), value
	case value == "":
		return errorReply(codeKeyMissing, "key does not exist"), ""
	case kind == "cas":
		text := fmt.Sprintf("current value %s is not %s", value, canonical(request["from"]))
		return errorReply(codePrecondition, text), value
	}
	return object{"type": "read_ok", "value": json.RawMessage(value)}, value
}
