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
	logs map[Origin]*memoryLog
}

type memoryLog struct {
	trimmed uint64 // the entries up to this sequence number have been deleted
	entries []Entry
}

// Append stores accepted entries. It panics if an entry is not the next one of its origin.
func (s *MemoryStorage) Append(entries ...Entry) {
	if s.logs == nil {
		s.logs = map[Origin]*memoryLog{}
	}
	for _, e := range entries {
		l := s.logs[e.Origin]
		if l == nil {
			l = &memoryLog{}
			s.logs[e.Origin] = l
		}
		if next := l.trimmed + uint64(len(l.entries)) + 1; e.Seq != next {
			panic(fmt.Sprintf("gossip: storage expected entry %s:%d, but got %d", e.Origin, next, e.Seq))
		}
		l.entries = append(l.entries, e)
	}
}

// Entries implements Storage.
func (s *MemoryStorage) Entries(o Origin, after uint64, maxBytes int) []Entry {
	l := s.logs[o]
	if l == nil || after < l.trimmed || after-l.trimmed >= uint64(len(l.entries)) {
		return nil
	}
	rest := l.entries[after-l.trimmed:]
	size := 0
	for i, e := range rest {
		size += len(e.Data)
		if size > maxBytes && i > 0 {
			return rest[:i:i]
		}
	}
	return slices.Clip(rest)
}

// Vector returns the vector of all appended entries, including trimmed ones, for Config.Restored.
func (s *MemoryStorage) Vector() Vector {
	v := Vector{}
	for o, l := range s.logs {
		v.raise(o, l.trimmed+uint64(len(l.entries)))
	}
	return v
}

// Trim deletes the entries that stable covers. Use it with Node.Stable, and only if every peer keeps
// its storage across restarts. A peer that restarts empty can never get the trimmed entries back.
func (s *MemoryStorage) Trim(stable Vector) {
	for o, l := range s.logs {
		n := min(max(stable[o], l.trimmed)-l.trimmed, uint64(len(l.entries)))
		l.entries = slices.Clone(l.entries[n:])
		l.trimmed += n
	}
}

// Len returns the number of entries in memory.
func (s *MemoryStorage) Len() int {
	n := 0
	for _, l := range s.logs {
		n += len(l.entries)
	}
	return n
}
