package outbox

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"
)

const (
	leaseTTL = 20 * time.Second // how long a crashed lease holder blocks deliveries
	// exclusiveLeaseTTL replaces leaseTTL if the log is exclusive, which means that the log is
	// stored in files that only one process can open. Such a lease needs no renewals.
	exclusiveLeaseTTL = 10 * 365 * 24 * time.Hour
	// A lease with more time left than orphanedLeaseThreshold must have been acquired with
	// exclusiveLeaseTTL. If a shared log has such a lease, the log was moved from files to a shared
	// store, and the lease's holder no longer exists.
	orphanedLeaseThreshold = 365 * 24 * time.Hour

	pollInterval  = 2 * time.Second // between polls of a shared log for other processes' writes
	flushInterval = time.Second     // between saves of the delivery progress
	retryInterval = time.Second     // before a failed write to the log is retried
	idleInterval  = time.Minute     // between checks when there is nothing to do
	writeTimeout  = 5 * time.Second // for background writes to the log
	maxReports    = 16              // progress reports per command
	snapshotSlots = 4096            // log slots between snapshots
)

// run is the coordinator goroutine. It maintains the lease, starts and stops the workers, and saves
// their progress.
func (h *Hooks) run() {
	timer := time.NewTimer(idleInterval)
	defer timer.Stop()
	for h.ctx.Err() == nil {
		next := h.step()
		timer.Reset(max(0, next.Sub(h.config.Now())))
		select {
		case <-h.ctx.Done():
		case <-h.wake:
		case <-timer.C:
		}
	}
}

// step performs the coordinator's tasks that are due, and returns the time for the next step.
func (h *Hooks) step() time.Time {
	idleUntil := h.config.Now().Add(idleInterval)
	leaseDue := h.maintainLease()
	workersDue := h.reconcileWorkers()
	flushDue := h.flushIfDue()
	return slices.MinFunc([]time.Time{idleUntil, leaseDue, workersDue, flushDue}, time.Time.Compare)
}

// maintainLease acquires the lease when it is free, and renews it after half of its TTL. It does
// nothing while no endpoint is enabled. It returns the time at which to call it again.
func (h *Hooks) maintainLease() time.Time {
	ttl := leaseTTL
	if !h.log.Shared() {
		ttl = exclusiveLeaseTTL
	}
	// nextAttempt returns the time at which to acquire or renew the lease. The zero time means
	// immediately.
	nextAttempt := func() time.Time {
		l := h.lease()
		until := fromUnixNano(l.Until)
		switch {
		case l.Holder == h.holder:
			return until.Add(-ttl / 2)
		case h.log.Shared() && !h.shouldChallengeLease(until):
			return until
		}
		// Either the log is exclusive, so the previous holder has exited, or the lease
		// expires implausibly late and must be corrected.
		return time.Time{}
	}
	now := h.config.Now()
	isEnabled := func(e endpoint) bool { return e.DisabledReason == "" }
	hasEnabled := slices.ContainsFunc(h.endpoints(), isEnabled)
	if !hasEnabled {
		return now.Add(idleInterval)
	}
	if at := nextAttempt(); now.Before(at) {
		return at
	}
	ctx, cancel := context.WithTimeout(h.ctx, writeTimeout)
	defer cancel()
	_, err := h.propose(ctx, command{
		Kind:   "lease",
		Holder: h.holder,
		TTL:    int64(ttl),
		Force:  !h.log.Shared(),
	})
	if err != nil && !errors.Is(err, errLeaseHeld) && h.ctx.Err() == nil {
		h.config.Logger.Warn("cannot acquire or renew the webhook lease", "error", err)
	}
	retryAt := h.config.Now().Add(retryInterval)
	if nextAttempt().Before(retryAt) {
		return retryAt
	}
	return nextAttempt()
}

// shouldChallengeLease reports whether to request the lease although another process holds it until
// the given time. That is worthwhile if the time is implausibly late, because the holder's clock
// must then have been ahead. The request is a write, which gives the log a chance to correct its
// stored times (see registry.Correct). shouldChallengeLease returns true at most once per
// idleInterval.
func (h *Hooks) shouldChallengeLease(until time.Time) bool {
	now := h.config.Now()
	if until.Sub(now) <= 2*leaseTTL || now.Sub(h.lastChallenge) < idleInterval {
		return false
	}
	h.lastChallenge = now
	return true
}

