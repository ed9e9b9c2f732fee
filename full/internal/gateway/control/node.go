package control

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dongne/full/internal/gossip"
	"dongne/full/internal/metrics"
	"dongne/full/internal/peer"
	"dongne/full/internal/sharedlog/filelog"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/wait"
)

const (
	maxSlotBytes  = 16 << 20 // fits the largest peer message plus the queued local changes
	segmentBytes  = 4 << 20
	snapshotSlots = 256         // slots after which the log is snapshotted and trimmed
	guardInterval = time.Second // how often canary releases are checked
)

// Options configures a Node.
type Options struct {
	Dir    string     // the log's directory
	Routes []string   // the routes that may be changed
	Rand   *rand.Rand // used only by the node
	Logger *slog.Logger
}

// A Node stores and replicates one gateway's settings. It is safe for concurrent use.
type Node struct {
	options Options
	cluster *peer.Cluster
	table   atomic.Pointer[Table]
	live    *live.Log[*request, result]
	driver  *peer.Driver
	synced  chan struct{}
	stop    context.CancelFunc
	loops   sync.WaitGroup

	guardDue  chan struct{} // signals that a route may be in the phase Releasing
	rollbacks atomic.Int64  // automatic rollbacks by this node

	mu      sync.Mutex // guards the fields below
	history *history
	gossip  *gossip.Node // nil until the log has been read
	clock   Stamp        // the highest stamp issued or received
	// peerVectors holds the version vector that each peer has reported. It is nil once synced is
	// closed.
	peerVectors map[string]gossip.Vector
}

// A request is a local change or a peer's message.
type request struct {
	Request
	route       string
	kind        Kind
	description string
	idempotent  bool // a retry with the same request ID returns the first result
	// nextValue computes the register's new value from its current one.
	nextValue func(value json.RawMessage, random uint64) (any, error)
	// For a peer's message, only message and from (the peer's name) are set.
	message *gossip.Message
	from    string
}

type result struct {
	entry Entry
	err   error
}

// Open reads or creates the log, and starts to exchange changes with the cluster's other gateways.
func Open(ctx context.Context, cluster *peer.Cluster, options Options) (*Node, error) {
	n := &Node{
		options:     options,
		cluster:     cluster,
		synced:      make(chan struct{}),
		guardDue:    make(chan struct{}, 1),
		history:     newHistory(),
		peerVectors: map[string]gossip.Vector{},
	}
	n.driver = peer.NewDriver(cluster, peer.DriverOptions{Report: n.logLink})
	file, report, err := filelog.Open(options.Dir, filelog.Options{SegmentBytes: segmentBytes})
	if err != nil {
		return nil, fmt.Errorf("control: open log: %w", err)
	}
	options.Logger.Info("control log opened", "found", report.String())
	logOptions := live.Options{
		Name: "control", Now: cluster.Now, BatchBytesMax: maxSlotBytes, Logger: options.Logger,
	}
	n.live, err = live.Start(ctx, file, machine{n}, logOptions)
	if err != nil {
		return nil, fmt.Errorf("control: read log: %w", err)
	}
	n.start(context.WithoutCancel(ctx))
	return n, nil
}

// start publishes the state that was read from the log, and starts the background work.
func (n *Node) start(ctx context.Context) {
	ctx, n.stop = context.WithCancel(ctx)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.clock = n.history.state.Newest()
	table := &Table{}
	for _, e := range n.history.state.Entries() {
		table = table.withRoute(e.Route, &n.history.state, n.cluster.Now())
	}
	n.table.Store(table)
	n.gossip = n.driver.NewGossip(n.history.vector.Clone(), storage{n}, n.options.Rand)
	n.checkSynced()
	n.loops.Go(func() { n.driver.Run(ctx) })
	n.loops.Go(func() { n.driver.RunGossip(ctx, &n.mu, n.gossip) })
	wait.Wake(n.guardDue)
	n.loops.Go(func() { wait.Lazily(ctx, guardInterval, 0, n.guardDue, n.rollBackBadCandidates) })
	n.live.KeepSnapshots(live.Snapshots{Slots: snapshotSlots, Trim: true})
}

