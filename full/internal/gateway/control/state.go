package control

import (
	"cmp"
	"maps"
	"slices"
)

// A register identifies one kind of setting of one route.
type register struct {
	route string
	kind  Kind
}

func (r register) compare(other register) int {
	return cmp.Or(cmp.Compare(r.route, other.route), cmp.Compare(r.kind, other.kind))
}

// A State is the result of applying a set of entries. It holds the newest entry of each register,
// and an audit log of the newest 1,000 entries without their values. The zero value is empty. A
// State does no I/O, and is not safe for concurrent use.
type State struct {
	registers map[register]Entry
	audit     []Entry // oldest first, at most MaxAuditEntries
	newest    Stamp
}

// Apply adds an entry, and reports whether it became its register's current value. The resulting
// state does not depend on the order of the calls or on duplicates.
func (s *State) Apply(e Entry) (isCurrent bool) {
	if s.newest.Compare(e.Stamp) < 0 {
		s.newest = e.Stamp
	}
	s.addToAudit(e.withoutValue())
	if e.Value == nil {
		return false
	}
	if previous, ok := s.registers[e.register()]; ok && previous.compare(e) >= 0 {
		return false
	}
	if s.registers == nil {
		s.registers = make(map[register]Entry)
	}
	s.registers[e.register()] = e
	return true
}

// addToAudit inserts an entry into the sorted audit log, and drops the oldest entry if the log is
// full.
func (s *State) addToAudit(e Entry) {
	i, found := slices.BinarySearchFunc(s.audit, e, Entry.compare)
	if found {
		return
	}
	if len(s.audit) == MaxAuditEntries {
		if i == 0 {
			return
		}
		s.audit = slices.Delete(s.audit, 0, 1)
		i--
	}
	s.audit = slices.Insert(s.audit, i, e)
}

// inAudit reports whether the entry is in the audit log.
func (s *State) inAudit(e Entry) bool {
	_, found := slices.BinarySearchFunc(s.audit, e.withoutValue(), Entry.compare)
	return found
}

// Entries returns the newest entry of each register, sorted by route and kind.
func (s *State) Entries() []Entry {
	entries := make([]Entry, 0, len(s.registers))
	for _, r := range slices.SortedFunc(maps.Keys(s.registers), register.compare) {
		entries = append(entries, s.registers[r])
	}
	return entries
}

// Audit returns up to limit entries of the audit log, newest first and without their values.
func (s *State) Audit(limit int) []Entry {
	newest := slices.Clone(s.audit[max(0, len(s.audit)-max(0, limit)):])
	slices.Reverse(newest)
	return newest
}

// Newest returns the highest stamp of all applied entries, including those that are no longer
// retained.
func (s *State) Newest() Stamp { return s.newest }
