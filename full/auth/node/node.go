// Package node implements one auth process, without its HTTP routes. A [Node] runs the state
// machine of package realm on a shared log, checks passwords, issues tokens and manages the signing
// keys. Start reading at [Open], then read login.go and tokens.go.
//
// The realm makes all decisions, in the order of the log. This package supplies the inputs that a
// pure state machine cannot produce: time, randomness and secrets. Several processes can share one
// log, and none of them is a leader. In this package, a "storage error" is any error from reading
// or writing that log.
//
// # Secrets at rest
//
// The log contains the hashes of passwords and refresh tokens, never their plaintext. So that a
// client can retry a refresh, the new refresh token is also stored encrypted with the token that it
// replaces. The state drops that ciphertext after ten seconds. Private keys and TOTP secrets are
// encrypted with AUTH_KEY, which only a demo may lack. The first start with a key encrypts the
// secrets that were stored without one (seal.go).
package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"dongne/full/auth/mail"
	"dongne/full/auth/password"
	"dongne/full/auth/provider"
	"dongne/full/auth/realm"
	"dongne/full/auth/throttle"
	"dongne/full/internal/limit"
	"dongne/full/internal/serve"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/sharedlog/store"
	"dongne/full/internal/token"
	"dongne/full/internal/token/verify"
	"dongne/full/internal/wait"
)

// Config holds a node's settings and dependencies.
type Config struct {
	Demo             bool   // logins become user IDs, and the sample users keep their passwords
	Store            string // the value of STORE, such as "file"
	Dir              string
	Issuer           string
	Domain           string // the domain whose hosts share one login; optional
	Alg              token.Alg
	Secret           []byte // encrypts secrets at rest; if nil, they are stored unencrypted
	Hasher           password.Config
	Workers          int // the number of password hashers; if 0, half of the CPUs
	Clients          []Client
	Seeds            []Seed
	KeyCache         time.Duration // how long verifiers cache the key set
	Policy           password.Policy
	SignUps          SignUps
	Country          string        // the default country calling code, such as "82"
	Sender           *mail.Sender  // if nil, no messages are sent
	LoginReservation time.Duration // how long a deleted or renamed user's login stays reserved
	Now              func() time.Time
	Rand             io.Reader
	Logger           *slog.Logger

	Providers  []*provider.Provider // for social login
	LoginHosts []string             // hosts besides ISSUER's to which a social login can return

	MiniauthHashes map[string]string // the users to import; see ReadMiniauth

	// RSAKeyBits is the size of the keys for ID tokens. The default is 2048. Only tests use less.
	RSAKeyBits int
	// WriteTimeout limits each write to the log. The outcome of a write that times out is unknown.
	// The default is 5 seconds.
	WriteTimeout time.Duration

	LogoutTransport http.RoundTripper // sends logout tokens; if nil, the network is used
}

// A Seed is a user who is created at startup. ReadSeeds validates them.
type Seed struct {
	ID       string   `json:"id"` // optional
	Login    string   `json:"login"`
	Password string   `json:"password"`
	Name     string   `json:"name"`
	Email    string   `json:"email"`
	Groups   []string `json:"groups"`
}

// A Requester describes the sender of a request.
type Requester struct {
	Address netip.Addr
	Agent   string
	Session realm.SessionID // the caller's session; optional
}

const (
	defaultTimeout     = 5 * time.Second // see Config.WriteTimeout
	confirmInterval    = time.Second     // how often a node confirms that its revocations are complete
	maxConfirmationAge = 3 * confirmInterval / 2

	snapshotEvery    = time.Minute
	slotsPerSnapshot = 10_000 // a snapshot is due after this many new slots

	// A node polls a shared store at these intervals, and uses the longer one while there are no
	// writes. They limit how long a revocation takes to reach another process.
	pollInterval      = 25 * time.Millisecond
	quietPollInterval = 250 * time.Millisecond
)

// A Node is a running auth process. It is safe for concurrent use.
type Node struct {
	config      Config
	store       *store.Store
	engine      store.Log
	log         *live.Log[*realm.Call, realm.Result]
	hashWorkers *password.Workers
	sealer      sealer
	clients     map[string]Client
	verifier    *verify.Verifier
	stop        context.CancelFunc
	loops       sync.WaitGroup

	state *realm.State // access it only through Read

	throttleMu   sync.Mutex
	throttle     *throttle.Throttle // guarded by throttleMu
	codeThrottle *throttle.Throttle // limits the sending of codes; guarded by throttleMu

	logins loginGroup

	keysMu  sync.Mutex
	signers map[string]signer // by kid; guarded by keysMu

	logouts        *logoutSender
	feed           feed
	lookups        lookupLimit
	notices        noticeLimit
	clientFailures clientFailures
	shadow         shadowCounts
}

