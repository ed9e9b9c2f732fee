package outbox

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"
)

const (
	leaseTTL       = 20 * time.Second          // how long a holder that fell silent holds up the deliveries
	leaseExclusive = 10 * 365 * 24 * time.Hour // of a log that nobody else can write to: no renewals
	// A lease with more time left than this was exclusive. In a shared log, which was then moved
	// from files, its holder is gone.
	leaseOrphaned = 365 * 24 * time.Hour

	pollInterval  = 2 * time.Second // of a shared log
	flushInterval = time.Second     // between two records of progress
	retryInterval = time.Second     // after the log failed
	idleInterval  = time.Minute     // with nothing to do
	writeTimeout  = 5 * time.Second // for a write that no caller waits for
	maxReports    = 16              // endpoints of one record of progress
	snapshotSlots = 4096            // between two snapshots
)

// run is the one goroutine that holds the lease, starts and ends the deliveries, and records how far they are.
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

// step does what is due and returns when to come again.
func (h *Hooks) step() time.Time {
	due := []time.Time{h.config.Now().Add(idleInterval), h.maintainLease(), h.reconcileWorkers(), h.flushIfDue()}
	return slices.MinFunc(due, time.Time.Compare)
}

// maintainLease takes the lease when it is free and renews it at half time, as long as there is an endpoint to deliver to.
func (h *Hooks) maintainLease() time.Time {
	ttl := leaseTTL
	if !h.log.Shared() {
		ttl = leaseExclusive
	}
	nextAttempt := func() time.Time {
		l := h.lease()
		until := fromUnixNano(l.Until)
		switch {
		case l.Holder == h.holder:
			return until.Add(-ttl / 2)
		case h.log.Shared() && !h.shouldChallengeLease(until):
			return until
		}
		return time.Time{} // who held it is dead: nobody else has this log open
	}
	now := h.config.Now()
	hasEnabled := slices.ContainsFunc(h.endpoints(), func(e endpoint) bool { return e.Disabled == "" })
	if !hasEnabled {
		return now.Add(idleInterval)
	}
	if at := nextAttempt(); now.Before(at) {
		return at
	}
	ctx, cancel := context.WithTimeout(h.ctx, writeTimeout)
	defer cancel()
	_, err := h.propose(ctx, command{Kind: "lease", Holder: h.holder, TTL: int64(ttl), Take: !h.log.Shared()})
	if err != nil && !errors.Is(err, errLeaseHeld) && h.ctx.Err() == nil {
		h.config.Logger.Warn("cannot acquire or renew the webhook lease", "error", err)
	}
	if retryAt := h.config.Now().Add(retryInterval); nextAttempt().Before(retryAt) {
		return retryAt
	}
	return nextAttempt()
}

// shouldChallengeLease says, once in a while, that a lease ends later than any does: it was written by a clock that was ahead. Whoever asks for it
// lets the log correct that.
func (h *Hooks) shouldChallengeLease(until time.Time) bool {
	now := h.config.Now()
	if until.Sub(now) <= 2*leaseTTL || now.Sub(h.lastChallenge) < idleInterval {
		return false
	}
	h.lastChallenge = now
	return true
}

// holdsLease says whether this process is to deliver now.
func (h *Hooks) holdsLease() bool {
	l := h.lease()
	return l.Holder == h.holder && h.config.Now().UnixNano() < l.Until
}

// reconcileWorkers starts the deliveries that are to go on and ends those that are not, and returns when the lease ends.
func (h *Hooks) reconcileWorkers() time.Time {
	l, isLeader := h.lease(), h.holdsLease()
	h.mu.Lock()
	defer h.mu.Unlock()
	registered := map[string]endpoint{}
	for _, e := range h.endpoints() {
		registered[e.ID] = e
	}
	for id, w := range h.workers {
		e := registered[id]
		isCurrent := e.Disabled == "" && e.Generation == w.generation && l.Epoch == h.epoch
		if !isCurrent || !isLeader {
			w.stop()
		}
		if !isCurrent {
			delete(h.workers, id)
		}
	}
	maps.DeleteFunc(h.workerDone, func(id string, _ chan struct{}) bool { return registered[id].ID == "" })
	h.epoch = l.Epoch
	if !isLeader {
		return h.config.Now().Add(idleInterval)
	}
	for id, e := range registered {
		if e.Disabled != "" {
			continue
		}
		if h.workers[id] == nil {
			h.workers[id] = &worker{id: id, generation: e.Generation, progress: e.Progress}
		}
		h.startWorker(h.workers[id])
	}
	return fromUnixNano(l.Until)
}

// flushIfDue writes down how far the deliveries are, when that changed and enough time has passed.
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

// unsavedProgress says whether any progress is not written down yet, and whether some of that, which was not tried to be, shall not wait.
func (h *Hooks) unsavedProgress() (dirty, urgent bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, w := range h.workers {
		dirty = dirty || w.dirty
		urgent = urgent || w.urgent
	}
	return dirty, urgent
}

// flush writes down all progress that is not. What another process's lease has voided is given up: that process goes on
// from what was written before.
func (h *Hooks) flush(ctx context.Context) error {
	h.mu.Lock()
	epoch := h.epoch
	var reports []progressReport
	var pending []*worker
	for _, id := range slices.Sorted(maps.Keys(h.workers)) {
		if w := h.workers[id]; w.dirty {
			w.dirty, w.urgent = false, false
			reports = append(reports, progressReport{ID: w.id, Generation: w.generation, Progress: w.progress, Disabled: w.disabled, Attempts: w.attempts})
			pending = append(pending, w)
		}
	}
	h.mu.Unlock()
	for len(reports) > 0 {
		n := min(len(reports), maxReports)
		_, err := h.propose(ctx, command{Kind: "progress", Epoch: epoch, Reports: reports[:n]})
		switch {
		case errors.Is(err, errDeposed):
			h.voided.Add(uint64(n))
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
