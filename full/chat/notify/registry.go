package notify

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"dongne/full/chat/webpush"
	"dongne/full/internal/feed"
	"dongne/full/internal/sharedlog"
)

// Limits on the registry's size.
const (
	MaxBrowsers      = 10      // per user
	MaxSubscriptions = 100_000 // for all users together
	maxEvents        = 10_000  // events that are retained for lagging webhooks
	maxRecipients    = 100_000 // total users in the retained events
)

// command is one entry of the log, as JSON. Its kind determines its meaning and its fields:
//
//	kind         fields                        meaning
//	begin        key, to                       set the VAPID key and the starting position
//	subscribe    user, session, subscription   register a browser
//	unsubscribe  user, id                      the user removes a subscription
//	gone         id                            the notifier removes a subscription
//	tell         by, from, to, events          a decision on the messages between two positions
//	follow       from, to                      advance in auth's feed (since format 2)
//
// One more kind, "logout" (id, session), removes a subscription whose session has ended. It is
// never stored. Prepare writes a "gone" command in its place.
type command struct {
	Kind         string                `json:"kind"`
	User         string                `json:"user,omitempty"`
	ID           string                `json:"id,omitempty"`
	Session      string                `json:"session,omitempty"`
	Subscription *webpush.Subscription `json:"subscription,omitempty"`
	Key          []byte                `json:"key,omitempty"`
	By           string                `json:"by,omitempty"`
	From         string                `json:"from,omitempty"`
	To           string                `json:"to,omitempty"`
	Events       []event               `json:"events,omitempty"`
}

// An event records which offline users are to be notified of a message.
type event struct {
	ID    string   `json:"id"`
	Room  string   `json:"room"`
	From  string   `json:"from"`
	At    int64    `json:"at"` // Unix milliseconds
	Users []string `json:"users"`
}

// browser is a push subscription and the session that registered it.
type browser struct {
	webpush.Subscription
	// Session is the sid of the token that subscribed. It is empty if the caller had no session, and
	// in subscriptions that were stored before sessions were recorded.
	Session string `json:"session,omitempty"`
}

// Internal reasons for rejecting a command.
var (
	errAlreadyHandled = errors.New("notify: another process has already handled these messages")
	errBadEntry       = errors.New("notify: this version does not support a log entry; upgrade chat")
)

// registry is the state machine of the notifier's log. Its JSON encoding is the snapshot. Applying
// a command results in nil, or in the error with which the command was rejected.
type registry struct {
	progress
	// Browsers lists each user's browsers, oldest first. A list is replaced, never changed in place.
	Browsers map[string][]browser `json:"browsers,omitempty"`

	users map[string]string // maps a subscription ID to its user
}

// progress is the registry without the browsers. A copy stays valid when the registry changes.
type progress struct {
	Key []byte `json:"key,omitempty"` // PKCS #8
	// Position is the position in chat's log up to which users have been notified.
	Position    string `json:"place,omitempty"`
	DecidedBy   string `json:"by,omitempty"`   // the node that wrote the latest decision
	TotalEvents uint64 `json:"told,omitempty"` // number of events ever recorded
	// Events holds the latest events. The slice is replaced, never changed in place.
	Events     []event `json:"events,omitempty"`
	Recipients int     `json:"recipients,omitempty"` // total users in Events

	FeedPosition string `json:"feed_position,omitempty"` // the position in auth's GET /people/events
}

// subscriptionID returns an ID for a subscription that does not reveal its endpoint, which is a
// secret.
func subscriptionID(s webpush.Subscription) string {
	sum := sha256.Sum256([]byte(s.Endpoint))
	return base64.RawURLEncoding.EncodeToString(sum[:15])
}

// Prepare encodes requests as commands for the log. A request that is invalid or changes nothing
// gets its result immediately and is not written. Apply validates the written commands again.
func (r *registry) Prepare(_ sharedlog.Position, requests []command) []sharedlog.Prepared[error] {
	prepared := make([]sharedlog.Prepared[error], len(requests))
	for i, c := range requests {
		// A logout is validated only here, and an earlier request in this batch might bind the
		// subscription to a new session. The logout therefore waits for the next slot.
		if c.Kind == "logout" && i > 0 {
			prepared[i].Later = true
			break
		}
		change, err := r.validate(c)
		if change == nil {
			prepared[i] = sharedlog.Prepared[error]{Done: true, Result: err}
			continue
		}
		if c.Kind == "logout" {
			c = command{Kind: "gone", ID: c.ID}
		}
		data, err := json.Marshal(c)
		if err != nil {
			panic("notify: cannot encode a command: " + err.Error())
		}
		prepared[i].Commands = [][]byte{data}
	}
	return prepared
}

