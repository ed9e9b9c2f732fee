package store

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"time"

	"dongne/full/internal/wire"
)

const (
	// dedupGenerationSize is the number of IDs and keys at which a generation of a dedupSet is
	// full. However quickly they arrive, the set remembers at least this many.
	dedupGenerationSize = 1_000_000
	// dedupGenerationAge is the age at which a generation is replaced even if it is not full. IDs
	// and keys that arrive slowly are remembered for at least this long.
	dedupGenerationAge = 12 * time.Hour
)

// dedupID is the hash of a line's ID or of a batch's key.
type dedupID [16]byte

// hashID hashes a line's ID (kind 'i') or a batch's idempotency key (kind 'k').
func hashID(kind byte, text string) dedupID {
	sum := sha256.Sum256(append([]byte{kind}, text...))
	return dedupID(sum[:16])
}

// dedupSet maps recent IDs and keys to the checksums of their batches. It has two generations, and
// new entries go to the young one. When the young generation is full or too old, it becomes the old
// generation, and the previous old generation is forgotten.
type dedupSet struct {
	young, old map[dedupID]uint32
	startTime  int64 // when the young generation was started, in Unix ns
}

func newDedupSet() *dedupSet {
	return &dedupSet{young: map[dedupID]uint32{}, old: map[dedupID]uint32{}}
}

func (s *dedupSet) lookUp(key dedupID) (sum uint32, ok bool) {
	if sum, ok := s.young[key]; ok {
		return sum, true
	}
	sum, ok = s.old[key]
	return sum, ok
}

// add records an entry. It first starts a new generation if the young one is full or too old.
func (s *dedupSet) add(entry dedupEntry, now int64) {
	if len(s.young) == 0 {
		s.startTime = now
	}
	if len(s.young) >= dedupGenerationSize || now-s.startTime > int64(dedupGenerationAge) {
		s.old = s.young
		s.young = map[dedupID]uint32{}
		s.startTime = now
	}
	s.young[entry.id] = entry.sum
}

// A snapshot of the journal holds the number of the next line and the dedupSet. The table shows
// each part's offset and size in bytes. Integers are little-endian:
//
//	 0  8   number of the next line
//	 8  8   start time of the young generation in Unix ns
//	16  8   number of IDs in the old generation
//	24  …   each ID (16) and its checksum (4), the old generation first
const stateHeadBytes = 24

// encodeState encodes the set and the number of the next line in the format described above.
func (s *dedupSet) encodeState(nextLine uint64) []byte {
	out := make([]byte, 0, stateHeadBytes+dedupEntryBytes*(len(s.old)+len(s.young)))
	out = binary.LittleEndian.AppendUint64(out, nextLine)
	out = binary.LittleEndian.AppendUint64(out, uint64(s.startTime))
	out = binary.LittleEndian.AppendUint64(out, uint64(len(s.old)))
	for _, generation := range []map[dedupID]uint32{s.old, s.young} {
		for key, sum := range generation {
			out = dedupEntry{key, sum}.append(out)
		}
	}
	return out
}

// decodeState decodes the output of encodeState.
func decodeState(data []byte) (s *dedupSet, nextLine uint64, err error) {
	s = newDedupSet()
	r := wire.NewReader(data)
	nextLine, s.startTime = r.Uint64(), int64(r.Uint64())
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
	return s, nextLine, nil
}
