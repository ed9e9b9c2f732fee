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
	startTimeout = time.Minute      // until a started node listens
	stopTimeout  = 30 * time.Second // from SIGTERM to SIGKILL
	// restartDelay is the wait before a node is started once more that ended before it listened, as a supervisor has it.
	restartDelay = 300 * time.Millisecond
)

// A cluster is the nodes of a run, real processes, and a relay on every way to one of them: from each other node, and
// from clients. The relays' addresses never change. With a storage the servers of that belong to it.
type cluster struct {
	names        []string
	nodes        map[string]*node
	links        map[[2]string]*relay.Relay // from, to
	clientRelays map[string]*relay.Relay    // to; what clients use
	storage      *storage                   // nil: each node has its own files
	dir          string
	stats        relay.Stats
	addFinding   func(history.Finding)

	mu                     sync.Mutex
	starts, killed, paused int // guarded by mu
	clockChanges           int // clocks; guarded by mu
}

// newCluster makes the relays, the folders and the log files, and starts the storage; no process of the service yet. close
// ends what it made, also after an error.
func newCluster(ctx context.Context, o *Options, addFinding func(history.Finding)) (c *cluster, err error) {
	c = &cluster{nodes: map[string]*node{}, links: map[[2]string]*relay.Relay{}, clientRelays: map[string]*relay.Relay{}, dir: o.Dir, addFinding: addFinding}
	for i := range o.NodeCount {
		c.names = append(c.names, fmt.Sprintf("n%d", i+1))
	}
	programs := serviceSpecs()[o.Workload].programs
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
		if err := c.addNode(to, binary, serviceSpecs()[o.Workload].peers); err != nil {
			return c, err
		}
	}
	switch o.Store {
	case etcdStore:
		quota := int64(0)
		if slices.Contains(o.Nemesis, storeFull) {
			quota = quotaBytes
		}
		err = c.startEtcd(ctx, quota)
	case dynamoStore:
		err = c.startDynamoDB(ctx)
	case postgresStore:
		err = c.startPostgres(ctx)
	}
	return c, err
}

