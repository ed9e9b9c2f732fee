package etcdtest

import (
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// A Virtual is an etcd for clients that run in a testing/synctest bubble. It closes the connection
// after each response, because virtual time stands still while a goroutine reads from a socket.
// Requests therefore take no virtual time.
type Virtual struct {
	Store    string // the value for STORE
	requests atomic.Int64
}

// StartVirtual starts a Virtual that ends with the test. Call it outside the bubble.
func StartVirtual(t testing.TB) *Virtual {
	v := &Virtual{}
	target := &url.URL{Scheme: "http", Host: Start(t, 1).Endpoints()[0]}
	server := httptest.NewUnstartedServer(&httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			v.requests.Add(1)
			r.SetURL(target)
		},
	})
	server.Config.SetKeepAlivesEnabled(false)
	server.Start()
	t.Cleanup(server.Close)
	v.Store = "etcd://" + server.Listener.Addr().String()
	return v
}

// WantIdleRate waits until the logs are quiet, and fails the test if the clients then send more
// than perSecond requests per second in one minute. Call it inside the bubble.
func (v *Virtual) WantIdleRate(t testing.TB, perSecond float64) {
	t.Helper()
	time.Sleep(5 * time.Second)
	synctest.Wait()
	before := v.requests.Load()
	time.Sleep(time.Minute)
	synctest.Wait()
	got := float64(v.requests.Load()-before) / 60
	if got > perSecond {
		t.Errorf("an idle process sends %.2f requests per second, want at most %v", got, perSecond)
	}
}
