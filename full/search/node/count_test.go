package node_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/backup"
	"dongne/full/internal/sharedlog/filelog"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/search/node"
)

// TestCounter counts the listings of a compacted log, some of which were replaced or deleted.
// A node rebuilds its shards from the same log.
func TestCounter(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, dir := newModel(1, regions(10)), t.TempDir()
		n := open(t, node.Config{Dir: dir, Shards: 3}.WithMinCompactBytes(1))
		for range 6 {
			m.writeTimes(t, n, 20)
			time.Sleep(2 * time.Minute)
		}
		testcheck.NoError(t, n.Close())
		counter := node.NewCounter()
		add := func(kind backup.Kind, name string, data []byte, err error) {
			if err == nil {
				err = counter.Add(backup.Item{
					Kind: kind, Name: name, Size: int64(len(data)), Body: bytes.NewReader(data),
				})
			}
			testcheck.NoError(t, err)
		}
		data, err := os.ReadFile(filepath.Join(dir, "log", "base"))
		add(backup.File, "log/base", data, err)
		log, report, err := filelog.Open(filepath.Join(dir, "log"), filelog.Options{})
		if err != nil || report.First == 1 {
			t.Fatalf("the log was not compacted: %v, %v", report, err)
		}
		for slot := report.First; slot <= report.Tail; slot++ {
			data, err := log.Get(t.Context(), slot)
			add(backup.Slot, "log", data, err)
		}
		if got, _ := counter.Summary(); got != backup.Count(len(m.regionByID), "listing") {
			t.Errorf("Summary = %q, want %d listings", got, len(m.regionByID))
		}

		testcheck.NoError(t, errors.Join(log.Close(), os.RemoveAll(filepath.Join(dir, "shards"))))
		n = open(t, node.Config{Dir: dir, Shards: 3})
		defer n.Close()
		m.check(t, n)
	})
}
