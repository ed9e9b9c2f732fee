package node_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"dongne/full/search/node"
)

// A cluster is a group of nodes that share one etcd and call each other over HTTP.
type cluster struct {
	nodes   []*node.Node
	serving []atomic.Pointer[node.Node] // the same nodes, for the HTTP handlers
	configs []node.Config
	// A partitioned node cannot reach or be reached by other nodes, but still reaches etcd.
	partitioned []atomic.Bool
}

// startCluster starts count nodes, with the given numbers of shards and of replicas per shard.
func startCluster(t *testing.T, count, shards, replicas int) *cluster {
	c := &cluster{
		nodes:       make([]*node.Node, count),
		serving:     make([]atomic.Pointer[node.Node], count),
		configs:     make([]node.Config, count),
		partitioned: make([]atomic.Bool, count),
	}
	store := startEtcd(t)
	urls := map[string]string{}
	for i := range count {
		mux := http.NewServeMux()
		mux.HandleFunc("POST /peer/{what}", func(w http.ResponseWriter, r *http.Request) {
			n := c.serving[i].Load()
			if c.partitioned[i].Load() || n == nil {
				io.Copy(io.Discard, r.Body) // lets the server notice when the client disconnects
				hang(r.Context())
				panic(http.ErrAbortHandler)
			} else if err := n.Receive(w, r); err != nil {
				http.Error(w, err.Error(), http.StatusInternalServerError)
			}
		})
		server := httptest.NewServer(mux)
		t.Cleanup(server.Close)
		urls[fmt.Sprint("n", i+1)] = server.URL
	}
	for i := range c.nodes {
		peers := maps.Clone(urls)
		delete(peers, fmt.Sprint("n", i+1))
		c.configs[i] = node.Config{
			Name: fmt.Sprint("n", i+1), Dir: t.TempDir(), Store: store,
			Peers: peers, Secret: []byte("0123456789abcdef"),
			Shards: shards, Replicas: replicas,
			Client: &http.Client{Transport: partitionTransport{&c.partitioned[i]}},
		}
		c.open(t, i)
		t.Cleanup(func() { c.nodes[i].Close() })
	}
	return c
}

func (c *cluster) open(t *testing.T, i int) {
	t.Helper()
	c.nodes[i] = open(t, c.configs[i])
	c.serving[i].Store(c.nodes[i])
}

// hang blocks a request that crosses a partition before that request fails. The delay is long
// enough for the caller to try another replica in the meantime.
func hang(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-time.After(200 * time.Millisecond):
	}
}

// A partitionTransport fails all of a node's requests while the node is partitioned.
type partitionTransport struct{ partitioned *atomic.Bool }

func (w partitionTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if w.partitioned.Load() {
		hang(r.Context())
		return nil, errors.New("cut off")
	}
	return http.DefaultTransport.RoundTrip(r)
}
