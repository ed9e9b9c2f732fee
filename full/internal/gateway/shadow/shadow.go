// Package shadow compares the responses of two upstreams, such as a monolith and the service that
// will replace it. The client gets the response from one of them, the primary. A copy of the
// request goes to the other, the shadow, whose response is compared and then discarded. Only GET,
// HEAD and OPTIONS requests are shadowed. Start reading at [Shadow.Begin], which returns the [Call]
// for one request.
//
// Shadowing never delays or fails the real request. Each shadow request needs one of a fixed number
// of workers, and is dropped and counted if all of them are busy. A worker is busy until the shadow
// has responded and the primary's response has been read, for at most 10 seconds. It buffers up to
// 1 MiB of each body and decodes the two for the comparison, so the number of workers limits the
// memory of a [Shadow].
//
// # Comparison
//
// The status is compared first, then Content-Type and Location, and then the bodies. If both bodies
// are declared as JSON and are valid, they are compared as values: numbers must be exactly equal,
// and the order of members is ignored. Other bodies are compared byte by byte. A gzip body is
// decompressed first.
//
// The bodies are not compared if either is too large, is truncated or is a stream. They are also
// not compared if their bytes differ and either has a content encoding other than gzip. In these
// cases, the [Outcome] is Uncompared, unless the statuses or headers differ.
//
// # Results
//
// A Shadow counts the outcomes, and stores an [Example] of each recent mismatch. An example has the
// location of the first difference, but never the values. A location in a JSON body consists of
// member names, so do not shadow responses whose member names are private.
package shadow

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	maxWorkers   = 32               // concurrent shadow requests
	maxBodyBytes = 1 << 20          // larger bodies are not compared
	maxExamples  = 20               // recent mismatches that are stored
	timeout      = 10 * time.Second // for a shadow request, including the wait for the primary
)

// An Outcome is the result of shadowing one request.
type Outcome uint8

// The outcomes. Status, Header and Body are mismatches, named after the first difference.
const (
	Same       Outcome = iota
	Status             // the statuses differ
	Header             // a compared header field differs
	Body               // the bodies differ
	Failed             // the shadow request failed or timed out
	Uncompared         // no difference was found, but a body or the primary's response was unavailable
	Dropped            // no worker was free, so no shadow request was sent
	numOutcomes
)

// String returns the outcome's name, which is used as a metric label.
func (o Outcome) String() string {
	return [...]string{"same", "status", "header", "body", "failed", "uncompared", "dropped"}[o]
}

// Outcomes returns all outcomes in order.
func Outcomes() []Outcome { return []Outcome{Same, Status, Header, Body, Failed, Uncompared, Dropped} }

// An Example describes a mismatch. It contains no header values or body values.
type Example struct {
	At            time.Time `json:"at"`
	Method        string    `json:"method"`
	Route         string    `json:"route"`
	TraceID       string    `json:"trace_id,omitempty"`
	Outcome       string    `json:"outcome"`
	PrimaryStatus int       `json:"primary_status"`
	ShadowStatus  int       `json:"shadow_status"`

	// Where is the location of the first difference: a header's name, a JSON pointer into the body,
	// "whole" for the top-level JSON value, or an offset such as "byte 17".
	Where string `json:"where,omitempty"`
}

// A Shadow shadows the requests of one route. Create it with New, and release it with Close.
type Shadow struct {
	ctx     context.Context
	cancel  context.CancelFunc
	closing sync.Once
	slots   chan struct{} // holds one value for each busy worker
	counts  [numOutcomes]atomic.Uint64

	mu       sync.Mutex
	examples []Example // guarded by mu: oldest first, at most maxExamples
}

// New returns a Shadow. Canceling ctx cancels its requests.
func New(ctx context.Context) *Shadow {
	s := &Shadow{slots: make(chan struct{}, maxWorkers)}
	s.ctx, s.cancel = context.WithCancel(ctx)
	return s
}

