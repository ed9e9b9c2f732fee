// Package node is one auth process without its HTTP routes: the realm behind its log, passwords, tokens, and the keys that
// sign them.
//
// What decides is the realm (package realm), in the order of its log; this package brings what that may not have: clocks,
// randomness, secrets. Several processes may share the log of an etcd; none of them is special.
//
// Secrets at rest: of passwords and refresh tokens the log has hashes alone; a refresh token's successor is sealed under the
// token before it, and forgotten after ten seconds; private keys and secrets of second factors are
// sealed under AUTH_KEY, and lie open in the log without it.
package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"dongne/auth/mail"
	"dongne/auth/password"
	"dongne/auth/provider"
	"dongne/auth/realm"
	"dongne/auth/throttle"
	"dongne/internal/serve"
	"dongne/internal/sharedlog"
	"dongne/internal/sharedlog/filelog"
	"dongne/internal/sharedlog/live"
	"dongne/internal/sharedlog/store"
	"dongne/internal/token"
	"dongne/internal/verify"
)

// Config is what a node is told at the start.
type Config struct {
	Store    string // "file" or "etcd://host:port,…"
	Dir      string
	Issuer   string
	Domain   string // whose hosts share one log-in; "": each has its own
	Alg      token.Alg
	Secret   []byte // that seals what must not lie open in the log; nil: it lies open
	Hasher   password.Config
	Workers  int // that hash passwords; 0: half of the processors
	Clients  []Client
	Seeds    []Seed
	KeyCache time.Duration // for which verifiers keep a key set
	Policy   password.Policy
	SignUps  SignUps
	Country  string       // whose code phone numbers have that are typed without one: "82"
	Sender   *mail.Sender // nil: nothing is sent
	Others   []*provider.Provider
	NameKept time.Duration // for which nobody gets the login of who has left
	Now      func() time.Time
	Rand     io.Reader
	Logger   *slog.Logger

	AnswerMax time.Duration // that an answer of the log is waited for; then the outcome is unknown; 0: 5 s
}

// A Seed is a user who is there from the start.
type Seed struct {
	Login    string   `json:"login"`
	Password string   `json:"password"`
	Name     string   `json:"name"`
	Email    string   `json:"email"`
	Groups   []string `json:"groups"`
}

// From says where a request comes from.
type From struct {
	Address netip.Addr
	Agent   string
	Session realm.SessionID // zero: it does not matter, or there is none
}

const (
	slotBytesMax  = 5 << 18         // 1.25 MiB: what etcd takes in one request, with room for its own
	answerMax     = 5 * time.Second // see Config.AnswerMax
	pollEvery     = 25 * time.Millisecond
	aliveEvery    = time.Second // how often a node makes sure, for all who follow its feed, that it misses nothing
	provenMax     = 3 * aliveEvery / 2
	snapshotEvery = time.Minute
	snapshotSlots = 10_000 // written since the last snapshot
)

// Node is a running node. Its methods may be called by any number of goroutines.
type Node struct {
	config   Config
	store    *store.Store
	engine   store.Log
	log      *live.Log[*realm.Call, realm.Result]
	workers  *password.Workers
	sealer   sealer
	clients  map[string]Client
	verifier *verify.Verifier
	stop     context.CancelFunc
	loops    sync.WaitGroup
	stored   uint64     // slot of the newest snapshot; owned by its loop, and by Close after that
	forget   forgetting // owned like stored

	mu      sync.RWMutex
	state   *realm.State  // the log's goroutine writes it, with mu held
	changed chan struct{} // closed when there are new revocations; guarded by mu

	throttleMu sync.Mutex
	throttle   *throttle.Throttle // guarded by throttleMu
	codes      *throttle.Throttle // for codes that are sent; guarded by throttleMu

	together together

	keysMu  sync.Mutex
	private map[string]*token.Private // by kid; guarded by keysMu
	idKeys  idKeys

	feed     feed
	refusals refusals
	shadow   shadowCounts
}

// Open brings the realm up to the end of its log, makes the first key if there is none, and the users that are to be there.
func Open(ctx context.Context, config Config) (*Node, error) {
	s, err := store.Open(config.Store, config.Dir, "auth")
	if err != nil {
		return nil, fmt.Errorf("STORE: %w", err)
	}
	sealer, err := newSealer(config.Secret, config.Rand)
	if err != nil {
		return nil, err
	}
	hasher, err := password.New(config.Hasher)
	if err != nil {
		return nil, fmt.Errorf("PEPPERS: %w", err)
	}
	config.AnswerMax = cmp.Or(config.AnswerMax, answerMax)
	if config.Sender == nil {
		if config.Sender, err = mail.New(mail.Config{Logger: config.Logger}); err != nil {
			return nil, err
		}
	}
	n := &Node{config: config, store: s, sealer: sealer, workers: password.NewWorkers(hasher, config.Workers, 0),
		clients: map[string]Client{}, state: realm.New(), changed: make(chan struct{}), private: map[string]*token.Private{},
		throttle: throttle.New(), codes: throttle.NewWith(codeLimits), feed: feed{alive: make(chan struct{})}}
	for _, c := range config.Clients {
		if c.App.ID = c.ID; c.Secret != "" {
			c.App.Secret = realm.HashOf(c.Secret)
		}
		n.clients[c.ID] = c
	}
	if err := n.open(ctx); err != nil {
		return nil, errors.Join(err, n.Close())
	}
	return n, nil
}

