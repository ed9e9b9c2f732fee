package outbox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"dongne/full/internal/wait"
	"dongne/full/internal/webhook"
)

const (
	pageSize = 32 // events read from the source at a time
	// maxDeliveredIDs limits the length of progress.DeliveredIDs. Dropping an ID from that list
	// only risks a duplicate delivery.
	maxDeliveredIDs    = pageSize
	sourceRetryDelay   = time.Second // before a failed read from the source is retried
	leaseCheckInterval = time.Second // between checks while this process lacks the lease
)

// worker delivers events to one generation of one endpoint.
type worker struct {
	id         string
	generation uint64

	// Hooks.mu guards these fields.
	progress       progress
	attempts       []attempt          // the attempts that are not saved yet
	disabledReason string             // if not empty, the endpoint must be disabled
	dirty          bool               // there are unsaved changes
	urgent         bool               // the changes must be saved immediately
	cancel         context.CancelFunc // stops the goroutine; nil if none is running
}

// startWorker starts the worker's goroutine, unless it is running or the endpoint is being
// disabled. The caller must hold h.mu.
func (h *Hooks) startWorker(w *worker) {
	if w.cancel != nil || w.disabledReason != "" {
		return
	}
	ctx, cancel := context.WithCancel(h.ctx)
	previousDone, done := h.workerDone[w.id], make(chan struct{})
	w.cancel, h.workerDone[w.id] = cancel, done
	h.goroutines.Go(func() {
		defer close(done)
		if previousDone != nil {
			<-previousDone // never deliver to one endpoint concurrently
		}
		h.deliver(ctx, w)
	})
}

// stop cancels the worker's goroutine without waiting for it. The caller must hold Hooks.mu.
func (w *worker) stop() {
	if w.cancel != nil {
		w.cancel()
		w.cancel = nil
	}
}

// deliver sends events to one endpoint until ctx is done or the endpoint must be disabled.
func (h *Hooks) deliver(ctx context.Context, w *worker) {
	for ctx.Err() == nil {
		p, disabled := h.workerProgress(w)
		if disabled {
			return
		}
		delay := p.retryAt().Sub(h.config.Now())
		if delay > 0 {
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

// deliverPage sends one page of events after the worker's position, and stops at the first failure.
// If there are no events, it waits for new ones.
func (h *Hooks) deliverPage(ctx context.Context, w *worker, p progress) error {
	events, next, err := h.config.Source.Events(p.Cursor, pageSize)
	if errors.Is(err, ErrGone) {
		// Returning a reason disables the endpoint.
		h.updateProgress(w, func(*progress) string {
			return "the undelivered events are no longer available"
		})
		return nil
	}
	if err != nil {
		return err
	}
	for _, event := range events {
		if slices.Contains(p.DeliveredIDs, event.ID) {
			continue
		}
		if !h.deliverEvent(ctx, w, event) {
			return nil
		}
	}
	if next != p.Cursor {
		h.updateProgress(w, func(p *progress) string {
			p.Cursor, p.DeliveredIDs = next, nil
			return "" // the endpoint stays enabled
		})
	}
	if len(events) == 0 {
		return h.config.Source.Wait(ctx, next)
	}
	return nil
}

// deliverEvent makes one attempt to send an event, unless the endpoint filters it out. It reports
// whether the worker can continue with the next event.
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
			// Drop the oldest ID if the list is full.
			recent := p.DeliveredIDs[max(0, len(p.DeliveredIDs)+1-maxDeliveredIDs):]
			p.DeliveredIDs = append(slices.Clone(recent), event.ID)
			p.Failures, p.NextAttemptAt, p.FailingEvent = 0, 0, ""
			p.LastEvent, p.LastSuccess = event.ID, h.config.Now().UnixNano()
			return "" // the endpoint stays enabled
		})
		return true
	}
	if ctx.Err() != nil {
		return false // the worker canceled the request, so the endpoint has not failed
	}
	reason := h.recordFailure(w, outcome, record)
	h.config.Logger.Warn("webhook attempt failed",
		"endpoint", w.id, "event", event.ID, "status", outcome.Status, "error", outcome.Err,
		"disabled", reason)
	return false
}

