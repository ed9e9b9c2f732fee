package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"testing"

	_ "dongne/full/internal/testutil/testenv" // ignores exported settings
)

// dropResponse is a special value in fakeService.faults. The service stores the batch, and then
// closes the connection without a response.
const dropResponse = 0

// storedBatch is a request to /ingest that the fake service stored.
type storedBatch struct{ query, contentType, body string }

// fakeService is a fake logs service. It rejects lines that start with "bad".
type fakeService struct {
	mu            sync.Mutex
	batches       []storedBatch
	keys          map[string]storedBatch
	faults        []int // the statuses of the next responses to /ingest
	searchQueries []string
	onStored      func() // called before the response to a batch
	search        func(r *http.Request) string
	tail          func(w http.ResponseWriter, r *http.Request)
}

func (s *fakeService) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch r.URL.Path {
	case "/ingest":
		s.ingest(w, r)
	case "/search":
		s.searchQueries = append(s.searchQueries, r.URL.Query().Encode())
		io.WriteString(w, s.search(r))
	case "/tail":
		s.tail(w, r)
	}
}

func (s *fakeService) ingest(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return
	}
	status := http.StatusOK
	if len(s.faults) > 0 {
		status, s.faults = s.faults[0], s.faults[1:]
	}
	if status >= 400 {
		http.Error(w, fmt.Sprintf(`{"detail":"fault %d"}`, status), status)
		return
	}
	key := r.Header.Get("Idempotency-Key")
	b := storedBatch{query: r.URL.RawQuery, contentType: r.Header.Get("Content-Type"), body: string(body)}
	earlier, replayed := s.keys[key]
	if replayed && earlier != b {
		http.Error(w, `{"code":"idempotency-key-reused"}`, http.StatusUnprocessableEntity)
		return
	}
	if s.keys == nil {
		s.keys = map[string]storedBatch{}
	}
	if len(body) == 0 {
		http.Error(w, `{"code":"no-lines"}`, http.StatusBadRequest)
		return
	}
	s.keys[key] = b
	if !replayed {
		s.batches = append(s.batches, b)
	}
	if s.onStored != nil {
		s.onStored()
	}
	if status == dropResponse {
		panic(http.ErrAbortHandler)
	}
	json.NewEncoder(w).Encode(describeBatch(b.body, replayed))
}

// describeBatch returns the fake service's response to a batch.
func describeBatch(body string, replayed bool) (response ingestResponse) {
	for i, line := range strings.Split(body, "\n") {
		switch {
		case strings.HasPrefix(line, "bad"):
			response.Rejected = append(response.Rejected, lineError{Line: int64(i + 1), Reason: "why"})
			response.RejectedTotal++
		case line == "\xb0":
			response.NotUTF8 = &lineError{Line: int64(i + 1), Reason: "not UTF-8"}
		case line != "":
			response.Accepted++
		}
	}
	if replayed {
		response.Duplicates = response.Accepted
	}
	return response
}

// runCommand runs a command against a fake service, and returns its exit code and output.
func runCommand(t *testing.T, s *fakeService, stdin string, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	server := httptest.NewServer(s)
	defer server.Close()
	var out, errs bytes.Buffer
	getenv := func(name string) string { return map[string]string{"LOGS_URL": server.URL}[name] }
	handled, code := Commands.Run(t.Context(), args, getenv, strings.NewReader(stdin), &out, &errs)
	if !handled {
		t.Fatalf("Commands.Run(%q) did not handle the command", args)
	}
	return code, out.String(), errs.String()
}

func TestHelpFlagIsLeftToService(t *testing.T) {
	if handled, _ := Commands.Run(t.Context(), []string{"-h"}, os.Getenv, nil, nil, nil); handled {
		t.Error("Commands.Run handled -h, want it to be left to the service")
	}
}
