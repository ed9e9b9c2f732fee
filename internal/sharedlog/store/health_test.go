package store_test

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"dongne/internal/sharedlog"
	"dongne/internal/sharedlog/live"
	"dongne/internal/sharedlog/store"
)

func TestLostAndReadableReasons(t *testing.T) {
	for name, tt := range map[string]struct {
		stats          live.Stats
		lost, readable string // the expected reasons from Lost and Readable; "" means none
	}{
		"fine": {live.Stats{Slots: 3, Behind: time.Second, LastWrite: time.Hour}, "", ""},
		"full": {live.Stats{Failure: fmt.Errorf("%w at 10.0.0.1", sharedlog.ErrFull)},
			"the last write failed because the store is full", ""},
		// The other two logs have written since this failure.
		"was full": {live.Stats{Failure: sharedlog.ErrFull, Failed: time.Minute, LastWrite: time.Hour}, "", ""},
		"refused": {live.Stats{Failure: fmt.Errorf("%w at 10.0.0.1", sharedlog.ErrRefused)},
			"the store rejected the last write", ""},
		"failed": {live.Stats{Failure: errors.New("10.0.0.1: no answer")},
			"the store did not complete the last write; this process has logged the cause", ""},
		"unreachable": {live.Stats{Behind: 6 * time.Second}, "the store is not responding",
			"the store is not responding"},
		"stopped": {live.Stats{Stopped: errors.New("10.0.0.1: emptied")}, "a log has stopped", "a log has stopped"},
	} {
		logs := store.Logs{"a": {}, "b": tt.stats, "c": {}}
		if got := logs.Lost(); !strings.HasPrefix(got, tt.lost) || (got == "") != (tt.lost == "") ||
			strings.Contains(got, "10.0") {
			t.Errorf("%s: Lost() = %q, want %q", name, got, tt.lost)
		}
		if err := logs.Readable(); (err == nil) != (tt.readable == "") ||
			err != nil && !strings.Contains(err.Error(), tt.readable) {
			t.Errorf("%s: Readable() = %v, want %q", name, err, tt.readable)
		}
	}
}

func TestMetrics(t *testing.T) {
	var b bytes.Buffer
	logs := store.Logs{
		"x": {Slots: 7, Bytes: 900, Behind: 1500 * time.Millisecond, LastWrite: time.Minute},
		"y": {Failure: sharedlog.ErrFull},
	}
	logs.Metrics(&b)
	for _, want := range []string{
		`shared_log_slots{log="x"} 7`,
		`shared_log_bytes_total{log="x"} 900`,
		`shared_log_behind_seconds{log="x"} 1.5`,
		`shared_log_last_write_seconds{log="x"} 60`,
		`shared_log_writes_lost{log="x"} 0`,
		`shared_log_writes_lost{log="y"} 1`,
	} {
		if !strings.Contains(b.String(), want+"\n") {
			t.Errorf("Metrics() lacks the line %s:\n%s", want, b.String())
		}
	}
}

func TestFileStoreHasNoWatchOrMetrics(t *testing.T) {
	s := open(t, "file", t.TempDir())
	s.Watch(t.Context(), discard) // must return immediately
	var b bytes.Buffer
	s.Metrics(&b)
	if b.Len() > 0 {
		t.Errorf("Metrics() wrote %s, want nothing", b.String())
	}
}
