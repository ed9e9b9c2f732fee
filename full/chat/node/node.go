// Package node runs one chat process, without its HTTP routes. A [Node] connects the event log, the
// state machine (package room), the users' streams (package stream) and the other nodes.
//
// The log stores events ([room.Event]). A node validates each request against its current state
// and makes the event durable. Only then does it apply the event, send the resulting updates to
// streams, and respond. There are two kinds of log:
//
//   - A gossip log (gossiplog.go) is a local file whose entries are replicated by gossip. Every
//     node accepts writes during a network partition, and the nodes converge afterwards.
//   - A sharded log (shardedlog.go) consists of shared logs that all nodes use. Each room belongs
//     to one shard, so every node sees its events in the same order. A node that cannot reach the
//     store rejects writes, but continues to serve reads.
//
// An entry is an event together with its origin and its sequence number in that origin. With
// gossip, an origin is one incarnation of a node. With shared logs, it is a shard. A stream
// position is a version vector over the origins, so it has the same meaning on every node.
//
// Only rooms, users and streams are in memory. The journal (journal.go) has a copy of every entry.
// The journal and the message index are in history files, which can be rebuilt from the logs. Code
// that uses these files runs inside Node.view or Node.guard (checkpoint.go).
//
// Start reading at [Open]. Then follow [Node.Write] in write.go and [Node.Stream] in streams.go.
package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"

	"dongne/full/chat/room"
	"dongne/full/chat/stream"
	"dongne/full/internal/gossip"
	"dongne/full/internal/history/checkpoint"
	"dongne/full/internal/peer"
	"dongne/full/internal/sharedlog/store"
	"dongne/full/internal/wait"
)

// Config holds the settings and dependencies of a node.
type Config struct {
	Name   string
	Peers  map[string]string // URLs of the other nodes, by name
	Secret []byte            // signs messages between nodes; must be the same on all of them

	Dir    string      // holds the history files, and the gossip log if there is one
	Store  string      // location of the shared logs (see package store); "" or "file" for gossip
	Shards int         // number of shared logs
	Shared *SharedLogs // if set, these logs are used instead of Store and Shards

	Now    func() time.Time
	Rand   *rand.Rand
	Client *http.Client // sends requests to the other nodes
	Logger *slog.Logger

	SendsPerSecond  int            // per-user rate limit for messages, and separately for other writes
	Retention       room.Retention // must be the same on all nodes
	StrangersPerDay int            // how many strangers a user may contact per day; 0 for no limit
	StoreTimeout    time.Duration  // how long a write waits for the shared logs; 0 for 2.5 seconds

	saveBytes  int // checkpoint.Config.SaveBytes, for tests
	maxRecords int // replaces defaultMaxRecords in tests
}

// A Node is a running chat node. Its methods are safe for concurrent use.
type Node struct {
	config  Config
	store   *store.Store
	log     eventLog
	shards  []*shard // the shared logs; nil with a gossip log
	hub     *stream.Hub
	cluster *peer.Cluster
	peers   *peer.Driver
	reads   readQueue
	stop    context.CancelFunc // stops the goroutines in loops
	loops   sync.WaitGroup

	messageLimit   *limiter // for new and edited messages
	changeLimit    *limiter // for a user's other writes
	typingLimit    *limiter
	deleteAllLimit *limiter  // for DeleteAll, which scans all of a user's rooms
	scans          semaphore // limits concurrent searches and exports, which read many messages

	progress     []*progress // one per log, set before the log is read
	checkpoint   *checkpoint.Dir
	closeStreams context.CancelFunc
	upkeepDue    chan struct{} // a signal here makes upkeep run within a second

	// mu guards the fields below. Only the logs' goroutines modify state, journal and position,
	// except that applyRetention also modifies state.
	mu                sync.RWMutex
	state             *room.State
	journal           *journal
	activity          *activity
	position          position                            // valid once serving is set
	streams           map[string]map[*subscriber]struct{} // by user
	presence          presence
	catchingUp        int            // number of clients that are waiting in catchUp
	slotApplied       chan struct{}  // closed when the next slot is applied; nil if nothing is waiting
	pending           []stream.Event // frames of the current slot that are not published yet
	announcedPosition string         // the last position that was sent to all streams
	corruptEntries    int            // number of entries that could not be decoded
	serving           bool           // the log has been read, and streams may be open
}

// An eventLog stores events and replicates them to the other nodes. It is implemented by gossipLog
// and shardedLog.
type eventLog interface {
	// start starts replication, which runs until ctx is done.
	start(ctx context.Context)
	// write returns once the request's event is durable and applied, or the request is rejected.
	write(ctx context.Context, req *request) (room.Result, error)
	// refresh waits until the node has applied every acknowledged event in the shard that would
	// store e. A gossip log cannot know which events other nodes have acknowledged, so its refresh
	// returns immediately.
	refresh(ctx context.Context, e *room.Event) error
	// shardCount returns the number of shared logs, or 0 for a gossip log.
	shardCount() int
	// seenVector returns the version vector of this node's entries. The vector is stored in events
	// whose effect depends on which entries their author could have seen. Shared logs return "",
	// because the order of the log already shows which entries came before an event. The caller
	// must hold Node.mu.
	seenVector() string
	// mayLag reports whether more entries of an origin can still reach this node from other nodes
	// or from the store.
	mayLag(o gossip.Origin) bool
	// receive handles a replication message from another node.
	receive(ctx context.Context, from string, kind byte, body []byte) error
	// hint returns the message that notifies other nodes of new slots, or nil for a gossip log.
	hint() []byte
	// writeMetrics writes the metrics that are specific to this kind of log.
	writeMetrics(w io.Writer)
	// stats returns the statistics of the underlying logs.
	stats() store.Logs
	// ready returns an error while the log is still fetching its initial entries.
	ready() error
	// close stops the logs, saves a checkpoint and closes the engines.
	close() error
}

