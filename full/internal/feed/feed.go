// Package feed lets a service follow the events of another service, such as auth's
// GET /people/events or pay's GET /events. It misses no event when either service restarts.
//
// A feed is a stream of Server-Sent Events:
//
//   - An event without a name has JSON data. Its ID is the feed's position after that event.
//   - A message with only an ID advances the position.
//   - The header Last-Event-ID resumes the stream after a position. Without that header, the stream
//     starts at the current position, and its first message has that position as its ID.
//   - The event "reset" means that the requested position is too old or unknown, so the follower
//     has missed events. The next ID in the stream is the position from which the stream continues.
//   - The server sends something at least every 15 seconds, even if it is only a comment.
//
// The service that follows the feed stores the position together with its own data. It should store
// an event's effect and the event's [Step] in one entry of its log. Each event then takes effect
// exactly once and in order, even if several processes follow the feed or a backup is restored.
//
// Start reading at [Follower]. docs/your-service.md has an example.
package feed

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"dongne/full/internal/servicetoken"
	"dongne/full/internal/wait"
)

const (
	// saveInterval is how often the position is stored if Handle ignores every event, and so never
	// stores a position itself.
	saveInterval = time.Minute
	// warnAfter is how long a feed can keep failing before a warning is logged. A normal restart of
	// the other service takes less time.
	warnAfter = 20 * time.Second
	// rejectedDelay is the time between attempts after the other service has rejected the request,
	// which means that a setting or a permission is wrong.
	rejectedDelay = time.Minute
	// resyncPrefix is put before the stored position until Follower.Resync has finished.
	resyncPrefix = "resync:"
)

var (
	// ErrIgnored is the result of Follower.Handle for an event that does not concern the service.
	ErrIgnored = errors.New("feed: the event was ignored")
	// ErrMoved means that a Step cannot be applied, because another process has already moved the
	// stored position.
	ErrMoved = errors.New("feed: another process has moved the position")
)

// A Step moves the stored position. Services store it in their logs as JSON.
type Step struct {
	From string `json:"from"`
	To   string `json:"to"`
}

// Apply sets *position to s.To. It returns ErrMoved instead if *position is not s.From. The caller
// must then discard the change that it meant to store together with the step.
func (s Step) Apply(position *string) error {
	if *position != s.From {
		return ErrMoved
	}
	*position = s.To
	return nil
}

// A Follower follows one feed. All fields are required. The Follower calls the function fields one
// at a time. If a call fails, the Follower waits and then continues from the stored position, so no
// event is skipped.
type Follower struct {
	// URL is the address of the feed.
	URL string
	// Client authenticates the requests (see package servicetoken). It must have no Timeout.
	Client *http.Client
	// Log receives a warning if the feed cannot be followed.
	Log *slog.Logger

	// Position returns the stored position, which is "" at first. It must include the steps that
	// other processes have stored.
	Position func(ctx context.Context) (string, error)
	// Save stores a step without any change to the service's data. It returns the error of
	// Step.Apply.
	Save func(ctx context.Context, step Step) error
	// Handle stores the effect of an event together with the given step, and returns the error of
	// Step.Apply. If the event has no effect, Handle stores nothing and returns ErrIgnored.
	Handle func(ctx context.Context, data []byte, step Step) error
	// Resync compares the service's data with the current state of the other service, and corrects
	// the differences. It runs at the first start, and after events were missed. It also runs after
	// the other service was restored from a backup, so it must expect that events were undone.
	//
	// Resync must store the given guard together with each change that it makes. That step does not
	// move the position, but it fails if another process has already finished resynchronizing. This
	// prevents an outdated change from overwriting the effect of a newer event.
	Resync func(ctx context.Context, guard Step) error
}

// Run follows the feed until ctx is done.
func (f Follower) Run(ctx context.Context) {
	backoff := wait.Backoff{Min: 50 * time.Millisecond, Max: 2 * time.Second}
	var current outage
	for ctx.Err() == nil {
		err := f.follow(ctx, func() { current.recordRecovery(f) })
		if ctx.Err() != nil {
			return
		}
		delay := backoff.Delay(current.failures)
		if err != nil && !errors.Is(err, ErrMoved) {
			rejected := errors.Is(err, errRejected) || errors.Is(err, servicetoken.ErrRejected)
			current.recordFailure(f, err, rejected)
			if rejected {
				delay = rejectedDelay
			}
		}
		wait.Sleep(ctx, delay)
	}
}

// follow reads one stream, from the stored position until the stream closes. It calls onProgress
// after each message that it has processed.
func (f Follower) follow(ctx context.Context, onProgress func()) error {
	stored, err := f.resume(ctx)
	if err != nil {
		return err
	}
	events, err := openStream(ctx, f.Client, f.URL, stored)
	if err != nil {
		return err
	}
	defer events.close()

	needsResync := stored == ""
	position, savedAt := stored, time.Now()
	for {
		event, err := events.Next()
		if err != nil {
			return errors.Join(f.saveIfMoved(ctx, Step{From: stored, To: position}), err)
		}
		needsResync = needsResync || event.Name == "reset"
		switch {
		case event.Name == "bye": // the server is shutting down, or the token has expired
			onProgress()
			return f.saveIfMoved(ctx, Step{From: stored, To: position})
		case event.ID == "":
			continue
		case needsResync:
			// Store the current position, and leave it to the next call of follow to run Resync.
			// The stream after that starts from this position, so it has every event that happens
			// too late for Resync to see.
			return f.Save(ctx, Step{From: stored, To: resyncPrefix + event.ID})
		}

		position = event.ID
		step := Step{From: stored, To: position}
		err = ErrIgnored // the result for a message that Handle does not receive
		if event.Name == "" && event.Data != "" {
			err = f.Handle(ctx, []byte(event.Data), step)
		}
		if errors.Is(err, ErrIgnored) && time.Since(savedAt) >= saveInterval {
			err = f.saveIfMoved(ctx, step)
		}
		if err == nil {
			stored, savedAt = position, time.Now()
		} else if !errors.Is(err, ErrIgnored) {
			return err
		}
		// Some servers first echo the requested position, which is not progress.
		if position != events.start {
			onProgress()
		}
	}
}

// resume returns the position to continue from. If a resynchronization is pending, it first calls
// Resync.
func (f Follower) resume(ctx context.Context) (string, error) {
	stored, err := f.Position(ctx)
	position, pending := strings.CutPrefix(stored, resyncPrefix)
	if err != nil || !pending {
		return stored, err
	}
	if err := f.Resync(ctx, Step{From: stored, To: stored}); err != nil {
		return "", err
	}
	return position, f.Save(ctx, Step{From: stored, To: position})
}

// saveIfMoved stores a step, unless the step would change nothing or ctx is done.
func (f Follower) saveIfMoved(ctx context.Context, step Step) error {
	if step.From == step.To || ctx.Err() != nil {
		return nil
	}
	return f.Save(ctx, step)
}

// An outage is a series of failed attempts. It is logged once.
type outage struct {
	failures int
	since    time.Time
	logged   bool
}

func (o *outage) recordFailure(f Follower, err error, urgent bool) {
	if o.failures == 0 {
		o.since = time.Now()
	}
	o.failures++
	if !o.logged && (urgent || time.Since(o.since) >= warnAfter) {
		f.Log.Warn("cannot follow a feed; still retrying", "feed", f.URL, "error", err)
		o.logged = true
	}
}

func (o *outage) recordRecovery(f Follower) {
	if o.logged {
		f.Log.Info("following the feed again", "feed", f.URL)
	}
	*o = outage{}
}
