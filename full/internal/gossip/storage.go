package gossip

import (
	"fmt"
	"slices"
)

// Storage holds the entries that a Node sends. The driver writes accepted entries to it, and then
// calls Persisted.
type Storage interface {
	// Entries returns consecutive entries of origin o, starting at sequence number after+1. It
	// returns none if that first entry is not stored, and it is allowed to return fewer than would
	// fit. The total payload may exceed maxBytes only if the result is a single entry.
	Entries(o Origin, after uint64, maxBytes int) []Entry
}

// MemoryStorage is a Storage in memory. The zero value is ready to use.
type MemoryStorage struct {
	logs map[Origin][]Entry
}

// Append stores accepted entries. It panics if an entry is not the next one of its origin.
func (s *MemoryStorage) Append(entries ...Entry) {
	if s.logs == nil {
		s.logs = map[Origin][]Entry{}
	}
	for _, e := range entries {
		if next := uint64(len(s.logs[e.Origin])) + 1; e.Seq != next {
			panic(fmt.Sprintf("gossip: storage expected entry %s:%d, but got %d", e.Origin, next, e.Seq))
		}
		s.logs[e.Origin] = append(s.logs[e.Origin], e)
	}
}

// Entries implements Storage.
func (s *MemoryStorage) Entries(o Origin, after uint64, maxBytes int) []Entry {
	if after >= uint64(len(s.logs[o])) {
		return nil
	}
	rest := s.logs[o][after:]
	size := 0
	for i, e := range rest {
		size += len(e.Data)
		if size > maxBytes && i > 0 {
			return rest[:i:i]
		}
	}
	return slices.Clip(rest)
}

// Vector returns the vector of all appended entries, for Config.Restored.
func (s *MemoryStorage) Vector() Vector {
	v := Vector{}
	for o, entries := range s.logs {
		v[o] = uint64(len(entries))
	}
	return v
}
