package gateway

import (
	"errors"
	"io"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/internal/serve"
)

const (
	sampleAccessLine = `{"service":"chat","level":"INFO","msg":"request","status":200}` + "\n"
	sampleErrorLine  = `{"service":"chat","level":"ERROR","msg":"request","status":500}` + "\n"
)

// A writeRecorder records each call of Write, unless err is set.
type writeRecorder struct {
	mu     sync.Mutex
	writes []string
	err    error
}

func (r *writeRecorder) Write(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.err != nil {
		return 0, r.err
	}
	r.writes = append(r.writes, string(p))
	return len(p), nil
}

// want compares the writes since its last call with want.
func (r *writeRecorder) want(t *testing.T, when string, want ...string) {
	t.Helper()
	synctest.Wait()
	r.mu.Lock()
	defer r.mu.Unlock()
	if diff := cmp.Diff(want, r.writes); diff != "" {
		t.Errorf("writes %s (-want +got):\n%s", when, diff)
	}
	r.writes = nil
}

func TestLogBatcher(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &writeRecorder{}
		b := &logBatcher{out: out}
		io.WriteString(b, sampleAccessLine)
		out.want(t, "after the first line", sampleAccessLine)

		io.WriteString(b, sampleAccessLine)
		time.Sleep(logBatchInterval / 2)
		io.WriteString(b, sampleAccessLine)
		out.want(t, "within the interval")
		time.Sleep(logBatchInterval / 2)
		out.want(t, "after the interval", sampleAccessLine+sampleAccessLine)

		io.WriteString(b, sampleAccessLine)
		io.WriteString(b, sampleErrorLine)
		out.want(t, "after an error line", sampleAccessLine+sampleErrorLine)

		fullBatch := maxLogBatchBytes/len(sampleAccessLine) + 1
		for range fullBatch {
			io.WriteString(b, sampleAccessLine)
		}
		out.want(t, "after a full batch", strings.Repeat(sampleAccessLine, fullBatch))

		time.Sleep(logBatchInterval)
		io.WriteString(b, sampleAccessLine)
		out.want(t, "after a pause", sampleAccessLine)
	})
}

func TestLogBatcherContinuesAfterFailedWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &writeRecorder{err: errors.New("disk full")}
		b := &logBatcher{out: out}
		if _, err := io.WriteString(b, sampleErrorLine); err != out.err {
			t.Errorf("Write returned the error %v, want %v", err, out.err)
		}
		out.err = nil
		io.WriteString(b, sampleErrorLine)
		out.want(t, "after the output has recovered", sampleErrorLine)
	})
}

// The marker must match the lines that the server framework really writes.
func TestLogBatcherRecognizesAccessLines(t *testing.T) {
	var log strings.Builder
	getenv := serve.Env(nil, func(string) string { return "" })
	server, err := serve.New(t.Context(), getenv, &log, serve.Service{Name: "test"})
	check(t, err)
	server.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest("GET", "http://localhost/a", nil))
	if !strings.Contains(log.String(), string(accessLineMarker)) {
		t.Errorf("the log lacks %s:\n%s", accessLineMarker, &log)
	}
}