// Close stops the exchange with the peers and closes the log. All acknowledged changes are on disk.
// A peer that has not received them yet gets them after the next Open.
func (n *Node) Close() error {
	n.stop()
	n.loops.Wait()
	return n.live.Close()
}

// Table returns the current settings, including every acknowledged change. It costs one atomic
// load.
func (n *Node) Table() *Table { return n.table.Load() }

// SetSwitch sets a route's kill switch. The returned entry's value is the Switch as JSON. The error
// wraps ErrInvalid, ErrRoute or ErrChanged, or is a *sharedlog.Error that reports whether the
// change may have been written.
func (n *Node) SetSwitch(ctx context.Context, route string, r Request, s Switch) (Entry, error) {
	s, err := s.normalize()
	if err != nil {
		return Entry{}, err
	}
	if s.At(n.cluster.Now()) != s.Mode {
		return Entry{}, fmt.Errorf("%w: expires is %v, want a time in the future", ErrInvalid, s.Expires)
	}
	next := func(json.RawMessage, uint64) (any, error) { return s, nil }
	return n.proposeChange(ctx, &request{
		Request:     r,
		route:       route,
		kind:        KindSwitch,
		description: s.describe(),
		nextValue:   next,
	})
}

// Step performs a step of a route's release. The returned entry's value is the resulting Canary as
// JSON. The error wraps ErrInvalid, ErrRoute, ErrChanged, ErrStep or ErrLocked, or is a
// *sharedlog.Error.
func (n *Node) Step(ctx context.Context, route string, r Request, s Step) (Entry, error) {
	next := func(value json.RawMessage, random uint64) (any, error) {
		c, err := decodeValue[Canary](value)
		if err != nil {
			return nil, err
		}
		return c.Next(r.By, s, random)
	}
	if err := s.validate(); err != nil {
		return Entry{}, err
	}
	return n.proposeChange(ctx, &request{
		Request:     r,
		route:       route,
		kind:        KindCanary,
		description: s.describe(),
		idempotent:  true,
		nextValue:   next,
	})
}

// SetStrangler sets a route's strangler, or removes it if s is zero. The returned entry's value is
// the Strangler as JSON. The error wraps ErrInvalid, ErrRoute or ErrChanged, or is a
// *sharedlog.Error.
func (n *Node) SetStrangler(ctx context.Context, route string, r Request, s Strangler) (Entry, error) {
	// Validate s now. The salt is chosen later, when the current value is known.
	if _, err := s.normalize(Strangler{}, 0); err != nil {
		return Entry{}, err
	}
	next := func(value json.RawMessage, random uint64) (any, error) {
		old, err := decodeValue[Strangler](value)
		if err != nil {
			return nil, err
		}
		return s.normalize(old, random)
	}
	return n.proposeChange(ctx, &request{
		Request:     r,
		route:       route,
		kind:        KindStrangler,
		description: s.describe(),
		nextValue:   next,
	})
}

// decodeValue decodes a register's value. It returns the zero V if the register is unset.
func decodeValue[V any](value json.RawMessage) (v V, err error) {
	if value == nil {
		return v, nil
	}
	if err := json.Unmarshal(value, &v); err != nil {
		return v, fmt.Errorf("%w: cannot decode a value that a newer gateway has set; "+
			"upgrade this gateway: %v", ErrStep, err)
	}
	return v, nil
}

// proposeChange validates a local change, writes it to the log, and waits until it is applied.
func (n *Node) proposeChange(ctx context.Context, req *request) (Entry, error) {
	if err := req.validate(); err != nil {
		return Entry{}, err
	}
	if !slices.Contains(n.options.Routes, req.route) {
		return Entry{}, fmt.Errorf("%w: %.128q", ErrRoute, req.route)
	}
	res, err := n.live.Propose(ctx, req)
	if err != nil {
		return Entry{}, err
	}
	return res.entry, res.err
}

// Audit returns the most recent changes on all gateways, newest first and without their values. It
// returns at most limit changes, and never more than MaxAuditEntries.
func (n *Node) Audit(limit int) []Entry {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.history.state.Audit(limit)
}