// Apply applies a slot.
func (r *registry) Apply(b *sharedlog.Batch) []error {
	results := make([]error, len(b.Commands))
	for i, entry := range b.Commands {
		var c command
		if err := json.Unmarshal(entry.Data, &c); err != nil {
			b.Unreadable = err
			return nil
		}
		change, err := r.validate(c)
		if err == errBadEntry {
			b.Unreadable = fmt.Errorf("unknown command %q", c.Kind)
			return nil
		}
		if change != nil {
			change()
		}
		results[i] = err
	}
	return results
}

// Snapshot returns the registry as JSON.
func (r *registry) Snapshot() ([]byte, bool) {
	state, err := json.Marshal(r)
	return state, err == nil
}

// Restore replaces the registry with the one in a snapshot.
func (r *registry) Restore(state []byte) error {
	var restored registry
	if err := json.Unmarshal(state, &restored); err != nil {
		return err
	}
	restored.users = map[string]string{}
	for user, browsers := range restored.Browsers {
		for _, b := range browsers {
			restored.users[subscriptionID(b.Subscription)] = user
		}
	}
	*r = restored
	return nil
}

// validate returns a function that applies a command. The function is nil if the command is
// rejected or changes nothing.
func (r *registry) validate(c command) (change func(), err error) {
	switch c.Kind {
	case "begin":
		if r.Key != nil {
			return nil, nil // another process was first
		}
		return func() { r.Key, r.Position = c.Key, c.To }, nil
	case "subscribe":
		return r.validateSubscribe(c)
	case "unsubscribe", "gone":
		user, ok := r.users[c.ID]
		ownedByOther := c.Kind == "unsubscribe" && user != c.User
		if !ok || ownedByOther {
			return nil, ErrUnknown
		}
		return func() { r.removeBrowser(c.ID) }, nil
	case "logout":
		b, ok := findBrowser(r.Browsers[r.users[c.ID]], c.ID)
		if !ok || b.Session != c.Session {
			return nil, nil // a new session has subscribed in the meantime
		}
		return func() { r.removeBrowser(c.ID) }, nil
	case "tell":
		if c.From != r.Position {
			return nil, errAlreadyHandled
		}
		return func() { r.recordDecision(c) }, nil
	case "follow":
		if c.From != r.FeedPosition {
			return nil, feed.ErrMoved
		}
		return func() { r.FeedPosition = c.To }, nil
	}
	return nil, errBadEntry
}

func (r *registry) validateSubscribe(c command) (change func(), err error) {
	if c.Subscription == nil {
		return nil, errBadEntry
	}
	id := subscriptionID(*c.Subscription)
	b := browser{Subscription: *c.Subscription, Session: c.Session}
	user, known := r.users[id]
	switch {
	case known && user == c.User && slices.Contains(r.Browsers[user], b):
		// The browser is already registered with this session.
		return nil, nil
	case !known && len(r.users) >= MaxSubscriptions && len(r.Browsers[c.User]) < MaxBrowsers:
		// The total limit is reached. A user who already has MaxBrowsers browsers is exempt,
		// because the new browser would replace an old one.
		return nil, ErrLimit
	}
	return func() {
		r.removeBrowser(id)
		if existing := r.Browsers[c.User]; len(existing) >= MaxBrowsers {
			r.removeBrowser(subscriptionID(existing[0].Subscription))
		}
		if r.Browsers == nil {
			r.users, r.Browsers = map[string]string{}, map[string][]browser{}
		}
		r.users[id] = c.User
		r.Browsers[c.User] = append(slices.Clone(r.Browsers[c.User]), b)
	}, nil
}

// findBrowser returns the browser whose subscription has the given ID.
func findBrowser(browsers []browser, id string) (browser, bool) {
	for _, b := range browsers {
		if subscriptionID(b.Subscription) == id {
			return b, true
		}
	}
	return browser{}, false
}

// removeBrowser removes the subscription with the given ID, if it exists.
func (r *registry) removeBrowser(id string) {
	user, ok := r.users[id]
	if !ok {
		return
	}
	delete(r.users, id)
	rest := slices.DeleteFunc(slices.Clone(r.Browsers[user]), func(b browser) bool {
		return subscriptionID(b.Subscription) == id
	})
	r.Browsers[user] = rest
	if len(rest) == 0 {
		delete(r.Browsers, user)
	}
}

// recordDecision applies a "tell" command. It advances the position, appends the events, and drops
// the oldest events that exceed the limits.
func (r *registry) recordDecision(c command) {
	r.Position, r.DecidedBy = c.To, c.By
	r.TotalEvents += uint64(len(c.Events))
	events := slices.Concat(r.Events, c.Events)
	for _, e := range c.Events {
		r.Recipients += len(e.Users)
	}
	// The newest event is retained even if its own users exceed maxRecipients.
	for len(events) > maxEvents || (len(events) > 1 && r.Recipients > maxRecipients) {
		r.Recipients -= len(events[0].Users)
		events = events[1:]
	}
	r.Events = events
}
