package network

import (
	"encoding/json"
	"math/rand/v2"
	"slices"
)

const maxStates = 32 // how many past states a seqKV remembers

// A seqKV is a sequentially consistent store. It remembers its recent states. A request that
// changes nothing runs on a random one of them, but never on a state older than the last one that
// its client saw. All other requests run on the newest state. Each client therefore sees a growing,
// but possibly stale, prefix of the same sequence of writes.
//
// Upstream keeps the states in a ring buffer. If it picks an index that is too old for the buffer,
// the index wraps around to a newer state, but the old index is recorded for the client. The
// client's next read can then go back in time. Setting wrapAround imitates that bug.
type seqKV struct {
	rng        *rand.Rand
	wrapAround bool
	useOldest  bool           // see UseOldestStateOnce
	newest     int            // index of the newest state; state 0 is empty
	clients    map[string]int // for each client, the index of the last state that it saw
	// versions has the values of each key, oldest first. A write drops the values that belong to no
	// remembered state.
	versions map[string][]version
}

// A SeqKVService is the service seq-kv.
type SeqKVService struct {
	Service
	store *seqKV
}

// UseOldestStateOnce gives the next request the oldest allowed state instead of a random one.
func (s SeqKVService) UseOldestStateOnce() { s.store.useOldest = true }

// A version is the value that a key has from the state with the index firstState onward.
type version struct {
	firstState int
	value      string
}

func newSeqKV(rng *rand.Rand, wrapAround bool) *seqKV {
	return &seqKV{rng: rng, wrapAround: wrapAround, clients: map[string]int{}, versions: map[string][]version{}}
}

func (s *seqKV) execute(src string, q request) json.RawMessage {
	index, state := s.pickState(s.clients[src])
	current := s.valueAt(state, q.key)
	next, _, reply := q.apply(current)
	// A request that would change the picked state runs again on the newest state.
	if next != current {
		next, _, reply = q.apply(s.valueAt(s.newest, q.key))
		s.addState(q.key, next)
		index = s.newest
	}
	s.clients[src] = index
	return reply
}

// pickState picks a state for a client, given the index of the last state that the client saw. It
// returns the index to record for the client, and the index of the state to read. They differ only
// if s.wrapAround is set.
func (s *seqKV) pickState(lastSeen int) (index, state int) {
	index = lastSeen + s.rng.IntN(s.newest-lastSeen+1)
	if s.useOldest {
		index = lastSeen
		s.useOldest = false
	}
	if s.wrapAround {
		return index, s.newest - (s.newest-index)%maxStates
	}
	index = max(index, s.oldest())
	return index, index
}

func (s *seqKV) oldest() int { return s.newest - maxStates + 1 }

// valueAt returns the value of a key in a state, or "" if the key does not exist there.
func (s *seqKV) valueAt(state int, key string) string {
	for _, v := range slices.Backward(s.versions[key]) {
		if v.firstState <= state {
			return v.value
		}
	}
	return ""
}

// addState adds a state in which key has the given value, where "" means no value. The new state
// may equal the previous one.
func (s *seqKV) addState(key, value string) {
	s.newest++
	versions := append(s.versions[key], version{s.newest, value})
	unused := 0
	for unused+1 < len(versions) && versions[unused+1].firstState <= s.oldest() {
		unused++
	}
	s.versions[key] = slices.Delete(versions, 0, unused)
}
