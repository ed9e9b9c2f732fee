package gateway

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// fakeLogs is a logs service in memory.
type fakeLogs struct {
	mu      sync.Mutex
	status  int // 0 means 200
	batches []string
}

func (l *fakeLogs) RoundTrip(r *http.Request) (*http.Response, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	w := httptest.NewRecorder()
	if l.status != 0 {
		w.WriteHeader(l.status)
		fmt.Fprintf(w, `{"status":%d}`, l.status)
	} else if r.URL.Path == "/ingest" && r.Header.Get("X-User") == "admin" {
		body, _ := io.ReadAll(r.Body)
		l.batches = append(l.batches, string(body))
	}
	return w.Result(), nil
}

// lineCounts returns the size of each batch.
func (l *fakeLogs) lineCounts() (counts []int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, batch := range l.batches {
		counts = append(counts, strings.Count(batch, "\n"))
	}
	return counts
}

func newAuditTest(t *testing.T) (g *Gateway, logs *fakeLogs, write func()) {
	g, logs = newTestGateway(t), &fakeLogs{}
	g.Out, g.Client.Transport = io.Discard, logs
	return g, logs, func() { g.logWrite(httptest.NewRequest("PUT", "/own", nil), "anna", 204) }
}

func wantBatches(t *testing.T, g *Gateway, logs *fakeLogs, want ...int) {
	t.Helper()
	if got, left := logs.lineCounts(), g.audit.list(); !slices.Equal(got, want) || len(left) > 0 {
		t.Errorf("logs has batches of %v lines, and the queue %v, want %v and nothing", got, left, want)
	}
}

func TestLinesAreSentEachSecondAndAtTheEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, logs, write := newAuditTest(t)
		go g.followAudit(g.running)
		write()
		write()
		time.Sleep(auditInterval + time.Millisecond)
		wantBatches(t, g, logs, 2)
		write()
		g.stop(nil)
		synctest.Wait()
		wantBatches(t, g, logs, 2, 1)
	})
}

// A handler can flush its response and continue, so a line after its return could be lost.
func TestLineIsQueuedBeforeTheResponse(t *testing.T) {
	g := newTestGateway(t)
	g.IsGuarded, g.Client.Transport = true, &tokenIsLogin{}
	g.WithUser(func(w http.ResponseWriter, _ *http.Request, _ string) error {
		http.NewResponseController(w).Flush()
		if got := g.audit.list(); len(got) != 1 {
			t.Errorf("after a flush, the queue has %v, want one batch", got)
		}
		return nil
	}).ServeHTTP(httptest.NewRecorder(), httptest.NewRequest("POST", "/own", nil))
}

func TestQueueSurvivesAFailureOfLogsAndAKill(t *testing.T) {
	g, logs, write := newAuditTest(t)
	write()
	logs.status = 503
	if err := g.sendAudit(); err == nil {
		t.Error("sendAudit succeeded while logs was failing")
	}
	write()
	write()
	g.audit.file.WriteString("{\"time\":\x00\x00") // a power failure

	next, logs, _ := newAuditTest(t)
	next.audit.dir = g.audit.dir
	var log strings.Builder
	next.Log = slog.New(slog.NewJSONHandler(&log, nil))
	must(t, next.sendAudit())
	if !strings.Contains(log.String(), `"dropped_bytes":10}`) {
		t.Errorf("the log is %q, want the size of the torn line", &log)
	}
	got := slices.Sorted(slices.Values(logs.lineCounts()))
	if !slices.Equal(got, []int{1, 2}) || strings.Contains(strings.Join(logs.batches, ""), "\x00") {
		t.Errorf("the next start has sent %q, want the three complete lines", logs.batches)
	}
}

func TestOutageOfLogsIsReportedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, logs, write := newAuditTest(t)
		var log strings.Builder
		g.Log, logs.status = slog.New(slog.NewJSONHandler(&log, nil)), 503
		write()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		g.followAudit(ctx)
		if got := strings.Count(log.String(), "stay queued"); got != 1 {
			t.Errorf("the log has %d warnings, want 1", got)
		}
	})
}

func TestRejectedBatchBlocksNoOther(t *testing.T) {
	g, logs, write := newAuditTest(t)
	var log strings.Builder
	g.Log = slog.New(slog.NewJSONHandler(&log, nil))
	write()
	logs.status = 400
	must(t, g.sendAudit())
	if !strings.Contains(log.String(), "anna") {
		t.Errorf("the log is %q, want the rejected line", &log)
	}
	logs.status = 0
	write()
	must(t, g.sendAudit())
	wantBatches(t, g, logs, 1)
}

func TestBatchesFitIntoARequest(t *testing.T) {
	g, logs, write := newAuditTest(t)
	const lines = 10_000
	for range lines {
		write()
	}
	must(t, g.sendAudit())
	for _, batch := range logs.batches {
		if len(batch) > maxBatchBytes+1<<10 {
			t.Errorf("a batch has %d bytes, want about %d at most", len(batch), maxBatchBytes)
		}
	}
	if got := strings.Count(strings.Join(logs.batches, ""), "\n"); got != lines || len(logs.batches) > 10 {
		t.Errorf("logs has %d lines in %d batches, want %d in a few", got, len(logs.batches), lines)
	}
}

func TestNothingIsQueuedWithoutLogs(t *testing.T) {
	g, logs, write := newAuditTest(t)
	delete(g.Services, "logs")
	write()
	wantBatches(t, g, logs)
}
