// Package node runs one pay process, without the HTTP routes. It connects each shard of the ledger
// to its log, coordinates transfers between shards, expires holds, saves snapshots, and supplies
// the events that are delivered to webhooks.
//
// Each write request becomes a command in the log of its home shard, which is usually the shard of
// the paying account. The order of the log determines the result, and the caller receives that
// result once the slot is durable. Several processes can share the logs in a shared store. There
// is no leader, so any process can handle any request.
//
// [Node] performs writes. [View] performs reads, and limits them to the data that the caller may
// see. Start reading at [Node.Do]. The files are:
//
//	node.go         opens and closes the logs
//	do.go           performs one request
//	batch.go        performs a batch of requests
//	shards.go       settles transfers between shards
//	view.go         restricts reads to a user's own data
//	read.go         reads accounts and single transfers
//	transfers.go    lists transfers
//	closing.go      keeps an account open while a hold in another shard can pay it
//	statement.go    reads statements and the trial balance
//	events.go       reads events and validates their cursors
//	maintenance.go  expires holds and saves snapshots
//	health.go       reports readiness and metrics
//	offline.go      implements the verify and export commands
//	count.go        counts the accounts and transfers in a backup
package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"strconv"
	"sync"
	"time"

	"dongne/internal/outbox"
	"dongne/internal/sharedlog"
	"dongne/internal/sharedlog/live"
	"dongne/internal/sharedlog/store"
	"dongne/internal/wait"
	"dongne/pay/ledger"
)

// Config holds the settings and dependencies of a node.
type Config struct {
	Name  string // identifies this process in the webhook lease
	Store string // the STORE setting, such as "file" or "etcd://host:port"
	Dir   string // the data directory

	// Shards is the number of shards. It is fixed when the ledger is created, and Open fails if
	// an existing ledger has a different number.
	Shards int

	// WebhooksPrivate allows webhook URLs that use plain HTTP or point to a loopback or private
	// address.
	WebhooksPrivate bool

	Now    func() time.Time
	Rand   *rand.Rand // owned by the node; do not use it after calling Open
	Logger *slog.Logger

	// Timeout limits how long an operation waits for the logs. A write that times out may still
	// take effect. The default is 5 seconds.
	Timeout time.Duration

	// PollInterval is how often the node checks a shared log for writes by other processes. The
	// default is 250 milliseconds.
	PollInterval time.Duration
}

// MaxShards is the largest valid Config.Shards.
const MaxShards = 64

const (
	defaultTimeout      = 5 * time.Second
	defaultPollInterval = 250 * time.Millisecond
)

// ErrInFlight is returned by Do while this process is handling an earlier request with the same
// idempotency key.
var ErrInFlight = errors.New("a request with this idempotency key is still in progress")

// Reads return errors that wrap one of these, together with the offending value.
var (
	ErrAccountUnknown  = errors.New("account not found")
	ErrTransferUnknown = errors.New("transfer not found")
	ErrInvalidCursor   = errors.New("invalid cursor for this list")
)

// Node is a running pay process. It is safe for concurrent use.
type Node struct {
	config Config
	store  *store.Store
	shards []*shard
	hooks  *outbox.Hooks
	stop   context.CancelFunc // stops the background loops
	loops  sync.WaitGroup

	// snapshotMu lets only one shard save a snapshot at a time. Shards grow at the same rate, so
	// their snapshots fall due together, and each one is a full copy of its shard in memory.
	snapshotMu sync.Mutex

	mu        sync.Mutex                   // guards the fields below
	inFlight  map[ledger.Key]chan struct{} // each channel is closed when its request finishes
	newEvents chan struct{}                // closed and replaced when a shard has new events
	rand      *rand.Rand
}

// shard is one partition of the ledger, together with its log.
type shard struct {
	node   *Node
	number int
	log    *live.Log[*ledger.Call, []ledger.Result]
	state  *ledger.State // access it through read

	// lastAnnounced is the last event that waiters were woken for. Only the log's goroutine uses it.
	lastAnnounced uint32

	// steady detects clock jumps, so that a wrong clock does not expire holds early.
	steady sharedlog.Steady
}

// Open loads the ledger from its logs, or creates a new one, and starts the background work. It
// waits until the store is reachable. It fails if a log cannot be read, or if the ledger was
// created with a different number of shards.
func Open(ctx context.Context, config Config) (*Node, error) {
	s, err := store.Open(config.Store, config.Dir, "pay")
	if err != nil {
		return nil, fmt.Errorf("STORE: %w", err)
	}
	if err := pinShardCount(ctx, s, config); err != nil {
		return nil, err
	}
	config.Timeout = cmp.Or(config.Timeout, defaultTimeout)
	config.PollInterval = cmp.Or(config.PollInterval, defaultPollInterval)
	n := &Node{
		config:    config,
		store:     s,
		inFlight:  make(map[ledger.Key]chan struct{}),
		newEvents: make(chan struct{}),
		rand:      config.Rand,
	}
	if err := n.start(ctx); err != nil {
		return nil, errors.Join(err, n.Close())
	}
	return n, nil
}

// pinShardCount waits until the store is reachable, and records the number of shards if the ledger
// is new. It fails if the store already has a different number.
func pinShardCount(ctx context.Context, s *store.Store, config Config) error {
	if err := s.Await(ctx, config.Logger); err != nil {
		return err
	}
	configured := strconv.Itoa(config.Shards)
	stored, err := s.Setting(ctx, "shards", configured)
	if err != nil {
		return fmt.Errorf("pay: %w", err)
	}
	if stored != configured {
		return fmt.Errorf("SHARDS: got %s, but this ledger was created with SHARDS=%s "+
			"and the number cannot change", configured, stored)
	}
	return nil
}