// Close cancels the shadow requests in flight and waits for them. No new ones start afterwards.
func (s *Shadow) Close() {
	s.closing.Do(func() {
		s.cancel()
		// Acquiring every slot waits for all workers.
		for range cap(s.slots) {
			s.slots <- struct{}{}
		}
		for range cap(s.slots) {
			<-s.slots
		}
	})
}

// Count returns the number of requests that had the outcome.
func (s *Shadow) Count(o Outcome) uint64 { return s.counts[o].Load() }

// Running returns the number of busy workers.
func (s *Shadow) Running() int { return len(s.slots) }

// Examples returns the last mismatches, newest first.
func (s *Shadow) Examples() []Example {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := slices.Clone(s.examples)
	slices.Reverse(all)
	return all
}

// A Request describes a request to shadow.
type Request struct {
	Method  string
	Route   string    // for the examples, which omit the path because it might be private
	TraceID string    // for the examples; may be empty
	At      time.Time // for the examples

	// Send sends the copy to the shadow upstream and returns its response. It runs concurrently
	// with the real request, so it must use its own copies of the header and the body. Its context
	// expires after at most 10 seconds.
	Send func(ctx context.Context) (*http.Response, error)
}

// Begin starts a shadow request without blocking. The caller must call RecordPrimary or Abandon on
// the result, and it is always correct to defer Abandon. Begin returns nil if the method is not
// shadowed, no worker is free or the Shadow is closed. The methods of a nil Call do nothing.
func (s *Shadow) Begin(r Request) *Call {
	if r.Method != http.MethodGet && r.Method != http.MethodHead && r.Method != http.MethodOptions {
		return nil
	}
	select {
	case s.slots <- struct{}{}:
	default:
		s.counts[Dropped].Add(1)
		return nil
	}
	if s.ctx.Err() != nil { // checked while holding the slot, so that Close cannot miss a worker
		<-s.slots
		return nil
	}
	ctx, cancel := context.WithTimeout(s.ctx, timeout)
	c := &Call{request: r, cancel: cancel, primary: make(chan *recordedResponse, 1)}
	go s.runWorker(ctx, c)
	return c
}

// runWorker sends the shadow request, waits for the primary's response, and compares the two.
func (s *Shadow) runWorker(ctx context.Context, c *Call) {
	defer func() { <-s.slots }()
	defer c.cancel()
	shadow, err := fetchShadow(ctx, c.request)
	var primary *recordedResponse
	if err == nil {
		primary = c.waitForPrimary(ctx)
	}
	outcome, where := Uncompared, ""
	switch {
	case c.abandoned.Load(): // the outcome stays Uncompared
	case err != nil:
		outcome = Failed
	case primary != nil:
		outcome, where = compare(primary, shadow)
	}
	if outcome == Status || outcome == Header || outcome == Body {
		s.addExample(Example{
			At:            c.request.At,
			Method:        c.request.Method,
			Route:         c.request.Route,
			TraceID:       c.request.TraceID,
			Outcome:       outcome.String(),
			PrimaryStatus: primary.status,
			ShadowStatus:  shadow.status,
			Where:         where,
		})
	}
	s.counts[outcome].Add(1)
}

// fetchShadow sends the shadow request and records its response. It converts a panic in Send to an
// error, because the panic would otherwise crash the process.
func fetchShadow(ctx context.Context, r Request) (recorded *recordedResponse, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("shadow: panic: %v", p)
		}
	}()
	resp, err := r.Send(ctx)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	recorded = newRecordedResponse(r.Method, resp)
	recorded.body, err = io.ReadAll(io.LimitReader(resp.Body, maxBodyBytes+1))
	if err != nil {
		return nil, err
	}
	if len(recorded.body) > maxBodyBytes {
		recorded.body, recorded.tooLarge = nil, true
	}
	return recorded, nil
}

// addExample stores an example, and drops the oldest one if there are too many.
func (s *Shadow) addExample(e Example) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.examples) == maxExamples {
		s.examples = slices.Delete(s.examples, 0, 1)
	}
	s.examples = append(s.examples, e)
}
