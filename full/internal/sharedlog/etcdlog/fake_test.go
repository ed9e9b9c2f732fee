package etcdlog_test

import (
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"dongne/full/internal/testserver/etcd/etcdtest"
)

// fake is an in-memory etcd that can inject faults.
type fake struct {
	mu sync.Mutex
	etcdtest.Memory
	staleState  *etcdtest.Memory   // an earlier state, which stale reads see
	delayed     []func()           // requests that will be applied later
	chooseFault func(string) fault // if set, returns the fault for a request's path; guarded by mu
	requests    int
	users       fakeUsers
	hung        chan struct{} // if set, receives a value when a request starts to hang
	hangEnded   chan struct{} // if set, receives a value when a hanging request has ended
}

// fault is a way in which the fake mishandles a request.
type fault int

const (
	noFault              fault = iota
	unavailable                // not applied; 503 with the body of etcd 3.4
	unavailableNewFormat       // not applied; 503 with the body of newer versions
	appliesLater               // 503, but applied later
	losesReply                 // applied, and then the connection is closed
	truncatesReply             // applied, but the response has only half of the body
	hangsThenApplies           // no response; applied after the client has disconnected
	hangs                      // no response; not applied
	appliesTwice               // applied twice; the client gets the second response
	omitsSuccess               // applied, but the response lacks "succeeded"
	sendsNothing               // applied, but the response is {}
	sendsHTML                  // not applied; the response is a proxy's error page
	readsStale                 // a read sees an earlier state
	appliesButFull             // applied but reported as out of space, like the write that exceeds etcd's quota
	rejectsAsFull              // not applied, because there is no space
	faultCount
)

func newFake() *fake { return &fake{Memory: etcdtest.NewMemory()} }

// serve starts an HTTP server for the fake and returns its address. All servers of one fake share
// its data.
func (f *fake) serve(t *testing.T) string {
	t.Helper()
	s := httptest.NewServer(f)
	t.Cleanup(s.Close)
	return strings.TrimPrefix(s.URL, "http://")
}

// setFaults sets the function that chooses the fault for each request. nil disables faults.
func (f *fake) setFaults(chooseFault func(string) fault) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.chooseFault = chooseFault
}

// applyDelayed applies up to n delayed requests.
func (f *fake) applyDelayed(n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for ; n > 0 && len(f.delayed) > 0; n-- {
		f.delayed[0]()
		f.delayed = f.delayed[1:]
	}
}

func (f *fake) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return // the client is gone, and so is its request
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.requests++
	if status, reply := f.users.authorize(r, body); status != 0 {
		w.WriteHeader(status)
		io.WriteString(w, reply)
		return
	}
	injected := noFault
	if f.chooseFault != nil {
		injected = f.chooseFault(r.URL.Path)
	}
	apply := func() (int, string) { return f.Do(r.URL.Path, body) }
	const old503 = `{"error":"etcdserver: request timed out","message":"etcdserver: request timed out","code":14}`
	const new503 = `{"code":14,"message":"etcdserver: request timed out","details":[]}`
	status, reply := http.StatusServiceUnavailable, old503
	switch injected {
	case unavailable:
	case unavailableNewFormat:
		reply = new503
	case appliesLater:
		f.delayed = append(f.delayed, func() { apply() })
	case hangs, hangsThenApplies:
		f.mu.Unlock()
		notify(f.hung)
		<-r.Context().Done()
		f.mu.Lock()
		if injected == hangsThenApplies {
			apply()
		}
		notify(f.hangEnded)
		return
	case losesReply:
		apply()
		panic(http.ErrAbortHandler)
	case truncatesReply:
		status, reply = apply()
		reply = reply[:len(reply)/2]
	case appliesTwice:
		apply()
		status, reply = apply()
	case omitsSuccess:
		status, reply = apply()
		reply = strings.Replace(reply, `"succeeded":true,`, "", 1)
	case sendsNothing:
		apply()
		status, reply = http.StatusOK, "{}"
	case sendsHTML:
		status, reply = http.StatusOK, "<html>Bad gateway</html>"
	case readsStale:
		if f.staleState != nil && r.URL.Path == "/v3/kv/range" {
			status, reply = f.staleState.Do(r.URL.Path, body)
		} else {
			status, reply = apply()
		}
	case appliesButFull:
		apply()
		status, reply = etcdtest.NoSpace()
	case rejectsAsFull:
		f.Full = true
		status, reply = apply()
		f.Full = false
	default:
		status, reply = apply()
	}
	w.WriteHeader(status)
	io.WriteString(w, reply)
}

func notify(c chan struct{}) {
	if c != nil {
		c <- struct{}{}
	}
}

// saveStaleState saves the current state for later stale reads.
func (f *fake) saveStaleState() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.staleState = &etcdtest.Memory{Revision: f.Revision, Keys: maps.Clone(f.Keys)}
}
