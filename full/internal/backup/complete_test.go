package backup

import (
	"errors"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/sharedlog/filelog"
)

// appendAndCompact appends a slot, saves a snapshot of it, and deletes all older files.
func appendAndCompact(t *testing.T, log *filelog.Log) error {
	slot := log.Tail() + 1
	_, err := log.Create(t.Context(), slot, []byte("x"))
	snapshot := sharedlog.Snapshot{Position: sharedlog.Position{Slot: slot}}
	err = errors.Join(err, log.SaveSnapshot(t.Context(), slot, snapshot.Encode()))
	return errors.Join(err, log.Trim(slot+1), log.Purge())
}

func TestBackupOfCompactedLogWithoutFiles(t *testing.T) {
	for remove, want := range map[string]string{
		"nothing": "", "base": "base is missing", "floor": `"floor"`, "*.snapshot": "*.snapshot",
		"*.log": "*.log", "0*": "*.log", "[0f]*": "*.log",
	} {
		const emptyBase = "dongneB1\x00\x00\x00\x00\x5d\xb5\x60\x2b\x00\x00\x00\x00\x00\x00\x00\x00"
		dir := tempDirWith(t, map[string]string{"search/log/base": emptyBase})
		log, _, err := filelog.Open(filepath.Join(dir, "search/log"), filelog.Options{})
		must(t, err)
		must(t, errors.Join(appendAndCompact(t, log), log.Close()))
		files, err := filepath.Glob(filepath.Join(dir, "search/log", remove))
		must(t, err)
		for _, file := range files {
			must(t, os.Remove(file))
		}
		useEnvironment(t, "file", dir)
		result := runCommand(t, testGateway("search"), nil, "backup", "-")
		if want == "" {
			result.wantSuccess(t)
		} else {
			result.wantFailure(t, want)
		}
	}
}

func TestBackupWithoutLaterSegment(t *testing.T) {
	for _, name := range []string{"00000000000000000002.log", "00000000000000000005.log"} {
		dir := t.TempDir()
		log, _, err := filelog.Open(filepath.Join(dir, "journal"), filelog.Options{SegmentBytes: 1})
		must(t, err)
		for slot := range uint64(5) {
			enginetest.MustCreate(t, log, slot+1, []byte("x"))
		}
		snapshot := sharedlog.Snapshot{Position: sharedlog.Position{Slot: 5}}
		must(t, errors.Join(log.SaveSnapshot(t.Context(), 5, snapshot.Encode()), log.Close()))
		must(t, os.Remove(filepath.Join(dir, "journal", name)))
		useEnvironment(t, "file", dir)
		runCommand(t, standalone("notes"), nil, "backup", "-").wantFailure(t, name)
	}
}

// A new installation has no snapshot or history yet, so only the lock shows that there was a log.
func TestBackupOfLogWithOnlyItsLock(t *testing.T) {
	useEnvironment(t, "file", tempDirWith(t, map[string]string{"pay/shard-0/LOCK": "", "pay/other": "x"}))
	runCommand(t, testGateway("pay"), nil, "backup", "-").wantFailure(t, "*.log files are missing")
}

func TestBackupAcceptsFilesThatAreNotLogs(t *testing.T) {
	const snapshot = "/00000000000000000007.snapshot"
	dir := tempDirWith(t, map[string]string{
		"logs/journal.damaged-20260101T000000" + snapshot: "salvaged",
		"logs/queue/topics/gone" + snapshot:               "being deleted",
		"notes/before-move-20260101/journal" + snapshot:   "moved",
		"notes/journal/LOCK":                              "",
		"notes/journal/" + firstSegment + ".tmp":          "being created",
		"notes/plans/floor":                               "the service's own file",
		"pay/history/" + cacheTag:                         "",
		"pay/history/shard-0/MANIFEST":                    "damaged, so pay rebuilds it",
	})
	// A new journal gets its file "writer" after its first segment.
	log, _, err := filelog.Open(filepath.Join(dir, "logs/journal"), filelog.Options{})
	must(t, err)
	defer log.Close()
	useEnvironment(t, "file", dir)
	mustBackUp(t, testGateway("logs", "notes", "pay"))
}

func TestBackupDuringCompaction(t *testing.T) {
	dir := t.TempDir()
	useEnvironment(t, "file", dir)
	log, _, err := filelog.Open(filepath.Join(dir, "journal"), filelog.Options{})
	must(t, err)
	defer log.Close()
	var writer sync.WaitGroup
	defer writer.Wait()
	for range 20 {
		writer.Go(func() {
			if err := appendAndCompact(t, log); err != nil {
				t.Error(err)
			}
		})
		for range 3 {
			mustBackUp(t, standalone("notes"))
		}
		writer.Wait()
	}
}