// Open reads the log and starts replication and the background tasks. It fails if the peer
// configuration is invalid or the log cannot be read. All streams are closed when ctx is done, and
// the rest of the node runs until Close.
//
// If the node later finds that its history is damaged, it closes all streams, fails all requests that
// need the history, and calls serve.Abort. Opening it again rebuilds the history.
func Open(ctx context.Context, config Config) (*Node, error) {
	cluster := &peer.Cluster{
		Purpose: signaturePurpose,
		Self:    config.Name,
		URLs:    config.Peers,
		Secret:  config.Secret,
		Now:     config.Now,
		Client:  config.Client,
	}
	if err := cluster.Check(); err != nil {
		return nil, err
	}
	sendInterval := time.Second / time.Duration(config.SendsPerSecond)
	n := &Node{
		config:         config,
		cluster:        cluster,
		reads:          readQueue{wake: make(chan struct{}, 1)},
		messageLimit:   newLimiter(sendInterval, 2*config.SendsPerSecond),
		changeLimit:    newLimiter(sendInterval, 2*config.SendsPerSecond),
		typingLimit:    newLimiter(time.Second, 3),
		deleteAllLimit: newLimiter(time.Second, 3),
		scans:          newSemaphore(),
		streams:        make(map[string]map[*subscriber]struct{}),
		presence:       newPresence(),
		upkeepDue:      make(chan struct{}, 1),
	}
	streamsCtx, closeStreams := context.WithCancel(ctx)
	n.closeStreams = closeStreams
	n.peers = n.newDriver()
	log, err := openLog(ctx, n)
	if err != nil {
		closeStreams()
		return nil, err
	}
	n.log = log
	n.applyRetention()
	if err := n.startServing(streamsCtx); err != nil {
		closeStreams()
		return nil, errors.Join(err, log.close())
	}

	background, stop := context.WithCancel(context.WithoutCancel(ctx))
	n.stop = stop
	n.loops.Go(func() { n.peers.Run(background) })
	n.log.start(background)
	wait.Wake(n.upkeepDue)
	n.loops.Go(func() {
		wait.Lazily(background, time.Second, presenceInterval, n.upkeepDue, n.upkeep)
	})
	n.loops.Go(func() { wait.Every(background, presenceInterval, n.announce) })
	n.loops.Go(func() { wait.Lazily(background, readFlushInterval, 0, n.reads.wake, n.flushReads) })
	return n, nil
}

// startServing prepares the node for streams, which stay open until ctx is done.
func (n *Node) startServing(ctx context.Context) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.guard(func() error {
		n.position = n.journal.endPosition()
		n.hub = stream.New(ctx, streamConfig)
		n.serving = true
		return nil
	})
}

// openLog opens the store and reads the kind of log that the configuration selects.
func openLog(ctx context.Context, n *Node) (eventLog, error) {
	var err error
	n.store, err = store.Open(n.config.Store, n.config.Dir, "chat")
	if err != nil {
		return nil, fmt.Errorf("chat: STORE: %w", err)
	}
	shared, err := openSharedLogs(ctx, n.store, n.config)
	if err != nil {
		return nil, fmt.Errorf("chat: %w", err)
	}
	if shared != nil {
		return openShardedLog(ctx, n, shared)
	}
	return openGossipLog(ctx, n)
}

// CatchUp brings the node up to date with its shared logs. An idle node polls them rarely, so its
// state can be stale. Call CatchUp before you read the node's state for a client. See
// live.Log.CatchUp.
func (n *Node) CatchUp(ctx context.Context) {
	n.markActive() // makes all shards start polling now, instead of one after another
	for _, sh := range n.shards {
		sh.live.CatchUp(ctx)
	}
}

// Refresh waits until the node has applied every write that any node has acknowledged in a room's
// shard or, if id is 0, in all shards. It fails with ErrStoreUnavailable if the store does not
// confirm that in time. With a gossip log, it returns nil immediately.
func (n *Node) Refresh(ctx context.Context, id room.ID) error {
	if id != 0 && len(n.shards) > 0 {
		return n.shards[id.Shard(len(n.shards))].refresh(ctx)
	}
	errs := make([]error, len(n.shards))
	var reads sync.WaitGroup
	for i, sh := range n.shards {
		reads.Go(func() { errs[i] = sh.refresh(ctx) })
	}
	reads.Wait()
	return cmp.Or(errs...)
}

// markActive makes the node poll its shared logs frequently for the next few seconds.
func (n *Node) markActive() {
	for _, sh := range n.shards {
		sh.live.MarkActive()
	}
}

// Close writes the queued read positions, saves a checkpoint, and closes the log and the streams.
// It returns the error from closing the log.
func (n *Node) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), writeTimeout)
	defer cancel()
	n.flushReads(ctx)
	n.stop()
	n.loops.Wait()
	err := n.log.close()
	n.hub.Close()
	n.closeStreams()
	return err
}
