package journal

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"runtime/debug"
)

var (
	errChecksum = errors.New(
		"wrong checksum; keep this file, and put back its damaged lines from a copy")
	errPanic = errors.New("a panic in apply") // It can leave the state half changed.
)

// Read calls visit for each record in the first maxBytes of a journal, and returns the offset after
// the last one. It changes nothing, so the journal may be in use.
func Read[T any](path string, maxBytes int64, visit func(T)) (end int64, err error) {
	return read(path, maxBytes, visit, skipNone)
}

func skipNone([]byte) bool { return false }

func read[T any](path string, maxBytes int64, visit func(T), skip func([]byte) bool) (int64, error) {
	var end int64
	records := newDecoder(visit)
	err := EachLine(path, 0, maxBytes, func(line []byte) (err error) {
		if data := Parse(line); data == nil {
			err = errChecksum
		} else if !skip(data) {
			err = records.decodeAndApply(data)
		}
		if err != nil {
			return fmt.Errorf("cannot read %s at byte %d: %w", path, end, err)
		}
		end += int64(len(line))
		return nil
	})
	return end, err
}

// A decoder treats the records of a file as one stream of JSON, so that it can reuse its buffers.
type decoder[T any] struct {
	apply func(T)
	json  *json.Decoder
	input bytes.Buffer
	end   int64 // of the stream so far
}

// newDecoder rejects unknown fields, so an older program stops at newer data instead of misreading it.
func newDecoder[T any](apply func(T)) *decoder[T] {
	d := &decoder[T]{apply: apply}
	d.json = json.NewDecoder(&d.input)
	d.json.DisallowUnknownFields()
	return d
}

// decodeAndApply must not be called again after an error.
func (d *decoder[T]) decodeAndApply(data []byte) (err error) {
	data = bytes.TrimSpace(data)
	d.input.Write(data)
	d.input.WriteByte('\n') // A number must not run into the next record.
	d.end += int64(len(data)) + 1
	var record T
	if err := d.json.Decode(&record); err != nil {
		return err
	}
	if d.json.InputOffset() < d.end-1 {
		return errors.New("the line has more than one JSON value")
	}

	defer func() {
		if value := recover(); value != nil {
			err = fmt.Errorf("%w: %v\n%s", errPanic, value, debug.Stack())
		}
	}()
	d.apply(record)
	return nil
}
