package shadow

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

var epoch = time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)

// newResponse returns a response without a Content-Length.
func newResponse(status int, contentType, body string) *http.Response {
	return &http.Response{
		StatusCode: status, ContentLength: -1, Header: http.Header{"Content-Type": {contentType}},
		Body: io.NopCloser(strings.NewReader(body)),
	}
}

// respondWith returns a Send function that responds immediately.
func respondWith(status int, body string) func(context.Context) (*http.Response, error) {
	return func(context.Context) (*http.Response, error) {
		return newResponse(status, "application/json", body), nil
	}
}

// hang is a Send function that blocks until its context is done.
func hang(ctx context.Context) (*http.Response, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func newGET(send func(context.Context) (*http.Response, error)) Request {
	return Request{Method: "GET", Route: "pay", TraceID: "t1", At: epoch, Send: send}
}

// nonzeroCounts returns the counters of the outcomes that have occurred.
func nonzeroCounts(s *Shadow) map[string]uint64 {
	counts := map[string]uint64{}
	for _, o := range Outcomes() {
		if n := s.Count(o); n > 0 {
			counts[o.String()] = n
		}
	}
	return counts
}

// runAndCheckCounts runs a test with a new Shadow in virtual time. It then checks that the outcome
// counts equal want, and that all workers have finished.
func runAndCheckCounts(t *testing.T, want map[string]uint64, test func(t *testing.T, s *Shadow)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := New(t.Context())
		defer s.Close()
		test(t, s)
		synctest.Wait()
		if diff := cmp.Diff(want, nonzeroCounts(s)); diff != "" {
			t.Errorf("counts mismatch (-want +got):\n%s", diff)
		}
		if s.Running() != 0 {
			t.Errorf("Running() = %d after the test, want 0", s.Running())
		}
	})
}

// proxyResponse passes the primary's response to RecordPrimary and then reads it, as the gateway's
// proxy does. It returns the body.
func proxyResponse(t *testing.T, c *Call, r *http.Response) string {
	t.Helper()
	c.RecordPrimary(r)
	body, err := io.ReadAll(r.Body)
	if err != nil {
		t.Error(err)
	}
	r.Body.Close()
	c.Abandon() // must have no effect after a complete response
	return string(body)
}

func TestOutcomes(t *testing.T) {
	want := map[string]uint64{"same": 1, "status": 1, "header": 1, "body": 1, "failed": 3}
	runAndCheckCounts(t, want, func(t *testing.T, s *Shadow) {
		const body = `{"name":"secret-of-the-primary"}`
		for _, send := range []func(context.Context) (*http.Response, error){
			respondWith(200, body+" "),
			respondWith(500, `{"name":"secret-of-the-shadow"}`),
			func(context.Context) (*http.Response, error) { return newResponse(200, "text/html", body), nil },
			respondWith(200, `{"name":"secret-of-the-shadow"}`),
			func(context.Context) (*http.Response, error) { return nil, errors.New("refused") },
			func(context.Context) (*http.Response, error) { panic("in Send") },
			func(context.Context) (*http.Response, error) {
				r := newResponse(200, "application/json", "")
				r.Body = io.NopCloser(iotest.ErrReader(errors.New("reset")))
				return r, nil
			},
		} {
			primary := newResponse(200, "application/json", body)
			if got := proxyResponse(t, s.Begin(newGET(send)), primary); got != body {
				t.Errorf("the client got the body %q, want the primary's", got)
			}
			synctest.Wait()
		}
		base := Example{
			At: epoch, Method: "GET", Route: "pay", TraceID: "t1", PrimaryStatus: 200, ShadowStatus: 200,
		}
		byBody, byHeader, byStatus := base, base, base
		byBody.Outcome, byBody.Where = "body", "/name"
		byHeader.Outcome, byHeader.Where = "header", "Content-Type"
		byStatus.Outcome, byStatus.ShadowStatus = "status", 500
		if diff := cmp.Diff([]Example{byBody, byHeader, byStatus}, s.Examples()); diff != "" {
			t.Errorf("Examples mismatch (-want +got):\n%s", diff)
		}
		if text, _ := json.Marshal(s.Examples()); bytes.Contains(text, []byte("secret")) {
			t.Errorf("Examples() = %s, want no values from the bodies", text)
		}
	})
}

func TestExamplesAreBounded(t *testing.T) {
	runAndCheckCounts(t, map[string]uint64{"status": maxExamples + 5}, func(t *testing.T, s *Shadow) {
		for status := range maxExamples + 5 {
			proxyResponse(t, s.Begin(newGET(respondWith(500+status, ""))), newResponse(200, "application/json", ""))
			synctest.Wait()
		}
		got := s.Examples()
		if len(got) != maxExamples || got[0].ShadowStatus != 524 || got[1].ShadowStatus != 523 {
			t.Errorf("Examples = %+v, want the last 20, newest first", got)
		}
	})
}