// addNode makes what a node has for all its life.
func (c *cluster) addNode(name, binary string, peers bool) error {
	n := &node{name: name, binary: binary}
	c.nodes[name] = n
	file, err := c.createLogFile(name)
	if err != nil {
		return err
	}
	n.out = newOutput(file)
	if c.clientRelays[name], err = relay.Listen(n.dial, &c.stats); err != nil {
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

func (c *cluster) createLogFile(name string) (*os.File, error) {
	return os.Create(filepath.Join(c.dir, "node-logs", name+".log"))
}

// env is what every service is told; nothing of our own environment gets in.
func (c *cluster) env(name string) []string {
	dir := filepath.Join(c.dir, "data", name)
	env := []string{"HOST=127.0.0.1", "PORT=0", "DATA_DIR=" + dir, "WRONG_CLOCK=" + dir + clockSuffix}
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

// allNames are the nodes of all groups.
func (c *cluster) allNames() []string { return slices.Concat(c.groups()...) }

// hasLink says whether one node ever connects to another.
func (c *cluster) hasLink(from, to string) bool { return c.links[[2]string{from, to}] != nil }

// url is where clients find a node.
func (c *cluster) url(name string) string { return "http://" + c.clientRelays[name].Addr() }

// downNodes are the nodes that have no process, and are not being started.
func (c *cluster) downNodes() []string {
	return slices.DeleteFunc(slices.Clone(c.names), func(name string) bool { return c.nodes[name].isUp() })
}

// start starts a node that is down, and returns when it listens.
func (c *cluster) start(ctx context.Context, name string) error {
	c.increment(&c.starts)
	if err := c.nodes[name].start(ctx, c.addFinding); err != nil {
		return fmt.Errorf("cannot start %s: %w", name, err)
	}
	return nil
}

// startAll starts all that is down, and returns whom: the storage's servers first. On a storage it does not wait for them:
// what they wait for may be cut off. What has begun to start goes on when ctx ends, as it is needed then.
func (c *cluster) startAll(ctx context.Context) []string {
	ctx = context.WithoutCancel(ctx)
	if c.storage == nil {
		return c.applyTo(c.downNodes(), new(int), func(name string) bool {
			err := c.start(ctx, name)
			if err != nil {
				c.addFinding(history.Finding{Node: name, Kind: history.Exited, Tail: c.nodes[name].out.lastLines(),
					Text: "a restart failed: " + err.Error()})
			}
			return err == nil
		})
	}
	started := c.storage.launchDown()
	return append(started, c.applyTo(c.downNodes(), new(int), func(name string) bool {
		c.nodes[name].keepRestarting(ctx, c.addFinding, func() { c.increment(&c.starts) })
		return true
	})...)
}

// awaitListening waits until every started process listens, and reports a finding for each that times out.
func (c *cluster) awaitListening(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	if c.storage != nil {
		c.storage.awaitReady(ctx, c.addFinding)
	}
	for _, name := range c.names {
		n := c.nodes[name]
		for n.isUp() && !n.isListening() && wait.Sleep(ctx, minRetryDelay) == nil {
		}
		if n.isUp() && !n.isListening() {
			c.addFinding(history.Finding{Node: name, Kind: history.Exited, Tail: n.out.lastLines(),
				Text: fmt.Sprintf("%s was still not listening %v after the last fault ended",
					name, startTimeout)})
		}
	}
}

func (c *cluster) increment(counter *int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	*counter++
}

// kill is kill -9. It returns whom it hit.
func (c *cluster) kill(names []string) []string {
	return c.applyTo(names, &c.killed, func(name string) bool {
		if server, ok := c.serverIndex(name); ok {
			return c.storage.kill(server)
		}
		return c.nodes[name].kill()
	})
}

// pause stops processes in the middle of whatever they do; resume lets them go on. Both return whom they hit.
func (c *cluster) pause(names []string) []string {
	return c.applyTo(names, &c.paused, c.signal(subprocess.Stop))
}

func (c *cluster) resume() []string {
	return c.applyTo(c.allNames(), new(int), c.signal(subprocess.Continue))
}

func (c *cluster) signal(signal syscall.Signal) func(name string) bool {
	return func(name string) bool {
		if server, ok := c.serverIndex(name); ok {
			return c.storage.signal(server, signal)
		}
		return c.nodes[name].signal(signal)
	}
}

// applyTo does something to some nodes, and counts and returns those that it hit.
func (c *cluster) applyTo(names []string, counter *int, do func(name string) bool) []string {
	affected := []string{}
	for _, name := range names {
		if do(name) {
			c.increment(counter)
			affected = append(affected, name)
		}
	}
	return affected
}

// serverIndex is the number of a server of the storage; false for another node.
func (c *cluster) serverIndex(name string) (index int, ok bool) {
	if c.storage == nil {
		return 0, false
	}
	index = slices.Index(c.storage.names, name)
	return index, index >= 0
}

// setDelay holds every byte to and from some nodes; nobody's for no time.
func (c *cluster) setDelay(d time.Duration, affected func(node string) bool) {
	delayIf := func(condition bool) time.Duration {
		if condition {
			return d
		}
		return 0
	}
	for link, r := range c.links {
		r.SetDelay(delayIf(affected(link[0]) || affected(link[1])))
	}
	for to, r := range c.clientRelays {
		r.SetDelay(delayIf(affected(to)))
	}
}

// stop ends the service's processes as an operator does.
func (c *cluster) stop() {
	forEachConcurrently(slices.Collect(maps.Values(c.nodes)), func(n *node) { n.stop(c.addFinding) })
}

// close ends the processes, and then the relays and logs.
func (c *cluster) close() {
	c.stop()
	if c.storage != nil {
		c.storage.close()
	}
	for _, r := range slices.AppendSeq(slices.Collect(maps.Values(c.links)), maps.Values(c.clientRelays)) {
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
