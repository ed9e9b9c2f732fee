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
	old      *etcdtest.Memory   // an earlier state, which stale reads see
	later    []func()           // what a delayed request will do
	hostile  func(string) crime // of the path of a request; guarded by mu
	requests int
	users    fakeUsers
	hung     chan struct{} // told of each request that hangs, if set
	gone     chan struct{} // told of each request that hung and has ended, if set
}

// crime is a way to mistreat a request.
type crime int

const (
	honest        crime = iota
	refuses             // 503 with the body of etcd 3.4; nothing happens
	refusesNewly        // 503 with the body of newer versions; nothing happens
	appliesLater        // 503, and it happens later
	losesAnswer         // it happens, then the connection ends
	cutsAnswer          // it happens, then half of the body arrives as if it were all
	hangsAndLater       // no answer until the client is gone, then it happens
	hangs               // no answer until the client is gone; nothing happens
	doubles             // it happens twice; the second answer counts
	omitsSuccess        // it happens; the answer does not say succeeded
	sendsNothing        // it happens; the answer is {}
	sendsHTML           // a proxy's page instead of an answer; nothing happens
	readsStale          // a read sees an earlier state
	fillsUp             // it happens, and the answer is that there is no space, as etcd does once
	claimsFull          // nothing happens, for want of space
	crimes
)

func newFake() *fake { return &fake{Memory: etcdtest.NewMemory()} }

// serve returns the address of another server of the same state.
func (f *fake) serve(t *testing.T) string {
	t.Helper()
	s := httptest.NewServer(f)
	t.Cleanup(s.Close)
	return strings.TrimPrefix(s.URL, "http://")
}

// behave sets what decides about crimes; nil is honest.
func (f *fake) behave(hostile func(string) crime) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.hostile = hostile
}

// release lets up to n delayed requests happen.
func (f *fake) release(n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for ; n > 0 && len(f.later) > 0; n-- {
		f.later[0]()
		f.later = f.later[1:]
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
	if status, answer := f.users.judge(r, body); status != 0 {
		w.WriteHeader(status)
		io.WriteString(w, answer)
		return
	}
	c := honest
	if f.hostile != nil {
		c = f.hostile(r.URL.Path)
	}
	do := func() (int, string) { return f.Do(r.URL.Path, body) }
	const old503 = `{"error":"etcdserver: request timed out","message":"etcdserver: request timed out","code":14}`
	const new503 = `{"code":14,"message":"etcdserver: request timed out","details":[]}`
	status, answer := http.StatusServiceUnavailable, old503
	switch c {
	case refuses:
	case refusesNewly:
		answer = new503
	case appliesLater:
		f.later = append(f.later, func() { do() })
	case hangs, hangsAndLater:
		f.mu.Unlock()
		tell(f.hung)
		<-r.Context().Done()
		f.mu.Lock()
		if c == hangsAndLater {
			do()
		}
		tell(f.gone)
		return
	case losesAnswer:
		do()
		panic(http.ErrAbortHandler)
	case cutsAnswer:
		status, answer = do()
		answer = answer[:len(answer)/2]
	case doubles:
		do()
		status, answer = do()
	case omitsSuccess:
		status, answer = do()
		answer = strings.Replace(answer, `"succeeded":true,`, "", 1)
	case sendsNothing:
		do()
		status, answer = http.StatusOK, "{}"
	case sendsHTML:
		status, answer = http.StatusOK, "<html>Bad gateway</html>"
	case readsStale:
		if f.old != nil && r.URL.Path == "/v3/kv/range" {
			status, answer = f.old.Do(r.URL.Path, body)
		} else {
			status, answer = do()
		}
	case fillsUp:
		do()
		status, answer = etcdtest.NoSpace()
	case claimsFull:
		f.Full = true
		status, answer = do()
		f.Full = false
	default:
		status, answer = do()
	}
	w.WriteHeader(status)
	io.WriteString(w, answer)
}

func tell(c chan struct{}) {
	if c != nil {
		c <- struct{}{}
	}
}

// remember keeps the present state for stale reads.
func (f *fake) remember() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.old = &etcdtest.Memory{Revision: f.Revision, Keys: maps.Clone(f.Keys)}
}
