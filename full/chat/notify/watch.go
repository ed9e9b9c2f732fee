package notify

import (
	"cmp"
	"errors"
	"time"

	"dongne/full/internal/wait"
)

const (
	maxMessageAge     = time.Hour       // older messages cause no notification
	maxQueuedMessages = 10_000          // messages that wait in the watcher's queue
	pageMessages      = 200             // messages per call of Chat.Messages
	saveInterval      = time.Minute     // between saves of the position, without notifications
	standbyDelay      = 2 * time.Second // extra wait for a process that did not decide last
	retryInterval     = time.Second     // delay after an error
	pollInterval      = 2 * time.Second // for polling a shared log, and for skipping ahead while idle
	snapshotSlots     = 4096            // log slots between two snapshots
	maxTextRunes      = 200             // length of the text in a notification
	eventBytes        = 100             // estimated size of an event in the log, without its users
	maxDecisionBytes  = 256 << 10       // a decision can exceed this by one message
)

// A queuedMessage is a message that is waiting for its due time. Recipients who have not read it by
// then are notified.
type queuedMessage struct {
	Message
	due time.Time
}

// A watcher reads chat's messages in order and decides whom to notify. Only one goroutine uses it.
type watcher struct {
	*Notifier
	savedPos string // the position that is saved in the notifier's log
	// readPos is the position after the last message that was read, or "" if a restart is due.
	readPos string
	queue   []queuedMessage // oldest first
	lastEnd string          // Chat.End at the previous skipAhead; "" if the watcher is not skipping
	savedAt time.Time       // when savedPos last changed
}

// restartFromSaved makes the next step drop the queue and read from the saved position.
func (w *watcher) restartFromSaved() { w.readPos = "" }

// needsRestart reports whether the watcher is new, or restartFromSaved has been called.
func (w *watcher) needsRestart() bool { return w.readPos == "" }

// watch runs a watcher until the Notifier is closed.
func (n *Notifier) watch() {
	w := watcher{Notifier: n}
	for n.ctx.Err() == nil {
		if err := w.step(); err != nil && n.ctx.Err() == nil {
			n.config.Logger.Warn("cannot process unseen messages; will retry", "error", err)
			wait.Sleep(n.ctx, retryInterval)
		}
	}
}

// step makes one unit of progress. It either waits for a message to arrive or become due, or
// decides whom to notify of the messages that are due.
func (w *watcher) step() error {
	p := w.progress()
	position, decidedBy := p.Position, p.DecidedBy
	// Restart from the saved position if another process has advanced it, or after an error.
	if position != w.savedPos || w.needsRestart() {
		w.savedPos, w.readPos = position, position
		w.queue = nil
		w.savedAt = w.config.Now()
	}
	// The process that wrote the latest decision goes first. The other processes wait longer, so
	// that they rarely compete with it.
	now := w.config.Now()
	delay, interval := time.Duration(0), saveInterval
	if decidedBy != w.config.Name && decidedBy != "" {
		delay, interval = standbyDelay, 2*saveInterval
	}
	if !w.hasBrowsers() && len(w.hooks.List()) == 0 {
		saveDue := now.Sub(w.savedAt) >= interval
		return w.skipAhead(saveDue)
	}
	w.lastEnd = ""
	if err := w.fillQueue(); err != nil {
		return err
	}
	if w.needsRestart() {
		return nil // fillQueue could not resume, so the next step starts from the new position
	}
	now = w.config.Now()
	if len(w.queue) == 0 {
		return w.config.Chat.Wait(w.ctx, w.readPos)
	}
	if remaining := w.queue[0].due.Add(delay).Sub(now); remaining > 0 {
		wait.Sleep(w.ctx, remaining)
		return nil // another process may have decided in the meantime
	}
	d, err := w.planNotifications(now.Add(-delay))
	if err != nil {
		w.restartFromSaved() // the next step reads the messages again
		return err
	}
	if len(d.events) == 0 && len(d.pushes) == 0 && now.Sub(w.savedAt) < interval {
		return nil
	}
	return w.commitDecision(d)
}

// skipAhead advances past messages without reading them. It is used while there are no browsers or
// webhooks to notify, because reading the messages would add about 10% to the cost of sending them.
// It advances only to the position that Chat.End returned in the previous call, so that a user who
// subscribes between two calls misses nothing. If save is true, skipAhead also saves the position
// in the log.
func (w *watcher) skipAhead(save bool) error {
	w.queue = nil
	w.readPos = cmp.Or(w.lastEnd, w.readPos)
	w.lastEnd = w.config.Chat.End()
	if save && w.readPos != w.savedPos {
		return w.commitDecision(decision{position: w.readPos})
	}
	if w.lastEnd == w.savedPos { // there is nothing to skip or to save
		return w.config.Chat.Wait(w.ctx, w.lastEnd)
	}
	wait.Sleep(w.ctx, pollInterval)
	return nil
}

// fillQueue reads new messages until there are no more or the queue is full.
func (w *watcher) fillQueue() error {
	for len(w.queue) < maxQueuedMessages {
		messages, next, err := w.config.Chat.Messages(w.readPos, pageMessages)
		if errors.Is(err, ErrUnknownPosition) {
			w.config.Logger.Warn(
				"cannot resume notifications from the saved position; skipping to new messages",
				"error", err)
			w.restartFromSaved()
			return w.commitDecision(decision{position: w.config.Chat.End()})
		}
		if err != nil {
			return err
		}
		now := w.config.Now()
		for _, m := range messages {
			// The wait is at most Config.Delay, even if the sending node's clock is ahead.
			remaining := min(m.At.Add(w.config.Delay).Sub(now), w.config.Delay)
			w.queue = append(w.queue, queuedMessage{m, now.Add(remaining)})
		}
		if next == w.readPos {
			return nil
		}
		w.readPos = next
	}
	return nil
}

// A decision lists the users to notify of a range of consecutive messages.
type decision struct {
	position string     // the position after the last of the messages
	events   []event    // for webhooks; stored in the log
	pushes   []audience // for browsers; not stored, because only this process sends them
	bytes    int        // the approximate size of events and pushes
}

// An audience is the users who get a push for a message.
type audience struct {
	message Message
	users   []string
}

// planNotifications removes the messages that are due from the queue, and returns the decision for
// them.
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
		// Count the user's name as it appears in a JSON list.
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
	d.events = append(d.events, e)
	d.bytes += eventBytes + len(e.From)
	return nil
}

// commitDecision writes a decision to the log, from which the webhooks read it, and then starts the
// pushes. It does neither if another process has already decided on these messages.
func (w *watcher) commitDecision(d decision) error {
	c := command{Kind: "tell", By: w.config.Name, From: w.savedPos, To: d.position, Events: d.events}
	err := w.propose(w.ctx, c)
	if errors.Is(err, errAlreadyHandled) {
		return nil // the next step continues from the other process's position
	}
	if err != nil {
		w.restartFromSaved() // the next step reads the dequeued messages again
		return err
	}
	w.savedPos, w.savedAt = d.position, w.config.Now()
	for _, a := range d.pushes {
		w.startPushes(a.message, a.users)
	}
	return nil
}

// truncateText returns the first maxTextRunes characters of text, followed by an ellipsis if there
// are more.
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
