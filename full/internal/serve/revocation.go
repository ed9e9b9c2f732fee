package serve

import (
	"context"
	"net/http"
	"time"

	"dongne/full/internal/token"
)

const (
	// maxFeedOutage is how long auth's feed of revocations may be unreachable before a session
	// counts as possibly revoked. sessionCheckInterval is how often AwaitRevocation checks for such
	// an outage. Auth retains a revocation for 6 minutes, so the sum of the two constants must not
	// exceed 6 minutes, or a revocation could be missed.
	maxFeedOutage        = 5 * time.Minute
	sessionCheckInterval = time.Minute

	// maxSessionIdle is how long a response may continue after its token has expired. A session
	// expires if it is not refreshed for this long, and the auth service publishes no revocation
	// for an expired session.
	maxSessionIdle = 30 * 24 * time.Hour

	// longResponse is the time after a response's first byte at which revocation checks begin. A
	// shorter response always finishes, so a request that revokes its own session still gets its
	// response.
	longResponse = time.Second
)

var errRevokedMidResponse = Problem(http.StatusUnauthorized, "token-invalid",
	"the session was revoked during the response")

// abortIfRevoked aborts a long response, such as an export, if the caller's token was revoked. It
// is called before each write. A stream that has called Draining or SessionOver (x.lifetime is set)
// is not aborted. Its handler is notified of the revocation instead, and sends a last event.
func (x *exchange) abortIfRevoked() error {
	if x.caller.Claims == nil || x.lifetime != nil {
		return nil
	}
	if x.firstWrite.IsZero() {
		x.firstWrite = time.Now()
		return nil
	}
	if time.Since(x.firstWrite) < longResponse || !x.server.verifier.Revoked(x.caller.Claims) {
		return nil
	}
	x.problem = errRevokedMidResponse
	x.aborted = true
	return errRevokedMidResponse
}

// AwaitRevocation blocks until the token with the given claims or its session is revoked, and
// returns true. It returns false if ctx is done first.
//
// After the token has expired, it also returns true if the session could have ended unnoticed: when
// the feed of revocations has been down for more than five minutes, or when the token has been
// expired for more than 30 days.
func AwaitRevocation(ctx context.Context, v Verifier, claims *token.Claims) bool {
	revoked := make(chan struct{})
	stop := v.AfterRevoked(claims, func() { close(revoked) })
	defer stop()
	var nextCheck <-chan time.Time
	if claims.Session != "" {
		nextCheck = time.After(time.Until(claims.Expires))
	}
	for {
		select {
		case <-ctx.Done():
			return false
		case <-revoked:
			return true
		case <-nextCheck:
		}
		if v.Age() > maxFeedOutage || time.Since(claims.Expires) > maxSessionIdle {
			return true
		}
		nextCheck = time.After(sessionCheckInterval)
	}
}
