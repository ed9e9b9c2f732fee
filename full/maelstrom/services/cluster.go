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

	"dongne/full/internal/subprocess"
	"dongne/full/internal/wait"
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/services/relay"
)

const (
	startTimeout = time.Minute      // how long a started node has to begin listening
	stopTimeout  = 30 * time.Second // how long a node has to exit after SIGTERM, before it is killed
	// restartDelay is the wait before restarting a node that exited before it listened. It imitates
	// a process supervisor.
	restartDelay = 300 * time.Millisecond
)

// A cluster is the service's processes in a run, and the servers of a shared store if there is one.
// Every connection to a node, from another node or from a client, passes through a relay. The
// relays' addresses never change.
type cluster struct {
	names        []string
	nodes        map[string]*node
	links        map[[2]string]*relay.Relay // by the names of the source and the destination
	clientRelays map[string]*relay.Relay    // the relays that clients connect to, by node
	storage      *storage                   // nil if each node has its own files
	dir          string
	stats        relay.Stats
	addFinding   func(history.Finding)

	mu                     sync.Mutex
	starts, killed, paused int // guarded by mu
	clockChanges           int // guarded by mu
}

// newCluster creates the relays, directories and log files, and starts the shared store. It does
// not start the service. The caller must close the cluster even if newCluster fails.
func newCluster(ctx context.Context, o *Options, addFinding func(history.Finding)) (c *cluster, err error) {
	c = &cluster{
		nodes:        map[string]*node{},
		links:        map[[2]string]*relay.Relay{},
		clientRelays: map[string]*relay.Relay{},
		dir:          o.Dir,
		addFinding:   addFinding,
	}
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
	// Mkdir fails if the directory exists. That keeps the nodes from loading another run's data.
	if err := os.Mkdir(filepath.Join(o.Dir, "data"), 0o755); err != nil {
		return c, err
	}
	for _, name := range c.names {
		binary := o.Binary
		if programs != nil {
			binary = filepath.Join(binary, name)
		}
		if err := c.addNode(name, binary, serviceSpecs()[o.Workload].hasPeers); err != nil {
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

// addNode creates a node with its log file and relays, which last across restarts. If hasPeers is
// true, each other node gets a relay to the new node.
func (c *cluster) addNode(name, binary string, hasPeers bool) error {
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
		if from == name || !hasPeers {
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

// env returns the environment variables that every service gets, for the named node. A node does
// not inherit the harness's environment. By default it is a demo, which trusts X-User.
func (c *cluster) env(name string) []string {
	dir := filepath.Join(c.dir, "data", name)
	env := []string{
		"DEMO=true", "HOST=127.0.0.1", "PORT=0", "DATA_DIR=" + dir, "WRONG_CLOCK=" + dir + clockSuffix,
	}
	if c.storage != nil {
		env = append(env, c.storage.env(strings.Join(c.endpoints(name), ","))...)
	}
	return env
}

// clockSuffix is appended to a node's data directory to name the file that contains its clock
// offset.
const clockSuffix = ".clock"

// peers returns the other nodes with the URLs at which the named node reaches them, such as
// "n2=http://127.0.0.1:1234".
func (c *cluster) peers(name string) []string {
	var peers []string
	for _, to := range c.names {
		if to != name {
			peers = append(peers, to+"=http://"+c.links[[2]string{name, to}].Addr())
		}
	}
	return peers
}

// groups returns the targets of the nemesis: the service's nodes, and then the store's servers if
// there are any.
func (c *cluster) groups() [][]string {
	if c.storage == nil {
		return [][]string{c.names}
	}
	return [][]string{c.names, c.storage.names}
}

// allNames returns the names of all nodes and store servers.
func (c *cluster) allNames() []string { return slices.Concat(c.groups()...) }

// hasLink reports whether source ever opens connections to target.
func (c *cluster) hasLink(source, target string) bool {
	return c.links[[2]string{source, target}] != nil
}

// url returns the base URL at which clients reach a node.
func (c *cluster) url(name string) string { return "http://" + c.clientRelays[name].Addr() }

// downNodes returns the nodes that have no process and are not being restarted.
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

// startAll starts the store servers that are down, then the nodes that are down, and returns their
// names. With a shared store it does not wait for the nodes to listen, because a partition might
// prevent them from reaching the store. Canceling ctx does not interrupt startAll, because the
// final checks need running nodes.
func (c *cluster) startAll(ctx context.Context) []string {
	ctx = context.WithoutCancel(ctx)
	if c.storage == nil {
		return c.applyTo(c.downNodes(), new(int), func(name string) bool {
			err := c.start(ctx, name)
			if err != nil {
				c.addFinding(history.Finding{
					Node: name,
					Kind: history.Exited,
					Tail: c.nodes[name].out.lastLines(),
					Text: "a restart failed: " + err.Error(),
				})
			}
			return err == nil
		})
	}
	servers := c.storage.launchDown()
	nodes := c.applyTo(c.downNodes(), new(int), func(name string) bool {
		c.nodes[name].keepRestarting(ctx, c.addFinding, func() { c.increment(&c.starts) })
		return true
	})
	return append(servers, nodes...)
}

// awaitListening waits until every started process listens. It reports a finding for each process
// that is not listening after startTimeout.
func (c *cluster) awaitListening(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	if c.storage != nil {
		c.storage.awaitReady(ctx, c.addFinding)
	}
	for _, name := range c.names {
		n := c.nodes[name]
		for n.isUp() && !n.isListening() {
			if wait.Sleep(ctx, minRetryDelay) != nil {
				break
			}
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

// kill sends SIGKILL to the named nodes or store servers, and returns those that were running.
func (c *cluster) kill(names []string) []string {
	return c.applyTo(names, &c.killed, func(name string) bool {
		if server, ok := c.serverIndex(name); ok {
			return c.storage.kill(server)
		}
		return c.nodes[name].kill()
	})
}

// pause sends SIGSTOP to the named nodes or store servers, and returns those that were running.
func (c *cluster) pause(names []string) []string {
	return c.applyTo(names, &c.paused, c.signal(subprocess.Stop))
}

// resume sends SIGCONT to all nodes and store servers, and returns those that are running.
func (c *cluster) resume() []string {
	return c.applyTo(c.allNames(), new(int), c.signal(subprocess.Continue))
}

// signal returns a function that sends the signal to the named node or store server, and reports
// whether that worked.
func (c *cluster) signal(signal syscall.Signal) func(name string) bool {
	return func(name string) bool {
		if server, ok := c.serverIndex(name); ok {
			return c.storage.signal(server, signal)
		}
		return c.nodes[name].signal(signal)
	}
}

// applyTo calls do for each name. It returns the names for which do returned true, and adds their
// number to counter. Callers that need no count pass new(int).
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

// serverIndex returns the index of a store server. It returns false for one of the service's nodes.
func (c *cluster) serverIndex(name string) (index int, ok bool) {
	if c.storage == nil {
		return 0, false
	}
	index = slices.Index(c.storage.names, name)
	return index, index >= 0
}

// setDelay delays all traffic to and from the affected nodes by d, and removes the delay from all
// other links.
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

// stop shuts down the service's processes with SIGTERM.
func (c *cluster) stop() {
	forEachConcurrently(slices.Collect(maps.Values(c.nodes)), func(n *node) { n.stop(c.addFinding) })
}

// close stops all processes, and then closes the relays and the log files.
func (c *cluster) close() {
	c.stop()
	if c.storage != nil {
		c.storage.close()
	}
	relays := slices.Collect(maps.Values(c.links))
	relays = slices.AppendSeq(relays, maps.Values(c.clientRelays))
	for _, r := range relays {
		if r != nil { // nil if newCluster failed to create it
			r.Close()
		}
	}
	for _, n := range c.nodes {
		if n.out != nil {
			n.out.file.(io.Closer).Close()
		}
	}
}
