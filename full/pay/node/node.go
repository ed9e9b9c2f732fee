// Package node runs one pay process, without the HTTP routes. It connects each shard of the ledger
// to its log, coordinates transfers between shards, expires holds, saves checkpoints, and supplies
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
//	storage.go      locks a shard's state and keeps its history in files
//	legacy.go       replaces the snapshots of earlier versions
//	do.go           performs one request
//	batch.go        performs a batch of requests
//	shards.go       settles transfers between shards
//	compare.go      looks for transfers that one shard has lost
//	view.go         restricts reads to a user's own data
//	read.go         reads accounts and single transfers
//	transfers.go    lists transfers
//	closing.go      keeps an account open while a hold in another shard can pay it
//	deletions.go    closes the wallets of deleted users
//	statement.go    reads statements and the trial balance
//	events.go       reads events and validates their cursors
//	maintenance.go  expires holds
//	health.go       reports readiness and metrics
//	offline.go      implements the verify and export commands
//	count.go        counts the accounts and transfers in a backup
//	scratch.go      provides a temporary history for offline.go and count.go
package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"dongne/full/internal/disk"
	"dongne/full/internal/history/checkpoint"
	"dongne/full/internal/outbox"
	"dongne/full/internal/serve"
	"dongne/full/internal/servicetoken"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/sharedlog/store"
	"dongne/full/internal/wait"
	"dongne/full/pay/ledger"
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

	// PlainWebhookIDs makes each webhook-id equal to the event's ID, which a restore can reuse.
	PlainWebhookIDs bool

	// Credentials authenticate the node to the auth service. The node reads that service's feed of
	// deleted users, and closes their wallets.
	Credentials servicetoken.Credentials

	Now    func() time.Time
	Rand   *rand.Rand // owned by the node; do not use it after calling Open
	Logger *slog.Logger

	// Timeout limits how long an operation waits for the logs. A write that times out may still
	// take effect. The default is 5 seconds.
	Timeout time.Duration

	// PollInterval is how often the node checks a shared log for writes by other processes. The
	// default is 250 milliseconds. The interval is twice as long while the log has no new slots.
	PollInterval time.Duration

	// SaveBytes is the amount of unsaved history at which a shard saves a checkpoint. The default
	// is checkpoint.SaveBytes divided by the number of shards, but at least 1 MiB.
	SaveBytes int
}

// saveBytes returns SaveBytes, or its default for the given number of shards.
func (c *Config) saveBytes(shards int) int {
	return cmp.Or(c.SaveBytes, max(checkpoint.SaveBytes/shards, minSaveBytes))
}

// MaxShards is the largest valid Config.Shards.
const MaxShards = 64

const (
	defaultTimeout      = 5 * time.Second
	defaultPollInterval = 250 * time.Millisecond
	minSaveBytes        = 1 << 20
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

	lastPlainID []uint32 // the positions in plainIDsSetting; see encodeDelivery

	expiryDue      chan struct{} // a signal here makes expireOverdue run within expiryInterval
	shardsDisagree atomic.Bool   // compareShards has found a transfer that one shard has lost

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
	storedLedger

	lastEvent atomic.Uint32 // the newest event's number, available even if the history fails

	// steady detects clock jumps, so that a wrong clock does not expire holds early. The ledger's
	// lock guards it. A read lock is enough for dueExpiries to update it, because only one
	// goroutine calls that method.
	steady sharedlog.Steady
}

// Open loads the ledger from its logs, or creates a new one, and starts the background work. It
// waits until the store is reachable. It fails if a log cannot be read, or if the ledger was
// created with a different number of shards.
//
// If the history files later turn out to be unusable, requests fail, and the node calls serve.Abort
// with ctx. Close the node and open it again to rebuild the history; see checkpoint.RunWithRebuild.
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
		expiryDue: make(chan struct{}, 1),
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
	stored, err := loadShardCount(ctx, s, config)
	if err != nil {
		return err
	}
	if stored != config.Shards {
		return fmt.Errorf("SHARDS: got %d, but this ledger was created with SHARDS=%d "+
			"and the number cannot change", config.Shards, stored)
	}
	return nil
}

// loadShardCount returns the stored number of shards. If there is none, it stores config.Shards,
// but fails if the files show another number, because a wrong one would permanently hide accounts.
func loadShardCount(ctx context.Context, s *store.Store, config Config) (int, error) {
	path := filepath.Join(config.Dir, store.ShardsLog)
	if _, err := os.Stat(path); errors.Is(err, os.ErrNotExist) && !s.Shared() {
		found := countShardsInFiles(config.Dir)
		if found > 0 && found != config.Shards {
			return 0, fmt.Errorf("SHARDS: got %d, but %s is missing, and the files show SHARDS=%d; "+
				"set the number that this ledger was created with, and put back any missing log",
				config.Shards, path, found)
		}
	}
	stored, err := s.Setting(ctx, "shards", strconv.Itoa(config.Shards))
	if err != nil {
		return 0, fmt.Errorf("pay: %w", err)
	}
	shards, err := strconv.Atoi(stored)
	if err != nil || shards < 1 || shards > MaxShards {
		return 0, fmt.Errorf("pay: the stored number of shards is %q, want 1 to %d; "+
			"delete %s, and set SHARDS to the right number", stored, MaxShards, path)
	}
	return shards, nil
}

