package node

import (
	"context"
	"time"

	"dongne/full/internal/wait"
	"dongne/full/pay/ledger"
)

const (
	expiryInterval     = 250 * time.Millisecond
	idleExpiryInterval = 5 * time.Second // used while there are no new slots and no deadline is near
	maxExpiryJitter    = 2 * time.Second
	maxExpiriesPerSlot = 500
)

// expireOverdue expires the holds and claimable transfers that are past their deadline. With a
// shared store, each process treats the deadlines as later by a random delay, so that usually only
// one process does the work.
func (n *Node) expireOverdue(ctx context.Context) {
	var delay time.Duration
	if n.store.Shared() {
		delay = n.jitter(maxExpiryJitter)
	}
	for _, sh := range n.shards {
		n.expireShard(ctx, sh, delay)
	}
}

// expireShard proposes expiries to one shard until none are due or a write fails.
func (n *Node) expireShard(ctx context.Context, sh *shard, delay time.Duration) {
	for {
		due := sh.dueExpiries(delay)
		if len(due) == 0 {
			return
		}
		ok := n.attempt(ctx, "cannot expire transfers; will retry", func(ctx context.Context) error {
			_, err := sh.propose(ctx, due...)
			return err
		})
		if !ok || len(due) < maxExpiriesPerSlot {
			return
		}
	}
}

// dueExpiries returns requests to expire the transfers that are overdue by at least the given
// delay. If a deadline has passed or is near, it also schedules expireOverdue for the next tick.
//
// If the clock was set back, dueExpiries uses the time of the last slot as the current time. If the
// clock has jumped forward, it returns no requests for a while, in case the clock is wrong.
func (sh *shard) dueExpiries(delay time.Duration) []ledger.Request {
	config := &sh.node.config
	now := config.Now().UnixNano()
	var due []ledger.Request
	err := sh.read(func(s *ledger.State) {
		logTime := max(s.LogTime(now), s.Position().Time)
		upcoming, _ := s.Due(logTime+int64(idleExpiryInterval), 1)
		if len(upcoming) > 0 {
			wait.Wake(sh.node.expiryDue)
		}
		clockIsSteady := sh.steady.At(logTime)
		// If the log is ahead, a correction normally precedes these requests, and saves the holds
		// that only seem overdue. So the requests must wait whenever the correction does.
		if clockIsSteady && !s.IsCorrectionDeferred(now) {
			due, _ = s.Due(logTime-int64(delay), maxExpiriesPerSlot)
			return
		}
		jumped := sh.steady.Leapt()
		if jumped {
			config.Logger.Warn("the clock jumped or this process was down for over an hour; "+
				"expiry is paused temporarily", "shard", sh.number)
		}
	})
	if err != nil {
		return nil // the node is stopping
	}
	return due
}

// attempt runs a background task with the node's timeout, and reports whether it succeeded. If the
// task fails before its context is done, attempt logs failureMessage. The caller's loop retries
// the task on a later run.
func (n *Node) attempt(
	ctx context.Context, failureMessage string, task func(context.Context) error,
) bool {
	ctx, cancel := context.WithTimeout(ctx, n.config.Timeout)
	defer cancel()
	err := task(ctx)
	if err != nil && ctx.Err() == nil {
		n.config.Logger.Warn(failureMessage, "err", err)
	}
	return err == nil
}

// jitter returns a random duration in [0, limit).
func (n *Node) jitter(limit time.Duration) time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	return time.Duration(n.rand.Int64N(int64(limit)))
}
