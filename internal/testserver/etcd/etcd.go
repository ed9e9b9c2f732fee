// Package etcd runs real etcd servers on the loopback interface, for tests and for the harness.
// [Start] starts one server or a cluster of three. Each server can be killed, restarted, paused and
// resumed. The servers sync their data to disk as in production, but use shorter timeouts.
package etcd

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"dongne/internal/subprocess"
	"dongne/internal/testserver/daemon"
)

const (
	heartbeatMillis = 100                    // between the leader's heartbeats
	electionMillis  = 1000                   // without a heartbeat, after which an election begins
	maxStarts       = 5                      // attempts to find free ports
	statusTimeout   = 500 * time.Millisecond // of one question to one server
)

// Find returns the path of the etcd program, or an error that says how to get it.
func Find() (string, error) {
	path, err := exec.LookPath("etcd")
	if err != nil {
		return "", errors.New("etcd is not in PATH; install it (on Debian: apt-get install etcd-server)")
	}
	return path, nil
}

// Link is a way into a server.
type Link string

const (
	Client Link = "client" // from programs that store something
	Peer   Link = "peer"   // from the other servers
)

// Config says what Start starts.
type Config struct {
	Dir    string    // of the data: one directory in it per server
	Nodes  int       // 1 or 3; 0 is 1
	Output io.Writer // of the servers' own logs, in whole writes one at a time; nil discards them
	// Program is the path of etcd; empty: Find.
	Program string
	// QuotaBytes bounds the database, beyond which etcd refuses writes; 0: etcd's default of 2 GB.
	QuotaBytes int64
	// TLS secures the client links; nil: they are not. Peers go on without.
	TLS *TLS
	// Advertise, if set, is called once per server and link before the servers start. It returns the address
	// ("host:port") at which others reach what listens on listen, a relay in front of it for instance.
	Advertise func(node int, link Link, listen string) (string, error)
}

// TLS is what the servers show their clients, and want of them.
type TLS struct {
	Cert, Key string      // files in PEM
	ClientCA  string      // file of who signs the clients' certificates; empty: they need none
	Client    *tls.Config // with which this package asks how the servers are
}

// Cluster is a running cluster. Its nodes count from 0. Its methods may be called by any number of goroutines.
type Cluster struct {
	nodes []*node
}

// Start starts the servers and returns when there is a leader and every server answers. ctx bounds the start alone.
func Start(ctx context.Context, config Config) (*Cluster, error) {
	config.Nodes = cmp.Or(config.Nodes, 1)
	if config.Nodes != 1 && config.Nodes != 3 {
		return nil, fmt.Errorf("etcd: the cluster size is %d, want 1 or 3", config.Nodes)
	}
	if config.Program == "" {
		path, err := Find()
		if err != nil {
			return nil, err
		}
		config.Program = path
	}
	output := &lockedWriter{w: cmp.Or(config.Output, io.Discard)}
	var failures []error
	for attempt := range maxStarts {
		c, err := startOnFreePorts(ctx, config, attempt, output)
		if err == nil {
			return c, nil
		}
		failures = append(failures, err)
		if !errors.Is(err, daemon.ErrPortTaken) || config.Advertise != nil { // relays that were made are not made again
			break
		}
	}
	return nil, fmt.Errorf("etcd: start: %w", errors.Join(failures...))
}

