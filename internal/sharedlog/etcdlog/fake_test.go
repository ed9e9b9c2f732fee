package etcdlog_test

import (
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"dongne/internal/testserver/etcd/etcdtest"
)

// fake is an etcd in memory. hostile, if set, decides how each request is mistreated.
type fake struct {
	mu sync.Mutex
	etcdtest.Memory
	old         *etcdtest.Memory   // an earlier state, which stale reads see
	delayed     []func()           // what a delayed request will do
	chooseFault func(string) fault // of the path of a request; guarded by mu
	requests    int
	users       fakeUsers
	hung        chan struct{} // told of each request that hangs, if set
	hangEnded   chan struct{} // told of each request that hung and has ended, if set
}

// fault is a way to mistreat a request.
type fault int

const (
	noFault              fault = iota
	unavailable                // 503 with the body of etcd 3.4; nothing happens
	unavailableNewFormat       // 503 with the body of newer versions; nothing happens
	appliesLater               // 503, and it happens later
	losesReply                 // it happens, then the connection ends
	truncatesReply             // it happens, then half of the body arrives as if it were all
	hangsThenApplies           // no answer until the client is gone, then it happens
	hangs                      // no answer until the client is gone; nothing happens
	appliesTwice               // it happens twice; the second answer counts
	omitsSuccess               // it happens; the answer does not say succeeded
	sendsNothing               // it happens; the answer is {}
	sendsHTML                  // a proxy's page instead of an answer; nothing happens
	readsStale                 // a read sees an earlier state
	appliesButFull             // it happens, and the answer is that there is no space, as etcd does once
	rejectsAsFull              // nothing happens, for want of space
	faultCount
)

func newFake() *fake { return &fake{Memory: etcdtest.NewMemory()} }

// serve returns the address of another server of the same state.
func (f *fake) serve(t *testing.T) string {
	t.Helper()
	s := httptest.NewServer(f)
	t.Cleanup(s.Close)
	return strings.TrimPrefix(s.URL, "http://")
}

// setFaults sets what decides about crimes; nil is honest.
func (f *fake) setFaults(chooseFault func(string) fault) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.chooseFault = chooseFault
}

// applyDelayed lets up to n delayed requests happen.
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
	c := noFault
	if f.chooseFault != nil {
		c = f.chooseFault(r.URL.Path)
	}
	apply := func() (int, string) { return f.Do(r.URL.Path, body) }
	const old503 = `{"error":"etcdserver: request timed out","message":"etcdserver: request timed out","code":14}`
	const new503 = `{"code":14,"message":"etcdserver: request timed out","details":[]}`
	status, reply := http.StatusServiceUnavailable, old503
	switch c {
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
		if c == hangsThenApplies {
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
		if f.old != nil && r.URL.Path == "/v3/kv/range" {
			status, reply = f.old.Do(r.URL.Path, body)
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

// saveStaleState keeps the present state for stale reads.
func (f *fake) saveStaleState() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.old = &etcdtest.Memory{Revision: f.Revision, Keys: maps.Clone(f.Keys)}
}
