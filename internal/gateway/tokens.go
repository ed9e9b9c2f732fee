// This file caches the tokens that auth has accepted, so that most requests need not call it.
//
// The invariant is that no cached token is used after a client has been told of its revocation. Only
// a write to auth can revoke a token, and every such write passes the gateway. Auth counts its
// revocations, and each entry has that count:
//
//	anna reads    auth accepts her token at the count 7, so the gateway caches it
//	bo refreshes  this is a write, so the cache is suspended
//	anna reads    auth accepts her token at 7 again, which confirms all entries with 7
//	cho logs out  the cache is suspended
//	bo reads      auth accepts that token at 8, so no entry with 7 is used again

package gateway

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"dongne/internal/serve"
)

const maxCachedTokens = 20_000 // about 3 MB

// A tokenHash replaces a token as a map's key. It is small even for a long token, and the duration
// of a lookup reveals nothing about the stored tokens.
type tokenHash = [sha256.Size]byte

type cachedToken struct {
	user        string
	expires     int64 // in Unix seconds
	revocations int
}

// A tokenCache is safe for concurrent use.
type tokenCache struct {
	mu          sync.Mutex
	byToken     map[tokenHash]cachedToken
	suspendedAt time.Time // when the last write to auth ended
	confirmedAt time.Time // when the last lookup started
	revocations int       // in the response to that lookup
}

// find returns a token's user, or "" if the caller must call auth.
func (c *tokenCache) find(token tokenHash) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	found := c.byToken[token]
	isCurrent := c.confirmedAt.After(c.suspendedAt) && found.revocations == c.revocations
	if !isCurrent || time.Now().Unix() >= found.expires {
		return ""
	}
	return found.user
}

// add caches auth's response to a lookup. A revocation can overtake that response, so only the
// time at which the lookup started shows which writes it reflects.
func (c *tokenCache) add(token tokenHash, response http.Header, started time.Time) {
	added := cachedToken{user: response.Get("X-Auth-Request-User")}
	_, err := fmt.Sscan(response.Get("X-Auth-Valid"), &added.expires, &added.revocations)
	if err != nil { // An auth that does not count its revocations is called every time.
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byToken == nil || len(c.byToken) >= maxCachedTokens {
		c.byToken = map[tokenHash]cachedToken{}
	}
	c.byToken[token] = added
	if started.After(c.confirmedAt) {
		c.confirmedAt = started
		c.revocations = added.revocations
	}
}

// suspend disables all entries until a lookup that starts after the given time confirms them.
func (c *tokenCache) suspend(until time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if until.After(c.suspendedAt) {
		c.suspendedAt = until
	}
}

// An authWatcher is the transport of all requests to the services, so it sees the response to a
// write to auth before the client does.
type authWatcher struct{ g *Gateway }

func (a authWatcher) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := a.g.transport.RoundTrip(r)
	if isWrite(r.Method) && r.URL.Host == "auth" {
		ended := time.Now()
		// After a timeout, auth may still be working. A problem means that the client's body is
		// incomplete instead, which must not let a stranger turn the cache off.
		if _, isProblem := errors.AsType[serve.Problem](err); err != nil && !isProblem {
			ended = ended.Add(maxSilence)
		}
		a.g.tokens.suspend(ended)
	}
	return response, err
}
