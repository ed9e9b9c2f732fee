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

	"dongne/internal/gossip"
	"dongne/internal/metrics"
	"dongne/internal/peer"
	"dongne/internal/sharedlog/filelog"
	"dongne/internal/sharedlog/live"
	"dongne/internal/wait"
)

const (
	maxSlotBytes  = 16 << 20 // more than one message and all that waited for it
	segmentBytes  = 4 << 20
	snapshotSlots = 256         // slots after which the log is snapshotted and trimmed
	guardInterval = time.Second // between two looks at the releases
)

// Options configures a Node.
type Options struct {
	Dir    string     // of the log
	Routes []string   // the routes that may be changed
	Rand   *rand.Rand // used only by the node
	Logger *slog.Logger
}

// A Node is one gateway's part of the control. Its methods may be called by any number of goroutines.
type Node struct {
	options Options
	cluster *peer.Cluster
	table   atomic.Pointer[Table]
	live    *live.Log[*request, result]
	driver  *peer.Driver
	synced  chan struct{}
	stop    context.CancelFunc
	loops   sync.WaitGroup

	guardDue  chan struct{} // signals that a release may be at canary
	rollbacks atomic.Int64  // that this node decided on

	mu          sync.Mutex // guards what follows
	history     *history
	gossip      *gossip.Node             // nil until the log has been read
	clock       Stamp                    // the highest given out or heard of
	peerVectors map[string]gossip.Vector // what peers showed, until that is here too; nil once synced is closed
}

// A request is a local change or a peer's message.
type request struct {
	Request
	route       string
	kind        Kind
	description string
	idempotent  bool // under one request id
	nextValue   func(value json.RawMessage, random uint64) (any, error)
	message     *gossip.Message
	from        string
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

// Close stops the exchange with the peers and closes the log. Acknowledged changes are on disk, and
// peers that have not received them get them after the next Open.
func (n *Node) Close() error {
	n.stop()
	n.loops.Wait()
	return n.live.Close()
}

// Table returns what is set now: one load of a pointer. A change that was answered is in it.
func (n *Node) Table() *Table { return n.table.Load() }

// SetSwitch throws a route's kill switch. The entry's value is the Switch as JSON. Errors wrap ErrInvalid, ErrRoute or
// ErrChanged, or are a *sharedlog.Error that says what is known of the change.
func (n *Node) SetSwitch(ctx context.Context, route string, r Request, s Switch) (Entry, error) {
	s, err := s.normalize()
	if err != nil {
		return Entry{}, err
	}
	if s.At(n.cluster.Now()) != s.Mode {
		return Entry{}, fmt.Errorf("%w: expires is %v, want a time in the future", ErrInvalid, s.Expires)
	}
	next := func(json.RawMessage, uint64) (any, error) { return s, nil }
	return n.proposeChange(ctx, &request{Request: r, route: route, kind: KindSwitch, description: s.describe(), nextValue: next})
}

// Step moves a route's release on. The entry's value is the Canary after it as JSON. Errors are as of SetSwitch, or
// wrap ErrStep or ErrLocked.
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
	return n.proposeChange(ctx, &request{Request: r, route: route, kind: KindCanary, description: s.describe(), idempotent: true, nextValue: next})
}

// SetStrangler sets a route's strangler, the zero Strangler to end it. The entry's value is the Strangler as JSON.
// Errors are as of SetSwitch.
func (n *Node) SetStrangler(ctx context.Context, route string, r Request, s Strangler) (Entry, error) {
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
	return n.proposeChange(ctx, &request{Request: r, route: route, kind: KindStrangler, description: s.describe(), nextValue: next})
}

// decodeValue reads the value that a change begins with.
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

// Audit returns the newest changes on any gateway, at most limit and at most 1,000, newest first and without values.
func (n *Node) Audit(limit int) []Entry {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.history.state.Audit(limit)
}

// Changed returns a channel that is closed at the next change, on whatever gateway. Take it before the Table.
func (n *Node) Changed() <-chan struct{} { return n.live.Changed() }

// Synced returns a channel that is closed once this node has everything that each peer had when it was heard of first.
// A gateway with an empty disk knows of no switch before; it waits for this a while, and not for ever, as a peer may be
// away.
func (n *Node) Synced() <-chan struct{} { return n.synced }

// Outcomes returns what the sides of a route's release did lately, through this gateway. ok is false unless the route
// is at canary.
func (n *Node) Outcomes(route string) (primary, candidate Counts, ok bool) {
	r := n.Table().Route(route)
	if r.outcomes == nil {
		return primary, candidate, false
	}
	w := r.window(n.cluster.Now())
	return w[primarySide].counts(), w[candidateSide].counts(), true
}

// Verdict returns this gateway's opinion of a route's candidate, or "" outside the phase Releasing.
func (n *Node) Verdict(route string) Verdict {
	r := n.Table().Route(route)
	if r.outcomes == nil {
		return ""
	}
	total := r.outcomes.requests() // before the window, so that the window includes these requests
	requestsAtWeight := min(total[primarySide]-r.requestsBeforeWeight[primarySide], total[candidateSide]-r.requestsBeforeWeight[candidateSide])
	w := r.window(n.cluster.Now())
	return r.Canary.Guard.verdict(&w[primarySide], &w[candidateSide], requestsAtWeight)
}

// rollBackBadCandidates rolls back candidates that are worse than their primaries.
func (n *Node) rollBackBadCandidates(ctx context.Context) {
	now := n.cluster.Now()
	for name, r := range n.Table().routes { // in whatever order: routes do not meet
		if r.outcomes == nil {
			continue
		}
		wait.Wake(n.guardDue)
		w := r.window(now)
		reason := r.Canary.Guard.rollbackReason(&w[primarySide], &w[candidateSide])
		if reason == "" || !slices.Contains(n.options.Routes, name) {
			continue
		}
		req := Request{By: "gateway " + n.cluster.Self, Expect: r.CanaryStamp}
		_, err := n.Step(ctx, name, req, Step{Do: Rollback, Reason: reason})
		if errors.Is(err, ErrChanged) {
			continue // another gateway was first
		}
		if err != nil {
			n.options.Logger.Error("cannot roll back the candidate",
				"route", name, "candidate", r.Canary.Candidate, "reason", reason, "err", err)
			continue
		}
		n.rollbacks.Add(1)
		n.options.Logger.Warn("candidate rolled back", "route", name, "candidate", r.Canary.Candidate, "reason", reason)
	}
}

func (r *Route) window(now time.Time) [numSides]sample {
	return r.outcomes.window(now, uint64(r.Canary.Guard.withDefaults().MinSamples))
}

// Metrics writes what the node counts as Prometheus text.
func (n *Node) Metrics(w io.Writer) {
	n.mu.Lock()
	stats, retained, registers := n.gossip.Stats(), n.history.count, len(n.history.state.registers)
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
