//go:build !system

package etcdtest

import (
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
)

// cluster is a group of HTTP servers that share one Memory.
type cluster []*httptest.Server

// Start starts an in-memory cluster that stops when the test ends. Unlike a real cluster, it needs
// no majority.
func Start(t testing.TB, nodes int) Cluster {
	var mu sync.Mutex
	memory := NewMemory()
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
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
	c := make(cluster, nodes)
	for i := range c {
		c[i] = httptest.NewServer(handler)
		t.Cleanup(c[i].Close)
	}
	return c
}

func (c cluster) Endpoints() (endpoints []string) {
	for _, s := range c {
		endpoints = append(endpoints, s.Listener.Addr().String())
	}
	return endpoints
}

func (c cluster) Kill(node int) error { return c[node].Config.Close() }
