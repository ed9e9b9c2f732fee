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

	"dongne/internal/wait"
)

// Fault is a way to misbehave.
type Fault string

// The faults. Of each request that fails, one is drawn of those that can happen to it.
const (
	Busy     Fault = "busy"      // 503 SlowDown, nothing done
	Broken   Fault = "broken"    // 500 InternalError, nothing done
	Hang     Fault = "hang"      // no answer, nothing done
	Lost     Fault = "lost"      // done, but the connection ends without an answer
	Late     Fault = "late"      // no answer, and done only after the client gave up
	Race     Fault = "race"      // 412 for a conditional PUT, as if another had won
	Conflict Fault = "conflict"  // 409 for a conditional PUT, as if another were at it
	Reset    Fault = "reset"     // the connection ends in the middle of a body
	Short    Fault = "short"     // half a body that calls itself complete
	WrongTag Fault = "wrong tag" // an ETag that is none
	Stale    Fault = "stale"     // the answer that the same list had before
)

// All are all faults.
var All = []Fault{Busy, Broken, Hang, Lost, Late, Race, Conflict, Reset, Short, WrongTag, Stale}

// appliesTo says whether a fault can happen to a request.
func (f Fault) appliesTo(r *http.Request) bool {
	isList := r.URL.Query().Has("list-type")
	switch f {
	case Lost, Late:
		return r.Method == http.MethodPut || r.Method == http.MethodDelete
	case Race, Conflict:
		return r.Method == http.MethodPut && (r.Header.Get("If-Match") != "" || r.Header.Get("If-None-Match") != "")
	case Reset, Short:
		return r.Method == http.MethodGet
	case WrongTag:
		return r.Method != http.MethodDelete && !isList
	case Stale:
		return isList
	}
	return true
}

// Counts say what came through the proxy, failed requests included.
type Counts struct {
	Requests          map[string]int // by method
	Faults            map[Fault]int
	Received, Written int64 // bytes of bodies, as the proxy sees them
}

// Counts returns a copy of the counts since the start.
func (s *Server) Counts() Counts {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.counts
	c.Requests, c.Faults = maps.Clone(c.Requests), maps.Clone(c.Faults)
	return c
}

// Fail lets this share of the requests fail from now on, in one of these ways; by default in any.
func (s *Server) Fail(rate float64, faults ...Fault) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.rate, s.faults = rate, faults; len(faults) == 0 {
		s.faults = All
	}
}

// Delay lets every request take longer by d from now on.
func (s *Server) Delay(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.delay = d
}

// chooseFault counts a request and says what shall happen to it: "" is nothing.
func (s *Server) chooseFault(r *http.Request, received int) (Fault, time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.counts.Requests[r.Method]++
	s.counts.Received += int64(received)
	if s.rng.Float64() >= s.rate {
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

// reply is an answer of the server.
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
	wait.Sleep(r.Context(), delay) // Close cancels the context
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

// hang ends the connection when the client has given up, and then perhaps does what was asked.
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

// forward asks the server; the host's name is signed, so it stays as the client wrote it.
func (s *Server) forward(ctx context.Context, r *http.Request, body []byte) (reply, error) {
	req, err := http.NewRequestWithContext(ctx, r.Method, "http://"+r.Host+r.URL.RequestURI(), bytes.NewReader(body))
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

// corruptReply changes an answer as a fault wants it.
func (s *Server) corruptReply(fault Fault, r *http.Request, res reply) reply {
	if r.URL.Query().Has("list-type") {
		s.mu.Lock()
		defer s.mu.Unlock()
		previous, seen := s.lists[r.URL.RawQuery]
		s.lists[r.URL.RawQuery] = res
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

func (s *Server) writeReply(w http.ResponseWriter, res reply, reset bool) {
	s.mu.Lock()
	s.counts.Written += int64(len(res.body))
	s.mu.Unlock()
	maps.Copy(w.Header(), res.header)
	w.Header().Set("Content-Length", strconv.Itoa(len(res.body)))
	if res.status == http.StatusNoContent {
		w.Header().Del("Content-Length")
	}
	w.WriteHeader(res.status)
	if reset {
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
