package store

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"time"

	"dongne/internal/wire"
)

const (
	// dedupGenerationSize is how many IDs and keys are remembered at the least, if they come fast.
	dedupGenerationSize = 1_000_000
	// dedupGenerationAge is how long they are remembered at the least, if they come slowly.
	dedupGenerationAge = 12 * time.Hour
)

// dedupID is the hash of a line's ID or of a batch's key.
type dedupID [16]byte

func hashID(kind byte, text string) dedupID {
	sum := sha256.Sum256(append([]byte{kind}, text...))
	return dedupID(sum[:16])
}

// dedupSet remembers IDs and keys, each with a sum of what came with it. There are two generations: when the younger is full, or old, the
// older one is forgotten.
type dedupSet struct {
	young, old map[dedupID]uint32
	startTime  int64 // Unix ns of the young one's first
}

func newDedupSet() *dedupSet {
	return &dedupSet{young: map[dedupID]uint32{}, old: map[dedupID]uint32{}}
}

func (s *dedupSet) lookUp(key dedupID) (sum uint32, ok bool) {
	if sum, ok = s.young[key]; !ok {
		sum, ok = s.old[key]
	}
	return sum, ok
}

func (s *dedupSet) add(r dedupEntry, now int64) {
	if len(s.young) == 0 {
		s.startTime = now
	}
	if len(s.young) >= dedupGenerationSize || now-s.startTime > int64(dedupGenerationAge) {
		s.old, s.young, s.startTime = s.young, map[dedupID]uint32{}, now
	}
	s.young[r.id] = r.sum
}

// state is what a snapshot of the journal says: the number of the next line, and what was seen.
//
//	 0  8   number of the next line
//	 8  8   Unix ns of the young generation's first
//	16  8   number of IDs in the old generation
//	24  …   each ID (16) and its sum (4), those of the old generation first
const stateHeadBytes = 24

func (s *dedupSet) encodeState(next uint64) []byte {
	out := make([]byte, 0, stateHeadBytes+dedupEntryBytes*(len(s.old)+len(s.young)))
	out = binary.LittleEndian.AppendUint64(out, next)
	out = binary.LittleEndian.AppendUint64(out, uint64(s.startTime))
	out = binary.LittleEndian.AppendUint64(out, uint64(len(s.old)))
	for _, generation := range []map[dedupID]uint32{s.old, s.young} {
		for key, sum := range generation {
			out = dedupEntry{key, sum}.append(out)
		}
	}
	return out
}

func decodeState(data []byte) (s *dedupSet, next uint64, err error) {
	s = newDedupSet()
	r := wire.NewReader(data)
	next, s.startTime = r.Uint64(), int64(r.Uint64())
	oldCount := r.Uint64()
	if r.Err() != nil || r.Len()%dedupEntryBytes != 0 {
		return nil, 0, fmt.Errorf("invalid snapshot of %d bytes", len(data))
	}
	for r.Len() > 0 {
		generation := s.young
		if uint64(len(s.old)) < oldCount {
			generation = s.old
		}
		entry := readDedupEntry(r.Next(dedupEntryBytes))
		generation[entry.id] = entry.sum
	}
	return s, next, nil
}
