package services

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"dongne/full/internal/subprocess"
	"dongne/full/internal/testserver/etcd"
	"dongne/full/internal/testserver/postgres"
	"dongne/full/internal/wait"
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/services/relay"
	"dongne/full/maelstrom/sim"
)

// A storage is the store that the nodes of a run share: the etcd servers e1 to e3, the DynamoDB
// server d1, or the PostgreSQL server p1. There is a separate relay from each node to each server,
// and from each etcd server to each other one.
type storage struct {
	names   []string
	servers storeServers
	// env returns the environment variables that connect a node to the store. Its argument lists
	// the servers' addresses, separated by commas.
	env           func(addrs string) []string
	etcd          *etcd.Cluster    // nil for another store
	postgres      *postgres.Server // nil for another store
	down          []bool           // by server; whether it was killed or shut down
	fillCount     int              // how often the store was filled to its quota
	shutdownCount int              // how often the store was shut down cleanly
	log           io.Closer

	mu            sync.Mutex
	peerEndpoints []*peerEndpoint        // guarded by mu during startEtcd; by server
	listenAddrs   []map[etcd.Link]string // guarded by mu; by server
}

// storeServers controls the individual servers of a store. The parameter node is a server's index.
type storeServers interface {
	Kill(node int) error
	Pause(node int) error
	Resume(node int) error
	Launch(node int) error
	Await(ctx context.Context, node int) error
	Restart(ctx context.Context, node int) error
	Close() error
}

// A peerEndpoint is the single address at which the other etcd servers reach one server. The first
// request on a connection identifies its sender, and the router passes the connection to the relay
// for that pair of servers.
type peerEndpoint struct {
	router    *relay.Router
	anonymous *relay.Relay // for connections that do not identify their sender, such as health probes
}

// startEtcd creates the relays, and then starts the etcd servers behind them. A quota of 0 selects
// etcd's default.
func (c *cluster) startEtcd(ctx context.Context, quota int64) error {
	s := &storage{
		down:        make([]bool, etcdServerCount),
		listenAddrs: make([]map[etcd.Link]string, etcdServerCount),
	}
	c.storage = s // closed with the cluster, also after an error
	s.env = func(addrs string) []string { return []string{"STORE=etcd://" + addrs} }
	for i := range etcdServerCount {
		s.names = append(s.names, fmt.Sprintf("e%d", i+1))
		s.listenAddrs[i] = map[etcd.Link]string{}
	}
	for i := range s.names {
		if err := c.relayEtcdServer(i); err != nil {
			return err
		}
	}
	log, err := c.createLogFile("etcd")
	if err != nil {
		return err
	}
	s.log = log
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	s.etcd, err = etcd.Start(ctx, etcd.Config{
		Dir:        filepath.Join(c.dir, "data"),
		Nodes:      etcdServerCount,
		Output:     newOutput(log),
		Advertise:  s.advertise,
		QuotaBytes: quota,
	})
	if err == nil {
		s.servers = s.etcd
	}
	return err
}

// relayEtcdServer creates the relays to one etcd server: one from each node, and one from each
// other server. The other servers all connect to one router, which selects the relay.
func (c *cluster) relayEtcdServer(server int) (err error) {
	s := c.storage
	for _, from := range c.names {
		link := [2]string{from, s.names[server]}
		c.links[link], err = relay.Listen(s.dial(server, etcd.Client), &c.stats)
		if err != nil {
			return err
		}
	}
	dial := s.dial(server, etcd.Peer)
	relayFrom := map[string]*relay.Relay{}
	for i, name := range s.names {
		if i != server {
			relayFrom[name] = relay.New(dial, &c.stats)
			c.links[[2]string{name, s.names[server]}] = relayFrom[name]
		}
	}
	p := &peerEndpoint{anonymous: relay.New(dial, &c.stats)}
	p.router, err = relay.NewRouter(func(head []byte) *relay.Relay {
		return cmp.Or(relayFrom[s.identifySender(head)], p.anonymous)
	})
	if err == nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.peerEndpoints = append(s.peerEndpoints, p)
	}
	return err
}

// relayOnlyServer gives each node a relay to the only server of a storage, which listens on addr.
func (c *cluster) relayOnlyServer(addr string) error {
	dial := func(ctx context.Context) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", addr)
	}
	for _, from := range c.names {
		r, err := relay.Listen(dial, &c.stats)
		if err != nil {
			return err
		}
		c.links[[2]string{from, c.storage.names[0]}] = r
	}
	return nil
}

// dial returns a function that connects to a server's client or peer port.
func (s *storage) dial(server int, link etcd.Link) func(context.Context) (net.Conn, error) {
	return func(ctx context.Context) (net.Conn, error) {
		s.mu.Lock()
		addr := s.listenAddrs[server][link]
		s.mu.Unlock()
		if addr == "" {
			return nil, errDown
		}
		return new(net.Dialer).DialContext(ctx, "tcp", addr)
	}
}

// advertise records the address on which an etcd server listens, and returns the address that the
// server must advertise. To the other servers, it advertises the address of its router. To clients,
// it advertises its real address. Only the harness uses that address, because the nodes are
// configured with the addresses of their relays.
func (s *storage) advertise(server int, link etcd.Link, listen string) (string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.listenAddrs[server][link] = listen
	if link == etcd.Peer {
		return s.peerEndpoints[server].router.Addr(), nil
	}
	return listen, nil
}

