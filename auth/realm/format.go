package realm

import "reflect"

// lastKindByFormat maps each storage format (see store.NewestFormat) to the highest request kind
// that the format supports.
var lastKindByFormat = [...]kind{1: 37, 2: 43, 3: 45}

// FormatOf returns the oldest storage format that supports this kind of request.
func FormatOf(req Request) int {
	k := kindOf[reflect.TypeOf(req)]
	format := 1
	for format < len(lastKindByFormat) && k > lastKindByFormat[format] {
		format++
	}
	return format
}

// SnapshotInFormat returns a snapshot that is readable by releases that support the given storage
// format. If the state already has data that needs a newer format, SnapshotInFormat returns a
// complete snapshot, as Snapshot does.
//
// An e-mail address that came from a Seed request is trusted, but a snapshot in format 1 does not
// record that. Restore infers it from the audit trail, and treats an address as untrusted if the
// trail no longer reaches back to the user's creation.
func (s *State) SnapshotInFormat(format int) []byte {
	if max(format, s.format) > 1 {
		return s.Snapshot()
	}
	return s.snapshot(s.sections()[:format1Sections])
}
