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
	"time"

	"dongne/internal/queue"
	"dongne/internal/serve"
	"dongne/internal/sharedlog"
	"dongne/internal/testsize"
	"dongne/internal/testutil/testcheck"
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

// What is beyond the retention goes, also from the disk; readers are told how much they missed.
func TestRetention(t *testing.T) {
	g := start(t)
	g.stop()
	g.small = 1 << 20
	g.open()
	g.Put("/queue/t", `{"retention_bytes":1048576,"retention":"24h"}`)
	g.Post("/queue/idle", "x") // keeps nothing of the other's
	line, most := strings.Repeat("x", 9_999)+"\n", int64(0)
	rounds := max(10, testsize.Fewer(80))
	next := int64(20 * rounds) // offset
	for range rounds {
		g.Post("/queue/t", strings.Repeat(line, 20))
		g.Post("/queue/t/commit", `{"group":"g","offsets":{"0":10}}`)
		g.clock.Add(int64(time.Minute))
		g.queue.tidy(t.Context())
		most = max(most, diskBytes(t, g.dir))
	}
	if most > 8<<20 { // three logs with files of 1 MiB
		t.Errorf("%d messages of 10 kB took %d bytes of disk, and 1 MiB is kept", next, most)
	}
	p := g.poll("/queue/t?group=g&limit=1")
	if first := p.Items[0].Offset; first < next-110 || first > next-60 || p.Skipped != first-10 {
		t.Errorf("the first message is %d, and %d were skipped", first, p.Skipped)
	}
	g.restart()
	if again := g.poll("/queue/t?limit=1"); again.Items[0].Offset != p.Items[0].Offset || again.Skipped != 0 {
		t.Errorf("after a restart the first message is %d, before it %d", again.Items[0].Offset, p.Items[0].Offset)
	}
	for _, later := range []time.Duration{25 * time.Hour, 11 * time.Minute} { // a leap of the clock is waited out
		g.clock.Add(int64(later))
		g.queue.tidy(t.Context())
	}
	if p := g.poll(fmt.Sprintf("/queue/t?offset=%d&partition=0", next-1)); len(p.Items) != 0 || p.Offsets["0"] != next || p.Skipped != 1 {
		t.Errorf("after a day there are %d messages, up to %d, %d skipped", len(p.Items), p.Offsets["0"], p.Skipped)
	}
	if len(g.poll("/queue/idle").Items) != 1 {
		t.Error("the other topic, which keeps its messages for a week, has lost one")
	}
}

// What a process left that ended while it made or dropped a topic is cleared away.
func TestLeftovers(t *testing.T) {
	g := start(t)
	for _, name := range []string{"unmade", "t"} {
		shelf, err := g.queue.create(t.Context(), name)
		if err == nil && name == "t" {
			_, err = shelf.do(t.Context(), &queue.Request{Config: &queue.Config{Partitions: 7}})
		}
		testcheck.NoError(t, errors.Join(err, shelf.close()))
	}
	g.clock.Add(1)
	g.Post("/queue/t", "x")
	g.stop()
	testcheck.NoError(t, os.MkdirAll(g.queue.path(goneName+"/half"), 0o755))
	g.open()
	left, err := os.ReadDir(g.queue.path(""))
	if about := g.queue.about(); len(about) != 1 || about[0].Messages != 1 || len(left) != 1 || err != nil {
		t.Errorf("%+v, and on the disk %v, %v", about, left, err)
	}
}

// Bodies that arrive are bounded together, and so are answers.
func TestBusy(t *testing.T) {
	g := start(t)
	g.queue.sends.take(sendsBytesMax)
	g.Post("/queue/t", "x").WantProblem(429, "busy").WantHeader("Retry-After", "1")
	g.queue.sends.give(sendsBytesMax)
	g.Post("/queue/t", "x").WantBody(`{"items":[{"partition":0,"offset":0,"messages":1}]}`)
	g.queue.answers.take(answersBytesMax)
	g.Get("/queue/t").WantProblem(429, "busy")
	g.queue.answers.give(answersBytesMax)
	g.poll("/queue/t")
	if sends, answers := g.queue.sends.used.Load(), g.queue.answers.used.Load(); sends != 0 || answers != 0 {
		t.Errorf("%d bytes of sends and %d of answers are still counted", sends, answers)
	}
}

// Errors of the log say what is known of the request.
func TestOutcomes(t *testing.T) {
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
		if got, ok := errors.AsType[*serve.Error](problemOf(c.err)); !ok || got.Status() != c.status || got.Code() != c.code {
			t.Errorf("%v: %v, want %d %s", c.err, got, c.status, c.code)
		}
	}
}
