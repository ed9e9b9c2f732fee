package store_test

import (
	"bytes"
	"log/slog"
	"os"
	"strings"
	"testing"

	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/sharedlog/filelog"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/sharedlog/store"
)

// writeWithSnapshot appends three items, a snapshot and a fourth item.
func writeWithSnapshot(t *testing.T, engine store.Log) {
	t.Helper()
	log, err := live.Open(t.Context(), engine, &enginetest.Journal{}, live.Options{})
	must(t, err)
	defer log.Close()
	for _, item := range []string{"a", "b", "c", "d"} {
		_, err := log.Propose(t.Context(), item)
		if err == nil && item == "c" {
			_, err = log.Snapshot(t.Context())
		}
		must(t, err)
	}
}

func flipLastByte(t *testing.T, path string) {
	t.Helper()
	data := readFile(t, path)
	data[len(data)-1] ^= 1
	must(t, os.WriteFile(path, data, 0o600))
}

// reopen starts a process on the log "shard-0", and returns its items and the messages that it
// logged.
func reopen(t *testing.T, where, dir string) (items, logged string, err error) {
	t.Helper()
	var lines bytes.Buffer
	logger := slog.New(slog.NewTextHandler(&lines, nil))
	s := open(t, where, dir)
	must(t, s.Await(t.Context(), logger))
	engine, _ := openLog(t, s, "shard-0")
	defer engine.Close()
	var journal enginetest.Journal
	log, err := live.Open(t.Context(), engine, &journal, live.Options{Logger: logger})
	if err != nil {
		return "", "", err
	}
	return strings.Join(journal.Items(), ""), lines.String(), log.Close()
}

// wantRebuilt checks that the first start warns, and that the second one finds a good snapshot.
func wantRebuilt(t *testing.T, where, dir string) {
	t.Helper()
	for _, wantWarning := range []bool{true, false} {
		items, logged, err := reopen(t, where, dir)
		if err != nil || items != "abcd" || strings.Contains(logged, "snapshot is damaged") != wantWarning {
			t.Errorf("items %q, log %q, %v; want abcd, warning %v", items, logged, err, wantWarning)
		}
	}
}

func wantUnrecoverable(t *testing.T, where, dir string) {
	t.Helper()
	if _, _, err := reopen(t, where, dir); err == nil || !strings.Contains(err.Error(), "restore a backup") {
		t.Errorf("open a trimmed log with a damaged snapshot: %v, want advice to restore a backup", err)
	}
}

func TestDamagedSnapshotInFiles(t *testing.T) {
	damage := func(t *testing.T, shorten func(*filelog.Log) error) string {
		dir := t.TempDir()
		engine, _ := openLog(t, open(t, "file", dir), "shard-0")
		defer engine.Close()
		writeWithSnapshot(t, engine)
		must(t, shorten(engine.(*filelog.Log)))
		flipLastByte(t, engine.(*filelog.Log).SnapshotFile())
		return dir
	}
	t.Run("complete", func(t *testing.T) {
		wantRebuilt(t, "file", damage(t, func(*filelog.Log) error { return nil }))
	})
	t.Run("trimmed but still on disk", func(t *testing.T) {
		wantRebuilt(t, "file", damage(t, func(log *filelog.Log) error { return log.Trim(3) }))
	})
	t.Run("purged", func(t *testing.T) {
		wantUnrecoverable(t, "file", damage(t, func(log *filelog.Log) error {
			data, err := log.LoadSnapshot(t.Context())
			if err == nil {
				err = log.SaveSnapshot(t.Context(), 4, data)
			}
			if err == nil {
				err = log.Trim(5)
			}
			if err != nil {
				return err
			}
			return log.Purge()
		}))
	})
}
