package topic

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/queue"
	"dongne/full/internal/serve"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testcheck"
)

func diskBytes(t *testing.T, dir string) (total int64) {
	err := filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		info, err := entry.Info()
		total += info.Size()
		return err
	})
	testcheck.NoError(t, err)
	return total
}

// TestRetention checks that messages beyond the retention limits are deleted, also from the disk,
// and that a poll reports how many it skipped.
func TestRetention(t *testing.T) {
	srv := startServer(t)
	srv.stop()
	srv.segmentBytes = 1 << 20
	srv.open()
	srv.Put("/queue/t", `{"retention_bytes":1048576,"retention":"24h"}`)
	srv.Post("/queue/idle", "x") // must not delay freeing the other topic's space
	line, peakBytes := strings.Repeat("x", 9_999)+"\n", int64(0)
	rounds := max(10, testsize.Fewer(80))
	nextOffset := int64(20 * rounds) // after all rounds
	for range rounds {
		srv.Post("/queue/t", strings.Repeat(line, 20))
		srv.Post("/queue/t/commit", `{"group":"g","offsets":{"0":10}}`)
		srv.clock.Add(int64(time.Minute))
		srv.queue.applyRetention(t.Context())
		peakBytes = max(peakBytes, diskBytes(t, srv.dir))
	}
	if peakBytes > 8<<20 { // there are three logs, each with files of 1 MiB
		t.Errorf("%d messages of 10 kB used %d bytes of disk, want at most 8 MiB with a retention of 1 MiB",
			nextOffset, peakBytes)
	}
	p := srv.poll("/queue/t?group=g&limit=1")
	// 1 MiB holds about 100 messages. The group has committed offset 10, so its poll skips
	// everything from there to the first retained message.
	if first := p.Items[0].Offset; first < nextOffset-110 || first > nextOffset-60 || p.Skipped != first-10 {
		t.Errorf("poll: first offset %d, skipped %d, want about 1 MiB retained, and all after offset 10 skipped",
			first, p.Skipped)
	}
	srv.restart()
	if again := srv.poll("/queue/t?limit=1"); again.Items[0].Offset != p.Items[0].Offset || again.Skipped != 0 {
		t.Errorf("after a restart, the first offset is %d, want %d and nothing skipped",
			again.Items[0].Offset, p.Items[0].Offset)
	}
	// The queue does not trust a large jump of the clock immediately, so advance the clock a second
	// time.
	for _, later := range []time.Duration{25 * time.Hour, 11 * time.Minute} {
		srv.clock.Add(int64(later))
		srv.queue.applyRetention(t.Context())
	}
	p = srv.poll(fmt.Sprintf("/queue/t?offset=%d&partition=0", nextOffset-1))
	if len(p.Items) != 0 || p.Offsets["0"] != nextOffset || p.Skipped != 1 {
		t.Errorf("after a day: %d messages, next offset %d, %d skipped, want no messages and 1 skipped",
			len(p.Items), p.Offsets["0"], p.Skipped)
	}
	if len(srv.poll("/queue/idle").Items) != 1 {
		t.Error("the other topic, which keeps its messages for a week, has lost one")
	}
}

// The queue starts three weeks behind, and takes a message before NTP sets the clock.
func TestClockThatStartsBehindKeepsMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		srv := startServer(t)
		srv.clock.Store(2e18) // A correction needs a plausible year.
		for _, value := range []string{"1", "2", "3"} {
			srv.clock.Add(int64(30 * time.Minute))
			srv.Post("/queue/t", value).Want(200)
		}
		const threeWeeks = int64(21 * 24 * time.Hour)
		srv.clock.Add(-threeWeeks)
		srv.restart()
		srv.Post("/queue/t", "4").Want(200)
		for _, later := range []int64{threeWeeks, int64(15 * time.Minute)} {
			srv.clock.Add(later)
			srv.queue.applyRetention(t.Context())
		}
		srv.wantValues("/queue/t", "1", "2", "3", "4")
	})
}

// Open must remove the files of topics whose creation or deletion was interrupted.
func TestOpenRemovesInterruptedTopics(t *testing.T) {
	srv := startServer(t)
	// The topic "unmade" never gets its settings, as after an interrupted creation. The topic "t"
	// gets a newer directory below, as after an interrupted deletion.
	for _, name := range []string{"unmade", "t"} {
		log, err := srv.queue.createLog(t.Context(), name)
		if err == nil && name == "t" {
			_, err = log.propose(t.Context(), &queue.Request{Config: &queue.Config{Partitions: 7}})
		}
		testcheck.NoError(t, errors.Join(err, log.close()))
	}
	// Create a second, newer directory for the topic "t".
	srv.clock.Add(1)
	srv.Post("/queue/t", "x")
	srv.stop()
	testcheck.NoError(t, os.MkdirAll(srv.queue.path(trashName+"/half"), 0o755))
	srv.open()
	dirs, err := os.ReadDir(srv.queue.path(""))
	if infos := srv.queue.topicInfos(); len(infos) != 1 || infos[0].Messages != 1 || len(dirs) != 1 || err != nil {
		t.Errorf("topics = %+v, directories = %v, %v, want one topic with one message in one directory",
			infos, dirs, err)
	}
}

// Request bodies and responses each have a shared memory budget.
func TestMemoryBudgetsRejectWithBusy(t *testing.T) {
	srv := startServer(t)
	srv.queue.sendBudget.reserve(maxPendingSendBytes)
	srv.Post("/queue/t", "x").WantProblem(429, "busy").WantHeader("Retry-After", "1")
	srv.queue.sendBudget.release(maxPendingSendBytes)
	srv.Post("/queue/t", "x").WantBody(`{"items":[{"partition":0,"offset":0,"messages":1}]}`)
	srv.queue.responseBudget.reserve(maxPendingResponseBytes)
	srv.Get("/queue/t").WantProblem(429, "busy")
	srv.queue.responseBudget.release(maxPendingResponseBytes)
	srv.poll("/queue/t")
	sends, responses := srv.queue.sendBudget.used.Load(), srv.queue.responseBudget.used.Load()
	if sends != 0 || responses != 0 {
		t.Errorf("%d bytes of sends and %d of responses are still reserved, want 0", sends, responses)
	}
}

func TestLogErrorsMapToProblems(t *testing.T) {
	for _, c := range []struct {
		err    error
		status int
		code   string
	}{
		{&sharedlog.Error{Outcome: sharedlog.NotApplied, Err: sharedlog.ErrFull}, 507, "disk-full"},
		{&sharedlog.Error{Outcome: sharedlog.NotApplied, Err: sharedlog.ErrStopped}, 503, "stopped"},
		{&sharedlog.Error{Outcome: sharedlog.Unknown, Err: sharedlog.ErrStopped}, 503, "outcome-unknown"},
		{&sharedlog.Error{Outcome: sharedlog.Unknown, Err: context.Canceled}, 503, "outcome-unknown"},
	} {
		got, ok := errors.AsType[*serve.Error](toProblem(c.err))
		if !ok || got.Status() != c.status || got.Code() != c.code {
			t.Errorf("toProblem(%v) = %v, want %d %s", c.err, got, c.status, c.code)
		}
	}
}
