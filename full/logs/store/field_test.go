package store

import (
	"fmt"
	"strings"
	"testing"

	"dongne/full/internal/testutil/testcheck"
)

// TestHasField checks that HasField finds exactly the fields of the lines in the time range, in
// memory and in a split. This includes a line that is too wide to be stored in columns.
func TestHasField(t *testing.T) {
	s := open(t, t.TempDir(), nil)
	line := func(second int, rest string) Entry {
		return Entry{Line: fmt.Appendf(nil, `{"time":"2026-03-01T12:00:%02dZ",%s}`, second, rest)}
	}
	check := func(when string) {
		t.Helper()
		// This is 2026-03-01T12:00:00Z in Unix ns.
		const start = 1772366400_000_000_000
		for _, c := range []struct {
			path     string
			from, to int64 // in seconds after start; both 0 for all time
			want     bool
		}{
			// The field a occurs at second 1, b.c at second 5, and wide at second 7.
			{path: "a", want: true},
			{path: "b.c", want: true},
			{path: "b", want: false},
			{path: "A", want: false},
			{path: "127.0.0.1", want: false},
			{path: "wide", want: true},
			{path: "a", from: 1, to: 2, want: true},
			{path: "a", from: 2, to: 9, want: false},
			{path: "b.c", from: 1, to: 5, want: false},
			{path: "b.c", from: 5, to: 6, want: true},
			{path: "wide", from: 1, to: 7, want: false},
			{path: "wide", from: 7, to: 8, want: true},
		} {
			from, to := start+c.from*1e9, start+c.to*1e9
			if c.to == 0 {
				from, to = 0, 0
			}
			if got, err := s.HasField(t.Context(), c.path, from, to); got != c.want || err != nil {
				t.Errorf("%s: HasField(%q, %d s, %d s) = %v, %v, want %v",
					when, c.path, c.from, c.to, got, err, c.want)
			}
		}
	}
	batch := []Entry{
		line(1, `"a":1`), line(5, `"b":{"c":"x"}`), line(7, `"wide":1,"n":[`+strings.Repeat("1,", 3000)+`1]`),
	}
	if _, err := s.Append(t.Context(), "", batch); err != nil {
		t.Fatal(err)
	}
	check("in memory")
	testcheck.NoError(t, s.Compact(t.Context()))
	check("in a split")
}

// TestHasLevel checks that every line with a level has the field "level", even if its level is in a
// field with another name.
func TestHasLevel(t *testing.T) {
	s := open(t, t.TempDir(), nil)
	for _, step := range []struct {
		line string
		want bool
	}{{`{"msg":"paid"}`, false}, {`{"severity":"ERROR"}`, true}} {
		appendLines(t, s, step.line)
		if got, err := s.HasField(t.Context(), "level", 0, 0); got != step.want || err != nil {
			t.Errorf("after %s: HasField(level) = %v, %v, want %v", step.line, got, err, step.want)
		}
	}
}