// countShardsInFiles counts up to the last shard that has a log or a history in dataDir. A history
// shows a shard whose log is lost too, but an empty directory shows nothing.
func countShardsInFiles(dataDir string) (count int) {
	for shard := range MaxShards {
		segments, _ := disk.Glob(dataDir, logName(shard)+"/*.log") // the patterns are valid
		history, _ := disk.Glob(dataDir, checkpoint.DirName+"/"+logName(shard)+"/*")
		if len(segments) > 0 || len(history) > 0 {
			count = shard + 1
		}
	}
	return count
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
	if err := n.loadPlainIDs(ctx); err != nil {
		return fmt.Errorf("pay: %w", err)
	}
	if err := n.openWebhooks(ctx); err != nil {
		return fmt.Errorf("pay: open webhooks: %w", err)
	}
	for _, sh := range n.shards {
		sh.log.PollAdaptively(n.config.PollInterval, 2*n.config.PollInterval)
	}
	background, stop := context.WithCancel(context.WithoutCancel(ctx))
	n.stop = stop
	wait.Wake(n.expiryDue)
	n.loops.Go(func() {
		wait.Lazily(background, expiryInterval, idleExpiryInterval, n.expiryDue, n.expireOverdue)
	})
	if len(n.shards) > 1 {
		n.loops.Go(func() { wait.Every(background, recoveryInterval, n.recoverTransfers) })
		n.loops.Go(func() { n.compareShards(background) })
	}
	n.loops.Go(func() { n.store.Watch(background, n.config.Logger) })
	n.loops.Go(func() { n.followDeletions(background) })
	return nil
}

func logName(shard int) string { return "shard-" + strconv.Itoa(shard) }

// openShard opens a shard's log, loads its checkpoint and applies the slots that follow.
func (n *Node) openShard(ctx context.Context, number int) (*shard, error) {
	engine, report, err := n.store.Log(ctx, logName(number))
	if err != nil {
		return nil, err
	}
	logger := n.config.Logger.With("shard", number)
	oldSnapshots, err := checkOldSnapshots(ctx, n.config.Dir, number, engine)
	if err != nil {
		return nil, errors.Join(err, engine.Close())
	}

	sh := &shard{node: n, number: number}
	sh.onApply = sh.noteSlot
	config := checkpointConfig(n.config.Dir, number, engine)
	config.SaveBytes = n.config.saveBytes(n.config.Shards)
	config.Logger = logger
	config.OnFailure = func(err error) { serve.Abort(ctx, err) }
	if err := sh.open(ctx, number, n.config.Shards, config); err != nil {
		if errors.Is(err, sharedlog.ErrAhead) && n.config.Shards > 1 {
			err = fmt.Errorf("%w. But with several shards, always restore pay, or money can appear", err)
		}
		return nil, errors.Join(err, engine.Close())
	}
	resume := sh.dir.Position(0)
	sh.log, err = live.Start(ctx, engine, &sh.storedLedger, live.Options{
		Name:          logName(number),
		Now:           n.config.Now,
		BatchBytesMax: live.LargeBatchBytes,
		Logger:        logger,
		Resume:        resume,
	})
	if err != nil {
		return nil, errors.Join(sh.explain(err), sh.dir.Close())
	}
	if err := sh.replaceOldSnapshots(oldSnapshots); err != nil {
		logger.Warn("cannot replace the old snapshot with a checkpoint", "error", err)
	}

	err = sh.read(func(s *ledger.State) {
		sh.lastEvent.Store(s.LastEvent())
		// A jump just before the last slot counts too, or a restart would end its pause.
		sh.steady.At(s.TimeBefore(s.Position().Time - sharedlog.ClockJumpGrace))
		sh.steady.At(s.Position().Time)
		counts := s.Counts()
		logger.Info("log opened", "found", report, "slot", s.Position().Slot, "checkpoint", resume.Slot,
			"accounts", counts.Accounts, "records", counts.Records, "keys", counts.Keys)
	})
	if err != nil {
		return nil, errors.Join(err, sh.Close())
	}
	return sh, nil
}

// Close closes the shard's log, and then saves a last checkpoint.
func (sh *shard) Close() error {
	err := sh.explain(sh.log.Close())
	return errors.Join(err, sh.dir.Close())
}

// noteSlot is called after each slot is applied. If the slot contains a clock correction, noteSlot
// restarts the clock jump detector at that slot. If the slot created events, it wakes the
// goroutines that wait for them.
func (sh *shard) noteSlot(s *ledger.State, b *sharedlog.Batch) {
	if b.Ahead != 0 {
		// Another process may have written the correction while our clock is still ahead. Without
		// the slot's time, the detector would see no jump, and we would expire holds immediately.
		sh.steady = sharedlog.Steady{}
		sh.steady.At(b.Time)
	}
	wait.Wake(sh.node.expiryDue) // the slot might contain a hold that expires soon
	previous := sh.lastEvent.Swap(s.LastEvent())
	if previous == s.LastEvent() {
		return
	}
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

// Close stops the background loops, lets pending writes finish, closes the logs and saves
// checkpoints. Reads fail afterwards.
func (n *Node) Close() error {
	if n.stop != nil {
		n.stop()
		n.loops.Wait()
	}
	var logs []io.Closer
	for _, sh := range n.shards {
		logs = append(logs, sh)
	}
	if n.hooks != nil {
		logs = append(logs, n.hooks)
	}
	return live.CloseAll(logs...)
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

// readFresh is catchUp followed by read.
func (sh *shard) readFresh(ctx context.Context, f func(s *ledger.State)) error {
	if err := sh.catchUp(ctx); err != nil {
		return notApplied(err)
	}
	return sh.read(f)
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
