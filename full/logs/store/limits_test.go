package store

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"dongne/full/logs/split"
)

// An open-ended time range must not be rejected for having too many time buckets. Its result has
// only the buckets that contain lines.
func TestAggregateOverOpenEndedRange(t *testing.T) {
	s := open(t, t.TempDir(), nil)
	appendLines(t, s, `{"time":1766000000}`, `{"time":1766000030}`, `{"time":1766000070}`)
	const middle = 1766000020e9
	// The first range has the last two lines, and the second range has the first two.
	for _, q := range []Aggregation{{From: middle, To: math.MaxInt64}, {From: math.MinInt64, To: middle + 40e9}} {
		q.Query, q.Interval, q.Limit = parse(t, ""), 1e9, 10
		if got, err := s.Aggregate(t.Context(), q); err != nil || got.Total != 2 || len(got.Groups) != 2 {
			t.Errorf("Aggregate() from %d to %d = %+v, %v, want 2 lines in 2 groups", q.From, q.To, got, err)
		}
	}
}

// TestFieldsAreBounded checks that Fields limits its result when lines use IDs as field names.
func TestFieldsAreBounded(t *testing.T) {
	s := open(t, t.TempDir(), nil)
	var batch []Entry
	for i := 0; i < maxFields+2000; i += 200 {
		var line strings.Builder
		for j := range 200 {
			fmt.Fprintf(&line, `,"u%d":1`, i+j)
		}
		batch = append(batch, entries("{"+line.String()[1:]+"}")...)
		// A block has enough columns for only five lines with 200 different fields. After the first
		// line, and then after every fifth, add empty lines until only four rows of the block are
		// left.
		for i%1000 == 0 && len(batch)%split.BlockRows != split.BlockRows-4 {
			batch = append(batch, entries("{}")...)
		}
	}
	if _, err := s.Append(t.Context(), "", batch); err != nil {
		t.Fatal(err)
	}
	if fields, err := s.Fields(t.Context()); err != nil || len(fields) != maxFields {
		t.Errorf("Fields() = %d fields, %v, want %d", len(fields), err, maxFields)
	}
}

// Lines that seem to have arrived in the future must still be published.
func TestLinesAreOverdueWhenClockIsSetBack(t *testing.T) {
	s := open(t, t.TempDir(), nil)
	arrival := time.Date(2026, 12, 18, 12, 0, 0, 0, time.UTC).UnixNano()
	g := &generation{lines: 1, startTime: arrival}
	hour := int64(time.Hour)
	// Each current time maps to the expected result. The function open sets PublishAfter to one
	// hour.
	for now, want := range map[int64]bool{
		arrival: false, arrival + hour - 1: false, arrival + hour: true, arrival - hour: true,
	} {
		if got := s.isOverdue(g, now); got != want {
			t.Errorf("isOverdue() %v after the first line = %v, want %v",
				time.Duration(now-arrival), got, want)
		}
	}
}
