package serve

import (
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
)

// fakeLogs is an in-memory logs service, which serves as a Shipper's transport. It ignores a batch
// if it has already stored one with the same idempotency key.
type fakeLogs struct {
	// respond decides the outcome of the nth request, counting from 0. It returns a status or an
	// error, and whether the lines were stored. If respond is nil, every request gets a 200.
	respond func(nth int, r *http.Request) (status int, stored bool, err error)

	mu           sync.Mutex
	lines        []string        // the stored lines; guarded by mu
	keys         map[string]bool // the idempotency keys of the stored batches; guarded by mu
	requestTimes []time.Time     // guarded by mu
}

// RoundTrip implements http.RoundTripper.
func (f *fakeLogs) RoundTrip(r *http.Request) (*http.Response, error) {
	f.mu.Lock()
	nth := len(f.requestTimes)
	f.requestTimes = append(f.requestTimes, time.Now())
	f.mu.Unlock()
	status, stored, err := 200, true, error(nil)
	if f.respond != nil {
		status, stored, err = f.respond(nth, r)
	}
	if stored {
		f.store(r)
	}
	if err != nil {
		return nil, err
	}
	w := httptest.NewRecorder()
	w.WriteHeader(status)
	io.WriteString(w, `{"accepted":1,"rejected_total":0}`)
	return w.Result(), nil
}

// store adds the lines of a request to f.lines. For a malformed request it also adds a line that
// describes the request. That unexpected line makes the test fail.
func (f *fakeLogs) store(r *http.Request) {
	body := io.Reader(r.Body)
	if r.Header.Get("Content-Encoding") == "gzip" {
		body, _ = gzip.NewReader(r.Body)
	}
	text, err := io.ReadAll(body)
	key := r.Header.Get("Idempotency-Key")
	f.mu.Lock()
	defer f.mu.Unlock()
	if err != nil || r.Method+" "+r.URL.Path != "POST /ingest" || key == "" ||
		r.Header.Get("Authorization") != "Bearer secret" {
		f.lines = append(f.lines, fmt.Sprintf("%s %s %v %v", r.Method, r.URL, r.Header, err))
	}
	if f.keys == nil {
		f.keys = map[string]bool{}
	}
	if !f.keys[key] {
		f.lines = append(f.lines, strings.Split(strings.TrimSuffix(string(text), "\n"), "\n")...)
	}
	f.keys[key] = true
}

// counts returns the number of requests and of stored lines.
func (f *fakeLogs) counts() (requests, lines int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.requestTimes), len(f.lines)
}

// withShipper runs test in virtual time, with a Shipper that sends to f. host is the address of the
// logs service.
func withShipper(t *testing.T, f *fakeLogs, host string, test func(t *testing.T, s *Shipper, out *logBuffer)) {
	synctest.Test(t, func(t *testing.T) {
		var out logBuffer
		s := newShipper(&url.URL{Scheme: "http", Host: host}, "secret", "chat", &out)
		s.poster.client.Transport = f
		s.label = []byte(`{"service":"chat","process":"a/1",`)
		go s.poster.loop(shipInterval, s.flush)
		defer s.Close()
		test(t, s, &out)
	})
}

func wantCounts(t *testing.T, s *Shipper, shipped, dropped uint64) {
	t.Helper()
	if got := [2]uint64{s.shipped.Load(), s.dropped.Load()}; got != [2]uint64{shipped, dropped} {
		t.Errorf("%d lines shipped and %d dropped, want %d and %d", got[0], got[1], shipped, dropped)
	}
}

