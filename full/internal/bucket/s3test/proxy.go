package s3test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"time"

	"dongne/full/internal/wait"
)

// Fault is a kind of failure that the proxy can inject.
type Fault string

// These are the faults. For each request that is to fail, the proxy chooses at random among the
// faults that apply to the request. "Executed" means that the real server receives the request.
const (
	Busy     Fault = "busy"      // 503 SlowDown; not executed
	Broken   Fault = "broken"    // 500 InternalError; not executed
	Hang     Fault = "hang"      // no response; not executed
	Lost     Fault = "lost"      // executed, but the connection closes without a response
	Late     Fault = "late"      // no response; executed after the client has given up
	Race     Fault = "race"      // 412 for a conditional PUT, as if another writer had won
	Conflict Fault = "conflict"  // 409 for a conditional PUT, as if another write were in progress
	Reset    Fault = "reset"     // the connection closes in the middle of the body
	Short    Fault = "short"     // half of the body, with a matching Content-Length
	WrongTag Fault = "wrong tag" // a random ETag
	Stale    Fault = "stale"     // the previous response to the same list request
)

// All lists all faults.
var All = []Fault{Busy, Broken, Hang, Lost, Late, Race, Conflict, Reset, Short, WrongTag, Stale}

// appliesTo reports whether the fault can be injected into a request.
func (f Fault) appliesTo(r *http.Request) bool {
	isList := r.URL.Query().Has("list-type")
	switch f {
	case Lost, Late:
		return r.Method == http.MethodPut || r.Method == http.MethodDelete
	case Race, Conflict:
		return r.Method == http.MethodPut &&
			(r.Header.Get("If-Match") != "" || r.Header.Get("If-None-Match") != "")
	case Reset, Short:
		return r.Method == http.MethodGet
	case WrongTag:
		return r.Method != http.MethodDelete && !isList
	case Stale:
		return isList
	}
	return true
}

// Counts summarizes the requests to the proxy, including failed ones.
type Counts struct {
	Requests          map[string]int // by method
	Faults            map[Fault]int
	Received, Written int64 // bytes in request bodies and in response bodies, respectively
}

// Counts returns a copy of the counts since the start.
func (s *Server) Counts() Counts {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.counts
	c.Requests, c.Faults = maps.Clone(c.Requests), maps.Clone(c.Faults)
	return c
}

// Fail makes the given fraction of future requests fail with one of the given faults. If no faults
// are given, it uses all of them.
func (s *Server) Fail(rate float64, faults ...Fault) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.faultRate, s.faults = rate, faults
	if len(faults) == 0 {
		s.faults = All
	}
}

// Delay adds a latency of d to all future requests.
func (s *Server) Delay(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.delay = d
}

// chooseFault counts a request, and returns the fault to inject (or "") and the latency to add.
func (s *Server) chooseFault(r *http.Request, received int) (Fault, time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.counts.Requests[r.Method]++
	s.counts.Received += int64(received)
	if s.rng.Float64() >= s.faultRate {
		return "", s.delay
	}
	applicable := slices.DeleteFunc(slices.Clone(s.faults), func(f Fault) bool { return !f.appliesTo(r) })
	if len(applicable) == 0 {
		return "", s.delay
	}
	f := applicable[s.rng.IntN(len(applicable))]
	s.counts.Faults[f]++
	return f, s.delay
}

// reply is a response from the real server.
type reply struct {
	status int
	header http.Header
	body   []byte
}

func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	fault, delay := s.chooseFault(r, len(body))
	wait.Sleep(r.Context(), delay) // Server.Close cancels the context, which ends the sleep
	switch fault {
	case Busy:
		writeError(w, http.StatusServiceUnavailable, "SlowDown")
		return
	case Broken:
		writeError(w, http.StatusInternalServerError, "InternalError")
		return
	case Race:
		writeError(w, http.StatusPreconditionFailed, "PreconditionFailed")
		return
	case Conflict:
		writeError(w, http.StatusConflict, "ConditionalRequestConflict")
		return
	case Hang, Late:
		s.hang(r, body, fault == Late)
	}
	res, err := s.forward(r.Context(), r, body)
	if err != nil || fault == Lost {
		panic(http.ErrAbortHandler)
	}
	s.writeReply(w, s.corruptReply(fault, r, res), fault == Reset)
}

// hang blocks until the client gives up, and then aborts the connection, so it never returns. If
// execute is set, it forwards the request just before it aborts.
func (s *Server) hang(r *http.Request, body []byte, execute bool) {
	select {
	case <-r.Context().Done():
	case <-s.closing:
	}
	if execute {
		s.forward(context.WithoutCancel(r.Context()), r, body)
	}
	panic(http.ErrAbortHandler)
}

// forward sends a request to the real server. It preserves the Host header, because the request's
// signature covers that header.
func (s *Server) forward(ctx context.Context, r *http.Request, body []byte) (reply, error) {
	req, err := http.NewRequestWithContext(ctx, r.Method, "http://"+r.Host+r.URL.RequestURI(),
		bytes.NewReader(body))
	if err != nil {
		return reply{}, err
	}
	req.Header = r.Header.Clone()
	res, err := s.backend.RoundTrip(req)
	if err != nil {
		return reply{}, err
	}
	defer res.Body.Close()
	data, err := io.ReadAll(res.Body)
	return reply{res.StatusCode, res.Header, data}, err
}

// corruptReply applies the fault Stale, Short or WrongTag to a response. It also records every
// response to a list request, so that a later Stale fault can repeat it.
func (s *Server) corruptReply(fault Fault, r *http.Request, res reply) reply {
	if r.URL.Query().Has("list-type") {
		s.mu.Lock()
		defer s.mu.Unlock()
		previous, seen := s.lastListReplies[r.URL.RawQuery]
		s.lastListReplies[r.URL.RawQuery] = res
		if fault == Stale && seen {
			return previous
		}
	}
	if fault == Short {
		res.body = res.body[:len(res.body)/2]
	}
	if fault == WrongTag {
		s.mu.Lock()
		defer s.mu.Unlock()
		res.header.Set("ETag", fmt.Sprintf(`"%032x"`, s.rng.Uint64()))
	}
	return res
}

func (s *Server) writeReply(w http.ResponseWriter, res reply, abortMidBody bool) {
	s.mu.Lock()
	s.counts.Written += int64(len(res.body))
	s.mu.Unlock()
	maps.Copy(w.Header(), res.header)
	w.Header().Set("Content-Length", strconv.Itoa(len(res.body)))
	if res.status == http.StatusNoContent {
		w.Header().Del("Content-Length")
	}
	w.WriteHeader(res.status)
	if abortMidBody {
		w.Write(res.body[:len(res.body)/2])
		http.NewResponseController(w).Flush()
		panic(http.ErrAbortHandler)
	}
	w.Write(res.body)
}

func writeError(w http.ResponseWriter, status int, code string) {
	w.Header().Set("Content-Type", "application/xml")
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code><Message>injected by the test</Message></Error>", code)
}
