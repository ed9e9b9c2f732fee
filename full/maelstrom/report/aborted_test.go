package report

import (
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"dongne/full/maelstrom/history"
)

// A run whose nodes did not start is listed with its reason, and cannot be analyzed again.
func TestAbortedRunIsListedButCannotBeRead(t *testing.T) {
	store, cause := t.TempDir(), errors.New("n0 does not start")
	dir, err := Create(store, "echo", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	if err := WriteAborted(dir, &history.Run{}, cause); !errors.Is(err, cause) || err.Error() != cause.Error() {
		t.Errorf("WriteAborted() = %v, want only %v", err, cause)
	}
	runs := buildListing(os.DirFS(store), ".").Runs
	if len(runs) != 1 || runs[0].Reason != cause.Error() || runs[0].Comparable {
		t.Errorf("listed runs = %+v, want one run that has the reason and is not comparable", runs)
	}
	if _, _, _, err := Read(dir); err == nil || !strings.Contains(err.Error(), "does not contain a completed run") {
		t.Errorf("Read() = %v, want an error about an incomplete run", err)
	}
}
