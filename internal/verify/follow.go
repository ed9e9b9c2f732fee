package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"dongne/internal/token"
	"dongne/internal/wait"
)

const (
	feedIdleTimeout   = 5 * time.Second // of the feed, which says each second that it is alive
	maxFeedRetryDelay = time.Second     // between connections
)

var errFeedEnded = errors.New("verify: auth closed the revocation feed")

// Source is where a Verifier learns from; HTTP is the one over a network. Its methods end when their ctx is done. A
// Verifier calls Metadata and Keys from one goroutine and Follow from another.
type Source interface {
	// Metadata returns the issuer of the tokens.
	Metadata(ctx context.Context) (issuer string, err error)
	// Keys returns the keys that may have signed a token, and for how long they need not be asked for again; 0 if that
	// is not said.
	Keys(ctx context.Context) (keys token.Set, ttl time.Duration, err error)
	// Follow tells on all revocations with a sequence number over after, in their order, and goes on as new ones come.
	// If it cannot know that after is of this history, or has forgotten revocations that are still needed, it begins
	// with a Reset and all that there are. An Alive comes when all up to its number were told, at first and then each
	// second. Follow calls on from one goroutine at a time, and returns with an error when it cannot go on.
	Follow(ctx context.Context, after uint64, on func(Event)) error
}

// Kind is what an Event says.
type Kind uint8

// The kinds of events.
const (
	SessionRevoked Kind = iota + 1 // the session ID was revoked, with all its tokens
	TokenRevoked                   // the token whose jti is ID was revoked
	Reset                          // what follows up to the next Alive is all there is
	Alive                          // all revocations up to Seq were told
)

// Event is one message of the feed.
type Event struct {
	Kind    Kind
	Seq     uint64    // of the revocation; of Alive see there; of no meaning for a Reset
	ID      string    // of a revocation
	Expires time.Time // of a revocation: when no token that it is about can be good any more
}

// followFeed follows the feed until ctx is done.
func (v *Verifier) followFeed(ctx context.Context) {
	for tries := 0; ctx.Err() == nil; tries++ {
		alive, err := v.followOnce(ctx)
		if alive {
			tries = 0
		}
		v.feedError.Store(&err)
		wait.Sleep(ctx, retryDelay(tries, maxFeedRetryDelay))
	}
}

// followOnce follows the feed until it breaks, is silent for feedIdleTimeout, or says what cannot be. alive: it was of use.
func (v *Verifier) followOnce(ctx context.Context) (alive bool, err error) {
	v.connects.Add(1)
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watchdog := time.AfterFunc(feedIdleTimeout, func() {
		cancel(fmt.Errorf("verify: revocation feed: no data for %v", feedIdleTimeout))
	})
	defer watchdog.Stop()
	var replacement *revocations // what came since a Reset, until it is all
	err = v.source.Follow(ctx, v.position, func(e Event) {
		if ctx.Err() != nil {
			return
		}
		watchdog.Reset(feedIdleTimeout)
		var applyErr error
		replacement, applyErr = v.applyEvent(e, replacement)
		if applyErr != nil {
			cancel(applyErr)
		}
		alive = alive || e.Kind == Alive
	})
	return alive, cmp.Or(context.Cause(ctx), err, errFeedEnded)
}

// applyEvent applies one event. fresh is what came since a Reset, nil if there was none or it is complete.
func (v *Verifier) applyEvent(e Event, replacement *revocations) (*revocations, error) {
	switch e.Kind {
	case SessionRevoked:
		return replacement, v.revoke(e, sessionID(e.ID), replacement)
	case TokenRevoked:
		return replacement, v.revoke(e, tokenID(e.ID), replacement)
	case Reset:
		return &revocations{}, nil
	case Alive:
		if replacement == nil && e.Seq < v.position {
			previous := v.position
			v.position = 0 // ask for everything
			return nil, fmt.Errorf("verify: revocation feed: the position is %d, but was already %d",
				e.Seq, previous)
		}
		if replacement != nil {
			v.revoked.Store(replacement)
		}
		v.position = e.Seq
		v.lastAlive.Store(1 + int64(time.Since(v.started)))
		return nil, nil
	}
	return replacement, fmt.Errorf("verify: revocation feed: unknown event kind %d", e.Kind)
}

// revoke applies a revocation at once, also one that comes behind a Reset: only to forget has to wait for the whole.
func (v *Verifier) revoke(e Event, key any, replacement *revocations) error {
	if !v.revoked.Load().add(key, e.Expires) || replacement != nil && !replacement.add(key, e.Expires) {
		return fmt.Errorf("verify: revocation feed: more than %d revocations", maxRevocations)
	}
	v.watches.notify(key)
	if replacement == nil && e.Seq > v.position {
		v.position = e.Seq
	}
	return nil
}
