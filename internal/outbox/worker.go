package outbox

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"dongne/internal/wait"
	"dongne/internal/webhook"
)

const (
	pageSize           = 32          // events that a delivery takes from the source at a time
	maxDoneIDs         = pageSize    // ids that a place remembers; what is forgotten is only delivered again
	sourceRetryDelay   = time.Second // after the source failed
	leaseCheckInterval = time.Second // between two looks at a lease that is not ours any more
)

// worker is the delivery to one endpoint in one turn.
type worker struct {
	id         string
	generation uint64
	progress   progress           // guarded by Hooks.mu
	attempts   []attempt          // that are not written down; guarded by Hooks.mu
	disabled   string             // why the endpoint is to be disabled; guarded by Hooks.mu
	dirty      bool               // progress or disabled is not written down; guarded by Hooks.mu
	urgent     bool               // and shall be at once; guarded by Hooks.mu
	cancel     context.CancelFunc // ends the goroutine; nil without one; guarded by Hooks.mu
}

// startWorker starts the goroutine of a worker, unless it has one. It needs h.mu.
func (h *Hooks) startWorker(w *worker) {
	if w.cancel != nil || w.disabled != "" {
		return
	}
	ctx, cancel := context.WithCancel(h.ctx)
	previousDone, done := h.workerDone[w.id], make(chan struct{})
	w.cancel, h.workerDone[w.id] = cancel, done
	h.active.Go(func() {
		defer close(done)
		if previousDone != nil {
			<-previousDone // no two deliveries to one endpoint at a time
		}
		h.deliver(ctx, w)
	})
}

// stop tells the goroutine of a worker to end. It needs Hooks.mu.
func (w *worker) stop() {
	if w.cancel != nil {
		w.cancel()
		w.cancel = nil
	}
}

// deliver sends events to one endpoint until ctx ends or the endpoint is to be disabled.
func (h *Hooks) deliver(ctx context.Context, w *worker) {
	for ctx.Err() == nil {
		p, disabled := h.workerProgress(w)
		if disabled {
			return
		}
		if delay := fromUnixNano(p.Next).Sub(h.config.Now()); p.Next != 0 && delay > 0 {
			wait.Sleep(ctx, delay)
			continue
		}
		if !h.holdsLease() {
			wait.Sleep(ctx, leaseCheckInterval)
			continue
		}
		if err := h.deliverPage(ctx, w, p); err != nil && ctx.Err() == nil {
			h.config.Logger.Warn("cannot read events for the webhook", "endpoint", w.id, "error", err)
			wait.Sleep(ctx, sourceRetryDelay)
		}
	}
}

// deliverPage sends the next events after a worker's position, until one is not delivered; when there are none it waits for some.
func (h *Hooks) deliverPage(ctx context.Context, w *worker, p progress) error {
	events, next, err := h.config.Source.Events(p.Cursor, pageSize)
	if errors.Is(err, ErrGone) {
		h.updateProgress(w, func(*progress) string { return "the undelivered events are no longer available" })
		return nil
	}
	if err != nil {
		return err
	}
	for _, event := range events {
		if !slices.Contains(p.Done, event.ID) && !h.deliverEvent(ctx, w, event) {
			return nil
		}
	}
	if next != p.Cursor {
		h.updateProgress(w, func(p *progress) string {
			p.Cursor, p.Done = next, nil
			return ""
		})
	}
	if len(events) == 0 {
		return h.config.Source.Wait(ctx, next)
	}
	return nil
}

