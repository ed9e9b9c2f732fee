package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"sync"
	"time"

	"dongne/full/chat/room"
	"dongne/full/internal/disk"
	"dongne/full/internal/gossip"
	"dongne/full/internal/metrics"
	"dongne/full/internal/peer"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/filelog"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/sharedlog/store"
)

const (
	// maxSlotBytes is several times the maximum size of a message between nodes. The entries of one
	// message therefore always fit into one slot.
	maxSlotBytes = 4 << 20

	// confirmTimeout is how long writes wait after startup for a confirmation from the peers.
	//
	// An origin is the gossip log that a node appends its own entries to. A restarted node may
	// continue its previous origin only if the peers confirm that they have no newer entries of
	// that origin. Without the confirmation, the node starts a new origin. Every stream position
	// lists all origins, so each new origin makes all positions permanently longer.
	confirmTimeout = time.Second
)

// A gossipLog is an eventLog in a local file. Each command in the file is a gossip.Entry whose data
// is an event. An entry from another node is synced to disk before it is streamed or acknowledged.
type gossipLog struct {
	progress
	node *Node
	file *filelog.Log
	live *live.Log[*request, result]

	confirming     context.Context // done when the peers have confirmed, or after confirmTimeout
	stopConfirming context.CancelFunc

	// mu guards the fields below. To hold both locks, acquire mu before Node.mu.
	mu      sync.Mutex
	gossip  *gossip.Node // nil until start is called
	initial initialSync
}

// An initialSync tracks how a node that started empty fetches the other nodes' entries. The node is
// not ready until it has those entries, because it would otherwise report that existing users have
// no rooms.
type initialSync struct {
	done bool
	// targets holds the first version vector that each peer reported. The node is ready once it has
	// the entries in these vectors. It does not wait for later entries, because in a busy cluster
	// some are always in transit.
	targets map[string]gossip.Vector
}

// openGossipLog opens the log in Config.Dir and applies its entries to the node.
func openGossipLog(ctx context.Context, n *Node) (eventLog, error) {
	if err := checkTags(n.cluster); err != nil {
		return nil, err
	}
	unlock, err := lockDataDir(n.config.Dir, disk.TryLockShared)
	if err != nil {
		return nil, err
	}
	// After this function returns, the open log's own lock keeps Erase from running.
	defer unlock()
	if err := finishErase(n.config.Dir); err != nil {
		return nil, err
	}
	logDir := filepath.Join(n.config.Dir, logName)
	file, report, err := filelog.Open(logDir, filelog.Options{Lazy: true})
	if err != nil {
		return nil, fmt.Errorf("chat: open log: %w", err)
	}
	n.config.Logger.Info("log opened", "found", report.String())
	g := &gossipLog{node: n, file: file, progress: progress{ids: room.NewClock(n.config.Name)}}
	n.progress = append(n.progress, &g.progress)
	if err := n.openCheckpoint(ctx, gossipLayout, []live.Engine{file}); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	g.live, err = live.Open(ctx, file, g, live.Options{
		Now:           n.config.Now,
		BatchBytesMax: maxSlotBytes,
		Resume:        n.checkpoint.Position(g.number),
		Logger:        n.config.Logger,
	})
	if err != nil {
		return nil, errors.Join(fmt.Errorf("chat: read log: %w", err), n.checkpoint.Close(), file.Close())
	}
	return g, nil
}

// checkTags returns an error if two node names have the same room.NodeTag. The tag is the part of
// an event ID that identifies the node, so the two nodes could generate the same ID.
func checkTags(c *peer.Cluster) error {
	names := map[uint16]string{}
	for _, name := range append(c.Names(), c.Self) {
		tag := room.NodeTag(name)
		if other, ok := names[tag]; ok {
			return fmt.Errorf("NODE_ID or PEERS: nodes %q and %q would generate the same IDs; "+
				"rename one of them", other, name)
		}
		names[tag] = name
	}
	return nil
}