// start opens all logs and starts the background loops.
func (n *Node) start(ctx context.Context) error {
	for i := range n.config.Shards {
		sh, err := n.openShard(ctx, i)
		if err != nil {
			return fmt.Errorf("pay: open log of shard %d: %w", i, err)
		}
		n.shards = append(n.shards, sh)
	}
	if err := n.openWebhooks(ctx); err != nil {
		return fmt.Errorf("pay: open webhooks: %w", err)
	}
	for _, sh := range n.shards {
		sh.startSnapshots()
		sh.log.PollEvery(n.config.PollInterval)
	}
	background, stop := context.WithCancel(context.WithoutCancel(ctx))
	n.stop = stop
	n.loops.Go(func() { wait.Every(background, expiryInterval, n.expire) })
	n.loops.Go(func() { wait.Every(background, recoveryInterval, n.recoverTransfers) })
	n.loops.Go(func() { n.store.Watch(background, n.config.Logger) })
	return nil
}

func logName(shard int) string { return "shard-" + strconv.Itoa(shard) }

// openShard opens a shard's log and replays it into memory.
func (n *Node) openShard(ctx context.Context, number int) (*shard, error) {
	engine, report, err := n.store.Log(ctx, logName(number))
	if err != nil {
		return nil, err
	}
	sh := &shard{node: n, number: number, state: ledger.NewState(number, n.config.Shards)}
	logger := n.config.Logger.With("shard", number)
	stateMachine := machine{Machine: ledger.Machine{State: sh.state}, steady: &sh.steady}
	sh.log, err = live.Start(ctx, engine, stateMachine, live.Options{
		Name:          logName(number),
		Now:           n.config.Now,
		BatchBytesMax: live.LargeBatchBytes,
		Logger:        logger,
		OnChange:      sh.announceEvents,
	})
	if err != nil {
		return nil, err
	}
	counts := sh.state.Counts()
	sh.steady.At(sh.state.Position().Time) // jumps are measured from the time of the last slot
	logger.Info("log opened", "found", report, "slot", sh.state.Position().Slot,
		"accounts", counts.Accounts, "records", counts.Records, "keys", counts.Keys)
	return sh, nil
}

// machine wraps the ledger's state machine. It resets the clock jump detector when the log has been
// corrected for a jump.
type machine struct {
	ledger.Machine
	steady *sharedlog.Steady
}

// Correct implements sharedlog.Timed.
func (m machine) Correct(now, shift int64) {
	m.Machine.Correct(now, shift)
	*m.steady = sharedlog.Steady{}
}

// announceEvents wakes the goroutines that wait for events, if the shard has new ones.
func (sh *shard) announceEvents(*sharedlog.Batch) {
	if sh.lastAnnounced == sh.state.LastEvent() {
		return
	}
	sh.lastAnnounced = sh.state.LastEvent()
	n := sh.node
	n.mu.Lock()
	defer n.mu.Unlock()
	close(n.newEvents)
	n.newEvents = make(chan struct{})
}

// openWebhooks opens the log of webhook registrations and starts delivering events.
func (n *Node) openWebhooks(ctx context.Context) error {
	engine, _, err := n.store.Log(ctx, "webhooks", store.Trim)
	if err != nil {
		return err
	}
	types := ledger.EventTypes()
	for i, t := range types {
		types[i] = eventTypePrefix + t
	}
	n.hooks, err = outbox.Open(ctx, outbox.Config{
		Engine:       engine,
		Source:       n,
		AllowPrivate: n.config.WebhooksPrivate,
		Types:        types,
		Name:         n.config.Name,
		Now:          n.config.Now,
		Rand:         rand.New(rand.NewPCG(n.config.Rand.Uint64(), n.config.Rand.Uint64())),
		Logger:       n.config.Logger,
	})
	return err
}

// Webhooks returns the registry of webhook endpoints.
func (n *Node) Webhooks() *outbox.Hooks { return n.hooks }

// Close stops the background loops, lets pending writes finish, saves the snapshots that are due,
// and closes the logs.
func (n *Node) Close() error {
	if n.stop != nil {
		n.stop()
		n.loops.Wait()
	}
	var logs []io.Closer
	for _, sh := range n.shards {
		logs = append(logs, sh.log)
	}
	if n.hooks != nil {
		logs = append(logs, n.hooks)
	}
	return live.CloseAll(logs...)
}

// read calls f with the shard's state, which does not change until f returns.
func (sh *shard) read(f func(s *ledger.State)) {
	sh.log.Read(func() { f(sh.state) })
}

// catchUp waits until the shard's state includes every write that any process acknowledged before
// the call. It fails if the log cannot be read within the timeout.
func (sh *shard) catchUp(ctx context.Context) error {
	if !sh.node.store.Shared() {
		return nil // this process is the only writer, and it applies a write before acknowledging it
	}
	ctx, cancel := context.WithTimeout(ctx, sh.node.config.Timeout)
	defer cancel()
	return sh.log.Fresh(ctx)
}

// propose writes requests to one slot of the shard's log and returns their results.
func (sh *shard) propose(ctx context.Context, requests ...ledger.Request) ([]ledger.Result, error) {
	return sh.log.Propose(ctx, ledger.NewCall(requests...))
}

// proposeOne is like propose for a single request.
func (sh *shard) proposeOne(ctx context.Context, req ledger.Request) (ledger.Result, error) {
	results, err := sh.propose(ctx, req)
	if err != nil {
		return ledger.Result{}, err
	}
	return results[0], nil
}
