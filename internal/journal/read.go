package journal

import (
	jsonv1 "encoding/json"
	"encoding/json/v2"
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
	return ReadSkipping(path, maxBytes, visit, skipNone)
}

func skipNone([]byte) bool { return false }

// ReadSkipping is like [Read], but does not decode a record if skip returns true for its JSON.
func ReadSkipping[T any](
	path string, maxBytes int64, visit func(T), skip func(data []byte) bool,
) (end int64, err error) {
	err = EachLine(path, 0, maxBytes, func(line []byte) (err error) {
		if data := Parse(line); data == nil {
			err = errChecksum
		} else if !skip(data) {
			err = decodeAndApply(data, visit)
		}
		if err != nil {
			return fmt.Errorf("cannot read %s at byte %d: %w", path, end, err)
		}
		end += int64(len(line))
		return nil
	})
	return end, err
}

// storedJSON has the semantics of encoding/json, which writes the records. The defaults of version 2
// would reject some of them.
var storedJSON = json.JoinOptions(jsonv1.DefaultOptionsV1(), json.RejectUnknownMembers(true))

// onePass is faster, because it does not validate the JSON before it decodes it. But it rejects a
// type with a malformed tag, which may have been stored, so storedJSON decides after an error.
var onePass = json.JoinOptions(storedJSON, jsonv1.ReportErrorsWithLegacySemantics(false))

// Decode decodes a record. It fails for an unknown field, so an older program stops at newer data
// instead of misreading it.
func Decode(data []byte, record any) error {
	if err := json.Unmarshal(data, record, onePass); err == nil {
		return nil
	}
	return json.Unmarshal(data, record, storedJSON)
}

func decodeAndApply[T any](data []byte, apply func(T)) (err error) {
	var record T
	if err := Decode(data, &record); err != nil {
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