func TestShipperLabelsAndFiltersLines(t *testing.T) {
	for _, host := range []string{"localhost:8086", "logs.example"} { // without and with compression
		f := &fakeLogs{}
		withShipper(t, f, host, func(t *testing.T, s *Shipper, out *logBuffer) {
			lines := []string{
				`{"msg":"a"}`, `{"service":"geo","msg":"b"}`, `{"msg":"services"}`,
				// These two are not shipped.
				`not a log line`, `{"msg":"request","route":"POST /ingest","status":200}`,
			}
			for _, line := range lines {
				if n, err := s.Write([]byte(line + "\n")); n != len(line)+1 || err != nil {
					t.Errorf("Write(%q) = %d, %v; want the full length", line, n, err)
				}
			}
			if requests, _ := f.counts(); requests != 0 {
				t.Errorf("%d requests were sent immediately, want 0 until shipInterval has passed", requests)
			}
			synctest.Sleep(shipInterval)
			want := []string{
				`{"service":"chat","process":"a/1","msg":"a"}`, `{"service":"geo","msg":"b"}`,
				`{"service":"chat","process":"a/1","msg":"services"}`,
			}
			if diff := cmp.Diff(want, f.lines); diff != "" {
				t.Errorf("%s: shipped lines mismatch (-want +got):\n%s", host, diff)
			}
			if want := strings.Join(lines, "\n") + "\n"; out.String() != want {
				t.Errorf("the output is %q, want %q", out.String(), want)
			}
			time.Sleep(time.Minute)
			if requests, _ := f.counts(); requests != 1 {
				t.Errorf("%d requests for one batch and a minute of silence, want 1", requests)
			}
			wantCounts(t, s, 3, 0)
		})
	}
}

// A batch is sent once per interval, or as soon as it is full.
func TestShipperBatchesLines(t *testing.T) {
	f := &fakeLogs{}
	withShipper(t, f, "localhost", func(t *testing.T, s *Shipper, out *logBuffer) {
		for range 110 {
			s.Write([]byte(`{"msg":"a"}` + "\n"))
			time.Sleep(9 * time.Millisecond)
		}
		if requests, lines := f.counts(); requests != 3 || lines != 84 {
			t.Errorf("after 990 ms, %d requests delivered %d lines; "+
				"want 3 requests with the 84 lines of the first 750 ms", requests, lines)
		}
		for range 20 { // more than fit into one batch
			s.Write([]byte(`{"text":"` + strings.Repeat("x", maxShipBatchBytes/16) + `"}` + "\n"))
		}
		synctest.Wait()
		if requests, lines := f.counts(); requests != 4 || lines <= 110 {
			t.Errorf("%d requests and %d lines when a batch is full, want 4 and more than 110", requests, lines)
		}
	})
}

// A batch that has failed, or whose response was lost, is retried with backoff and stored only
// once.
func TestShipperRetriesWithoutDuplicates(t *testing.T) {
	f := &fakeLogs{respond: func(nth int, _ *http.Request) (int, bool, error) {
		switch nth {
		case 0:
			return 0, false, errors.New("refused")
		case 1, 2:
			return 0, true, errors.New("the response was lost")
		case 3:
			return 429, false, nil
		case 4:
			return 507, false, nil
		}
		return 200, true, nil
	}}
	withShipper(t, f, "localhost", func(t *testing.T, s *Shipper, out *logBuffer) {
		s.Write([]byte(`{"msg":"a"}` + "\n"))
		time.Sleep(time.Minute)
		if requests, lines := f.counts(); requests != 6 || lines != 1 || len(f.keys) != 1 {
			t.Errorf("%d requests with %d idempotency keys delivered %d lines, want 6, 1 and 1",
				requests, len(f.keys), lines)
		}
		for i := 1; i < len(f.requestTimes); i++ {
			ceiling := min(minShipBackoff<<(i-1), maxShipBackoff)
			if pause := f.requestTimes[i].Sub(f.requestTimes[i-1]); pause < ceiling/2 || pause > ceiling {
				t.Errorf("pause %d is %v, want between %v and %v", i, pause, ceiling/2, ceiling)
			}
		}
		wantCounts(t, s, 1, 0)
	})
}

// A batch that is rejected permanently is not retried, and does not delay later batches.
func TestShipperDropsRejectedBatches(t *testing.T) {
	f := &fakeLogs{respond: func(nth int, _ *http.Request) (int, bool, error) {
		if nth < 3 {
			return 401, false, nil
		}
		return 200, true, nil
	}}
	withShipper(t, f, "localhost", func(t *testing.T, s *Shipper, out *logBuffer) {
		for range 4 {
			s.Write([]byte(`{"msg":"a"}` + "\n"))
			synctest.Sleep(shipInterval)
		}
		wantCounts(t, s, 1, 3)
		if n := strings.Count(out.String(), "401 Unauthorized"); n != 1 {
			t.Errorf("the output reports the 401 %d times, want once:\n%s", n, out.String())
		}
	})
}