func startOnFreePorts(ctx context.Context, config Config, attempt int, output io.Writer) (*Cluster, error) {
	c := &Cluster{}
	addrs, err := subprocess.FreeAddrs(2 * config.Nodes) // etcd must be told those of all peers before any of them runs
	if err != nil {
		return nil, err
	}
	for i := range config.Nodes {
		n, err := newNode(config, i, addrs[2*i:], output)
		if err != nil {
			return nil, err
		}
		n.dir = filepath.Join(config.Dir, fmt.Sprintf("etcd%d.%d", i, attempt))
		c.nodes = append(c.nodes, n)
	}
	var members []string
	for _, n := range c.nodes {
		members = append(members, n.name+"=http://"+n.advertised[Peer])
	}
	for _, n := range c.nodes {
		n.Args = n.arguments(strings.Join(members, ","), config)
		if err := n.Launch(); err != nil {
			c.Close()
			return nil, err
		}
	}
	if err := c.await(ctx, c.nodes); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// newNode makes a server that listens on the first two addresses, and does not run yet.
func newNode(config Config, i int, addrs []string, output io.Writer) (*node, error) {
	n := &node{
		name:       "n" + strconv.Itoa(i),
		Process:    daemon.Process{Path: config.Program, Output: output},
		scheme:     "http",
		listen:     map[Link]string{},
		advertised: map[Link]string{},
	}
	transport := &http.Transport{DisableKeepAlives: true}
	if config.TLS != nil {
		n.scheme, transport.TLSClientConfig = "https", config.TLS.Client
	}
	n.client = &http.Client{Transport: transport}
	for k, link := range []Link{Client, Peer} {
		n.listen[link], n.advertised[link] = addrs[k], addrs[k]
		if config.Advertise == nil {
			continue
		}
		var err error
		if n.advertised[link], err = config.Advertise(i, link, addrs[k]); err != nil {
			return nil, err
		}
	}
	return n, nil
}

// Endpoints returns the addresses ("host:port") at which clients reach the servers, in the order of the nodes.
func (c *Cluster) Endpoints() []string {
	var all []string
	for _, n := range c.nodes {
		all = append(all, n.advertised[Client])
	}
	return all
}

// Kill ends a server by SIGKILL, and returns when it is gone. Killing one that does not run is no error.
func (c *Cluster) Kill(node int) error { return c.nodes[node].Kill() }

// Restart starts a server that was killed, on the same data and ports, and returns when it answers and knows a leader:
// so not before a majority of the servers run. One that runs is killed first.
func (c *Cluster) Restart(ctx context.Context, node int) error {
	for {
		if err := c.Launch(node); err != nil {
			return err
		}
		err := c.Await(ctx, node)
		// Retry if the port is taken: an outgoing connection may hold it for a while.
		if !errors.Is(err, daemon.ErrPortTaken) || ctx.Err() != nil {
			return err
		}
	}
}

// Launch is Restart without waiting, so that several servers can be started before the first can answer.
func (c *Cluster) Launch(node int) error { return c.nodes[node].Launch() }

// Await returns when a server answers and knows a leader.
func (c *Cluster) Await(ctx context.Context, node int) error {
	return c.await(ctx, c.nodes[node:node+1])
}

// Pause stops a server by SIGSTOP, and returns when it has stopped: its connections stay open and nothing answers.
func (c *Cluster) Pause(node int) error { return c.nodes[node].Pause() }

// Resume lets a paused server go on.
func (c *Cluster) Resume(node int) error { return c.nodes[node].Resume() }

// Leader returns the node that leads, as soon as there is one: of several that think so, the one of the highest term.
func (c *Cluster) Leader(ctx context.Context) (int, error) {
	leader := -1
	err := daemon.Poll(ctx, func() (bool, error) {
		var term uint64
		for i, s := range c.statuses(ctx, c.nodes) {
			if s.isLeader() && s.Term > term {
				leader, term = i, s.Term
			}
		}
		return leader >= 0, nil
	})
	if err != nil {
		return 0, fmt.Errorf("etcd: the cluster has no leader: %w", err)
	}
	return leader, nil
}

// Close kills all servers and returns when they are gone.
func (c *Cluster) Close() error {
	var errs []error
	for _, n := range c.nodes {
		errs = append(errs, n.Kill())
	}
	return errors.Join(errs...)
}

// await returns when all of some servers answer and know a leader, or when one of them ends.
func (c *Cluster) await(ctx context.Context, nodes []*node) error {
	err := daemon.Poll(ctx, func() (bool, error) {
		for _, n := range nodes {
			if err := n.Err(); err != nil {
				return false, err
			}
		}
		return !slices.ContainsFunc(c.statuses(ctx, nodes), func(s status) bool { return s.Leader == 0 }), nil
	})
	if err != nil {
		return fmt.Errorf("etcd: %d servers are not ready: %w", len(nodes), err)
	}
	return nil
}

// statuses asks all of some servers at once; the status of one that does not answer is zero.
func (c *Cluster) statuses(ctx context.Context, nodes []*node) []status {
	all := make([]status, len(nodes))
	var wg sync.WaitGroup
	for i, n := range nodes {
		wg.Go(func() { all[i] = n.status(ctx) })
	}
	wg.Wait()
	return all
}

// lockedWriter lets several servers write to one writer.
type lockedWriter struct {
	mu sync.Mutex
	w  io.Writer
}

func (s *lockedWriter) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.w.Write(p)
}
