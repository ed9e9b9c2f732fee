package service

import (
	"context"
	"io"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/chat/node"
	"dongne/full/internal/serve"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testhttp"
	"dongne/full/internal/testutil/testnet"
)

const secret = "a secret of the test's own"

// A cluster runs several nodes in this process, on an in-memory network whose links can be cut.
type cluster struct {
	t           *testing.T
	network     testnet.Network
	nodes       map[string]*testNode
	cutLinks    sync.Map // maps [2]string{from, to} to true if that link is cut
	virtualTime bool     // the test runs in a synctest bubble

	// A test sets the following fields before it opens a node.
	env          map[string]string        // environment variables of all nodes
	adjustConfig func(*Config)            // modifies a node's configuration before it is opened
	clockOffsets map[string]time.Duration // by node name
	sharedLogs   []*enginetest.Memory     // empty if the nodes use gossip
	auth         *servetest.Auth          // nil in open mode
}

// A testNode is one node of a cluster. It keeps its address and directory while it is stopped.
type testNode struct {
	client    servetest.Client
	dir       string
	storeLink storeLink
	handler   atomic.Pointer[http.HandlerFunc]
	stop      func()
}

func (n *testNode) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	handle := n.handler.Load()
	if handle == nil {
		panic(http.ErrAbortHandler)
	}
	(*handle)(w, r)
}

func newCluster(t *testing.T) *cluster {
	return &cluster{
		t:            t,
		nodes:        map[string]*testNode{},
		adjustConfig: func(*Config) {},
		env: map[string]string{
			"PEER_SECRET":      secret,
			"SENDS_PER_SECOND": "100000",
			"NOTIFY_AFTER":     "10ms",
			"WEBHOOKS_PRIVATE": "true",
		},
	}
}

// withAuth returns a cluster that verifies tokens. It runs in real time, like its auth server.
func withAuth(t *testing.T) *cluster {
	c := newCluster(t)
	c.auth = servetest.NewAuth(t)
	c.env["AUTH_URL"] = c.auth.URL
	return c
}

// A scenario starts the nodes of a cluster, and uses them.
type scenario func(*testing.T, *cluster)

// simulate runs a scenario in virtual time, in which every request takes a millisecond. IDs contain
// the time, so they are in the order of the requests. The nodes also finish replicating before the
// next request.
func simulate(t *testing.T, test scenario) {
	synctest.Test(t, func(t *testing.T) {
		// Virtual time starts in 2000, but the timestamps in IDs count from 2020, so skip ahead.
		time.Sleep(time.Until(time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)))
		c := newCluster(t)
		c.virtualTime = true
		test(t, c)
	})
}

// onEachLog simulates a scenario twice. In the first run, each node has its own log and uses
// gossip. In the second, the nodes use four shared logs.
func onEachLog(t *testing.T, test scenario) {
	t.Run("own logs", func(t *testing.T) { simulate(t, test) })
	t.Run("shared logs", func(t *testing.T) {
		simulate(t, func(t *testing.T, c *cluster) { test(t, c.useSharedLogs(4)) })
	})
}

// useSharedLogs makes the nodes use shared logs. It also skews their clocks, which must not affect
// the order of messages or events.
func (c *cluster) useSharedLogs(shards int) *cluster {
	for range shards {
		c.sharedLogs = append(c.sharedLogs, enginetest.NewMemory())
	}
	c.clockOffsets = skewedClocks
	return c
}

// start opens nodes, which stop when the test ends.
func (c *cluster) start(names ...string) *cluster {
	for _, name := range names {
		n := &testNode{dir: c.t.TempDir()}
		n.client = testhttp.ServeOn(c.t, &c.network, n)
		if c.virtualTime {
			n.client.Check = func(*servetest.Reply) { time.Sleep(time.Millisecond) }
		}
		c.nodes[name] = n
	}
	for _, name := range names {
		c.open(name)
	}
	if c.auth != nil {
		for _, n := range c.nodes {
			n.client.AwaitReady()
		}
	}
	return c
}

