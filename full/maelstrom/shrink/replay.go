package shrink

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/simulate"
)

// Format encodes a schedule as indented JSON.
func Format(s simulate.Schedule) ([]byte, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false) // keep the operations' raw values unchanged
	e.SetIndent("", "  ")
	err := e.Encode(s)
	return b.Bytes(), err
}

// Parse decodes a schedule that Format has encoded. It fails on unknown fields.
func Parse(text []byte) (s simulate.Schedule, err error) {
	var b bytes.Buffer
	err = json.Compact(&b, text) // undo the indentation inside raw values
	if err == nil {
		d := json.NewDecoder(&b)
		d.DisallowUnknownFields()
		err = d.Decode(&s)
	}
	if err != nil {
		return s, fmt.Errorf("shrink: schedule: %w", err)
	}
	return s, nil
}

// Replay simulates an encoded schedule with the built-in program or mutant that it names. It
// returns the checkers' reasons if the run is invalid, and nil otherwise.
func Replay(schedule string) ([]string, error) {
	s, err := Parse([]byte(schedule))
	if err != nil {
		return nil, err
	}
	spec, err := s.Spec()
	if err != nil {
		return nil, err
	}
	outcome, err := s.Play(spec)
	if err != nil || outcome.Strict != check.False {
		return nil, err
	}
	return outcome.Reasons, nil
}

// GoTest returns the source of a Go test that replays the encoded schedule, and fails if the run is
// invalid. The description of the run becomes the test's comment.
func GoTest(schedule []byte, description []string) []byte {
	literal := "`" + string(schedule) + "`"
	if strings.Contains(string(schedule), "`") {
		literal = strconv.Quote(string(schedule))
	}
	return fmt.Appendf(nil, goTest, strings.Join(description, "\n//\t"), literal)
}

const goTest = `// Package found replays the smallest failing run that the simulator found.
package found

import (
	"testing"

	"dongne/full/maelstrom/shrink"
)

// TestFound fails until the bug is fixed:
//
//	%s
func TestFound(t *testing.T) {
	reasons, err := shrink.Replay(schedule)
	if err != nil {
		t.Fatal(err)
	}
	for _, reason := range reasons {
		t.Error(reason)
	}
}

const schedule = %s
`
