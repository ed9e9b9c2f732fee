// Package notify notifies users of messages that they have not read. It sends Web Push messages to
// their browsers even if they are online, because an open stream may be a forgotten tab. For users
// who are offline, it also emits the webhook event dongne.chat.message.unseen, which an operator
// can use to send app notifications, e-mail or SMS.
//
// A [Notifier] reads messages through the [Chat] interface. Start reading at [OpenInStore], and
// then read watch.go.
//
// # Guarantees
//
// When a message reaches the age Config.Delay, the notifier queries Chat for the users who have not
// seen the message. It then writes a decision to its own log. The decision lists which of these users
// are offline, because the webhook event names them.
//
// There is one decision per message, even if several processes share the log. Each decision names
// the position in chat's log that it continues from, and only the first decision from that position
// takes effect. The process that wrote that decision sends the pushes.
//
// A push is lost if its process is killed while sending it. A webhook event is delivered at least
// once, and has the same ID as its message. No decision is recorded for a message that is already
// an hour old.
//
// A decision contains no message text. Instead, every attempt to send a push or a webhook reads the
// message's current state. Before a push, the notifier also checks that the login session that
// created the subscription is still active.
//
// # The log
//
// Each entry is a command as JSON. A snapshot is the registry as JSON, which contains:
//   - the subscribed browsers and their sessions
//   - the VAPID key, with which the browsers subscribed
//   - the latest decisions
//   - the position up to which chat's log has been read
//   - the position in auth's feed of deleted users (see deletions.go)
//
// The browsers' addresses and the key are secrets, so protect the log accordingly. The webhooks
// have their own log (see package outbox).
package notify

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"dongne/full/chat/webpush"
	"dongne/full/internal/metrics"
	"dongne/full/internal/outbox"
	"dongne/full/internal/servicetoken"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/token"
	"dongne/full/internal/token/verify"
	"dongne/full/internal/webhook"
)

// Chat gives a Notifier access to chat's messages. A position is a non-empty string that identifies
// a point in chat's log. It has the same meaning in every process that shares the Notifier's log.
// The methods must be safe for concurrent use.
type Chat interface {
	// Messages returns up to limit messages that follow a position. The result next is the position
	// after the last entry that it examined, or the given position if there are no new entries. The
	// error wraps ErrUnknownPosition if reading cannot resume from the given position.
	Messages(after string, limit int) (messages []Message, next string, err error)
	// End returns the position after the newest entry.
	End() string
	// Wait blocks until there might be messages after a position, or ctx is done.
	Wait(ctx context.Context, after string) error
	// Unseen returns the sorted members of a message's room who should be notified of the message
	// now. It leaves out the author, and users who have read the message, cannot see it or have
	// muted the room. For a deleted message, it returns no users.
	Unseen(m Message) ([]string, error)
	// IsUnseen reports whether a user should still be notified of a message, by the rules of Unseen.
	IsUnseen(m Message, user string) (bool, error)
	// IsOnline reports whether a user has an open stream on any node.
	IsOnline(user string) bool
	// Current returns the text to show for a message now, and the subset of the users who are
	// still allowed to be notified of it. There are no such users if the message was deleted or has
	// expired. Current fails if the message is unknown and this process has not reached m.Position
	// yet.
	Current(m Message, users []string) (text string, recipients []string, err error)
}

// ErrUnknownPosition is returned by Chat.Messages if it cannot resume from the given position.
var ErrUnknownPosition = errors.New("notify: unknown position in chat's log")

// A Message identifies a chat message. Chat.Current returns its text.
type Message struct {
	ID, Room, From string
	At             time.Time
	Position       string // the position in chat's log just after the message
}

// Errors that the methods of Notifier return, in addition to the log's errors.
var (
	ErrInvalid = errors.New("notify: invalid subscription") // wrapped together with the reason
	ErrUnknown = errors.New("notify: the user has no such subscription")
	ErrSession = errors.New(
		"a push subscription needs a login session or an API key; use a webhook for a service")
	ErrLimit = fmt.Errorf(
		"notify: the limit of %d push subscriptions has been reached", MaxSubscriptions)
)