// While the logs service is down, Write does not block. The oldest lines stay queued, and newer
// ones are dropped and counted.
func TestShipperDropsNewestLinesWhenQueueIsFull(t *testing.T) {
	var available atomic.Bool
	f := &fakeLogs{respond: func(int, *http.Request) (int, bool, error) {
		if !available.Load() {
			return 0, false, errors.New("refused")
		}
		return 200, true, nil
	}}
	withShipper(t, f, "localhost", func(t *testing.T, s *Shipper, out *logBuffer) {
		const size, initialLines = 64 << 10, 10
		line := func(i int) string {
			return fmt.Sprintf(`{"n":%d,"text":"%s"}`, i, strings.Repeat("x", size)) + "\n"
		}
		n := 0
		for ; n < initialLines; n++ { // fill one batch and start another
			s.Write([]byte(line(n)))
		}
		synctest.Wait() // the first batch is now being sent
		startTime := time.Now()
		for ; n < 100; n++ {
			s.Write([]byte(line(n)))
		}
		if took := time.Since(startTime); took != 0 {
			t.Errorf("Write blocked for %v, want no delay", took)
		}
		time.Sleep(time.Minute)
		if !strings.Contains(out.String(), `"msg":"cannot send log lines to LOGS_URL"`) {
			t.Error("the output has no warning about lost lines")
		}
		available.Store(true)
		synctest.Sleep(maxShipBackoff)
		_, delivered := f.counts()
		minLines := maxShipBatches * (maxShipBatchBytes/size - 1)
		if delivered < minLines || delivered > minLines+2*initialLines {
			t.Errorf("%d lines arrived, want about %d", delivered, minLines)
		}
		for i, got := range f.lines {
			if !strings.Contains(got, fmt.Sprintf(`"n":%d,`, i)) {
				t.Fatalf("line %d is %.60s, want the lines in their original order", i, got)
			}
		}
		wantCounts(t, s, uint64(delivered), uint64(n-delivered))
		s.Write([]byte(`{"text":"` + strings.Repeat("x", maxShipBatchBytes) + `"}` + "\n"))
		wantCounts(t, s, uint64(delivered), uint64(n-delivered+1))
	})
}

func TestShipClose(t *testing.T) {
	for _, c := range []struct {
		name             string
		respond          func(int, *http.Request) (int, bool, error)
		wantDuration     time.Duration
		shipped, dropped uint64
	}{
		{name: "available", shipped: 2},
		{
			name:    "down",
			respond: func(int, *http.Request) (int, bool, error) { return 0, false, errors.New("refused") },
			dropped: 2,
		},
		{
			name: "hanging",
			respond: func(_ int, r *http.Request) (int, bool, error) {
				<-r.Context().Done()
				return 0, false, r.Context().Err()
			},
			wantDuration: flushTimeout,
			dropped:      2,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			logs := &fakeLogs{respond: c.respond}
			withShipper(t, logs, "localhost", func(t *testing.T, s *Shipper, out *logBuffer) {
				s.Write([]byte(`{"msg":"a"}` + "\n"))
				if c.name == "down" {
					time.Sleep(time.Minute) // so that Close interrupts a retry delay
				}
				s.Write([]byte(`{"msg":"b"}` + "\n"))
				startTime := time.Now()
				s.Close()
				if took := time.Since(startTime); took != c.wantDuration {
					t.Errorf("Close took %v, want %v", took, c.wantDuration)
				}
				wantCounts(t, s, c.shipped, c.dropped)
				s.Write([]byte(`{"msg":"late"}` + "\n"))
				if !strings.HasSuffix(out.String(), `{"msg":"late"}`+"\n") {
					t.Errorf("the output is %q, want it to end with the line written after Close", out.String())
				}
			})
		})
	}
}
