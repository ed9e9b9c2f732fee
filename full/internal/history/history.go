// Package history stores the part of a state machine's data that grows without limit, such as the
// transfers of the pay service and the messages of the chat service. It is pure: it uses no I/O,
// clock or goroutines. By default, a [Store] keeps everything in memory, which is how the simulator
// and the harness use it. A service also uses package checkpoint, which regularly moves the data to
// files. The state machine's code is the same in both cases.
//
// A Store has named parts of three types:
//
//   - A [Table] is an append-only list of rows that all have the same size.
//   - [Blobs] is an append-only list of byte strings of any size.
//   - An [Index] maps keys to small values, and can scan the keys of one group in order.
//
// Saved data never changes, so a crash cannot damage it. To change something that is in a table,
// put the new value into an index, where the newest value of a key wins.
//
// Start reading at table.go, and then read index.go. save.go has the methods that package checkpoint
// calls. The file formats are described in table.go and run.go.
//
// # Concurrency
//
// Reads may run concurrently with each other, but not with a write. A slice that a read returns
// may point into a mapped file. Do not modify it, and copy what you need before you release the lock
// that guards the Store.
//
// # Damage
//
// Every read from a file verifies a checksum. If the checksum does not match, the state machine
// must not continue with a wrong value, so the read panics with a [*DamageError]. Package
// checkpoint converts that panic to an error. The service then rebuilds the history by replaying
// its event log.
package history

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"dongne/full/internal/wire"
)

// ErrDamaged means that a history file does not have the content that was written to it.
var ErrDamaged = errors.New("the history files are damaged")

// A DamageError reports the position of damaged data. It wraps ErrDamaged.
type DamageError struct {
	File   string
	Offset int
}

func (e *DamageError) Error() string {
	return fmt.Sprintf("%v: %s at byte %d", ErrDamaged, e.File, e.Offset)
}

func (e *DamageError) Unwrap() error { return ErrDamaged }

// A Store is a set of tables, blob lists and indexes.
type Store struct {
	salt            uint32 // makes the checksums of different stores differ
	streams         []*stream
	indexes         []*Index
	undeclaredFiles []File // the loaded files of parts that have not been declared yet
	lastRunNumber   uint64 // the highest number that has been assigned to a run file
}

// New returns an empty store.
func New() *Store { return &Store{} }

// A checksummer computes the checksums of one file.
type checksummer struct {
	file string
	seed uint32
}

func newChecksummer(file string, salt uint32) checksummer {
	return checksummer{file: file, seed: wire.Checksum([]byte(file)) ^ salt}
}

// sum returns the checksum of data that is stored at the given offset in the file. The checksum
// also depends on the store's salt, the file's name and the offset, so that intact data in the
// wrong place is detected too.
func (c checksummer) sum(data []byte, offset int) uint32 {
	return crc32.Update(c.seed+uint32(offset), wire.Castagnoli, data)
}

// read returns size bytes from the given offset in the file's content, and verifies the checksum
// that follows them. It panics with a *DamageError if the bytes are missing or damaged.
func (c checksummer) read(content []byte, offset, size int) []byte {
	if size < 0 || size > len(content)-offset-wire.ChecksumBytes {
		panic(&DamageError{File: c.file, Offset: offset})
	}
	end := offset + size
	data := content[offset:end:end]
	if c.sum(data, offset) != binary.LittleEndian.Uint32(content[end:]) {
		panic(&DamageError{File: c.file, Offset: offset})
	}
	return data
}