// getenv returns the environment of the named node.
func (c *cluster) getenv(name string) func(string) string {
	var peers []string
	for other, n := range c.nodes {
		if other != name {
			peers = append(peers, other+"="+n.client.URL)
		}
	}
	values := map[string]string{
		"NODE_ID":  name,
		"DATA_DIR": c.nodes[name].dir,
		"PEERS":    strings.Join(peers, ","),
	}
	maps.Copy(values, c.env)
	return environment(values)
}

func (c *cluster) open(name string) {
	t, n := c.t, c.nodes[name]
	config, err := ReadConfig(c.getenv(name), io.Discard)
	testcheck.NoError(t, err)
	offset := c.clockOffsets[name]
	config.node.Now = func() time.Time { return time.Now().Add(offset) }
	config.node.Rand = rand.New(rand.NewPCG(1, 2))
	config.node.Logger = slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	config.node.Client = &http.Client{Transport: peerTransport{c, name}}
	config.notify.Transport = n.client.HTTP.Transport
	if c.sharedLogs != nil {
		config.node.Shared = &node.SharedLogs{Incarnation: 1}
		for _, log := range c.sharedLogs {
			config.node.Shared.Engines = append(config.node.Shared.Engines, n.storeLink.connect(log))
		}
	}
	c.adjustConfig(&config)

	ctx, cancel := context.WithCancel(t.Context())
	running, err := Open(ctx, config)
	testcheck.NoError(t, err)
	handler, err := serve.New(ctx, c.getenv(name), io.Discard, running.Describe(nil))
	testcheck.NoError(t, err)
	// Record the responses, so that they can be checked against the OpenAPI spec.
	recorded := servetest.Record(t, "chat", handler)
	n.handler.Store(new(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if c.virtualTime && r.Header.Get("Accept") == "text/event-stream" {
			// Do not record a stream. That needs a real socket, and virtual time cannot advance
			// while a goroutine waits on one.
			handler.ServeHTTP(w, r)
			return
		}
		recorded.ServeHTTP(w, r)
	})))
	n.stop = sync.OnceFunc(func() {
		n.handler.Store(nil)
		cancel()
		testcheck.NoError(t, running.Close())
	})
	t.Cleanup(n.stop)
}

// restart stops a node and opens it again. If whileStopped is not nil, restart calls it in between,
// with the node's directory.
func (c *cluster) restart(name string, whileStopped func(dir string) error) {
	n := c.nodes[name]
	n.stop()
	if whileStopped != nil {
		testcheck.NoError(c.t, whileStopped(n.dir))
	}
	// A node uses its start time as its incarnation number, which must change with a restart.
	time.Sleep(time.Millisecond)
	c.open(name)
}

// removeHistory deletes a node's history files, so that the node has to rebuild them from its log.
func removeHistory(dir string) error { return os.RemoveAll(filepath.Join(dir, "history")) }

// peerTransport is a node's transport to the other nodes. It fails on links that are cut.
type peerTransport struct {
	*cluster
	from string
}

func (c peerTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if cut, _ := c.cutLinks.Load([2]string{c.from, r.Header.Get("X-Peer-To")}); cut == true {
		return nil, errCut
	}
	if !c.virtualTime {
		// A typing event is sent only once, so a timeout on a busy machine would lose it.
		r = r.WithContext(c.t.Context())
	}
	return c.nodes[c.from].client.HTTP.Transport.RoundTrip(r)
}

// cutLink disconnects two nodes, in both directions.
func (c *cluster) cutLink(a, b string) { c.setLink(a, b, false) }

// healLink reconnects two nodes, in both directions.
func (c *cluster) healLink(a, b string) { c.setLink(a, b, true) }

// setLink connects or disconnects two nodes, in both directions.
func (c *cluster) setLink(a, b string, up bool) {
	c.cutLinks.Store([2]string{a, b}, !up)
	c.cutLinks.Store([2]string{b, a}, !up)
}

// as returns a client that sends requests to the named node as the given user.
func (c *cluster) as(user, name string) userClient {
	if c.auth != nil {
		return userClient{c.nodes[name].client.Bearer(c.auth.Token(user))}
	}
	return userClient{c.nodes[name].client.As(user)}
}
