package realm

import "reflect"

// lastKindByFormat has the last kind of request in each format of the store (see store.NewestFormat).
var lastKindByFormat = [...]kind{1: 37, 2: 43, 3: 45}

// FormatOf returns the oldest format that has this kind of request.
func FormatOf(req Request) int {
	k := kindOf[reflect.TypeOf(req)]
	format := 1
	for format < len(lastKindByFormat) && k > lastKindByFormat[format] {
		format++
	}
	return format
}

// SnapshotIn returns a snapshot that programs of the given format can read. If the state already has
// data of a newer format, it is the same as Snapshot.
//
// Format 1 does not list the addresses that Seed has made trusted. Restore recovers those from the
// audit trail, and treats an address as untrusted if the trail no longer reaches back that far.
func (s *State) SnapshotIn(format int) []byte {
	if max(format, s.format) > 1 {
		return s.Snapshot()
	}
	return s.snapshot(s.sections()[:format1Sections])
}