func TestOnlySafeMethodsAreShadowed(t *testing.T) {
	runAndCheckCounts(t, map[string]uint64{"same": 3}, func(t *testing.T, s *Shadow) {
		for method, shadowed := range map[string]bool{
			"GET": true, "HEAD": true, "OPTIONS": true,
			"POST": false, "PUT": false, "DELETE": false, "PATCH": false, "get": false, "": false,
		} {
			c := s.Begin(Request{Method: method, Send: respondWith(204, "")})
			if (c != nil) != shadowed {
				t.Errorf("%q is shadowed: %v, want %v", method, c != nil, shadowed)
			}
			proxyResponse(t, c, newResponse(204, "application/json", ""))
		}
	})
}

// While all workers are busy, requests continue without a shadow. The timeout frees the workers.
func TestShadowIsDroppedWhenAllWorkersAreBusy(t *testing.T) {
	want := map[string]uint64{"failed": maxWorkers, "dropped": 1, "same": 1}
	runAndCheckCounts(t, want, func(t *testing.T, s *Shadow) {
		start := time.Now()
		for range maxWorkers + 1 {
			proxyResponse(t, s.Begin(newGET(hang)), newResponse(200, "application/json", "{}"))
		}
		if time.Since(start) > 0 {
			t.Error("a request waited for its shadow")
		}
		synctest.Wait()
		if s.Running() != maxWorkers {
			t.Errorf("Running() = %d, want all workers", s.Running())
		}
		<-time.After(time.Minute)
		synctest.Wait()
		proxyResponse(t, s.Begin(newGET(respondWith(200, "{}"))), newResponse(200, "application/json", "{}"))
	})
}

// An incomplete response from the primary is not compared, and does not keep a worker busy.
func TestIncompletePrimaryResponseIsNotCompared(t *testing.T) {
	for name, test := range map[string]func(t *testing.T, c *Call){
		"the primary failed":      func(t *testing.T, c *Call) { c.Abandon() },
		"the client disconnected": func(t *testing.T, c *Call) { readOneByteAndClose(t, c) },
		"the body is truncated": func(t *testing.T, c *Call) {
			r := newResponse(200, "application/json", "")
			r.Body = io.NopCloser(iotest.TimeoutReader(iotest.OneByteReader(strings.NewReader("{}"))))
			c.RecordPrimary(r)
			if _, err := io.ReadAll(r.Body); !errors.Is(err, iotest.ErrTimeout) {
				t.Errorf("reading the body: error = %v, want the primary's timeout", err)
			}
		},
		"a stream": func(t *testing.T, c *Call) {
			r := newResponse(200, "text/event-stream; charset=utf-8", "data: 1\n\n")
			body := r.Body
			c.RecordPrimary(r)
			if r.Body != body {
				t.Error("the stream's body was wrapped")
			}
		},
		"an upgrade": func(t *testing.T, c *Call) {
			r := newResponse(101, "", "")
			body := r.Body
			c.RecordPrimary(r)
			if r.Body != body {
				t.Error("the connection was wrapped")
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			for _, send := range []func(context.Context) (*http.Response, error){hang, respondWith(200, "{}")} {
				runAndCheckCounts(t, map[string]uint64{"uncompared": 1}, func(t *testing.T, s *Shadow) {
					test(t, s.Begin(newGET(send)))
				})
			}
		})
	}
	t.Run("too slow", func(t *testing.T) {
		runAndCheckCounts(t, map[string]uint64{"uncompared": 1}, func(t *testing.T, s *Shadow) {
			c := s.Begin(newGET(respondWith(200, "{}")))
			<-time.After(time.Minute)
			proxyResponse(t, c, newResponse(200, "application/json", "{}"))
		})
	})
}

// readOneByteAndClose simulates a client that disconnects during the primary's response.
func readOneByteAndClose(t *testing.T, c *Call) {
	r := newResponse(200, "application/json", "{}")
	c.RecordPrimary(r)
	if n, err := r.Body.Read(make([]byte, 1)); n != 1 || err != nil {
		t.Errorf("Read = %d, %v, want 1, nil", n, err)
	}
	r.Body.Close()
}

