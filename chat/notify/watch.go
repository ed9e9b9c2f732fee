package notify

import (
	"cmp"
	"errors"
	"time"

	"dongne/internal/wait"
)

const (
	maxMessageAge     = time.Hour       // of a message that is older nobody is told
	maxQueuedMessages = 10_000          // messages that were read and may still be seen
	pageMessages      = 200             // read at a time
	saveInterval      = time.Minute     // between two records of how far chat was looked at, while there is nothing to tell
	standbyDelay      = 2 * time.Second // how much longer than the process that decided last all others wait
	retryInterval     = time.Second     // after something failed
	pollInterval      = 2 * time.Second // of a log that others write to, too; and of what changes while there is nothing to do
	snapshotSlots     = 4096            // between two snapshots
	maxTextRunes      = 200             // of a message's text
	eventBytes        = 100             // of an event in the log, without its user names
	maxDecisionBytes  = 256 << 10       // of one entry of the log, and a message more
)

// queuedMessage is a message that may still be seen.
type queuedMessage struct {
	Message
	due time.Time
}

// watcher goes through chat's messages, in order. One goroutine has it.
type watcher struct {
	*Notifier
	savedPos string          // the place in the log of decisions
	readPos  string          // behind the last message in queue; "": nothing was read since base
	queue    []queuedMessage // in order
	lastEnd  string          // of chat, when it was last looked at while nobody was to be told of anything; "": somebody was
	savedAt  time.Time       // when base changed
}

// watch decides whom to tell, until the Notifier is closed.
func (n *Notifier) watch() {
	w := watcher{Notifier: n}
	for n.ctx.Err() == nil {
		if err := w.step(); err != nil && n.ctx.Err() == nil {
			n.config.Logger.Warn("cannot process unseen messages; will retry", "error", err)
			wait.Sleep(n.ctx, retryInterval)
		}
	}
}

// step waits for the next message that has been there for long enough, and decides about it and those that have, too.
func (w *watcher) step() error {
	p := w.progress()
	position, decidedBy := p.Position, p.DecidedBy
	if position != w.savedPos || w.readPos == "" {
		w.savedPos, w.readPos, w.queue, w.savedAt = position, position, nil, w.config.Now()
	}
	now, delay, interval := w.config.Now(), time.Duration(0), saveInterval
	if decidedBy != w.config.Name && decidedBy != "" {
		delay, interval = standbyDelay, 2*saveInterval
	}
	if !w.hasBrowsers() && len(w.hooks.List()) == 0 {
		return w.skipAhead(now.Sub(w.savedAt) >= interval)
	}
	w.lastEnd = ""
	if err := w.fillQueue(); err != nil || w.readPos == "" {
		return err
	}
	now = w.config.Now()
	if len(w.queue) == 0 {
		return w.config.Chat.Wait(w.ctx, w.readPos)
	}
	if remaining := w.queue[0].due.Add(delay).Sub(now); remaining > 0 {
		wait.Sleep(w.ctx, remaining)
		return nil // somebody may have decided meanwhile
	}
	d, err := w.planNotifications(now.Add(-delay))
	if err != nil {
		w.readPos = "" // the next step reads the messages again
		return err
	}
	if len(d.events) == 0 && len(d.pushes) == 0 && now.Sub(w.savedAt) < interval {
		return nil
	}
	return w.commitDecision(d)
}

// skipAhead goes on behind messages that nobody is to be told of: to read them all would cost a tenth of what it costs to send them. It stays behind by one
// look, so that whoever registers meanwhile misses nothing. Now and then it records how far it is.
func (w *watcher) skipAhead(save bool) error {
	w.queue, w.readPos, w.lastEnd = nil, cmp.Or(w.lastEnd, w.readPos), w.config.Chat.End()
	if save && w.readPos != w.savedPos {
		return w.commitDecision(decision{position: w.readPos})
	}
	if w.lastEnd == w.savedPos { // there is nothing to pass or to record
		return w.config.Chat.Wait(w.ctx, w.lastEnd)
	}
	wait.Sleep(w.ctx, pollInterval)
	return nil
}

