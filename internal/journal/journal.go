// Package journal stores records in files that only grow. Each line has the CRC-32 (IEEE) of a
// record's JSON in eight hex digits, a space, and that JSON:
//
//	9aa4e643 {"id":"a"}
//
// The invariant is that the state in memory is what the next start would build from the file. The
// same function applies a record at a start and after a write, and it only gets records that are on
// disk. If a write fails, the file's content is unknown, so nothing more is written.
//
// A service needs only [LockDir], [Open] and [Journal.Append]. Start reading at Append.
package journal

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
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
// for a name that was used before, because two writers would miss each other's records.
func Open[T any](dir *Dir, name string, apply func(T)) (*Journal[T], error) {
	path := filepath.Join(dir.Path, name)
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
		record, err := decode[T](line)
		if err != nil {
			return fmt.Errorf("cannot read %s at byte %d: %w", path, end, err)
		}
		visit(record)
		end += int64(len(line))
		return nil
	})
	return end, err
}

// decode rejects unknown fields, so an older program stops at newer data instead of misreading it.
func decode[T any](line []byte) (record T, err error) {
	data := Parse(line)
	if data == nil {
		const advice = "keep this file, and put back its damaged lines from a copy"
		return record, errors.New("wrong checksum; " + advice)
	}
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.DisallowUnknownFields()
	err = decoder.Decode(&record)
	return record, err
}

// Append writes a record to disk, and then applies it as the next start would read it, so an
// unexported field is empty. After an error, the record is not applied. If the disk or the file is
// the cause, the directory has failed, and the program must stop; see [Dir.Watch].
func (j *Journal[T]) Append(record T) error {
	data, err := json.Marshal(record)
	if err != nil {
		return fmt.Errorf("cannot encode a record for %s: %w", j.file.Name(), err)
	}
	line := Line(data)
	stored, err := decode[T](line)
	if err != nil {
		return fmt.Errorf("the next start could not read a record in %s: %w", j.file.Name(), err)
	}

	if err := j.Check(); err != nil {
		return err
	}
	if err := writeAndSync(j.file, line); err != nil {
		return j.dir.fail(fmt.Errorf("%w; check the disk, and start again", err))
	}
	j.size += int64(len(line))
	j.apply(stored)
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
