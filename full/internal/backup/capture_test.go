package backup

import (
	"context"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"

	"dongne/full/internal/sharedlog/filelog"
	"dongne/full/internal/testsize"
)

const logCount = 4

// writeRoundRobin writes slot 1 to each log in turn, then slot 2, and so on, until stop is closed.
// It regularly takes snapshots, trims the logs and starts new segments.
func writeRoundRobin(t *testing.T, dir string, stop <-chan struct{}) {
	var logs [logCount]*filelog.Log
	for i := range logs {
		log, _, err := filelog.Open(filepath.Join(dir, fmt.Sprint("log-", i)), filelog.Options{SegmentBytes: 2048})
		if err != nil {
			t.Error(err)
			return
		}
		defer log.Close()
		logs[i] = log
	}
	for n := uint64(1); ; n++ {
		select {
		case <-stop:
			return
		default:
		}
		for _, log := range logs {
			_, err := log.Create(context.Background(), n, binary.LittleEndian.AppendUint64(make([]byte, n%100), n))
			if err == nil && n%50 == 0 {
				if err = log.SaveSnapshot(context.Background(), n, []byte("state")); err == nil {
					err = log.Trim(n - 10)
				}
			}
			if err != nil {
				t.Error(err)
				return
			}
		}
	}
}

// A backup fails if a log has a corrupt record, whether that is in the last segment or an earlier
// one.
func TestBackupRejectsDamagedLog(t *testing.T) { synctest.Test(t, testBackupRejectsDamagedLog) }

func testBackupRejectsDamagedLog(t *testing.T) {
	dir := t.TempDir()
	log, _, err := filelog.Open(dir, filelog.Options{SegmentBytes: 2048})
	must(t, err)
	for slot := uint64(1); slot <= 30; slot++ {
		if _, err := log.Create(t.Context(), slot, make([]byte, 100)); err != nil {
			t.Fatal(err)
		}
	}
	log.Close()
	segments, err := filepath.Glob(filepath.Join(dir, "*.log"))
	if err != nil || len(segments) != 2 {
		t.Fatalf("found the segments %q (error %v), want two", segments, err)
	}
	t.Setenv("DATA_DIR", dir)
	geo := withoutStore("geo")
	mustBackUp(t, geo)
	for _, segment := range segments {
		content, err := os.ReadFile(segment)
		must(t, err)
		content[500] ^= 1 // flip a bit
		must(t, os.WriteFile(segment, content, 0o600))
		runCommand(t, geo, nil, "backup", "-").wantFailure(t, filepath.Base(segment)+" at byte ")
		content[500] ^= 1 // flip it back
		must(t, os.WriteFile(segment, content, 0o600))
	}
	mustBackUp(t, geo)
}

// The logs are written in turn. At any instant, no log is therefore longer than an earlier log, and
// the first log is at most one slot longer than the last. A capture must have the same property,
// and its logs must open without repair.
func TestCaptureIsConsistentUnderWrites(t *testing.T) {
	dir, stop := t.TempDir(), make(chan struct{})
	var group sync.WaitGroup
	group.Go(func() { writeRoundRobin(t, dir, stop) })
	defer group.Wait()
	defer close(stop)
	for range testsize.Fewer(200) {
		f, err := captureFiles(t.Context(), dir, func(string) bool { return false })
		must(t, err)
		copied := t.TempDir()
		for _, captured := range f.files {
			path := filepath.Join(copied, captured.name)
			if captured.file == nil {
				err = os.Mkdir(path, 0o700)
			} else {
				content := make([]byte, captured.size)
				if _, err = captured.file.ReadAt(content, 0); err == nil {
					err = os.WriteFile(path, content, 0o600)
				}
			}
			must(t, err)
		}
		f.Close()
		tails := make([]uint64, logCount)
		for i := range tails {
			log, report, err := filelog.Open(filepath.Join(copied, fmt.Sprint("log-", i)), filelog.Options{})
			must(t, err)
			log.Close()
			tails[i] = report.Tail
			if report.Cut.Bytes > 0 {
				t.Errorf("opening log %d reported %v, want no torn record", i, report)
			}
		}
		for i := range tails[1:] {
			if tails[i] < tails[i+1] {
				t.Fatalf("the logs end at slots %d, want no log ahead of an earlier one", tails)
			}
		}
		if tails[0] > tails[logCount-1]+1 {
			t.Fatalf("the logs end at slots %d, want them at most one apart", tails)
		}
	}
}
