package node_test

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"dongne/internal/backup"
	"dongne/internal/sharedlog/filelog"
	"dongne/search/node"
)

// TestCounter counts the listings of a compacted log, some of which were replaced or deleted.
func TestCounter(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, dir := newModel(1, regions(10)), t.TempDir()
		n := open(t, node.Config{Dir: dir, Shards: 3}.Spare(1))
		for range 6 {
			for range 20 {
				m.write(t, n)
			}
			time.Sleep(2 * time.Minute)
		}
		if err := n.Close(); err != nil {
			t.Fatal(err)
		}
		counter := node.NewCounter()
		add := func(kind backup.Kind, name string, data []byte, err error) {
			if err == nil {
				err = counter.Add(backup.Item{Kind: kind, Name: name, Size: int64(len(data)), Body: bytes.NewReader(data)})
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		data, err := os.ReadFile(filepath.Join(dir, "log", "base"))
		add(backup.File, "log/base", data, err)
		log, report, err := filelog.Open(filepath.Join(dir, "log"), filelog.Options{})
		if err != nil || report.First == 1 {
			t.Fatalf("the log was not compacted: %v, %v", report, err)
		}
		defer log.Close()
		for slot := report.First; slot <= report.Tail; slot++ {
			data, err := log.Get(t.Context(), slot)
			add(backup.Slot, "log", data, err)
		}
		if got, _ := counter.Summary(); got != backup.Count(len(m.where), "listing") {
			t.Errorf("Summary = %q, want %d listings", got, len(m.where))
		}
	})
}