// Changed returns a channel that is closed at the next local or replicated change. Call it before
// Table, so that no change is missed.
func (n *Node) Changed() <-chan struct{} { return n.live.Changed() }

// Synced returns a channel that is closed once this node has caught up with every peer for the
// first time. Until then, a gateway with an empty disk may be missing kill switches. Wait for it
// with a timeout, because a peer may be down.
func (n *Node) Synced() <-chan struct{} { return n.synced }

// Outcomes returns statistics of this gateway's recent requests to a route's primary and candidate.
// ok is false unless the route is in the phase Releasing.
func (n *Node) Outcomes(route string) (primary, candidate Counts, ok bool) {
	r := n.Table().Route(route)
	if r.outcomes == nil {
		return primary, candidate, false
	}
	w := r.window(n.cluster.Now())
	return w[primarySide].counts(), w[candidateSide].counts(), true
}

// Verdict returns this gateway's assessment of a route's candidate, or "" outside the phase
// Releasing.
func (n *Node) Verdict(route string) Verdict {
	r := n.Table().Route(route)
	if r.outcomes == nil {
		return ""
	}
	// Read the totals before the window of recent results. Otherwise, requestsAtWeight could count
	// requests whose results are missing from the window.
	total := r.outcomes.requests()
	requestsAtWeight := min(total[primarySide]-r.requestsBeforeWeight[primarySide],
		total[candidateSide]-r.requestsBeforeWeight[candidateSide])
	w := r.window(n.cluster.Now())
	return r.Canary.Guard.verdict(&w[primarySide], &w[candidateSide], requestsAtWeight)
}

// rollBackBadCandidates rolls back every candidate that fails its guard.
func (n *Node) rollBackBadCandidates(ctx context.Context) {
	now := n.cluster.Now()
	for name, r := range n.Table().routes { // routes are independent, so the order does not matter
		if r.outcomes == nil {
			continue
		}
		// Check again after the next interval for as long as a release is in progress.
		wait.Wake(n.guardDue)
		w := r.window(now)
		reason := r.Canary.Guard.rollbackReason(&w[primarySide], &w[candidateSide])
		if reason == "" || !slices.Contains(n.options.Routes, name) {
			continue
		}
		req := Request{By: "gateway " + n.cluster.Self, Expect: r.CanaryStamp}
		_, err := n.Step(ctx, name, req, Step{Do: Rollback, Reason: reason})
		if errors.Is(err, ErrChanged) {
			continue // an operator or another gateway changed the release first
		}
		if err != nil {
			n.options.Logger.Error("cannot roll back the candidate",
				"route", name, "candidate", r.Canary.Candidate, "reason", reason, "err", err)
			continue
		}
		n.rollbacks.Add(1)
		n.options.Logger.Warn("candidate rolled back",
			"route", name, "candidate", r.Canary.Candidate, "reason", reason)
	}
}

func (r *Route) window(now time.Time) [numSides]sample {
	return r.outcomes.window(now, uint64(r.Canary.Guard.withDefaults().MinSamples))
}

// Metrics writes the node's metrics in the Prometheus text format.
func (n *Node) Metrics(w io.Writer) {
	n.mu.Lock()
	stats := n.gossip.Stats()
	retained := n.history.retainedCount
	registers := len(n.history.state.registers)
	n.mu.Unlock()
	metrics.Gauge(w, "gateway_control_registers",
		"Kill switches, releases and stranglers that have a stored value.").Sample(registers)
	metrics.Gauge(w, "gateway_control_kept",
		"Changes whose contents are still stored.").Sample(retained)
	metrics.Counter(w, "gateway_control_rollbacks_total",
		"Releases that this gateway rolled back automatically.").Sample(n.rollbacks.Load())
	metrics.Counter(w, "gateway_control_messages_dropped_total",
		"Messages to peers that were dropped because the queue was full.").Sample(n.driver.Dropped())
	metrics.Counter(w, "gateway_control_messages_failed_total",
		"Messages to peers that could not be delivered.").Sample(n.driver.Failed())
	metrics.Counter(w, "gateway_control_restored_total",
		"Times that a peer had changes from this gateway that its disk had lost.").Sample(stats.Rollbacks)
}
