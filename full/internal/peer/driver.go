package peer

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dongne/full/internal/gossip"
	"dongne/full/internal/wait"
)

// These are the queue limits of one link, which is the connection to one other node. If a queue is
// full, new messages are dropped and counted.
const (
	maxQueuedGossip     = 64 // the gossip protocol later resends any dropped entries
	maxQueuedBroadcasts = 8
)

// ErrMessage reports a message that is correctly signed but cannot be decoded.
var ErrMessage = errors.New("malformed message")

// DriverOptions configures a Driver.
type DriverOptions struct {
	// Prefix is sent at the start of each gossip message, so that the receiver can distinguish
	// gossip from the cluster's other messages.
	Prefix []byte
	// Hint returns the message that SendHint sends. A hint is a message of which only the newest
	// version matters, so Hint is called just before each send.
	Hint func() []byte
	// Report is called with the result of every send, on the goroutine that sends to that node.
	// wasDown is true if the previous send to the node failed.
	Report func(to string, err error, wasDown bool)
}

// Driver sends messages to the other nodes of a cluster. Each node has its own link, with queues
// and a goroutine, so a slow node delays neither the caller nor the other nodes. A failed send is
// not retried. The methods are safe for concurrent use.
type Driver struct {
	cluster *Cluster
	options DriverOptions
	start   time.Time
	links   map[string]*link
	kick    chan struct{} // signals that the gossip node may have messages to send
	dropped atomic.Int64
	failed  atomic.Int64
}

// link holds the messages that are waiting to be sent to one node.
type link struct {
	mu           sync.Mutex
	gossip       []gossip.Message // guarded by mu; sent before all other messages
	gossipQueued chan struct{}    // signals that a gossip message has been queued
	broadcasts   chan []byte
	hintDue      chan struct{}
	down         atomic.Bool
}

// NewDriver returns a Driver that queues messages until Run is called.
func NewDriver(c *Cluster, options DriverOptions) *Driver {
	d := &Driver{
		cluster: c,
		options: options,
		start:   c.Now(),
		links:   map[string]*link{},
		kick:    make(chan struct{}, 1),
	}
	for name := range c.URLs {
		d.links[name] = &link{
			gossipQueued: make(chan struct{}, 1),
			broadcasts:   make(chan []byte, maxQueuedBroadcasts),
			hintDue:      make(chan struct{}, 1),
		}
	}
	return d
}

// Run sends the queued messages until ctx is canceled.
func (d *Driver) Run(ctx context.Context) {
	var links sync.WaitGroup
	for name, l := range d.links {
		links.Go(func() { d.runLink(ctx, name, l) })
	}
	links.Wait()
}

func (d *Driver) runLink(ctx context.Context, name string, l *link) {
	for {
		body := l.popGossip(d.options.Prefix)
		if body == nil {
			select {
			case <-ctx.Done():
				return
			case <-l.gossipQueued:
				continue
			case body = <-l.broadcasts:
			case <-l.hintDue:
				body = d.options.Hint()
			}
		}
		err := d.cluster.Send(ctx, name, body)
		if ctx.Err() != nil {
			return
		}
		if err != nil {
			d.failed.Add(1)
		}
		wasDown := l.down.Swap(err != nil)
		d.options.Report(name, err, wasDown)
	}
}

// pushGossip queues m, or returns false if the queue is full. Consecutive messages without
// entries are merged, so that outdated version vectors do not fill the queue of a slow link.
func (l *link) pushGossip(m gossip.Message) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if last := len(l.gossip) - 1; last >= 0 {
		if merged, ok := m.Coalesce(l.gossip[last]); ok {
			l.gossip[last] = merged
			return true
		}
	}
	if len(l.gossip) == maxQueuedGossip {
		return false
	}
	l.gossip = append(l.gossip, m)
	wait.Wake(l.gossipQueued)
	return true
}

// popGossip removes the oldest gossip message and returns its encoding, or nil if there is none.
func (l *link) popGossip(prefix []byte) []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.gossip) == 0 {
		return nil
	}
	m := l.gossip[0]
	l.gossip = slices.Delete(l.gossip, 0, 1)
	return m.AppendBinary(slices.Clip(prefix))
}

// Broadcast queues a message for every other node. The caller must not change body afterwards.
func (d *Driver) Broadcast(body []byte) {
	for _, l := range d.links {
		select {
		case l.broadcasts <- body:
		default:
			d.dropped.Add(1)
		}
	}
}

// SendHint sends the result of DriverOptions.Hint to every other node. If it is called several
// times while the link to a node is busy, that node receives only one hint.
func (d *Driver) SendHint() {
	for _, l := range d.links {
		wait.Wake(l.hintDue)
	}
}

// Down reports whether the last message to a node failed.
func (d *Driver) Down(name string) bool { return d.links[name].down.Load() }

// Dropped returns the number of messages that were dropped because a queue was full.
func (d *Driver) Dropped() int64 { return d.dropped.Load() }

// Failed returns the number of messages whose delivery failed.
func (d *Driver) Failed() int64 { return d.failed.Load() }

// NewGossip returns a gossip node for the cluster. The restored argument is the version vector of
// the entries that are already in storage. The node gets its own random source, which is seeded
// from the given one.
func (d *Driver) NewGossip(restored gossip.Vector, storage gossip.Storage, random *rand.Rand) *gossip.Node {
	return gossip.New(gossip.Config{
		Self:        d.cluster.Self,
		Peers:       d.cluster.Names(),
		Incarnation: uint64(d.cluster.Now().UnixMilli()),
		Restored:    restored,
		Storage:     storage,
		Profile:     gossip.LAN,
		Rand:        rand.New(rand.NewPCG(random.Uint64(), random.Uint64())),
	})
}

// Elapsed returns the time since NewDriver. Use it as the current time in calls to the gossip node.
func (d *Driver) Elapsed() time.Duration { return d.cluster.Now().Sub(d.start) }

// RunGossip queues the gossip node's outgoing messages when they are due, until ctx is canceled. It
// holds mu whenever it calls a method of the node.
func (d *Driver) RunGossip(ctx context.Context, mu sync.Locker, node *gossip.Node) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		case <-d.kick:
		}
		mu.Lock()
		envelopes := node.Ready(d.Elapsed())
		due := node.Wake()
		mu.Unlock()
		for _, e := range envelopes {
			if !d.links[e.To].pushGossip(e.Message) {
				d.dropped.Add(1)
			}
		}
		timer.Reset(max(0, due-d.Elapsed()))
	}
}

// Kick makes RunGossip check for outgoing messages now. Call it after each call to the gossip
// node's Receive or Persisted method.
func (d *Driver) Kick() { wait.Wake(d.kick) }

// ParseGossip decodes a gossip message, and calls the check function with the data of each entry.
// If decoding or a check fails, the error wraps ErrMessage.
func ParseGossip(body []byte, check func(data []byte) error) (*gossip.Message, error) {
	m, err := gossip.ParseMessage(body)
	if err != nil {
		return nil, fmt.Errorf("%w: %v", ErrMessage, err)
	}
	for _, e := range m.Entries {
		if err := check(e.Data); err != nil {
			return nil, fmt.Errorf("%w: entry %d of %v: %v", ErrMessage, e.Seq, e.Origin, err)
		}
	}
	return &m, nil
}