// A body over the limit is not recorded, but the client still gets all of it.
func TestLargeBodiesAreNotCompared(t *testing.T) {
	large := strings.Repeat("x", maxBodyBytes+1)
	want := map[string]uint64{"uncompared": 3, "same": 1, "status": 1}
	runAndCheckCounts(t, want, func(t *testing.T, s *Shadow) {
		for _, c := range []struct {
			status          int    // the shadow's status; the primary's is 200
			primary, shadow string // the bodies
			length          int64  // the primary's Content-Length, or -1 if it is unknown
		}{
			{200, large, large, -1},
			{200, large, large, maxBodyBytes + 1},
			{200, large[1:], large, -1},
			{200, large[1:], large[1:], maxBodyBytes},
			{404, large, large, -1},
		} {
			r := newResponse(200, "application/json", c.primary)
			r.ContentLength = c.length
			if got := proxyResponse(t, s.Begin(newGET(respondWith(c.status, c.shadow))), r); got != c.primary {
				t.Errorf("the client got %d bytes, want %d", len(got), len(c.primary))
			}
		}
	})
}

// The worker is freed as soon as the body exceeds the limit, and does not wait for the rest.
func TestLargeBodyFreesTheWorker(t *testing.T) {
	runAndCheckCounts(t, map[string]uint64{"uncompared": 1}, func(t *testing.T, s *Shadow) {
		r := newResponse(200, "application/json", strings.Repeat("x", 3*maxBodyBytes))
		s.Begin(newGET(respondWith(200, "{}"))).RecordPrimary(r)
		// The first read reaches the limit, and the second one exceeds it.
		for _, running := range []int{1, 0} {
			if _, err := io.ReadFull(r.Body, make([]byte, maxBodyBytes)); err != nil {
				t.Error(err)
			}
			synctest.Wait()
			if s.Running() != running {
				t.Errorf("Running() = %d, want %d", s.Running(), running)
			}
		}
	})
}

func TestShadowContextIsCanceledAfterComparison(t *testing.T) {
	runAndCheckCounts(t, map[string]uint64{"same": 1}, func(t *testing.T, s *Shadow) {
		var shadowCtx context.Context
		proxyResponse(t, s.Begin(newGET(func(ctx context.Context) (*http.Response, error) {
			shadowCtx = ctx
			return newResponse(200, "application/json", ""), nil
		})), newResponse(200, "application/json", ""))
		synctest.Wait()
		if shadowCtx.Err() != context.Canceled {
			t.Errorf("the context's error is %v, want %v", shadowCtx.Err(), context.Canceled)
		}
	})
}

// A response without a body is complete without being read.
func TestResponsesWithoutBodyAreCompared(t *testing.T) {
	runAndCheckCounts(t, map[string]uint64{"same": 2}, func(t *testing.T, s *Shadow) {
		head := newResponse(200, "application/json", "")
		head.ContentLength = 5000
		s.Begin(Request{Method: "HEAD", Send: respondWith(200, "")}).RecordPrimary(head)
		empty := newResponse(204, "application/json", "")
		empty.Body = http.NoBody
		s.Begin(newGET(respondWith(204, ""))).RecordPrimary(empty)
	})
}

// Recording does not change the bytes that the client reads, no matter how the reads are split.
func TestTeeIsTransparent(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		body := rapid.SliceOfN(rapid.Byte(), 0, 200).Draw(t, "body")
		reader := io.Reader(bytes.NewReader(body))
		reader = rapid.SampledFrom([]func(io.Reader) io.Reader{
			iotest.HalfReader, iotest.OneByteReader, func(r io.Reader) io.Reader { return r },
		}).Draw(t, "pieces")(reader)
		if rapid.Bool().Draw(t, "EOF arrives with the last byte") {
			reader = iotest.DataErrReader(reader)
		}
		c := &Call{cancel: func() {}, primary: make(chan *recordedResponse, 1)}
		r := newResponse(200, "text/plain", "")
		r.Body = io.NopCloser(reader)
		c.RecordPrimary(r)
		got, err := io.ReadAll(r.Body)
		if err != nil || !bytes.Equal(got, body) {
			t.Fatalf("read %q, %v, want %q", got, err, body)
		}
		recorded := <-c.primary
		if recorded.tooLarge || !bytes.Equal(recorded.body, body) {
			t.Fatalf("recorded %q with tooLarge = %v, want the complete body", recorded.body, recorded.tooLarge)
		}
	})
}

func TestCloseStopsWorkers(t *testing.T) {
	runAndCheckCounts(t, map[string]uint64{"failed": 1, "uncompared": 1}, func(t *testing.T, s *Shadow) {
		s.Begin(newGET(hang))
		s.Begin(newGET(respondWith(200, "{}"))) // the primary never responds
		s.Close()
		if s.Running() != 0 {
			t.Errorf("Running() = %d after Close, want 0", s.Running())
		}
		if s.Begin(newGET(respondWith(200, "{}"))) != nil {
			t.Error("Begin returned a Call after Close, want nil")
		}
		s.Close()
	})
}
