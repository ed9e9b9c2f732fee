package network

import (
	"encoding/json"
	"math/rand/v2"
	"slices"
)

// An lwwKV is a last-write-wins store with two replicas that converge by chance. Before each
// request, the store picks a source and a target replica at random. If they differ, it merges the
// source into the target. A third random pick selects the replica that handles the request.
// Timestamps come from a Lamport clock, so a write can be lost to an earlier write with a higher
// timestamp. The store ignores the create_if_not_exists field of a cas request.
//
// Upstream computes the merge but then discards the result, so its replicas never converge. Setting
// neverMerge imitates that bug.
type lwwKV struct {
	rng        *rand.Rand
	neverMerge bool
	replicas   [2]replica
	dirtyKeys  []string // keys that may differ between the replicas; a merge checks only these
}

type replica struct {
	clock  int
	values map[string]stampedValue // by key
}

type stampedValue struct {
	timestamp int
	value     string
}

func newLWWKV(rng *rand.Rand, neverMerge bool) *lwwKV {
	return &lwwKV{
		rng:        rng,
		neverMerge: neverMerge,
		replicas:   [2]replica{{values: map[string]stampedValue{}}, {values: map[string]stampedValue{}}},
	}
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
		if !s.neverMerge { // without dirty keys, a merge copies nothing
			s.dirtyKeys = append(s.dirtyKeys, q.key)
		}
	}
	return reply
}

func (s *lwwKV) randomReplica() *replica { return &s.replicas[s.rng.IntN(len(s.replicas))] }

// merge copies each value of the source replica into the target, unless the target's value has a
// higher timestamp.
func (s *lwwKV) merge(sourceReplica, targetReplica *replica) {
	targetReplica.clock = max(targetReplica.clock, sourceReplica.clock)
	s.dirtyKeys = slices.DeleteFunc(s.dirtyKeys, func(key string) bool {
		source, inSource := sourceReplica.values[key]
		target, inTarget := targetReplica.values[key]
		if !inSource || inTarget && target.timestamp > source.timestamp {
			return false
		}
		targetReplica.values[key] = source
		return true
	})
}
