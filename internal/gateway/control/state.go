package control

import (
	"cmp"
	"maps"
	"slices"
)

// register names what entries of one kind on one route set.
type register struct {
	route string
	kind  Kind
}

func (r register) compare(other register) int {
	return cmp.Or(cmp.Compare(r.route, other.route), cmp.Compare(r.kind, other.kind))
}

// A State is what a set of entries amounts to: the newest of each register, and the newest 1,000 of all without their
// values. The zero value is the empty set's. It is pure, and not safe for concurrent use.
type State struct {
	registers map[register]Entry
	audit     []Entry // oldest first, at most MaxAuditEntries
	newest    Stamp
}

// Apply adds an entry to the set and says whether its register now has its value. The order of calls does not matter,
// nor does an entry that comes again.
func (s *State) Apply(e Entry) (current bool) {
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

// addToAudit puts an entry in its place in the audit.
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

// inAudit says whether the entry is in the audit.
func (s *State) inAudit(e Entry) bool {
	_, found := slices.BinarySearchFunc(s.audit, e.withoutValue(), Entry.compare)
	return found
}

// Entries returns the newest entry of each register, by route and kind.
func (s *State) Entries() []Entry {
	entries := make([]Entry, 0, len(s.registers))
	for _, r := range slices.SortedFunc(maps.Keys(s.registers), register.compare) {
		entries = append(entries, s.registers[r])
	}
	return entries
}

// Audit returns the newest entries, at most limit and at most 1,000, newest first and without their values.
func (s *State) Audit(limit int) []Entry {
	newest := slices.Clone(s.audit[max(0, len(s.audit)-max(0, limit)):])
	slices.Reverse(newest)
	return newest
}

// Newest returns the highest stamp of all entries, those that are kept nowhere included.
func (s *State) Newest() Stamp { return s.newest }
