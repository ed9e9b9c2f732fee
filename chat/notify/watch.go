package notify

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"dongne/internal/wait"
)

const (
	lateMax       = time.Hour       // of a message that is older nobody is told
	waitingMax    = 10_000          // messages that were read and may still be seen
	pageMessages  = 200             // read at a time
	placeInterval = time.Minute     // between two records of how far chat was looked at, while there is nothing to tell
	holdBack      = 2 * time.Second // how much longer than the process that decided last all others wait
	retryInterval = time.Second     // after something failed
	pollInterval  = 2 * time.Second // of a log that others write to, too; and of what changes while there is nothing to do
	snapshotSlots = 4096            // between two snapshots
	textRunesMax  = 200             // of a message's text
	eventBytes    = 100             // of an event in the log, without its user names
	decisionBytes = 256 << 10       // of one entry of the log, and a message more
)

// waiting is a message that may still be seen.
type waiting struct {
	Message
	due time.Time
}

// watcher goes through chat's messages, in order. One goroutine has it.
type watcher struct {
	*Notifier
	base    string    // the place in the log of decisions
	read    string    // behind the last message in queue; "": nothing was read since base
	queue   []waiting // in order
	end     string    // of chat, when it was last looked at while nobody was to be told of anything; "": somebody was
	decided time.Time // when base changed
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
	place, by := p.Place, p.By
	if place != w.base || w.read == "" {
		w.base, w.read, w.queue, w.decided = place, place, nil, w.config.Now()
	}
	now, hold, interval := w.config.Now(), time.Duration(0), placeInterval
	if by != w.config.Name && by != "" {
		hold, interval = holdBack, 2*placeInterval
	}
	if !w.hasBrowsers() && len(w.hooks.List()) == 0 {
		return w.pass(now.Sub(w.decided) >= interval)
	}
	w.end = ""
	if err := w.fill(); err != nil || w.read == "" {
		return err
	}
	now = w.config.Now()
	if len(w.queue) == 0 {
		return w.config.Chat.Wait(w.ctx, w.read)
	}
	if left := w.queue[0].due.Add(hold).Sub(now); left > 0 {
		wait.Sleep(w.ctx, left)
		return nil // somebody may have decided meanwhile
	}
	events, looked, err := w.decide(now.Add(-hold))
	if err != nil {
		w.read = "" // the next step reads the messages again
		return err
	}
	if len(events) == 0 && now.Sub(w.decided) < interval {
		return nil
	}
	return w.tell(events, looked)
}

// pass goes on behind messages that nobody is to be told of: to read them all would cost a tenth of what it costs to send them. It stays behind by one
// look, so that whoever registers meanwhile misses nothing. Now and then it records how far it is.
func (w *watcher) pass(record bool) error {
	w.queue, w.read, w.end = nil, cmp.Or(w.end, w.read), w.config.Chat.End()
	if record && w.read != w.base {
		return w.tell(nil, w.read)
	}
	wait.Sleep(w.ctx, pollInterval)
	return nil
}

// fill reads messages as far as there is room.
func (w *watcher) fill() error {
	for len(w.queue) < waitingMax {
		messages, next, err := w.config.Chat.Messages(w.read, pageMessages)
		if errors.Is(err, ErrPlace) {
			w.config.Logger.Warn("cannot resume notifications from the saved position; skipping to new messages",
				"error", err)
			w.read = ""
			return w.tell(nil, w.config.Chat.End())
		}
		if err != nil {
			return err
		}
		now := w.config.Now()
		for _, m := range messages {
			left := min(m.At.Add(w.config.After).Sub(now), w.config.After) // whatever the clock of its node says
			w.queue = append(w.queue, waiting{m, now.Add(left)})
		}
		if next == w.read {
			return nil
		}
		w.read = next
	}
	return nil
}

// decide takes the messages that are due out of the queue, and returns whom to tell of them, and the place behind them.
func (w *watcher) decide(now time.Time) (events []event, looked string, err error) {
	everybody := len(w.hooks.List()) > 0
	for bytes := 0; len(w.queue) > 0 && !w.queue[0].due.After(now) && bytes < decisionBytes; w.queue = w.queue[1:] {
		m := w.queue[0].Message
		looked = m.Place
		if now.Sub(m.At) > lateMax {
			continue
		}
		users, err := w.config.Chat.Unseen(m)
		if err != nil {
			return nil, "", err
		}
		if !everybody {
			users = slices.DeleteFunc(users, func(user string) bool { return len(w.browsers(user)) == 0 })
		}
		if len(users) == 0 {
			continue
		}
		e := event{ID: m.ID, Room: m.Room, From: m.From, At: m.At.UnixMilli(), Users: users}
		if w.config.StoreText() {
			text, _, err := w.config.Chat.Current(m, users)
			if err != nil {
				return nil, "", err
			}
			e.Text = beginning(text)
		}
		events = append(events, e)
		bytes += eventBytes + len(e.From) + len(e.Text)
		for _, user := range users {
			bytes += len(user) + len(`"",`)
		}
	}
	return events, looked, nil
}

// tell writes a decision down. If it counts, browsers are told at once; webhooks hear of it from the log.
func (w *watcher) tell(events []event, looked string) error {
	err := w.ask(w.ctx, command{Kind: "tell", By: w.config.Name, From: w.base, To: looked, Events: events})
	if errors.Is(err, errMoved) {
		return nil // the next step goes on from there
	}
	if err != nil {
		w.read = "" // read again what was taken out of the queue
		return err
	}
	w.base, w.decided = looked, w.config.Now()
	for i := range events {
		w.pushEvent(&events[i], looked)
	}
	return nil
}

// beginning is a text of at most textRunesMax characters.
func beginning(text string) string {
	count := 0
	for i := range text {
		count++
		if count > textRunesMax {
			return text[:i] + "…"
		}
	}
	return text
}