func (n *Node) open(ctx context.Context) error {
	if err := n.store.Await(ctx, n.config.Logger); err != nil {
		return err
	}
	engine, report, err := n.store.Log(ctx, "realm", store.Trim)
	if err != nil {
		return fmt.Errorf("auth: open the log: %w", err)
	}
	n.engine = engine
	n.log, err = live.Open(ctx, engine, machine{n}, live.Options{Now: n.config.Now, BatchBytesMax: slotBytesMax, Logger: n.config.Logger})
	if err != nil {
		return fmt.Errorf("auth: read the log: %w", err)
	}
	n.stored = n.state.Position().Slot
	if n.forget.look(n.state); n.forget.snapshots > 0 {
		n.forget.snapshots = 1 // the process before may have owed it
	}
	n.config.Logger.Info("log opened", "found", report, "slot", n.state.Position().Slot)
	if ahead := time.UnixMilli(n.state.Now()).Sub(n.config.Now()); ahead > realm.Skew {
		n.config.Logger.Warn("the clock is behind the log; until it has caught up, neither sessions nor revocations expire", "by", ahead.String())
	}
	if err := n.checkClients(); err != nil {
		return err
	}
	if err := n.checkKeys(ctx); err != nil {
		return err
	}
	if slices.ContainsFunc(n.config.Clients, func(c Client) bool { return c.App.Redirects != nil }) {
		if err := n.makeIDKey(ctx); err != nil {
			return err
		}
	}
	if err := n.seed(ctx); err != nil {
		return fmt.Errorf("SEED: %w", err)
	}
	loops, stop := context.WithCancel(context.WithoutCancel(ctx))
	n.stop = stop
	n.prove(ctx)
	n.verifier = verify.Start(loops, source{n}, verify.Options{Audience: serve.Audience, Limited: true, Now: n.config.Now})
	n.loop(loops, snapshotEvery, func(ctx context.Context) { n.snapshot(ctx, snapshotSlots) })
	n.loop(loops, aliveEvery, n.prove)
	if n.store.Shared() {
		n.loop(loops, pollEvery, func(context.Context) { n.log.Poll() })
		n.loops.Go(func() { n.store.Watch(loops, n.config.Logger) })
	}
	return nil
}

// Close lets what is under way finish, stores a snapshot, and closes the log.
func (n *Node) Close() error {
	n.workers.Close()
	n.config.Sender.Close()
	var errs []error
	if n.stop != nil {
		n.stop()
		n.verifier.Close()
		n.loops.Wait()
		n.snapshot(context.Background(), 1)
	}
	if n.log != nil {
		errs = append(errs, n.log.Close())
	}
	if n.engine != nil {
		errs = append(errs, n.engine.Close())
	}
	return errors.Join(errs...)
}

func (n *Node) loop(ctx context.Context, every time.Duration, f func(context.Context)) {
	n.loops.Go(func() {
		tick := time.NewTicker(every)
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
				f(ctx)
			case <-ctx.Done():
				return
			}
		}
	})
}

// snapshot stores the state, if as many slots were written since it was stored, or a user has left, of whom the log is to say nothing any
// more. Nobody asks for what was before; a shared log is trimmed by its store.
func (n *Node) snapshot(ctx context.Context, slots uint64) {
	var end uint64
	n.read(func(s *realm.State) {
		end = s.Position().Slot
		n.forget.look(s)
	})
	if end-n.stored < slots && (n.forget.snapshots == 0 || end == n.stored) {
		return
	}
	slot, err := n.log.Snapshot(ctx)
	if err != nil {
		n.config.Logger.Warn("no snapshot", "error", err)
		return
	}
	n.stored = slot
	if files, ok := n.engine.(*filelog.Log); ok {
		err := trimFiles(ctx, files, slot)
		if err == nil && n.forget.snapshots == forgetSnapshots {
			err = files.Purge()
		}
		if err != nil {
			n.config.Logger.Warn("log not trimmed", "error", err)
			return
		}
	}
	n.forget.snapshots = max(0, n.forget.snapshots-1)
}

