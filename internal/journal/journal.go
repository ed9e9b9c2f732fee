// Package journal stores records in files that only grow. Each line has the CRC-32 (IEEE) of a
// record's JSON in eight hex digits, a space, and that JSON:
//
//	9aa4e643 {"id":"a"}
//
// The invariant is that no client sees a state that the next start would not build from the file.
// The same function applies a record at a start and before its write, so the file never gets a
// record that cannot be applied. Package serve holds each response back until the records that it
// may reveal are on disk. If either step fails, nothing more is written, and no response passes.
//
// A service needs only [LockDir], [Open] and [Journal.Add]. Start reading at Add, and continue with
// batch.go.
package journal

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"reflect"
)

// A Journal is an open file of records. It is not safe for concurrent use, so guard it and the
// state that it builds with one lock.
type Journal[T any] struct {
	dir   *Dir
	file  *os.File
	size  int64 // including the records that are not yet written
	apply func(T)
}

// Open reads or creates the named journal in dir, and calls apply for each record. It drops an
// incomplete last line, which was never acknowledged, and fails for any other damage. It also fails
// for a name that was used before, because two writers would miss each other's records, and if T
// has a field that JSON would omit.
func Open[T any](dir *Dir, name string, apply func(T)) (*Journal[T], error) {
	return OpenSkipping(dir, name, apply, skipNone)
}

// OpenSkipping is like [Open], but does not decode a stored record if skip returns true for its
// JSON. Decoding takes most of the time of a start.
func OpenSkipping[T any](
	dir *Dir, name string, apply func(T), skip func(data []byte) bool,
) (*Journal[T], error) {
	path := filepath.Join(dir.Path, name)
	if err := checkFields(reflect.TypeFor[T](), map[reflect.Type]bool{}); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	file, err := dir.open(path)
	if err != nil {
		return nil, err
	}
	size, err := ReadSkipping(path, math.MaxInt64, apply, skip)
	// LockDir cannot tell two services apart, because both name their file "journal".
	if err != nil && size == 0 && !errors.Is(err, errChecksum) {
		err = fmt.Errorf("%w; check that DATA_DIR is not another program's directory", err)
	}
	if err != nil {
		return nil, dir.fail(err) // The state lacks some records, so nothing may build on it.
	}
	dir.log.Info("journal loaded", "file", path, "bytes", size, "dropped_bytes", FileSize(path)-size)
	if err := os.Truncate(path, size); err != nil {
		return nil, dir.fail(err)
	}
	return &Journal[T]{dir: dir, file: file, size: size, apply: apply}, nil
}

// Add applies a record as the next start would read it, and returns before it is on disk, so that
// concurrent requests can share a sync. Package serve makes responses wait for that. Call [Dir.Sync]
// before you reveal the state in any other way.
//
// If apply panics, the record is not stored. After that, or after an error of the disk or the file,
// the directory has failed, and the program must stop; see [Dir.Watch].
func (j *Journal[T]) Add(record T) error {
	data, err := json.Marshal(record)
	if err != nil {
		return fmt.Errorf("cannot encode a record for %s: %w", j.file.Name(), err)
	}
	if err := j.dir.Err(); err != nil {
		return err
	}
	if err := decodeAndApply(data, j.apply); err != nil {
		err = fmt.Errorf("a record for %s was not stored: %w", j.file.Name(), err)
		if errors.Is(err, errPanic) {
			j.dir.fail(err)
		}
		return err // The outcome is known, so a client has no reason to repeat the request.
	}

	line := Line(data)
	j.dir.enqueue(j.file, j.size, line)
	j.size += int64(len(line))
	return nil
}

// Append is like [Journal.Add], but returns when the record is on disk. Use it if your next step
// must not happen without the record, such as a call to another service.
func (j *Journal[T]) Append(record T) error {
	if err := j.Add(record); err != nil {
		return err
	}
	return j.dir.Sync()
}

// Size returns the bytes of all records. They are on disk after [Dir.Sync].
func (j *Journal[T]) Size() int64 { return j.size }

// Close closes a journal that gets no more records, and fails unless its file has them all.
// [Dir.Close] closes all others.
func (j *Journal[T]) Close() error {
	defer j.file.Close()
	j.dir.Sync() // The next line returns its error.
	return j.dir.checkFile(j.file, j.size)
}