// holdsLease reports whether this process holds an unexpired lease, which allows it to deliver
// events.
func (h *Hooks) holdsLease() bool {
	l := h.lease()
	return l.Holder == h.holder && h.config.Now().UnixNano() < l.Until
}

// reconcileWorkers runs a worker for each enabled endpoint while this process holds the lease, and
// stops all other workers. It returns the time at which to call it again. If this process holds the
// lease, that is the lease's expiry time.
func (h *Hooks) reconcileWorkers() time.Time {
	l, holdsLease := h.lease(), h.holdsLease()
	h.mu.Lock()
	defer h.mu.Unlock()
	registered := map[string]endpoint{}
	for _, e := range h.endpoints() {
		registered[e.ID] = e
	}
	for id, w := range h.workers {
		e := registered[id]
		// A worker is current if its endpoint is still enabled, and neither the endpoint's
		// generation nor the lease's epoch has changed. A current worker stays in h.workers even
		// while it is stopped, so that its unsaved progress is not lost.
		isCurrent := e.DisabledReason == "" && e.Generation == w.generation && l.Epoch == h.epoch
		if !isCurrent || !holdsLease {
			w.stop()
		}
		if !isCurrent {
			delete(h.workers, id)
		}
	}
	maps.DeleteFunc(h.workerDone, func(id string, _ chan struct{}) bool {
		_, exists := registered[id]
		return !exists
	})
	h.epoch = l.Epoch
	if !holdsLease {
		return h.config.Now().Add(idleInterval)
	}
	for id, e := range registered {
		if e.DisabledReason != "" {
			continue
		}
		if h.workers[id] == nil {
			h.workers[id] = &worker{id: id, generation: e.Generation, progress: e.Progress}
		}
		h.startWorker(h.workers[id])
	}
	return fromUnixNano(l.Until)
}

// flushIfDue saves the workers' progress if it has changed. It saves at most once per
// flushInterval, unless a worker has marked its progress as urgent. It returns the time at which to
// call it again.
func (h *Hooks) flushIfDue() time.Time {
	now := h.config.Now()
	dirty, urgent := h.unsavedProgress()
	switch {
	case !dirty:
		return now.Add(idleInterval)
	case now.Sub(h.lastFlush) < flushInterval && !urgent:
		return h.lastFlush.Add(flushInterval)
	}
	ctx, cancel := context.WithTimeout(h.ctx, writeTimeout)
	defer cancel()
	err := h.flush(ctx)
	h.lastFlush = h.config.Now()
	if err != nil && h.ctx.Err() == nil {
		h.config.Logger.Warn("cannot save webhook delivery progress", "error", err)
	}
	return h.lastFlush.Add(flushInterval)
}

// unsavedProgress reports whether any worker has unsaved progress, and whether any worker's
// progress must be saved immediately.
func (h *Hooks) unsavedProgress() (dirty, urgent bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, w := range h.workers {
		dirty = dirty || w.dirty
		urgent = urgent || w.urgent
	}
	return dirty, urgent
}

// flush writes all unsaved progress to the log. If another process has taken over the lease, the
// progress is discarded, and that process resumes from the last saved position.
func (h *Hooks) flush(ctx context.Context) error {
	h.mu.Lock()
	epoch := h.epoch
	var reports []progressReport
	// pending[i] is the worker of reports[i].
	var pending []*worker
	for _, id := range slices.Sorted(maps.Keys(h.workers)) {
		if w := h.workers[id]; w.dirty {
			w.dirty, w.urgent = false, false
			reports = append(reports, progressReport{
				ID:             w.id,
				Generation:     w.generation,
				Progress:       w.progress,
				DisabledReason: w.disabledReason,
				Attempts:       w.attempts,
			})
			pending = append(pending, w)
		}
	}
	h.mu.Unlock()
	for len(reports) > 0 {
		n := min(len(reports), maxReports)
		_, err := h.propose(ctx, command{Kind: "progress", Epoch: epoch, Reports: reports[:n]})
		switch {
		case errors.Is(err, errLeaseLost):
			h.discardedReports.Add(uint64(n))
		case err != nil:
			h.mu.Lock()
			for _, w := range pending {
				w.dirty = true
			}
			h.mu.Unlock()
			return err
		}
		h.mu.Lock()
		for i, w := range pending[:n] {
			w.attempts = withoutAttempts(w.attempts, reports[i].Attempts)
		}
		h.mu.Unlock()
		reports, pending = reports[n:], pending[n:]
	}
	return nil
}