// identifySender returns the name of the etcd server that sent the HTTP request in head, or "" if
// the request does not identify its sender. An etcd server puts its advertised peer address in the
// header X-PeerURLs of each Raft message. Health probes lack this header. See etcd's package
// rafthttp.
func (s *storage) identifySender(head []byte) string {
	request, err := http.ReadRequest(bufio.NewReader(bytes.NewReader(head)))
	if err != nil {
		return ""
	}
	peerURL, err := url.Parse(request.Header.Get("X-PeerURLs"))
	if err != nil {
		return ""
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	i := slices.IndexFunc(s.peerEndpoints, func(p *peerEndpoint) bool {
		return p.router.Addr() == peerURL.Host
	})
	if i < 0 {
		return ""
	}
	return s.names[i]
}

// endpoints returns the addresses of the relays through which a node reaches the store's servers.
func (c *cluster) endpoints(node string) []string {
	var all []string
	for _, name := range c.storage.names {
		all = append(all, c.links[[2]string{node, name}].Addr())
	}
	return all
}

// kill kills a server, and reports whether it was running.
func (s *storage) kill(server int) bool {
	if s.down[server] || s.servers.Kill(server) != nil {
		return false
	}
	s.down[server] = true
	return true
}

func (s *storage) signal(server int, signal syscall.Signal) bool {
	if signal == subprocess.Stop {
		return s.servers.Pause(server) == nil
	}
	return s.servers.Resume(server) == nil
}

const quotaBytes = 24 << 20 // etcd's quota in a run with the fault store-full

// fillTimeout limits the time to fill the store, because filling can block during a partition or
// while servers are down. The limit for freeing the space is three times as long.
const fillTimeout = 20 * time.Second

// fill uses up the store's quota. It returns the names of the servers, or none if it failed.
func (s *storage) fill(ctx context.Context) []string {
	ctx, cancel := context.WithTimeout(ctx, fillTimeout)
	defer cancel()
	if s.etcd.Fill(ctx) != nil {
		return []string{}
	}
	s.fillCount++
	return s.names
}

// free releases the space that fill used, and reports a finding if that fails.
func (s *storage) free(ctx context.Context, addFinding func(history.Finding)) []string {
	ctx, cancel := context.WithTimeout(ctx, 3*fillTimeout)
	defer cancel()
	s.launchDown()
	err := s.etcd.Drain(ctx)
	for err != nil && wait.Sleep(ctx, minRetryDelay) == nil {
		err = s.etcd.Drain(ctx)
	}
	if err != nil {
		addFinding(history.Finding{Node: s.names[0], Kind: history.NotAnswering,
			Text: "the harness could not free the space that it had filled in etcd: " + err.Error()})
		return []string{}
	}
	return s.names
}

// launchDown starts the servers that are down, and returns their names without waiting for them.
func (s *storage) launchDown() []string {
	launched := []string{}
	for i, name := range s.names {
		if s.down[i] && s.servers.Launch(i) == nil {
			s.down[i] = false
			launched = append(launched, name)
		}
	}
	return launched
}

// awaitReady waits until all servers respond. It reports a finding for each server that has not
// responded when ctx is done.
func (s *storage) awaitReady(ctx context.Context, addFinding func(history.Finding)) {
	for i, name := range s.names {
		err := s.servers.Await(ctx, i)
		// A restart can fail because another process briefly uses the server's port.
		for err != nil && ctx.Err() == nil {
			if s.servers.Restart(ctx, i) == nil {
				break
			}
		}
		if err != nil && ctx.Err() != nil {
			addFinding(history.Finding{Node: name, Kind: history.NotAnswering,
				Text: fmt.Sprintf("store server %s did not respond after the last fault ended: %v",
					name, err)})
		}
	}
}

func (s *storage) close() {
	for _, p := range s.peerEndpoints {
		p.router.Close()
	}
	if s.servers != nil {
		s.servers.Close() // fails only if a process cannot be killed
	}
	if s.log != nil {
		s.log.Close()
	}
}

// partition blocks traffic. For each receiver, cut lists the senders whose traffic must not reach
// it. Usually that sets the relay from the sender to the receiver to the given mode. But some
// senders, such as a store server, never connect to the receiver and only respond to its requests.
// In that case the relay in the opposite direction drops the responses.
func (c *cluster) partition(cut sim.Cut, mode relay.Mode) {
	isBlocked := func(to, from string) bool { return slices.Contains(cut[to], from) }
	for link, r := range c.links {
		from, to := link[0], link[1]
		switch {
		case isBlocked(to, from):
			r.SetMode(mode)
		case isBlocked(from, to) && !c.hasLink(to, from):
			r.SetMode(relay.Mute)
		}
	}
	if c.storage == nil {
		return
	}
	for i, p := range c.storage.peerEndpoints {
		if len(cut[c.storage.names[i]]) > 0 {
			p.anonymous.SetMode(relay.Cut) // an anonymous connection may come from a blocked server
		}
	}
}

// healPartition opens all links again.
func (c *cluster) healPartition() {
	for _, r := range c.links {
		r.SetMode(relay.Open)
	}
	if c.storage != nil {
		for _, p := range c.storage.peerEndpoints {
			p.anonymous.SetMode(relay.Open)
		}
	}
}
