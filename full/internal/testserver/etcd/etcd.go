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

	"dongne/full/internal/subprocess"
	"dongne/full/internal/testserver/daemon"
)

const (
	heartbeatMillis = 100                    // the interval of the leader's heartbeats
	electionMillis  = 1000                   // an election starts after this long without a heartbeat
	statusTimeout   = 500 * time.Millisecond // for one status request to one server
)

// Find returns the path of the etcd program, or an error that says how to get it.
func Find() (string, error) {
	path, err := exec.LookPath("etcd")
	if err != nil {
		return "", errors.New("etcd is not in PATH; install it (on Debian: apt-get install etcd-server)")
	}
	return path, nil
}

// Link is the kind of a connection to a server.
type Link string

const (
	Client Link = "client" // from clients
	Peer   Link = "peer"   // from the other servers
)

// Config configures a cluster.
type Config struct {
	Dir    string    // the data directory, with a subdirectory for each server
	Nodes  int       // 1 or 3; the default is 1
	Output io.Writer // receives the servers' logs, one write at a time; nil discards them
	// Program is the path of etcd. The default is the result of Find.
	Program string
	// QuotaBytes is the database size above which etcd rejects writes. Zero selects etcd's default
	// of 2 GB.
	QuotaBytes int64
	// TLS, if set, encrypts client connections. Connections between peers are never encrypted.
	TLS *TLS
	// Advertise, if set, is called once per server and link before the servers start. It receives
	// the address that the server listens on, and returns the address (host:port) that clients or
	// peers should use, such as a relay's.
	Advertise func(node int, link Link, listen string) (string, error)
}

// TLS holds the servers' certificate and their requirements for client certificates.
type TLS struct {
	Cert, Key string      // paths of PEM files
	ClientCA  string      // path of the CA that signs client certificates; if empty, clients need none
	Client    *tls.Config // used for this package's status requests
}

// Cluster is a running cluster. Its nodes are numbered from 0. It is safe for concurrent use.
type Cluster struct {
	nodes []*node
}

// Start starts the servers and returns when there is a leader and every server responds. ctx limits
// only the start.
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
	c := &Cluster{}
	// Etcd needs all peer addresses before any server starts.
	addrs, err := subprocess.ReserveAddrs(2 * config.Nodes)
	if err != nil {
		return nil, err
	}
	for i := range config.Nodes {
		n, err := newNode(config, i, addrs[2*i:], output)
		if err != nil {
			return nil, err
		}
		n.dir = filepath.Join(config.Dir, fmt.Sprintf("etcd%d", i))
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

// newNode configures server number i, which listens for clients on addrs[0] and for peers on
// addrs[1]. It does not start the server.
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

// Endpoints returns the addresses ("host:port") at which clients reach the servers, in the order of
// the nodes.
func (c *Cluster) Endpoints() []string {
	var all []string
	for _, n := range c.nodes {
		all = append(all, n.advertised[Client])
	}
	return all
}

// Kill sends SIGKILL to a server and waits for it to exit. It does nothing if the server is not
// running.
func (c *Cluster) Kill(node int) error { return c.nodes[node].Kill() }

// Restart starts a server again with the same data and ports. A server that is still running is
// killed first. Restart returns when the server responds and knows the leader, which requires that
// a majority of the servers is running.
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

// Launch starts a server again with the same data and ports, but does not wait for it. Use Launch
// when too few servers are running for a majority, because Restart would then wait forever.
func (c *Cluster) Launch(node int) error { return c.nodes[node].Launch() }

// Await waits until a server responds and knows the leader.
func (c *Cluster) Await(ctx context.Context, node int) error {
	return c.await(ctx, c.nodes[node:node+1])
}

// Pause sends SIGSTOP to a server and waits until it has stopped. Connections stay open, but
// requests get no response.
func (c *Cluster) Pause(node int) error { return c.nodes[node].Pause() }

// Resume continues a paused server.
func (c *Cluster) Resume(node int) error { return c.nodes[node].Resume() }

// Leader waits until there is a leader and returns its number. If several nodes claim to lead, it
// returns the node with the highest term.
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

// Close kills all servers and waits for them to exit.
func (c *Cluster) Close() error {
	var errs []error
	for _, n := range c.nodes {
		errs = append(errs, n.Kill())
	}
	return errors.Join(errs...)
}

// await waits until all the given servers respond and know the leader. It fails if one of them
// exits.
func (c *Cluster) await(ctx context.Context, nodes []*node) error {
	err := daemon.Poll(ctx, func() (bool, error) {
		for _, n := range nodes {
			if err := n.Err(); err != nil {
				return false, err
			}
		}
		hasNoLeader := func(s status) bool { return s.Leader == 0 }
		return !slices.ContainsFunc(c.statuses(ctx, nodes), hasNoLeader), nil
	})
	if err != nil {
		return fmt.Errorf("etcd: %d servers are not ready: %w", len(nodes), err)
	}
	return nil
}

// statuses queries the given servers concurrently. A server that does not respond has the zero
// status.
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