// fillQueue reads messages as far as there is room.
func (w *watcher) fillQueue() error {
	for len(w.queue) < maxQueuedMessages {
		messages, next, err := w.config.Chat.Messages(w.readPos, pageMessages)
		if errors.Is(err, ErrUnknownPosition) {
			w.config.Logger.Warn("cannot resume notifications from the saved position; skipping to new messages",
				"error", err)
			w.readPos = ""
			return w.commitDecision(decision{position: w.config.Chat.End()})
		}
		if err != nil {
			return err
		}
		now := w.config.Now()
		for _, m := range messages {
			remaining := min(m.At.Add(w.config.After).Sub(now), w.config.After) // whatever the clock of its node says
			w.queue = append(w.queue, queuedMessage{m, now.Add(remaining)})
		}
		if next == w.readPos {
			return nil
		}
		w.readPos = next
	}
	return nil
}

// A decision says whom to notify of some consecutive messages.
type decision struct {
	position string     // after the last of the messages
	events   []event    // for webhooks; stored in the log
	pushes   []audience // for browsers; not stored, because only this process sends them
	bytes    int        // the approximate size of events and pushes
}

// An audience is the users who get a push for a message.
type audience struct {
	message Message
	users   []string
}

// planNotifications removes the messages that are due from the queue, and decides whom to notify of them.
func (w *watcher) planNotifications(now time.Time) (decision, error) {
	hasWebhooks := len(w.hooks.List()) > 0
	var d decision
	for len(w.queue) > 0 && !w.queue[0].due.After(now) && d.bytes < maxDecisionBytes {
		m := w.queue[0].Message
		w.queue = w.queue[1:]
		d.position = m.Position
		if now.Sub(m.At) > maxMessageAge {
			continue
		}
		if err := w.addMessage(&d, m, hasWebhooks); err != nil {
			return decision{}, err
		}
	}
	return d, nil
}

// addMessage adds the pushes and the webhook event for one message to a decision.
func (w *watcher) addMessage(d *decision, m Message, hasWebhooks bool) error {
	users, err := w.config.Chat.Unseen(m)
	if err != nil {
		return err
	}
	var subscribed, offline []string
	for _, user := range users {
		hasBrowser := len(w.browsers(user)) > 0
		if !hasBrowser && !hasWebhooks {
			continue
		}
		d.bytes += len(user) + len(`"",`)
		if hasBrowser {
			subscribed = append(subscribed, user)
		}
		if !w.config.Chat.IsOnline(user) {
			offline = append(offline, user)
		}
	}
	if len(subscribed) > 0 {
		d.pushes = append(d.pushes, audience{m, subscribed})
	}
	if len(offline) == 0 {
		return nil
	}
	e := event{ID: m.ID, Room: m.Room, From: m.From, At: m.At.UnixMilli(), Users: offline}
	if w.config.OldFormat() {
		text, _, err := w.config.Chat.Current(m, offline)
		if err != nil {
			return err
		}
		e.Text = truncateText(text)
	}
	d.events = append(d.events, e)
	d.bytes += eventBytes + len(e.From) + len(e.Text)
	return nil
}

// commitDecision writes a decision to the log, from which webhooks read it. Unless another process has decided
// first, it then starts the pushes.
func (w *watcher) commitDecision(d decision) error {
	c := command{Kind: "tell", By: w.config.Name, From: w.savedPos, To: d.position, Events: d.events}
	err := w.propose(w.ctx, c)
	if errors.Is(err, errAlreadyHandled) {
		return nil // the next step goes on from there
	}
	if err != nil {
		w.readPos = "" // read again what was taken out of the queue
		return err
	}
	w.savedPos, w.savedAt = d.position, w.config.Now()
	for _, a := range d.pushes {
		w.startPushes(a.message, a.users)
	}
	return nil
}

// truncateText is a text of at most maxTextRunes characters.
func truncateText(text string) string {
	count := 0
	for i := range text {
		count++
		if count > maxTextRunes {
			return text[:i] + "…"
		}
	}
	return text
}