func (g *gossipLog) start(ctx context.Context) {
	n := g.node
	g.confirming, g.stopConfirming = context.WithTimeout(ctx, confirmTimeout)
	g.mu.Lock()
	g.initial = initialSync{done: len(n.journal.have) > 0, targets: map[string]gossip.Vector{}}
	g.gossip = n.peers.NewGossip(n.journal.have.Clone(), g, n.config.Rand)
	if !g.gossip.AwaitingConfirmation() {
		g.stopConfirming()
	}
	g.mu.Unlock()
	n.loops.Go(func() { n.peers.RunGossip(ctx, &g.mu, g.gossip) })
}

func (g *gossipLog) write(ctx context.Context, req *request) (room.Result, error) {
	select {
	case <-g.confirming.Done():
	case <-ctx.Done():
		return room.Result{}, notApplied(ctx.Err())
	}
	res, err := g.live.Propose(ctx, req)
	if err != nil {
		return room.Result{}, err
	}
	return res.Result, res.err
}

func (g *gossipLog) refresh(context.Context, *room.Event) error { return nil }

func (g *gossipLog) shardCount() int { return 0 }

func (g *gossipLog) mayLag(o gossip.Origin) bool {
	_, isPeer := g.node.config.Peers[o.Node]
	return isPeer
}

func (g *gossipLog) hint() []byte { return nil }

func (g *gossipLog) seenVector() string { return g.node.journal.have.String() }

func (g *gossipLog) writeMetrics(w io.Writer) {
	g.mu.Lock()
	defer g.mu.Unlock()
	metrics.Counter(w, "chat_gossip_rollbacks_total",
		"Times that a peer had entries from this node that were missing from this node's disk.").
		Sample(g.gossip.Stats().Rollbacks)
}

func (g *gossipLog) stats() store.Logs { return store.Logs{"log": g.live.Stats()} }

// ready returns an error until the initial sync is done. It ignores unreachable peers, which may
// stay down indefinitely.
func (g *gossipLog) ready() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.initial.done {
		return nil
	}
	targets := g.initial.targets
	have := g.gossip.Have()
	for _, name := range g.node.cluster.Names() {
		if g.node.peers.Down(name) {
			continue
		}
		vector, ok := g.gossip.PeerVector(name)
		if !ok { // the peer has not responded since it or this node started
			delete(targets, name)
			return fmt.Errorf("this node started empty and is waiting for a response from %s", name)
		}
		if targets[name] == nil {
			targets[name] = vector
		}
		if !have.Covers(targets[name]) {
			return fmt.Errorf("this node started empty and is still copying the log from %s", name)
		}
	}
	g.initial.done = true
	return nil
}

// close releases the file's lock last, so that Erase cannot run while the history is open.
func (g *gossipLog) close() error {
	return errors.Join(g.live.Close(), g.node.checkpoint.Close(), g.file.Close())
}

// Prepare converts local writes and messages from other nodes into the commands of the next slot.
func (g *gossipLog) Prepare(_ sharedlog.Position, requests []*request) []sharedlog.Prepared[result] {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.node.mu.RLock()
	defer g.node.mu.RUnlock()
	outcomes := make([]sharedlog.Prepared[result], len(requests))
	batch := newBatchState(g.node.config.Now(), g.ids)
	g.prepared = g.prepared[:0]
	for i, req := range requests {
		if req.message != nil {
			outcomes[i] = g.prepareMessage(req, batch)
		} else {
			outcomes[i] = g.prepareWrite(req, batch)
		}
	}
	return outcomes
}

// prepareMessage returns one command for each new entry in a message from another node.
func (g *gossipLog) prepareMessage(req *request, batch *batchState) sharedlog.Prepared[result] {
	var commands [][]byte
	entries := g.gossip.Receive(g.node.peers.Elapsed(), req.from, *req.message)
	for _, entry := range entries {
		commands = append(commands, entry.AppendBinary(nil))
		g.prepared = append(g.prepared, nil)
	}
	if !g.gossip.AwaitingConfirmation() {
		g.stopConfirming()
	}
	for _, m := range req.memberships {
		batch.changed[m] = struct{}{}
	}
	return sharedlog.Prepared[result]{Commands: commands, Done: len(commands) == 0}
}

