package notify

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"dongne/full/chat/webpush"
	"dongne/full/internal/token/verify"
	"dongne/full/internal/wait"
)

const (
	pushTTL             = 24 * time.Hour // how long a push waits for an offline browser
	maxConcurrentPushes = 32
	maxPendingPushes    = 10_000 // in flight or waiting for a retry; further pushes are dropped
	sessionTimeout      = 5 * time.Second
)

// pushRetryDelays are the delays after the first, second and third failed attempt.
var pushRetryDelays = []time.Duration{5 * time.Second, time.Minute, 10 * time.Minute}

// errCanceled means that a push must not be sent, because the user has read the message, or because
// the message, the subscription or the session no longer exists.
var errCanceled = errors.New("notify: push canceled")

// A push is the notification of one message for one browser. It holds no text and no session,
// because both can change between two attempts.
type push struct {
	message      Message
	user         string
	subscription string // the subscription's ID
}

// payload is the JSON that a service worker receives.
type payload struct {
	Room    string    `json:"room"`
	Message string    `json:"message"`
	From    string    `json:"from"`
	Text    string    `json:"text"`
	At      time.Time `json:"at"`
}

// startPushes starts a push to each browser of the users.
func (n *Notifier) startPushes(m Message, users []string) {
	for _, user := range users {
		for _, b := range n.browsers(user) {
			if n.pending.Add(1) > maxPendingPushes {
				n.pending.Add(-1)
				n.dropped.Add(1)
				continue
			}
			p := push{message: m, user: user, subscription: subscriptionID(b.Subscription)}
			n.active.Go(func() {
				defer n.pending.Add(-1)
				n.deliver(p)
			})
		}
	}
}

// deliver attempts a push until it is accepted or canceled, or has failed too often.
func (n *Notifier) deliver(p push) {
	for retries := 0; ; retries++ {
		select {
		case n.sendSlots <- struct{}{}:
		case <-n.ctx.Done():
			return
		}
		outcome, err := n.attempt(p)
		<-n.sendSlots
		switch {
		case outcome.Delivered():
			n.pushed.Add(1)
			return
		case n.ctx.Err() != nil:
			return
		case errors.Is(err, errCanceled):
			n.canceled.Add(1)
			return
		case outcome.Gone():
			n.gone.Add(1)
			n.removeSubscription(p.user, command{Kind: "gone", ID: p.subscription})
			return
		// The push service rejected the push permanently, or there are no retries left.
		case err == nil && !outcome.Temporary(), retries == len(pushRetryDelays):
			n.failed.Add(1)
			if err == nil {
				err = errors.New(outcome.Explain())
			}
			n.config.Logger.Warn("a push was not delivered",
				"user", p.user, "status", outcome.Status, "error", err, "reason", outcome.Reason)
			return
		}
		delay := min(max(pushRetryDelays[retries], outcome.RetryAfter), pushTTL)
		wait.Sleep(n.ctx, delay)
	}
}

// attempt checks the subscription and its session, reads the message, and sends the push once. If
// attempt returns an error, nothing was sent. The caller should retry after any error except
// errCanceled.
func (n *Notifier) attempt(p push) (webpush.Outcome, error) {
	b, ok := findBrowser(n.browsers(p.user), p.subscription)
	if !ok {
		return webpush.Outcome{}, errCanceled // unsubscribed, or now another user's browser
	}
	trusted, err := n.checkSession(p, b.Session)
	if err != nil {
		return webpush.Outcome{}, err
	}
	// The message is read last, because the session check can take seconds.
	m := p.message
	text, recipients, err := n.config.Chat.Current(m, []string{p.user})
	if err != nil {
		return webpush.Outcome{}, fmt.Errorf("read message: %w", err)
	}
	unseen, err := n.config.Chat.IsUnseen(m, p.user)
	if err != nil {
		return webpush.Outcome{}, fmt.Errorf("check the read position: %w", err)
	}
	if len(recipients) == 0 || !unseen {
		return webpush.Outcome{}, errCanceled
	}
	// An untrusted session is one whose user might have logged out. The push then reveals only that
	// there is a new message. Even the room's ID is private, because the ID of a direct room is a
	// hash of its members.
	content := payload{Text: "New message", At: m.At.UTC()}
	if trusted {
		content.Room = m.Room
		content.Message = m.ID
		content.From = m.From
		content.Text = truncateText(text)
	}
	body, err := json.Marshal(content)
	if err != nil {
		panic("notify: cannot encode a push: " + err.Error())
	}
	n.contactWarning.Do(n.checkContact)
	message := webpush.Message{Body: body, TTL: pushTTL}
	return n.push.Send(n.ctx, b.Subscription, message, n.config.Now()), nil
}

// checkSession reports whether a push is allowed to contain private data. It returns false if there
// is no way to find out whether the user has logged out. If the session has ended, checkSession
// removes the subscription and returns errCanceled.
func (n *Notifier) checkSession(p push, session string) (trusted bool, err error) {
	if n.config.Sessions == nil {
		return true, nil
	}
	if session == "" {
		return false, nil
	}
	ctx, cancel := context.WithTimeout(n.ctx, sessionTimeout)
	defer cancel()
	active, err := n.config.Sessions.SessionActive(ctx, session)
	switch {
	case errors.Is(err, verify.ErrNoSessionStatus):
		n.sessionWarning.Do(func() {
			n.config.Logger.Warn("auth does not report the status of sessions, so pushes contain no " +
				"sender or text; upgrade auth")
		})
		return false, nil
	case err != nil:
		return false, fmt.Errorf("check session: %w", err)
	case !active:
		n.removeSubscription(p.user, command{Kind: "logout", ID: p.subscription, Session: session})
		return false, errCanceled
	}
	return true, nil
}

// removeSubscription appends a "gone" or "logout" command to the log. It only logs a failure,
// because the next push to that browser tries the removal again.
func (n *Notifier) removeSubscription(user string, c command) {
	err := n.propose(n.ctx, c)
	if err != nil && !errors.Is(err, ErrUnknown) && n.ctx.Err() == nil {
		n.config.Logger.Warn("cannot remove a push subscription", "user", user, "error", err)
	}
}

// checkContact logs a warning if the contact address is at localhost, which is true of the default
// address. Apple's push service rejects such an address with 403 BadJwtToken
// (github.com/web-push-libs/web-push/issues/947).
func (n *Notifier) checkContact() {
	contact := n.config.Contact
	if strings.HasSuffix(contact, "@localhost") || strings.HasPrefix(contact, "https://localhost") {
		n.config.Logger.Warn("some push services reject a contact at localhost; "+
			"set PUSH_CONTACT to your own mailto: or https: URL", "contact", contact)
	}
}