// Open reads the log and starts a node. It creates the first signing key if there is none, and the
// users in config.Seeds that do not exist yet.
func Open(ctx context.Context, config Config) (*Node, error) {
	s, err := store.Open(config.Store, config.Dir, "auth")
	if err != nil {
		return nil, fmt.Errorf("STORE: %w", err)
	}

	hasher, err := password.New(config.Hasher)
	if err != nil {
		return nil, fmt.Errorf("PEPPERS: %w", err)
	}
	config.WriteTimeout = cmp.Or(config.WriteTimeout, defaultTimeout)
	if config.Sender == nil {
		config.Sender = mail.New(mail.Config{Logger: config.Logger})
	}
	n := &Node{
		config:       config,
		store:        s,
		hashWorkers:  password.NewWorkers(hasher, config.Workers, 0),
		sealer:       newSealer(config.Secret),
		clients:      map[string]Client{},
		state:        realm.New(),
		throttle:     throttle.New(),
		codeThrottle: throttle.NewWithConfig(codeLimits),
		signers:      map[string]signer{},
		feed:         newFeed(),
	}
	n.lookups.users.Rate = limit.Rate{Interval: lookupInterval, Burst: lookupBurst}
	n.notices.addresses.Rate = noticeRate
	n.logouts = newLogoutSender(n)
	for _, c := range config.Clients {
		c.App.ID = c.ID
		if c.Secret != "" {
			c.App.Secret = realm.HashOf(c.Secret)
		}
		n.clients[c.ID] = c
	}
	if err := n.start(ctx); err != nil {
		return nil, errors.Join(err, n.Close())
	}
	return n, nil
}

// start reads the log, applies the configuration to it, and starts the background work.
func (n *Node) start(ctx context.Context) error {
	if err := n.store.Await(ctx, n.config.Logger); err != nil {
		return err
	}
	engine, report, err := n.store.Log(ctx, "realm", store.Trim)
	if err != nil {
		return fmt.Errorf("auth: open the log: %w", err)
	}
	n.engine = engine
	n.log, err = live.Start(ctx, engine, realm.Machine{State: n.state}, live.Options{
		Name:          "realm",
		Now:           n.config.Now,
		BatchBytesMax: live.LargeBatchBytes,
		Logger:        n.config.Logger,
		OnChange:      n.wakeSubscribers,
	})
	if err != nil {
		return fmt.Errorf("auth: read the log: %w", err)
	}
	n.config.Logger.Info("log opened", "found", report, "slot", n.state.Position().Slot)
	ahead := time.UnixMilli(n.state.Now()).Sub(n.config.Now())
	if ahead > realm.Skew {
		n.config.Logger.Warn(
			"the clock is behind the log, so sessions and revocations will not expire until it catches up",
			"by", ahead.String())
	}
	if err := n.applyConfig(ctx); err != nil {
		return err
	}
	loopsCtx, stop := context.WithCancel(context.WithoutCancel(ctx))
	n.stop = stop
	n.confirmComplete(ctx)
	options := verify.Options{Audience: serve.Audience, Limited: true, Now: n.config.Now}
	n.verifier = verify.Start(loopsCtx, source{n}, options)
	n.log.KeepSnapshots(live.Snapshots{
		Every: snapshotEvery, Slots: slotsPerSnapshot, AtClose: true, Trim: true,
	})
	n.log.PollAdaptively(pollInterval, quietPollInterval)
	n.loops.Go(func() { wait.Every(loopsCtx, confirmInterval, n.confirmComplete) })
	n.loops.Go(func() { n.store.Watch(loopsCtx, n.config.Logger) })
	n.loops.Go(func() { n.logouts.run(loopsCtx) })
	return nil
}

// applyConfig checks the configuration against the state, and writes the keys, logout endpoints and
// users that are missing.
func (n *Node) applyConfig(ctx context.Context) error {
	if err := n.checkClients(); err != nil {
		return err
	}
	if err := n.rememberClients(ctx); err != nil {
		return err
	}
	for _, p := range n.config.Providers {
		if err := n.checkIssuer(ctx, p); err != nil {
			return err
		}
	}
	if err := n.checkKeys(); err != nil {
		return err
	}
	if err := n.sealSecrets(ctx); err != nil {
		return err
	}
	if err := n.ensureSigningKey(ctx); err != nil {
		return err
	}
	if slices.ContainsFunc(n.config.Clients, func(c Client) bool { return c.App.Redirects != nil }) {
		if err := n.ensureIDKey(ctx); err != nil {
			return err
		}
	}
	if err := n.storeLogoutEndpoints(ctx); err != nil {
		return err
	}
	if err := n.importMiniauth(ctx); err != nil {
		return fmt.Errorf("MINIAUTH_JOURNAL: %w", err)
	}
	if err := n.createSeedUsers(ctx); err != nil {
		return fmt.Errorf("SEED: %w", err)
	}
	if err := n.removeSamplePasswords(ctx); err != nil {
		return fmt.Errorf("remove the passwords of the sample users: %w", err)
	}
	return nil
}

