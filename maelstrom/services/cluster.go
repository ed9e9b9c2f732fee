package services

import (
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"dongne/internal/subprocess"
	"dongne/internal/wait"
	"dongne/maelstrom/history"
	"dongne/maelstrom/services/relay"
)

const (
	startMax = time.Minute      // until a started node listens
	stopMax  = 30 * time.Second // from SIGTERM to SIGKILL
	// reviveEvery is the wait before a node is started once more that ended before it listened, as a supervisor has it.
	reviveEvery = 300 * time.Millisecond
)

// A cluster is the nodes of a run, real processes, and a relay on every way to one of them: from each other node, and
// from clients. The relays' addresses never change. With a storage the servers of that belong to it.
type cluster struct {
	names   []string
	nodes   map[string]*node
	links   map[[2]string]*relay.Relay // from, to
	doors   map[string]*relay.Relay    // to; what clients use
	storage *storage                   // nil: each node has its own files
	dir     string
	stats   relay.Stats
	finding func(history.Finding)

	mu                     sync.Mutex
	starts, killed, paused int // guarded by mu
	set                    int // clocks; guarded by mu
}

// newCluster makes the relays, the folders and the log files, and starts the storage; no process of the service yet. close
// ends what it made, also after an error.
func newCluster(ctx context.Context, o *Options, finding func(history.Finding)) (c *cluster, err error) {
	c = &cluster{nodes: map[string]*node{}, links: map[[2]string]*relay.Relay{}, doors: map[string]*relay.Relay{}, dir: o.Dir, finding: finding}
	for i := range o.NodeCount {
		c.names = append(c.names, fmt.Sprintf("n%d", i+1))
	}
	programs := subjects()[o.Workload].programs
	if programs != nil {
		c.names = programs
	}
	if err := os.MkdirAll(filepath.Join(o.Dir, "node-logs"), 0o755); err != nil {
		return c, err
	}
	if err := os.Mkdir(filepath.Join(o.Dir, "data"), 0o755); err != nil { // what another run left would be taken for its own
		return c, err
	}
	for _, to := range c.names {
		binary := o.Binary
		if programs != nil {
			binary = filepath.Join(binary, to)
		}
		if err := c.add(to, binary, subjects()[o.Workload].peers); err != nil {
			return c, err
		}
	}
	switch o.Store {
	case etcdStore:
		quota := int64(0)
		if slices.Contains(o.Nemesis, storeFull) {
			quota = quotaBytes
		}
		err = c.startStorage(ctx, quota)
	case tableStore:
		err = c.startTable(ctx)
	case postgresStore:
		err = c.startPostgres(ctx)
	}
	return c, err
}

// add makes what a node has for all its life.
func (c *cluster) add(name, binary string, peers bool) error {
	n := &node{name: name, binary: binary}
	c.nodes[name] = n
	file, err := c.logFile(name)
	if err != nil {
		return err
	}
	n.out = newOutput(file)
	if c.doors[name], err = relay.Listen(n.dial, &c.stats); err != nil {
		return err
	}
	for _, from := range c.names {
		if from == name || !peers {
			continue
		}
		if c.links[[2]string{from, name}], err = relay.Listen(n.dial, &c.stats); err != nil {
			return err
		}
	}
	return nil
}

func (c *cluster) logFile(name string) (*os.File, error) {
	return os.Create(filepath.Join(c.dir, "node-logs", name+".log"))
}

// env is what every service is told; nothing of our own environment gets in.
func (c *cluster) env(name string) []string {
	folder := filepath.Join(c.dir, "data", name)
	env := []string{"HOST=127.0.0.1", "PORT=0", "DATA_DIR=" + folder, "WRONG_CLOCK=" + folder + clockSuffix}
	if c.storage != nil {
		env = append(env, c.storage.env(strings.Join(c.endpoints(name), ","))...)
	}
	return env
}

// clockSuffix names the file next to a node's folder that says by how much its clock is ahead.
const clockSuffix = ".clock"

// peers are the other nodes and where a node finds them, "n2=http://127.0.0.1:1234".
func (c *cluster) peers(name string) []string {
	var peers []string
	for _, to := range c.names {
		if to != name {
			peers = append(peers, to+"=http://"+c.links[[2]string{name, to}].Addr())
		}
	}
	return peers
}

// groups are the nodes that the nemesis hits: those of the service, and those of its storage.
func (c *cluster) groups() [][]string {
	if c.storage == nil {
		return [][]string{c.names}
	}
	return [][]string{c.names, c.storage.names}
}

// all are the nodes of all groups.
func (c *cluster) all() []string { return slices.Concat(c.groups()...) }

