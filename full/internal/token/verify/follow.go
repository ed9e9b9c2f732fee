package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"dongne/full/internal/token"
	"dongne/full/internal/wait"
)

const (
	feedIdleTimeout   = 5 * time.Second // auth sends a heartbeat every second
	maxFeedRetryDelay = time.Second     // between connection attempts
)

var errFeedEnded = errors.New("verify: auth closed the revocation feed")

// A Source provides a Verifier with keys and revocations. [HTTP] returns one that requests them
// from auth. The methods return when ctx is done. A Verifier calls Metadata and Keys from one
// goroutine, and Follow from another.
type Source interface {
	// Metadata returns the issuer of the tokens.
	Metadata(ctx context.Context) (issuer string, err error)
	// Keys returns the keys that may have signed a token, and how long they may be cached. The ttl
	// is 0 if the issuer does not specify it.
	Keys(ctx context.Context) (keys token.Set, ttl time.Duration, err error)
	// Follow calls handle, in order, for each revocation whose sequence number is greater than the
	// argument after. It then calls handle for new revocations as they occur. Sometimes the source
	// cannot continue from that number, because the number might belong to a different history, or
	// because some later revocations are no longer stored. In that case Follow first delivers a
	// Reset event, and then all current revocations.
	//
	// An Alive event confirms that all revocations up to its sequence number have been delivered.
	// It is sent after the backlog and then every second. Follow never calls handle concurrently.
	// It returns an error when the feed breaks.
	Follow(ctx context.Context, after uint64, handle func(Event)) error
}

// Kind is the type of an Event.
type Kind uint8

// The kinds of events.
const (
	SessionRevoked Kind = iota + 1 // the session named by Event.ID was revoked, with all its tokens
	TokenRevoked                   // the token whose jti is Event.ID was revoked
	Reset                          // the revocations from here to the next Alive replace all earlier ones
	Alive                          // all revocations up to Seq have been delivered
)

// Event is one message of the feed.
type Event struct {
	Kind    Kind
	Seq     uint64    // sequence number; unused in a Reset
	ID      string    // the revoked session or token
	Expires time.Time // the time by which all revoked tokens have expired
}

// followFeed reads the revocation feed until ctx is done, and reconnects after errors.
func (v *Verifier) followFeed(ctx context.Context) {
	for tries := 0; ctx.Err() == nil; tries++ {
		sawAlive, err := v.followOnce(ctx)
		if sawAlive {
			tries = 0
		}
		v.feedError.Store(&err)
		wait.Sleep(ctx, retryDelay(tries, maxFeedRetryDelay))
	}
}

// followOnce reads the feed until the connection breaks, is idle for feedIdleTimeout, or delivers
// an invalid event. sawAlive reports whether an Alive event arrived.
func (v *Verifier) followOnce(ctx context.Context) (sawAlive bool, err error) {
	v.connects.Add(1)
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watchdog := time.AfterFunc(feedIdleTimeout, func() {
		cancel(fmt.Errorf("verify: revocation feed: no data for %v", feedIdleTimeout))
	})
	defer watchdog.Stop()
	var replacement *revocations // the revocations since a Reset, until an Alive completes them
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
		sawAlive = sawAlive || e.Kind == Alive
	})
	return sawAlive, cmp.Or(context.Cause(ctx), err, errFeedEnded)
}

// applyEvent applies one event and returns the new value of replacement. The replacement set
// collects the revocations between a Reset and the next Alive, which makes it the current set. At
// all other times, replacement is nil.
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
			v.position = 0 // request all revocations on the next connection
			return nil, fmt.Errorf("verify: revocation feed: the position is %d, but was already %d",
				e.Seq, previous)
		}
		if replacement != nil {
			v.revoked.Store(replacement)
		}
		v.position = e.Seq
		// See lastAlive: 1 is added because 0 means that no Alive event has arrived.
		v.lastAlive.Store(1 + int64(time.Since(v.started)))
		return nil, nil
	}
	return replacement, fmt.Errorf("verify: revocation feed: unknown event kind %d", e.Kind)
}

// revoke adds a revocation to the current set, and to the replacement set if a reset is in
// progress. A revocation therefore takes effect immediately, even during a reset. The key is a
// sessionID or a tokenID.
func (v *Verifier) revoke(e Event, key any, replacement *revocations) error {
	added := v.revoked.Load().add(key, e.Expires)
	if added && replacement != nil {
		added = replacement.add(key, e.Expires)
	}
	if !added {
		return fmt.Errorf("verify: revocation feed: more than %d revocations", maxRevocations)
	}
	v.watches.notify(key)
	if replacement == nil && e.Seq > v.position {
		v.position = e.Seq
	}
	return nil
}
