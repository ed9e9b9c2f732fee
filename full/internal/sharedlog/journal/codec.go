package journal

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"strconv"

	"dongne/full/internal/serve"
)

// A kind says which of the two stored types is meant: the change or the state. Its value is the
// name of the corresponding field of Migration, for error messages.
type kind string

const (
	changeKind kind = "Change"
	stateKind  kind = "State"
)

// A codec converts changes and states to and from their stored form.
type codec struct {
	version    int
	migrations map[int]Migration
	// legacyVersion is the highest version whose migration uses the old behavior of Convert, which
	// is to skip a field that is null or not stored. Release 0.3.0 behaved that way, and data
	// that it has migrated must still produce the same state. legacyVersion is 0 until the value
	// has been recorded in the store. While it is 0, all migrations use the old behavior.
	legacyVersion int
	newestRead    int // the highest version that decode has seen

	// release identifies this program's set of fields. It is nil for a journal from Open. Such a
	// journal has a lenient codec, which keeps accepting the data that existing services have
	// stored.
	release *release

	// These fields handle "unread" fields, which are in the stored JSON but not in the Go type.
	warn      func(attributes ...any) // logs an unread field
	warned    map[string]bool         // the paths of the unread fields that have been logged
	unreadErr error                   // the error for the last unread field
}

// lenientCodec returns the codec that Open uses. It does not check values before encoding them, and
// only logs a warning for an unread field.
func lenientCodec(logger *slog.Logger) *codec {
	return &codec{version: 1, warned: map[string]bool{}, warn: func(attributes ...any) {
		logger.Warn("journal entries have a field that the change type no longer reads; "+
			"restore its JSON name, or use journal.OpenDB with a migration", attributes...)
	}}
}

func (c *codec) lenient() bool { return c.release == nil }

// encodeChange returns the entry for a change. The error is a serve.Problem, which a handler can
// send to the client.
func encodeChange[C any](c *codec, change C) ([]byte, error) {
	data, err := c.encode(change)
	if err != nil {
		return nil, serve.Problem(http.StatusBadRequest, "change-invalid",
			"the change cannot be stored: %v", err)
	}
	if err := c.decode(data, changeKind, new(C)); err != nil {
		return nil, internalError(fmt.Errorf("journal: cannot decode a change after encoding it: %w", err))
	}
	return data, nil
}

// encode returns the stored form of a change. It fails if JSON would alter the value.
func (c *codec) encode(value any) (data []byte, err error) {
	err = catchPanic(func() (err error) {
		data, err = json.Marshal(value)
		return err
	})
	if err == nil && !c.lenient() {
		err = checkValue(value, changeKind)
	}
	if err != nil || c.version == 1 {
		return data, err
	}
	return append(c.versionPrefix(), data...), nil
}

// versionPrefix returns the bytes that precede the JSON of a stored value.
func (c *codec) versionPrefix() []byte {
	if c.version == 1 {
		return nil
	}
	return fmt.Appendf(nil, "v%d ", c.version)
}

// decode migrates a stored value to the current version and decodes it into the pointer target.
func (c *codec) decode(stored []byte, k kind, target any) error {
	version, data, err := splitVersion(stored)
	if err != nil {
		return err
	}
	if version > c.version {
		return fmt.Errorf("it has version %d, but this program has version %d; "+
			"run the newer program", version, c.version)
	}
	c.newestRead = max(c.newestRead, version)
	if version < c.version {
		data, err = c.migrate(data, k, version, reflect.TypeOf(target).Elem())
		if err != nil {
			return err
		}
	}
	unread, err := decodeExactly(data, k, target)
	if err != nil {
		return fmt.Errorf("%w; %s", err, c.advice(version, k, "journal.Convert"))
	}
	if len(unread) > 0 && !c.lenient() {
		c.unreadErr = fmt.Errorf("%w; %s", unreadError(unread, target),
			c.advice(version, k, "journal.Rename or journal.Remove"))
		// Unread fields are tolerated only if this release is already in the store's list of
		// releases, and the data has this program's version. A release with more fields has then
		// written them; see release.go.
		if version < c.version || !c.release.listed.Load() {
			return c.unreadErr
		}
	}
	for _, field := range slices.Sorted(maps.Keys(unread)) {
		matters := c.lenient() || c.release.noteUnread(unread[field])
		if matters && !c.warned[field] {
			c.warned[field] = true
			c.warn("field", field)
		}
	}
	return nil
}

// advice returns the part of a decoding error that explains how to fix it. version is the version of
// the stored value, and step names the migration step to suggest, such as "journal.Rename".
func (c *codec) advice(version int, k kind, step string) string {
	switch {
	case c.lenient():
		return "change the type back, or use journal.OpenDB with a migration"
	case version < c.version:
		return fmt.Sprintf("it was stored as version %d; add %s to Migrations[%d].%s",
			version, step, c.version, k)
	}
	return fmt.Sprintf("if a newer program wrote it, run that one; otherwise set Version to %d "+
		"and add %s to Migrations[%[1]d].%[3]s", c.version+1, step, k)
}

// splitVersion returns the version and the JSON of a stored value.
func splitVersion(stored []byte) (version int, data []byte, err error) {
	rest, ok := bytes.CutPrefix(stored, []byte("v"))
	if !ok {
		return 1, stored, nil
	}
	number, data, _ := bytes.Cut(rest, []byte(" "))
	version, err = strconv.Atoi(string(number))
	if err != nil || version < 1 {
		return 0, nil, errors.New("it has an unknown format; run the program that wrote it")
	}
	return version, data, nil
}

// decodeExactly decodes JSON into the pointer target, and returns the fields that the
// target's type lacks or spells differently.
func decodeExactly(data []byte, k kind, target any) (unread unreadFields, err error) {
	unchanged := false
	err = catchPanic(func() error {
		if err := json.Unmarshal(data, target); err != nil {
			return locateError(err, data, reflect.TypeOf(target), "")
		}
		// After an encoding error, the comparison simply fails.
		if k == stateKind {
			sum, _ := hashJSON(target)
			unchanged = sum == sha256.Sum256(data)
		} else {
			encoded, _ := json.Marshal(target)
			unchanged = bytes.Equal(encoded, data)
		}
		return nil
	})
	// If the value encodes to the same bytes again, no field can have been dropped.
	if err != nil || unchanged {
		return nil, err
	}
	unread = unreadFields{}
	err = unread.collect(json.NewDecoder(bytes.NewReader(data)), reflect.TypeOf(target), "")
	return unread, err
}

func unreadError(unread unreadFields, target any) error {
	return fmt.Errorf("the type %s does not read the stored field %q",
		reflect.TypeOf(target).Elem(), slices.Sorted(maps.Keys(unread))[0])
}

// parseJSON decodes a value. A number in an interface becomes a json.Number, which keeps all digits.
func parseJSON[T any](data []byte) (value T, err error) {
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	err = decoder.Decode(&value)
	return value, err
}
