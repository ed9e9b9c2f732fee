package e2e

import (
	"testing"

	"dongne/full/internal/serve/servetest"
)

// A cluster is two chat nodes.
type cluster struct {
	t           *testing.T
	nodes       map[string]*node
	partitioned bool
}

type node struct {
	*servetest.Process
	front *relay // the address that pages use
	back  *relay // the address that the other node uses
	dir   string
}

const peerSecret = "a secret that both nodes know"

// startCluster starts n1 and n2.
func startCluster(t *testing.T) *cluster {
	t.Helper()
	c := &cluster{t: t, nodes: make(map[string]*node)}
	for _, name := range []string{"n1", "n2"} {
		c.nodes[name] = &node{front: newRelay(t), back: newRelay(t), dir: t.TempDir()}
	}
	c.start("n1")
	c.start("n2")
	return c
}

// start starts a stopped node on its existing data directory.
func (c *cluster) start(name string) {
	c.t.Helper()
	other := map[string]string{"n1": "n2", "n2": "n1"}[name]
	n := c.nodes[name]
	n.Process = start(c.t, "chat", "NODE_ID="+name, "PEERS="+other+"="+c.nodes[other].back.url(),
		"PEER_SECRET="+peerSecret, "DATA_DIR="+n.dir, "SENDS_PER_SECOND=10000")
	n.front.forwardTo(n.Addr)
	if !c.partitioned {
		n.back.forwardTo(n.Addr)
	}
}

// partition cuts the link between the nodes in both directions, until heal is called.
func (c *cluster) partition() {
	c.partitioned = true
	for _, n := range c.nodes {
		n.back.forwardTo("")
	}
}

func (c *cluster) heal() {
	c.partitioned = false
	for _, n := range c.nodes {
		n.back.forwardTo(n.Addr)
	}
}

// url returns the URL of a node's page.
func (c *cluster) url(name string) string { return c.nodes[name].front.url() + "/" }
