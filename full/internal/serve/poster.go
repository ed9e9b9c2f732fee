package serve

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/url"
	"time"
)

const (
	flushTimeout     = 2 * time.Second // the time to send the remaining batches at shutdown
	maxResponseBytes = 64 << 10        // how much of a response a poster reads
)

// A poster sends batches to one URL in the background. The log shipper and the span exporter each
// have a poster. They build the batches, and the poster decides when to send them.
type poster struct {
	url        string
	client     *http.Client
	wakeQueued chan struct{} // wakes loop when there is something to send
	wakeFull   chan struct{} // wakes loop when a batch is full

	closing        context.Context // canceled when close is called
	startClosing   context.CancelFunc
	requestCtx     context.Context // canceled flushTimeout after close is called
	cancelRequests context.CancelFunc
	closed         chan struct{} // closed when loop returns
}

func newPoster(target *url.URL, timeout time.Duration) *poster {
	transport := http.DefaultTransport.(*http.Transport).Clone()
	p := &poster{
		url:        target.String(),
		client:     &http.Client{Timeout: timeout, Transport: transport},
		wakeQueued: make(chan struct{}, 1),
		wakeFull:   make(chan struct{}, 1),
		closed:     make(chan struct{}),
	}
	p.closing, p.startClosing = context.WithCancel(context.Background())
	p.requestCtx, p.cancelRequests = context.WithCancel(context.Background())
	return p
}

// loop calls flush until the poster is closed:
//
//   - When a batch is full, it calls flush(true), which must send only the full batches.
//   - When the given interval has passed since something was queued, it calls flush(false), which
//     must send everything.
//   - When close is called, it calls flush(false) one last time.
func (p *poster) loop(interval time.Duration, flush func(onlyFull bool)) {
	defer close(p.closed)
	defer p.client.CloseIdleConnections()
	var due <-chan time.Time // nil while nothing is queued
	for {
		select {
		case <-p.wakeQueued:
			if due == nil {
				due = time.After(interval)
			}
		case <-due:
			due = nil
			flush(false) // send everything
		case <-p.wakeFull:
			flush(true) // send only full batches
		case <-p.closing.Done():
			flush(false)
			return
		}
	}
}

// close stops loop and waits for the last flush. It cancels that flush's requests after
// flushTimeout.
func (p *poster) close() {
	p.startClosing()
	timer := time.AfterFunc(flushTimeout, p.cancelRequests)
	<-p.closed
	timer.Stop()
}

// post sends one request, and returns the status and the start of the response body.
func (p *poster) post(header http.Header, body []byte) (status int, response []byte, err error) {
	request, err := http.NewRequestWithContext(p.requestCtx, http.MethodPost, p.url, bytes.NewReader(body))
	if err != nil {
		return 0, nil, err
	}
	request.Header = header
	resp, err := p.client.Do(request)
	if err != nil {
		return 0, nil, err
	}
	defer resp.Body.Close()
	// A read error is ignored, because the status determines whether the batch was accepted.
	response, _ = io.ReadAll(io.LimitReader(resp.Body, maxResponseBytes))
	return resp.StatusCode, response, nil
}
