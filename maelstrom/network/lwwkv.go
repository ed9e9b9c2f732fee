package network

import (
	"encoding/json"
	"math/rand/v2"
	"slices"
)

// An lwwKV has two replicas that come together by chance: before every request one takes over what is newer in the other,
// or in itself, by Lamport clock, and then one of them answers. A write may be lost to an older one that has a greater
// timestamp. There is no create_if_not_exists.
//
// Upstream works out what a merge would give and then runs the request on the replicas as they were, so that they never
// come together. With apart we do the same.
type lwwKV struct {
	rng        *rand.Rand
	neverMerge bool
	replicas   [2]replica
	dirtyKeys  []string // all keys that may differ between replicas that merge, so that a merge looks at few
}

type replica struct {
	clock  int
	values map[string]stampedValue // by key
}

type stampedValue struct {
	ts    int
	value string
}

func newLWWKV(rng *rand.Rand, neverMerge bool) *lwwKV {
	return &lwwKV{rng: rng, neverMerge: neverMerge, replicas: [2]replica{{values: map[string]stampedValue{}}, {values: map[string]stampedValue{}}}}
}

func (s *lwwKV) execute(_ string, q request) json.RawMessage {
	if from, to := s.randomReplica(), s.randomReplica(); from != to {
		s.merge(from, to)
	}
	q.create = false
	chosen := s.randomReplica()
	next, stored, reply := q.apply(chosen.values[q.key].value)
	if stored {
		chosen.values[q.key] = stampedValue{chosen.clock, next}
		chosen.clock++
		if !s.neverMerge { // else a merge finds nothing to take over
			s.dirtyKeys = append(s.dirtyKeys, q.key)
		}
	}
	return reply
}

func (s *lwwKV) randomReplica() *replica { return &s.replicas[s.rng.IntN(len(s.replicas))] }

// merge brings what from has into to. Of two values with the same timestamp from's stays.
func (s *lwwKV) merge(from, to *replica) {
	to.clock = max(to.clock, from.clock)
	s.dirtyKeys = slices.DeleteFunc(s.dirtyKeys, func(key string) bool {
		source, inSource := from.values[key]
		target, inTarget := to.values[key]
		if !inSource || inTarget && target.ts > source.ts {
			return false
		}
		to.values[key] = source
		return true
	})
}
