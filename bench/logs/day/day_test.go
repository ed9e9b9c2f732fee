package day

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestLinesAreDeterministicJSONOfExpectedSize(t *testing.T) {
	a, b, other := New(1, 1000), New(1, 1000), New(2, 1000)
	totalBytes, late, previousTime := 0, 0, ""
	for range 1000 {
		line := a.Append(nil)
		if string(line) != string(b.Append(nil)) || string(line) == string(other.Append(nil)) {
			t.Fatal("the lines do not depend on the seed alone")
		}
		var fields struct{ Time string }
		if err := json.Unmarshal(line, &fields); err != nil || !strings.HasPrefix(fields.Time, Date) {
			t.Fatalf("%v: %s", err, line)
		}
		if fields.Time < previousTime {
			late++
		}
		previousTime = fields.Time
		totalBytes += len(line)
	}
	if extra := a.Append(nil); len(extra) != 0 || totalBytes/1000 < 370 || totalBytes/1000 > 405 || late == 0 {
		t.Errorf("%d bytes after the end, lines of %d bytes, %d of them late; want 0, about 387, some", len(extra), totalBytes/1000, late)
	}
}