// linked says whether one node ever connects to another.
func (c *cluster) linked(from, to string) bool { return c.links[[2]string{from, to}] != nil }

// url is where clients find a node.
func (c *cluster) url(name string) string { return "http://" + c.doors[name].Addr() }

// down are the nodes that have no process, and are not being started.
func (c *cluster) down() []string {
	return slices.DeleteFunc(slices.Clone(c.names), func(name string) bool { return c.nodes[name].up() })
}

// start starts a node that is down, and returns when it listens.
func (c *cluster) start(ctx context.Context, name string) error {
	c.count(&c.starts)
	if err := c.nodes[name].start(ctx, c.finding); err != nil {
		return fmt.Errorf("cannot start %s: %w", name, err)
	}
	return nil
}

// startAll starts all that is down, and returns whom: the storage's servers first. On a storage it does not wait for them:
// what they wait for may be cut off. What has begun to start goes on when ctx ends, as it is needed then.
func (c *cluster) startAll(ctx context.Context) []string {
	ctx = context.WithoutCancel(ctx)
	if c.storage == nil {
		return c.hit(c.down(), new(int), func(name string) bool {
			err := c.start(ctx, name)
			if err != nil {
				c.finding(history.Finding{Node: name, Kind: history.Exited, Tail: c.nodes[name].out.last(),
					Text: "a restart failed: " + err.Error()})
			}
			return err == nil
		})
	}
	started := c.storage.launch()
	return append(started, c.hit(c.down(), new(int), func(name string) bool {
		c.nodes[name].revive(ctx, c.finding, func() { c.count(&c.starts) })
		return true
	})...)
}

// await waits until every started process listens, and reports a finding for each that times out.
func (c *cluster) await(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, startMax)
	defer cancel()
	if c.storage != nil {
		c.storage.await(ctx, c.finding)
	}
	for _, name := range c.names {
		n := c.nodes[name]
		for n.up() && !n.listens() && wait.Sleep(ctx, againMin) == nil {
		}
		if n.up() && !n.listens() {
			c.finding(history.Finding{Node: name, Kind: history.Exited, Tail: n.out.last(),
				Text: fmt.Sprintf("%s was still not listening %v after the last fault ended",
					name, startMax)})
		}
	}
}

func (c *cluster) count(what *int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	*what++
}

// kill is kill -9. It returns whom it hit.
func (c *cluster) kill(names []string) []string {
	return c.hit(names, &c.killed, func(name string) bool {
		if server, of := c.server(name); of {
			return c.storage.kill(server)
		}
		return c.nodes[name].kill()
	})
}

// pause stops processes in the middle of whatever they do; resume lets them go on. Both return whom they hit.
func (c *cluster) pause(names []string) []string {
	return c.hit(names, &c.paused, c.signal(subprocess.Stop))
}

func (c *cluster) resume() []string { return c.hit(c.all(), new(int), c.signal(subprocess.Continue)) }

func (c *cluster) signal(signal syscall.Signal) func(name string) bool {
	return func(name string) bool {
		if server, of := c.server(name); of {
			return c.storage.signal(server, signal)
		}
		return c.nodes[name].signal(signal)
	}
}

// hit does something to some nodes, and counts and returns those that it hit.
func (c *cluster) hit(names []string, counter *int, do func(name string) bool) []string {
	hit := []string{}
	for _, name := range names {
		if do(name) {
			c.count(counter)
			hit = append(hit, name)
		}
	}
	return hit
}

// server is the number of a server of the storage; false for another node.
func (c *cluster) server(name string) (number int, of bool) {
	if c.storage == nil {
		return 0, false
	}
	number = slices.Index(c.storage.names, name)
	return number, number >= 0
}

// delay holds every byte to and from some nodes; nobody's for no time.
func (c *cluster) delay(d time.Duration, hit func(node string) bool) {
	during := func(yes bool) time.Duration {
		if yes {
			return d
		}
		return 0
	}
	for link, r := range c.links {
		r.Delay(during(hit(link[0]) || hit(link[1])))
	}
	for to, r := range c.doors {
		r.Delay(during(hit(to)))
	}
}

// stop ends the service's processes as an operator does.
func (c *cluster) stop() {
	together(slices.Collect(maps.Values(c.nodes)), func(n *node) { n.stop(c.finding) })
}

// close ends the processes, and then the relays and logs.
func (c *cluster) close() {
	c.stop()
	if c.storage != nil {
		c.storage.close()
	}
	for _, r := range slices.AppendSeq(slices.Collect(maps.Values(c.links)), maps.Values(c.doors)) {
		if r != nil { // it could not be made
			r.Close()
		}
	}
	for _, n := range c.nodes {
		if n.out != nil {
			n.out.file.(io.Closer).Close()
		}
	}
}