// DefaultDelay is the default for Config.Delay.
const DefaultDelay = 15 * time.Second

// Config configures a Notifier. The Notifier closes both logs when it is closed.
type Config struct {
	Log      live.Engine // stores the subscriptions and decisions
	Webhooks live.Engine // stores the webhook registrations
	Chat     Chat
	// Sessions checks whether the session that created a subscription is still active. It is nil if
	// callers have no sessions. That is the case in open mode, and when the tokens come
	// from an identity provider other than the auth service.
	Sessions *verify.Sessions
	Name     string // this node's name
	Contact  string // a mailto: or https: URL at which push services can report problems
	// Delay is how long a message can stay unread before its recipients are notified. Zero means
	// DefaultDelay. With several processes it should be at least 5 s, so that each process has time
	// to learn of subscriptions that were registered with another one.
	Delay        time.Duration
	AllowPrivate bool // allow private addresses and plain HTTP for webhooks and push services
	Now          func() time.Time
	Logger       *slog.Logger      // nil disables logging
	Transport    http.RoundTripper // nil selects a transport that enforces AllowPrivate
	// Credentials let the notifier follow auth's feed of deleted users. They may be empty.
	Credentials servicetoken.Credentials
}

func (c Config) withDefaults() Config {
	c.Delay = cmp.Or(c.Delay, DefaultDelay)
	if c.Now == nil {
		c.Now = time.Now
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.Transport == nil {
		c.Transport = webhook.NewTransport(c.AllowPrivate)
	}
	return c
}

// A Notifier sends pushes and webhook events for unread messages. It is safe for concurrent use.
type Notifier struct {
	config    Config
	registry  registry // read it only inside log.Read
	log       *live.Log[command, error]
	hooks     *outbox.Hooks
	push      *webpush.Client
	ctx       context.Context // canceled by Close
	cancel    context.CancelFunc
	active    sync.WaitGroup // the background loops and the pending pushes
	sendSlots chan struct{}  // semaphore that limits concurrent push attempts

	pending atomic.Int64 // pushes in flight or waiting for a retry

	// These fields count the finished pushes by outcome.
	pushed, gone, failed, dropped, canceled atomic.Uint64

	contactWarning, sessionWarning sync.Once
}

// Open reads the logs and starts watching for unread messages. ctx applies only to the call itself.
func Open(ctx context.Context, config Config) (*Notifier, error) {
	config = config.withDefaults()
	n := &Notifier{config: config, sendSlots: make(chan struct{}, maxConcurrentPushes)}
	var err error
	n.log, err = live.Start(ctx, config.Log, &n.registry,
		live.Options{Name: "notify", Now: config.Now, Logger: config.Logger})
	if err != nil {
		return nil, fmt.Errorf("notify: open log: %w", err)
	}
	n.ctx, n.cancel = context.WithCancel(context.Background())
	if err := n.initialize(ctx); err != nil {
		return nil, errors.Join(err, n.Close())
	}
	n.hooks, err = outbox.Open(ctx, outbox.Config{
		Engine:       config.Webhooks,
		Source:       webhookSource{n},
		Types:        []string{UnseenType},
		AllowPrivate: config.AllowPrivate,
		Transport:    config.Transport,
		Name:         config.Name,
		Now:          config.Now,
		Logger:       config.Logger,
	})
	if err != nil {
		return nil, errors.Join(fmt.Errorf("notify: open webhooks: %w", err), n.Close())
	}
	n.active.Go(n.watch)
	n.active.Go(n.followDeletions)
	n.log.PollEvery(pollInterval)
	n.log.KeepSnapshots(live.Snapshots{Slots: snapshotSlots, Trim: true})
	return n, nil
}

// initialize creates the Web Push client. If the log is new, it first stores a new key and chat's
// current position, so that only later messages cause notifications.
func (n *Notifier) initialize(ctx context.Context) error {
	if n.progress().Key == nil {
		key, err := token.Generate(token.ES256, rand.Reader)
		if err != nil {
			return fmt.Errorf("notify: %w", err)
		}
		der, err := key.Marshal()
		if err != nil {
			return fmt.Errorf("notify: %w", err)
		}
		if err := n.propose(ctx, command{Kind: "begin", Key: der, To: n.config.Chat.End()}); err != nil {
			return err
		}
	}
	key, err := token.ParsePrivate(n.progress().Key)
	if err != nil {
		return fmt.Errorf("notify: %w", err)
	}
	n.push, err = webpush.NewClient(n.config.Transport, n.config.AllowPrivate, key,
		n.config.Contact, rand.Reader)
	return err
}

// Webhooks returns the webhook endpoints, which receive events of UnseenType.
func (n *Notifier) Webhooks() *outbox.Hooks { return n.hooks }

// Key returns the public key that a web page passes to PushManager.subscribe as
// applicationServerKey.
func (n *Notifier) Key() string { return n.push.PublicKey() }

// Subscribe registers a user's browser and returns the subscription's ID. A browser belongs to the
// user who registered it most recently. If the user already has MaxBrowsers browsers, the oldest is
// removed.
//
// The session argument is the session ID (the sid claim) in the caller's token. The subscription
// ends when that session does. Subscribing again binds the subscription to the new session.
func (n *Notifier) Subscribe(
	ctx context.Context, user, session string, s webpush.Subscription,
) (id string, err error) {
	if n.config.Sessions != nil && session == "" {
		return "", ErrSession
	}
	if err := s.Check(n.config.AllowPrivate); err != nil {
		return "", fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	err = n.propose(ctx, command{Kind: "subscribe", User: user, Session: session, Subscription: &s})
	return subscriptionID(s), err
}

// Unsubscribe removes one of a user's subscriptions. It returns ErrUnknown if the user has none
// with that ID.
func (n *Notifier) Unsubscribe(ctx context.Context, user, id string) error {
	return n.propose(ctx, command{Kind: "unsubscribe", User: user, ID: id})
}

// Close cancels pending pushes, stops the background loops and closes the logs.
func (n *Notifier) Close() error {
	n.cancel()
	n.active.Wait()
	var err error
	if n.hooks != nil {
		err = n.hooks.Close()
	}
	return errors.Join(err, n.log.Close())
}

// Metrics writes the notifier's metrics in the Prometheus text format.
func (n *Notifier) Metrics(w io.Writer) {
	n.hooks.Metrics(w)
	pushes := metrics.Counter(w, "webpush_messages_total", "Pushes to browsers, by outcome.")
	pushes.Sample(n.canceled.Load(), "outcome", "canceled")
	pushes.Sample(n.pushed.Load(), "outcome", "delivered")
	pushes.Sample(n.dropped.Load(), "outcome", "dropped")
	pushes.Sample(n.failed.Load(), "outcome", "failed")
	pushes.Sample(n.gone.Load(), "outcome", "gone")
}

// propose appends a command to the log. It returns the log's error, or the reason why the command
// was rejected.
func (n *Notifier) propose(ctx context.Context, c command) error {
	rejected, err := n.log.Propose(ctx, c)
	if err != nil {
		return fmt.Errorf("notify: %w", err)
	}
	return rejected
}

func (n *Notifier) progress() (p progress) {
	n.log.Read(func() { p = n.registry.progress })
	return p
}

func (n *Notifier) browsers(user string) (browsers []browser) {
	n.log.Read(func() { browsers = n.registry.Browsers[user] })
	return browsers
}

func (n *Notifier) hasBrowsers() (has bool) {
	n.log.Read(func() { has = len(n.registry.Browsers) > 0 })
	return has
}
