// Package journal stores the state of a small service. You write a struct for the state, a struct
// for a change, and a function that applies a change to the state:
//
//	db, err := journal.OpenDB(ctx, getenv, journal.Config[state, change, item]{
//		Service: "notes",
//		Apply:   (*state).apply,
//	})
//	defer db.Close()
//
//	added, err := db.Propose(ctx, change{Text: "hello"})
//	err = db.Read(ctx, func(s *state) error { count = len(s.Items); return nil })
//
// The state is in memory. Propose writes the change to a log (files or a database, depending on
// STORE) and then applies it. Periodically the journal saves the state as a snapshot and deletes the
// entries before it. At startup, it loads the snapshot and applies the entries after it. Handlers can
// return the errors of Propose and Read unchanged.
//
// There are three rules:
//
//   - Apply must be deterministic. It may use only its arguments: no clock, random numbers or other
//     services, and no result that depends on the order of a map. A new version of Go can change the
//     tables of package unicode and the exact output of encoding/json and compress/flate, so do not
//     derive a key or a hash from those.
//   - The state and the changes are stored as JSON, so their fields must be exported.
//   - When you rename, retype or remove a field, raise Config.Version and add a [Migration]. Adding
//     a field needs neither, and the previous release keeps working (see release.go).
//
// You can change Apply after a clean stop. Otherwise, a program stops if it would accept a stored
// change that was rejected, or the reverse (see outcomes.go).
//
// A panic in Apply fails one request, and the change is undone. docs/storage.md describes the
// guarantees and their limits. Start reading at db.go; machine.go applies the entries.
//
// [Open] is for a service that keeps its state itself. It has no snapshots and no migrations.
//
// # Format
//
// Each command in a slot of the log (see package sharedlog) is one of these:
//
//	JSON             an entry: a change of version 1
//	v2 JSON          an entry: a change of version 2, and so on
//	skip ID ID ...   a skip record, which discards these earlier entries; without IDs, it is a
//	                 filler that has no effect (see compact.go)
//	skip OUTCOMES    an outcome record, with one byte for each of the last entries before it: a tab
//	                 if the entry was accepted, and otherwise a line feed
//
// The state in a snapshot is encoded like an entry, as JSON with an optional version. The outcomes
// that had no record yet follow it. The Writer of a DB's slots starts with "jdb1", its version and
// its number of stored fields (2 bytes each, little endian).
//
// The ID of an entry, such as 17.0-9f3a2c1b, consists of its slot, its index in the slot, and a
// checksum. The checksum is the CRC-32C of the slot's time (8 bytes, little endian) followed by the
// command.
//
// A DB also writes the settings below to its store. The first kind forms a numbered list of the
// releases that have opened the journal, with one list for each version.
//
//	journal-SERVICE-v2-1    the first release of version 2 that opened the journal, and so on: its
//	                        number of stored fields, the SHA-256 of their paths in hex, and (except
//	                        from 0.4.0) the number of optional fields, separated by spaces
//	journal-SERVICE-legacy  the highest version that was stored before these settings existed, or 1
package journal
