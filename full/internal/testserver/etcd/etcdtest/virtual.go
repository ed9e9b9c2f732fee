package etcdtest

import (
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// A Virtual is an etcd server for clients that run in a testing/synctest bubble. The bubble's clock
// cannot advance while a goroutine reads from a real socket, which net/http does for every idle
// connection. The server therefore closes the connection after each response. Requests take no
// virtual time.
type Virtual struct {
	Store    string // the value for STORE
	requests atomic.Int64
}

// StartVirtual starts a Virtual that ends with the test. Call it outside the bubble.
func StartVirtual(t testing.TB) *Virtual {
	v := &Virtual{}
	handler := newHandler(t)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		v.requests.Add(1)
		handler.ServeHTTP(w, r)
	}))
	server.Config.SetKeepAlivesEnabled(false)
	// A request that is canceled while it dials leaves an unused connection, which would block the
	// bubble forever.
	server.Config.ReadHeaderTimeout = 20 * time.Second
	server.Start()
	t.Cleanup(server.Close)
	v.Store = "etcd://" + server.Listener.Addr().String()
	return v
}

// WantIdleRate gives the clients two minutes to share their first snapshots and become idle, and
// then counts their requests for one minute. It fails the test if they send more than perSecond
// requests per second. Call it inside the bubble.
func (v *Virtual) WantIdleRate(t testing.TB, perSecond float64) {
	t.Helper()
	synctest.Sleep(2*time.Minute + 5*time.Second)
	before := v.requests.Load()
	synctest.Sleep(time.Minute)
	got := float64(v.requests.Load()-before) / 60
	t.Logf("%.2f requests per second", got)
	if got > perSecond {
		t.Errorf("an idle process sends %.2f requests per second, want at most %v", got, perSecond)
	}
}

// RunVirtual starts a Virtual and runs test in a bubble, where a slow machine cannot make a request
// time out. storeURL is the value for STORE.
func RunVirtual(t *testing.T, test func(t *testing.T, storeURL string)) {
	v := StartVirtual(t)
	synctest.Test(t, func(t *testing.T) { test(t, v.Store) })
}
