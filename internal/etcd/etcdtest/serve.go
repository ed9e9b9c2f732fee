//go:build !system

package etcdtest

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
)

// cluster is servers of one Memory. While no majority of them runs, requests wait.
type cluster struct {
	size    int
	servers []*httptest.Server

	mu      sync.Mutex
	memory  Memory        // guarded by mu
	away    map[int]bool  // the servers that do not run; guarded by mu
	changed chan struct{} // closed when that changes; guarded by mu
}

// Start starts a cluster of 1 or 3 servers that ends with the test: in memory, as tests are not built with -tags system.
func Start(t testing.TB, nodes int) Cluster {
	t.Helper()
	c := &cluster{size: nodes, memory: NewMemory(), away: map[int]bool{}, changed: make(chan struct{})}
	for node := range nodes {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { c.serve(node, w, r) }))
		t.Cleanup(func() {
			s.Config.Close() // or Close would wait for requests that wait
			s.Close()
		})
		c.servers = append(c.servers, s)
	}
	return c
}

func (c *cluster) serve(node int, w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return // the client is gone, and so is its request
	}
	c.mu.Lock()
	for c.away[node] || 2*len(c.away) >= c.size {
		changed := c.changed
		c.mu.Unlock()
		select {
		case <-changed:
		case <-r.Context().Done():
			return
		}
		c.mu.Lock()
	}
	status, answer := c.memory.Do(r.URL.Path, body)
	c.mu.Unlock()
	w.WriteHeader(status)
	io.WriteString(w, answer)
}

func (c *cluster) Endpoints() (endpoints []string) {
	for _, s := range c.servers {
		endpoints = append(endpoints, strings.TrimPrefix(s.URL, "http://"))
	}
	return endpoints
}

func (c *cluster) Kill(node int) error {
	c.Pause(node)
	return c.servers[node].Config.Close()
}

func (c *cluster) Pause(node int) error {
	c.change(func() { c.away[node] = true })
	return nil
}

func (c *cluster) Resume(node int) error {
	c.change(func() { delete(c.away, node) })
	return nil
}

func (c *cluster) change(change func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change()
	close(c.changed)
	c.changed = make(chan struct{})
}