// sendAttempt sends one request to an endpoint. A request that ctx canceled is not counted as a
// failure.
func (h *Hooks) sendAttempt(ctx context.Context, e endpoint, event Event) (webhook.Outcome, attempt) {
	start := h.config.Now()
	outcome := h.client.Send(ctx, e.URL, e.activeSecrets(start.UnixNano()),
		webhook.Event{ID: cmp.Or(event.WebhookID, event.ID), Body: event.Body}, start)
	record := attempt{
		Event:      event.ID,
		At:         start.UnixNano(),
		DurationMS: h.config.Now().Sub(start).Milliseconds(),
		Status:     outcome.Status,
	}
	switch {
	case outcome.Delivered():
		h.delivered.Add(1)
	case ctx.Err() == nil:
		h.failed.Add(1)
		record.Error = outcome.Explain()
	}
	return outcome, record
}

// recordFailure records a failed attempt and schedules the retry. If the endpoint must be disabled
// instead, it returns the reason.
func (h *Hooks) recordFailure(w *worker, outcome webhook.Outcome, record attempt) (reason string) {
	h.updateProgress(w, func(p *progress) string {
		w.attempts = mergeAttempts(w.attempts, []attempt{record})
		now := h.config.Now()
		p.FailingEvent = record.Event
		p.LastFailure = &failure{At: now.UnixNano(), Status: outcome.Status, Error: record.Error}
		p.NotBefore = now.Add(outcome.RequestedDelay()).UnixNano()
		if now.UnixNano() < p.NextAttemptAt && !outcome.Gone() {
			return "" // an extra attempt does not count
		}
		p.Failures++
		// h.mu serializes the use of Rand.
		delay, canRetry := webhook.RetryDelay(p.Failures, h.config.Rand.Float64(), outcome.RetryAfter)
		switch {
		case outcome.Gone():
			reason = "responded with status 410 Gone"
		case !canRetry:
			reason = fmt.Sprintf("%d scheduled attempts in a row failed", p.Failures)
		}
		p.NextAttemptAt = now.Add(delay).UnixNano()
		if reason != "" {
			p.NextAttemptAt = 0
		}
		return reason
	})
	return reason
}

// workerProgress returns the worker's progress, and whether its endpoint must be disabled.
func (h *Hooks) workerProgress(w *worker) (progress, bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return w.progress, w.disabledReason != ""
}

// updateProgress calls the change function with h.mu held, and schedules the progress to be saved.
// The change function returns the reason to disable the endpoint, or "" to leave it enabled. A
// failed attempt is saved immediately, because Skip can skip an event only after the log has
// recorded the event's failure.
func (h *Hooks) updateProgress(w *worker, change func(*progress) (disabledReason string)) {
	h.mu.Lock()
	defer h.mu.Unlock()
	wasClean := !w.dirty
	w.disabledReason = change(&w.progress)
	w.dirty = true
	w.urgent = w.disabledReason != "" || w.progress.Failures > 0
	if wasClean || w.urgent {
		wait.Wake(h.wake)
	}
}

// withUnsavedProgress returns e with the unsaved progress of the endpoint's worker, if this process
// has such a worker. The caller must lock h.mu before it reads e from the registry, and must still
// hold the lock. Otherwise the result would lack any progress that was saved after e was read.
func (h *Hooks) withUnsavedProgress(e endpoint) endpoint {
	if w := h.workers[e.ID]; w != nil && w.generation == e.Generation && e.DisabledReason == "" {
		e.Progress, e.DisabledReason = w.progress, w.disabledReason
		e.addAttempts(w.attempts)
	}
	return e
}