// deliverEvent sends an event once, if the endpoint wants it, and says whether the next one may follow.
func (h *Hooks) deliverEvent(ctx context.Context, w *worker, event Event) bool {
	e, err := h.endpoint(w.id)
	switch {
	case err != nil || ctx.Err() != nil || !h.holdsLease():
		return false
	case !e.subscribesTo(event.Type):
		return true
	}
	outcome, record := h.sendAttempt(ctx, e, event)
	if outcome.Delivered() {
		h.updateProgress(w, func(p *progress) string {
			w.attempts = mergeAttempts(w.attempts, []attempt{record})
			p.Done = append(slices.Clone(p.Done[max(0, len(p.Done)+1-maxDoneIDs):]), event.ID)
			p.Attempts, p.Next, p.Failing = 0, 0, ""
			p.LastEvent, p.LastSuccess = event.ID, h.config.Now().UnixNano()
			return ""
		})
		return true
	}
	if ctx.Err() != nil {
		return false // we ended it: that tells nothing of the endpoint
	}
	reason := h.recordFailure(w, outcome, record)
	h.config.Logger.Warn("webhook attempt failed",
		"endpoint", w.id, "event", event.ID, "status", outcome.Status, "error", outcome.Err, "disabled", reason)
	return false
}

// sendAttempt makes one request to an endpoint. What ctx ended tells nothing of the endpoint, and does not count.
func (h *Hooks) sendAttempt(ctx context.Context, e endpoint, event Event) (webhook.Outcome, attempt) {
	start := h.config.Now()
	outcome := h.client.Send(ctx, e.URL, e.activeSecrets(start.UnixNano()), webhook.Event{ID: event.ID, Body: event.Body}, start)
	record := attempt{Event: event.ID, At: start.UnixNano(), DurationMS: h.config.Now().Sub(start).Milliseconds(), Status: outcome.Status}
	switch {
	case outcome.Delivered():
		h.delivered.Add(1)
	case ctx.Err() == nil:
		h.failed.Add(1)
		record.Error = outcome.Explain()
	}
	return outcome, record
}

// recordFailure records a failed attempt and returns why the endpoint is to be disabled, if it is.
func (h *Hooks) recordFailure(w *worker, outcome webhook.Outcome, record attempt) (reason string) {
	h.updateProgress(w, func(p *progress) string {
		w.attempts = mergeAttempts(w.attempts, []attempt{record})
		now := h.config.Now()
		p.Attempts++
		p.Failing = record.Event
		p.LastFailure = &failure{At: now.UnixNano(), Status: outcome.Status, Error: record.Error}
		delay, canRetry := webhook.RetryDelay(p.Attempts, h.config.Rand.Float64(), outcome.RetryAfter) // under h.mu: one goroutine at a time
		switch {
		case outcome.Gone():
			reason = "responded with status 410 Gone"
		case !canRetry:
			reason = fmt.Sprintf("%d attempts in a row failed", p.Attempts)
		}
		p.Next = now.Add(delay).UnixNano()
		if reason != "" {
			p.Next = 0
		}
		return reason
	})
	return reason
}

// workerProgress returns how far a worker is, and whether its endpoint is to be disabled.
func (h *Hooks) workerProgress(w *worker) (progress, bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return w.progress, w.disabled != ""
}

// updateProgress changes a worker's progress, under h.mu, and has it written down: a failure at once, so that whoever sees it can skip the event.
// change returns why the endpoint is to be disabled, if it is.
func (h *Hooks) updateProgress(w *worker, change func(*progress) (disabled string)) {
	h.mu.Lock()
	defer h.mu.Unlock()
	wasClean := !w.dirty
	w.disabled = change(&w.progress)
	w.dirty, w.urgent = true, w.disabled != "" || w.progress.Attempts > 0
	if wasClean || w.urgent {
		wait.Wake(h.wake)
	}
}

// withUnsavedProgress returns an endpoint with the progress that is not yet written down, if this process makes it. It needs h.mu, from before the
// endpoint was read: what is written down meanwhile would be missing.
func (h *Hooks) withUnsavedProgress(e endpoint) endpoint {
	if w := h.workers[e.ID]; w != nil && w.generation == e.Generation && e.Disabled == "" {
		e.Progress, e.Disabled = w.progress, w.disabled
		e.addAttempts(w.attempts)
	}
	return e
}
