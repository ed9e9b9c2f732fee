//go:build !system

package etcdtest

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	"dongne/full/internal/testutil/testcheck"
)

// cluster is a group of HTTP servers that share one Memory.
type cluster []*httptest.Server

// Start starts an in-memory cluster that stops when the test ends. Unlike a real cluster, it needs
// no majority.
func Start(t testing.TB, nodes int) Cluster {
	handler := newHandler(t)
	c := make(cluster, nodes)
	for i := range c {
		c[i] = httptest.NewUnstartedServer(handler)
		t.Cleanup(c[i].Close)
		reservePort(t, c[i].Listener)
		c[i].Start()
	}
	return c
}

// reservePort keeps a connection to the listener open until the test ends. Without it, the system
// could assign the port of a killed server to another test's listener.
func reservePort(t testing.TB, listener net.Listener) {
	client, err := net.Dial("tcp", listener.Addr().String())
	testcheck.NoError(t, err)
	t.Cleanup(func() { client.Close() })
	accepted, err := listener.Accept()
	testcheck.NoError(t, err)
	t.Cleanup(func() { accepted.Close() })
}

// newHandler returns the API of an empty in-memory etcd.
func newHandler(testing.TB) http.Handler {
	var mu sync.Mutex
	memory := NewMemory()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return // the client has disconnected
		}
		mu.Lock()
		status, response := memory.Do(r.URL.Path, body)
		mu.Unlock()
		w.WriteHeader(status)
		io.WriteString(w, response)
	})
}

func (c cluster) Endpoints() (endpoints []string) {
	for _, s := range c {
		endpoints = append(endpoints, s.Listener.Addr().String())
	}
	return endpoints
}

func (c cluster) Kill(node int) error { return c[node].Config.Close() }