// Close waits for work in progress, saves a snapshot, and closes the log.
func (n *Node) Close() error {
	n.hashWorkers.Close()
	n.config.Sender.Close()
	if n.stop != nil {
		n.stop()
		n.verifier.Close()
		n.loops.Wait()
	}
	if n.log == nil {
		return nil
	}
	return n.log.Close()
}

// Read calls f with the state, which does not change during the call. f must be quick, and must not
// call the methods of n.
func (n *Node) Read(f func(s *realm.State)) {
	n.log.Read(func() { f(n.state) })
}

// ReadFresh calls CatchUp and then Read.
func (n *Node) ReadFresh(ctx context.Context, f func(s *realm.State)) error {
	err := n.CatchUp(ctx)
	if err == nil {
		n.Read(f)
	}
	return err
}

// readOrCatchUp calls lookUp with the state. If lookUp returns false and the store is shared,
// another process may have just written the missing data. readOrCatchUp then catches up with the
// log and calls lookUp once more.
func (n *Node) readOrCatchUp(ctx context.Context, lookUp func(s *realm.State) bool) error {
	found := false
	n.Read(func(s *realm.State) { found = lookUp(s) })
	if found || !n.store.Shared() {
		return nil
	}
	return n.ReadFresh(ctx, func(s *realm.State) { lookUp(s) })
}

// User returns the user with the given ID, or the zero User if there is none.
func (n *Node) User(id string) (u realm.User) {
	n.Read(func(s *realm.State) { u, _ = s.User(id) })
	return u
}

// CatchUp returns once the state has every write that any process acknowledged before the call.
func (n *Node) CatchUp(ctx context.Context) error {
	if !n.store.Shared() {
		return nil // this process has applied every acknowledged write
	}
	ctx, cancel := context.WithTimeout(ctx, n.config.WriteTimeout)
	defer cancel()
	return n.log.Fresh(ctx)
}

// propose appends a request to the log, and returns its result once it is durable. If ctx comes
// from [Node.Guard], propose fails with ErrRightsLost when the guard rejects the request.
func (n *Node) propose(ctx context.Context, req realm.Request) (realm.Result, error) {
	call, err := realm.NewCall(req)
	if err != nil {
		return realm.Result{}, serve.Problem(400, "request-invalid", "%v", err)
	}
	// n.stop is nil during startup. Writes have no timeout then, so that a slow log cannot make the
	// startup fail.
	if n.stop != nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, n.config.WriteTimeout)
		defer cancel()
	}
	call.Guard, _ = ctx.Value(guardKey{}).(*realm.Guard)
	result, err := n.log.Propose(ctx, call)
	if result.Code == realm.RightsLost {
		return realm.Result{}, ErrRightsLost
	}
	return result, err
}

// Do appends a request to the log, and returns its result once it is durable. If the realm rejects
// the request, Do also returns a *RejectedError, whereas propose reports that only in the result.
func (n *Node) Do(ctx context.Context, req realm.Request) (realm.Result, error) {
	result, err := n.propose(ctx, req)
	if err == nil && !result.Code.OK() {
		err = &RejectedError{result.Code}
	}
	return result, err
}

// A RejectedError is the error for a request that the realm rejected.
type RejectedError struct{ Code realm.Code }

// Error returns the name of the code.
func (e *RejectedError) Error() string { return e.Code.String() }

func (n *Node) random(b []byte) { must(io.ReadFull(n.config.Rand, b)) }

// truncate shortens a string from a client to at most maxBytes of valid UTF-8.
func truncate(text string, maxBytes int) string {
	return strings.ToValidUTF8(text[:min(len(text), maxBytes)], "")
}

// IP returns the address as text, or "" if it is unknown.
func (f Requester) IP() string {
	if !f.Address.IsValid() {
		return ""
	}
	return f.Address.String()
}

func (f Requester) agent() string { return truncate(f.Agent, realm.MaxAgentBytes) }