// prepareWrite validates a local write and, if it is accepted, returns the command for its event.
func (g *gossipLog) prepareWrite(req *request, batch *batchState) sharedlog.Prepared[result] {
	e, outcome := g.node.acceptGuarded(req, batch)
	if e == nil {
		return outcome
	}
	entry := g.gossip.Append(g.node.peers.Elapsed(), e.Encode())
	outcome.Commands = [][]byte{entry.AppendBinary(nil)}
	g.prepared = append(g.prepared, e)
	return outcome
}

// Abandon discards the prepared commands after a failed write, for example on a full disk.
func (g *gossipLog) Abandon() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.gossip.Discard()
	g.prepared = g.prepared[:0]
}

// Apply applies a slot that is on disk, and makes its entries available to the other nodes.
func (g *gossipLog) Apply(b *sharedlog.Batch) []result {
	results := g.node.applyGossipBatch(&g.progress, b)
	if b.Unreadable != nil {
		return nil
	}
	if g.gossip != nil { // it is nil while the log is read at startup
		g.mu.Lock()
		g.gossip.Persisted(g.node.peers.Elapsed(), len(b.Commands))
		g.mu.Unlock()
		g.node.peers.Kick()
	}
	return results
}

// applyGossipBatch decodes the commands of a slot as gossip entries, and applies them with
// applyBatch. If an entry cannot be decoded, it sets b.Unreadable.
func (n *Node) applyGossipBatch(p *progress, b *sharedlog.Batch) []result {
	entries := make([]gossip.Entry, len(b.Commands))
	for i, c := range b.Commands {
		entries[i], b.Unreadable = gossip.ParseEntry(c.Data)
		if b.Unreadable != nil {
			return nil
		}
	}
	// applyBatch calls this function once for each command, in order.
	return n.applyBatch(p, b, func([]byte) (entryID, []byte) {
		entry := entries[0]
		entries = entries[1:]
		return entryID{entry.Origin, entry.Seq}, entry.Data
	})
}

// receive handles a gossip message. It returns once the message's new entries are synced to disk.
func (g *gossipLog) receive(ctx context.Context, from string, kind byte, body []byte) error {
	if kind != kindGossip {
		return fmt.Errorf("%w: unexpected kind %q for a node with STORE=file; "+
			"all nodes must use the same STORE", peer.ErrMessage, kind)
	}
	req := &request{from: from}
	message, err := peer.ParseGossip(body, req.addEvent)
	if err != nil {
		return err
	}
	req.message = message
	_, err = g.live.Propose(ctx, req)
	g.node.peers.Kick()
	return err
}

// addEvent decodes an event from another node, and fails if the event is malformed. If the event
// changes a membership, addEvent appends that membership to req.memberships.
//
// An event ID contains a time, and addEvent deliberately accepts a time in the future. A node
// writes such IDs while its clock is ahead. Package peer rejects that node's messages until its
// clock is corrected. After the correction, its events must still be replicated, although their IDs
// are in the future. The other nodes then generate even higher IDs.
func (req *request) addEvent(data []byte) error {
	e, err := room.DecodeEvent(data)
	if m, ok := changedMembership(&e); ok {
		req.memberships = append(req.memberships, m)
	}
	return err
}

// Entries implements [gossip.Storage]. It returns no entries once the history is damaged.
func (g *gossipLog) Entries(o gossip.Origin, after uint64, maxBytes int) []gossip.Entry {
	var commands [][]byte
	err := g.node.view(func() error {
		commands = g.node.journal.originCommands(o, after, maxBytes)
		return nil
	})
	if err != nil {
		return nil // the checkpoint has already passed the failure to its OnFailure callback
	}
	var entries []gossip.Entry
	for _, command := range commands {
		entry, err := gossip.ParseEntry(command)
		if err != nil {
			g.node.config.Logger.Error("cannot decode a log entry for a peer", "err", err)
			break
		}
		entries = append(entries, entry)
	}
	return entries
}