// forgetSnapshots are stored soon after somebody has left: with the first the log begins a new file, as the last slot stays, and with the second
// it lets go of the one before.
const forgetSnapshots = 2

// forgetting says how many snapshots are to be stored soon.
type forgetting struct {
	departed  uint64 // how many users had left when it was looked last
	snapshots int
}

func (f *forgetting) look(s *realm.State) {
	if _, departed, _ := s.Departures(math.MaxUint64); departed != f.departed {
		f.departed, f.snapshots = departed, forgetSnapshots
	}
}

// trimFiles lets a log in files go of what its snapshot of a slot covers, once that was read back.
func trimFiles(ctx context.Context, files *filelog.Log, slot uint64) error {
	data, err := files.LoadSnapshot(ctx)
	if err == nil {
		_, err = sharedlog.DecodeSnapshot(data)
	}
	if err != nil {
		return err
	}
	return files.Trim(slot)
}

// machine is the realm as the log drives it, with the lock of its readers.
type machine struct{ *Node }

func (m machine) inner() realm.Machine { return realm.Machine{State: m.state} }

// Prepare implements sharedlog.Machine.
func (m machine) Prepare(at sharedlog.Position, calls []*realm.Call) []sharedlog.Prepared[realm.Result] {
	return m.inner().Prepare(at, calls)
}

// Apply implements sharedlog.Machine.
func (m machine) Apply(b *sharedlog.Batch) []realm.Result {
	m.mu.Lock()
	defer m.mu.Unlock()
	_, before, _ := m.state.Revocations(math.MaxUint64)
	results := m.inner().Apply(b)
	if _, after, _ := m.state.Revocations(math.MaxUint64); after != before {
		m.wake()
	}
	return results
}

// wake tells those who follow the revocations that there may be more.
func (m machine) wake() {
	close(m.changed)
	m.changed = make(chan struct{})
}

// Abandon implements sharedlog.Machine.
func (m machine) Abandon() {}

// Snapshot implements sharedlog.Machine.
func (m machine) Snapshot() ([]byte, bool) { return m.inner().Snapshot() }

// SetClock implements sharedlog.Timed.
func (m machine) SetClock(c sharedlog.Clock) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.inner().SetClock(c)
}

// Correct implements sharedlog.Timed.
func (m machine) Correct(right, by int64) {
	m.config.Logger.Warn("the log was written to by a clock that was ahead: its times are corrected", "ahead", time.Duration(by).String())
	m.mu.Lock()
	defer m.mu.Unlock()
	m.inner().Correct(right, by)
}

// Restore implements sharedlog.Machine: at the start, or after this process was away for too long.
func (m machine) Restore(state []byte) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	defer m.wake()
	return m.inner().Restore(state)
}

// read runs f while the state stands still.
func (n *Node) read(f func(s *realm.State)) {
	n.mu.RLock()
	defer n.mu.RUnlock()
	f(n.state)
}

// fresh makes sure that memory holds all that was acknowledged anywhere before the call.
func (n *Node) fresh(ctx context.Context) error {
	if !n.store.Shared() {
		return nil // what is acknowledged was applied here
	}
	ctx, cancel := context.WithTimeout(ctx, n.config.AnswerMax)
	defer cancel()
	return n.log.Fresh(ctx)
}

// propose puts a request into the log and returns its result once it is durable.
func (n *Node) propose(ctx context.Context, q realm.Request) (realm.Result, error) {
	call, err := realm.NewCall(q)
	if err != nil {
		return realm.Result{}, serve.Problem(400, "request-invalid", "%v", err)
	}
	if n.stop != nil { // or it starts, and nobody waits: to end because the log is slow would help nobody
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, n.config.AnswerMax)
		defer cancel()
	}
	return n.log.Propose(ctx, call)
}

// do is propose for requests whose refusals are the client's to see.
func (n *Node) do(ctx context.Context, q realm.Request) (realm.Result, error) {
	result, err := n.propose(ctx, q)
	if err == nil && !result.Code.OK() {
		err = &Refused{result.Code}
	}
	return result, err
}

// Refused says that the realm did not do what was asked.
type Refused struct{ Code realm.Code }

// Error is the code.
func (e *Refused) Error() string { return e.Code.String() }

func (n *Node) random(b []byte) {
	if _, err := io.ReadFull(n.config.Rand, b); err != nil {
		panic("auth: no randomness: " + err.Error())
	}
}

// trim shortens a text that clients send as they like.
func trim(text string, bytesMax int) string {
	return strings.ToValidUTF8(text[:min(len(text), bytesMax)], "")
}

func (f From) address() string {
	if !f.Address.IsValid() {
		return ""
	}
	return f.Address.String()
}

func (f From) agent() string { return trim(f.Agent, realm.AgentBytesMax) }
