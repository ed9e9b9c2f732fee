package journal_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/sharedlog/journal"
)

// slowValue takes a minute to encode, once it has a counter for the encodings in progress.
type slowValue struct{ running *atomic.Int32 }

func (v slowValue) MarshalJSON() ([]byte, error) {
	if v.running != nil {
		v.running.Add(1)
		defer v.running.Add(-1)
		time.Sleep(time.Minute)
	}
	return []byte("0"), nil
}

func (*slowValue) UnmarshalJSON([]byte) error { return nil }

func TestReadDuringCompaction(t *testing.T) {
	type state struct{ Value slowValue }
	synctest.Test(t, func(t *testing.T) {
		var running atomic.Int32
		e := newFileEnv(t)
		db, err := journal.OpenDB(t.Context(), e.get, journal.Config[state, string, int]{
			Service: "notes", Logger: correctConfig().Logger,
			Apply: func(s *state, _ time.Time, _ string) (int, error) {
				s.Value.running = &running
				return 0, nil
			},
		})
		if err != nil {
			t.Fatal(err)
		}
		db.Propose(t.Context(), strings.Repeat("x", 300<<10))
		time.Sleep(5 * time.Second)
		err = db.Fresh(t.Context())
		if err != nil || running.Load() != 1 {
			t.Errorf("Fresh() = %v during %d encodings, want nil during 1", err, running.Load())
		}
		time.Sleep(time.Hour)
		db.Close()
		if !e.diskContains(t, `"Value"`) {
			t.Error("no snapshot was saved")
		}
	})
}
