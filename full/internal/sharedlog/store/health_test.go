package store_test

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/sharedlog/store"
)

func TestLostAndReadableReasons(t *testing.T) {
	for name, tt := range map[string]struct {
		stats          live.Stats
		lost, readable string // the expected reasons from Lost and Readable; "" means none
	}{
		"fine": {stats: live.Stats{Slots: 3, Behind: time.Second, LastWrite: time.Hour}},
		"full": {
			stats: live.Stats{Failure: fmt.Errorf("%w at 10.0.0.1", sharedlog.ErrFull)},
			lost:  "the last write failed because the store is full",
		},
		// The logs "a" and "c" below have written since this failure, so it is not reported.
		"was full": {
			stats: live.Stats{Failure: sharedlog.ErrFull, Failed: time.Minute, LastWrite: time.Hour},
		},
		"refused": {
			stats: live.Stats{Failure: fmt.Errorf("%w at 10.0.0.1", sharedlog.ErrRefused)},
			lost:  "the store rejected the last write",
		},
		"failed": {
			stats: live.Stats{Failure: errors.New("10.0.0.1: no answer")},
			lost:  "the store did not complete the last write; this process has logged the cause",
		},
		"unreachable": {
			stats:    live.Stats{Behind: 6 * time.Second},
			lost:     "the store is not responding",
			readable: "the store is not responding",
		},
		"stopped": {
			stats:    live.Stats{Stopped: errors.New("10.0.0.1: emptied")},
			lost:     "a log has stopped",
			readable: "a log has stopped",
		},
	} {
		logs := store.Logs{"a": {}, "b": tt.stats, "c": {}}
		got := logs.Lost()
		revealsAddress := strings.Contains(got, "10.0")
		if !strings.HasPrefix(got, tt.lost) || (got == "") != (tt.lost == "") || revealsAddress {
			t.Errorf("%s: Lost() = %q, want %q", name, got, tt.lost)
		}
		err := logs.Readable()
		hasWrongText := err != nil && !strings.Contains(err.Error(), tt.readable)
		if (err == nil) != (tt.readable == "") || hasWrongText {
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
