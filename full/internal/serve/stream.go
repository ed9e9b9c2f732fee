package serve

import (
	"context"
	"net/http"
	"time"
)

// Stream turns the response to r into a stream. It removes the read and write timeouts, and counts
// the request against the limit for streams instead of the limit for requests. It returns a 503
// problem if too many streams are open.
//
// The routes in Service.Streams do not need to call it. It is for handlers that find out later that
// their response is a stream, such as a proxy.
func Stream(r *http.Request) error {
	x := exchangeFrom(r.Context())
	if x == nil || x.slots == x.server.streamSlots {
		return nil
	}
	return x.acquireStreamSlot()
}

// acquireStreamSlot acquires a slot for a stream, releases the request's previous slot, and removes
// its timeouts. It returns a 503 problem if no slot is free.
func (x *exchange) acquireStreamSlot() error {
	streams := x.server.streamSlots
	if !streams.tryAcquire() {
		return unavailable("too-many-streams",
			"the limit of %d open streams has been reached; try again later", cap(streams))
	}
	if x.slots != nil {
		x.slots.release()
	}
	x.slots = streams
	x.deadlines.disable()
	return nil
}

// A streamLifetime is a context that is canceled when an authenticated stream must close.
type streamLifetime struct {
	context.Context
	release func() // stops watching the caller's token
}

// Draining returns a channel that is closed when the service starts to shut down, or when the token
// of the request's Caller expires or is revoked. A streaming handler should then send its last event
// and return, because the shutdown waits for it. Outside of a request, Draining returns nil.
func Draining(ctx context.Context) <-chan struct{} {
	x := exchangeFrom(ctx)
	if x == nil {
		return nil
	}
	if x.caller.Claims == nil {
		return x.server.draining.Done()
	}
	if x.lifetime == nil {
		ctx, cancel := context.WithCancel(x.server.draining)
		stopWatching := x.afterTokenInvalid(cancel)
		x.lifetime = &streamLifetime{Context: ctx, release: func() {
			stopWatching()
			cancel()
		}}
	}
	return x.lifetime.Done()
}

// ShuttingDown returns a channel that is closed when the service starts to shut down. The channel
// stays open if the caller's token expires or is revoked, which would close the channel from
// Draining. Outside of a request, ShuttingDown returns nil.
func ShuttingDown(ctx context.Context) <-chan struct{} {
	x := exchangeFrom(ctx)
	if x == nil {
		return nil
	}
	return x.server.draining.Done()
}

// SessionOver is like Draining, for a stream that may outlive the access token that opened it. The
// channel is closed at shutdown and when the caller's session ends (see AwaitRevocation). If the
// token has no session, SessionOver is the same as Draining. A request must not call both
// functions.
func SessionOver(ctx context.Context) <-chan struct{} {
	x := exchangeFrom(ctx)
	if x == nil || x.caller.Claims == nil || x.caller.Claims.Session == "" {
		return Draining(ctx)
	}
	if x.lifetime == nil {
		ctx, cancel := context.WithCancel(x.server.draining)
		x.lifetime = &streamLifetime{Context: ctx, release: cancel}
		verifier, claims := x.server.verifier, x.caller.Claims
		go func() {
			AwaitRevocation(ctx, verifier, claims)
			cancel()
		}()
	}
	return x.lifetime.Done()
}

// AfterTokenInvalid calls f in its own goroutine when the token of the request's Caller expires or
// is revoked. If both happen, f can be called twice. If the caller has no token, f is never called.
// Use AfterTokenInvalid instead of Draining for a stream that outlives its handler, such as a
// hijacked connection.
//
// The returned function prevents further calls. It does not wait for a call that has started.
func AfterTokenInvalid(r *http.Request, f func()) (stop func()) {
	x := exchangeFrom(r.Context())
	if x == nil || x.caller.Claims == nil {
		return func() {}
	}
	return x.afterTokenInvalid(f)
}

func (x *exchange) afterTokenInvalid(f func()) (stop func()) {
	claims := x.caller.Claims
	expiry := time.AfterFunc(time.Until(claims.Expires), f)
	stopWatching := x.server.verifier.AfterRevoked(claims, f)
	return func() {
		expiry.Stop()
		stopWatching()
	}
}
