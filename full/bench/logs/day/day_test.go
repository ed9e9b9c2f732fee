package day

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestLinesAreDeterministicJSONOfExpectedSize(t *testing.T) {
	source, sameSeed, otherSeed := New(1, 1000), New(1, 1000), New(2, 1000)
	totalBytes, outOfOrder, previousTime := 0, 0, ""
	for range 1000 {
		line := source.Append(nil)
		if string(line) != string(sameSeed.Append(nil)) || string(line) == string(otherSeed.Append(nil)) {
			t.Fatal("Append returned different lines for the same seed, or the same line for different seeds")
		}
		var fields struct{ Time string }
		if err := json.Unmarshal(line, &fields); err != nil || !strings.HasPrefix(fields.Time, Date) {
			t.Fatalf("Unmarshal: error %v for the line %s, want JSON with a time on Date", err, line)
		}
		if fields.Time < previousTime {
			outOfOrder++
		}
		previousTime = fields.Time
		totalBytes += len(line)
	}
	if extra := source.Append(nil); len(extra) != 0 {
		t.Errorf("Append after the last line = %q, want nothing", extra)
	}
	if mean := totalBytes / 1000; mean < 370 || mean > 405 {
		t.Errorf("the lines have %d bytes on average, want 370 to 405", mean)
	}
	if outOfOrder == 0 {
		t.Error("all lines are in time order, want at least one that is out of order")
	}
}
