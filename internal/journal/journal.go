// Package journal stores records in files that only grow. Each line has the CRC-32 (IEEE) of a
// record's JSON in eight hex digits, a space, and that JSON:
//
//	9aa4e643 {"id":"a"}
//
// The invariant is that no client sees a state that the next start would not build from the file.
// The same function applies a record at a start and before its write, so the file never gets a
// record that cannot be applied. The caller's lock hides the new state until the record is on disk.
// If either step fails, nothing more is written, and [Dir.Gate] hides the state for good.
//
// A service needs only [LockDir], [Open], [Journal.Append] and the gate. Start reading at Append.
package journal

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"runtime/debug"
)

// A Journal is an open file of records. It is not safe for concurrent use, so guard it and the
// state that it builds with one lock.
type Journal[T any] struct {
	dir   *Dir
	file  *os.File
	size  int64 // after the last write
	apply func(T)
}

// Open reads or creates the named journal in dir, and calls apply for each record. It drops an
// incomplete last line, which was never acknowledged, and fails for any other damage. It also fails
// for a name that was used before, because two writers would miss each other's records, and if T
// has a field that JSON would omit.
func Open[T any](dir *Dir, name string, apply func(T)) (*Journal[T], error) {
	path := filepath.Join(dir.Path, name)
	if err := checkFields(reflect.TypeFor[T](), map[reflect.Type]bool{}); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	file, err := dir.open(path)
	if err != nil {
		return nil, err
	}
	size, err := Read(path, math.MaxInt64, apply)
	if err != nil {
		return nil, dir.fail(err) // The state lacks some records, so nothing may build on it.
	}
	dir.log.Info("journal loaded", "file", path, "bytes", size, "dropped_bytes", FileSize(path)-size)
	if err := os.Truncate(path, size); err != nil {
		return nil, dir.fail(err)
	}
	return &Journal[T]{dir: dir, file: file, size: size, apply: apply}, nil
}

// Read calls visit for each record in the first maxBytes of a journal, and returns the offset after
// the last one. It changes nothing, so the journal may be in use.
func Read[T any](path string, maxBytes int64, visit func(T)) (end int64, err error) {
	err = EachLine(path, 0, maxBytes, func(line []byte) error {
		if err := applyLine(line, visit); err != nil {
			return fmt.Errorf("cannot read %s at byte %d: %w", path, end, err)
		}
		end += int64(len(line))
		return nil
	})
	return end, err
}

// errPanic marks a panic in apply, which can leave the state half changed.
var errPanic = errors.New("a panic in apply")

// applyLine decodes a record, and calls apply. It rejects unknown fields, so an older program stops
// at newer data instead of misreading it.
func applyLine[T any](line []byte, apply func(T)) (err error) {
	data := Parse(line)
	if data == nil {
		const advice = "keep this file, and put back its damaged lines from a copy"
		return errors.New("wrong checksum; " + advice)
	}
	var record T
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&record); err != nil {
		return err
	}

	defer func() {
		if value := recover(); value != nil {
			err = fmt.Errorf("%w: %v\n%s", errPanic, value, debug.Stack())
		}
	}()
	apply(record)
	return nil
}

// Append applies a record as the next start would read it, and returns when it is on disk. If apply
// panics, the record is not stored. After that, or after an error of the disk or the file, the
// directory has failed, and the program must stop; see [Dir.Watch].
func (j *Journal[T]) Append(record T) error {
	data, err := json.Marshal(record)
	if err != nil {
		return fmt.Errorf("cannot encode a record for %s: %w", j.file.Name(), err)
	}
	if err := j.Check(); err != nil {
		return err
	}

	line := Line(data)
	if err := applyLine(line, j.apply); err != nil {
		err = fmt.Errorf("a record for %s was not stored: %w", j.file.Name(), err)
		if errors.Is(err, errPanic) {
			j.dir.fail(err)
		}
		return err // The outcome is known, so a client has no reason to repeat the request.
	}
	if err := writeAndSync(j.file, line); err != nil {
		return j.dir.fail(fmt.Errorf("%w; check the disk, and start again", err))
	}
	j.size += int64(len(line))
	return nil
}

// Check fails if an earlier write has failed, or if the file has lost its name or its end. For
// example, sed -i replaces a file, and no start would then find the lines that are appended to the
// old one. Append calls it before each write.
func (j *Journal[T]) Check() error {
	if err := j.dir.Err(); err != nil {
		return err
	}
	opened, openedErr := j.file.Stat()
	named, namedErr := os.Stat(j.file.Name())
	err := errors.Join(openedErr, namedErr)
	if err == nil && (!os.SameFile(opened, named) || opened.Size() < j.size) {
		err = fmt.Errorf("%s was replaced or shortened", j.file.Name())
	}
	if err != nil {
		const format = "the journal changed while in use: %w; check it, and start again"
		return j.dir.fail(fmt.Errorf(format, err))
	}
	return nil
}

// Size returns the bytes that are safely on disk.
func (j *Journal[T]) Size() int64 { return j.size }

// Close closes a journal that gets no more records. [Dir.Close] closes all others.
func (j *Journal[T]) Close() error { return j.file.Close() }
