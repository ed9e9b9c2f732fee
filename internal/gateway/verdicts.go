// This file remembers which tokens auth has accepted, so that most requests need not ask it.
//
// The invariant is that no verdict is used after a client has been told of its revocation. Only a
// write to auth can revoke a token, and every such write passes the gateway. Auth counts its
// revocations, and each verdict has that count:
//
//	anna reads    auth accepts her token at the count 7, so the gateway remembers it
//	bo refreshes  this is a write, so all verdicts are in doubt
//	anna reads    auth accepts her token at 7 again, which confirms all verdicts with 7
//	cho logs out  all verdicts are in doubt
//	bo reads      auth accepts that token at 8, so no verdict with 7 is used again

package gateway

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"sync"
	"time"
)

const maxVerdicts = 20_000 // about 3 MB

// A tokenHash replaces a token as a map's key. It is small even for a long token, and the duration
// of a lookup reveals nothing about the stored tokens.
type tokenHash = [sha256.Size]byte

type verdict struct {
	user        string
	expires     int64 // in Unix seconds
	revocations int
}

// verdicts is safe for concurrent use.
type verdicts struct {
	mu          sync.Mutex
	byToken     map[tokenHash]verdict
	doubtedAt   time.Time // when the last write to auth ended
	confirmedAt time.Time // when the last lookup started
	revocations int       // in the response to that lookup
}

// find returns a token's user, or "" if the caller must ask auth.
func (v *verdicts) find(token tokenHash) string {
	v.mu.Lock()
	defer v.mu.Unlock()
	found := v.byToken[token]
	isCurrent := v.confirmedAt.After(v.doubtedAt) && found.revocations == v.revocations
	if !isCurrent || time.Now().Unix() >= found.expires {
		return ""
	}
	return found.user
}

// add remembers auth's response to a lookup. A revocation can overtake that response, so only the
// time at which the lookup started shows which writes it reflects.
func (v *verdicts) add(token tokenHash, response http.Header, started time.Time) {
	added := verdict{user: response.Get("X-Auth-Request-User")}
	_, err := fmt.Sscan(response.Get("X-Auth-Valid"), &added.expires, &added.revocations)
	if err != nil { // An auth that does not count its revocations is asked every time.
		return
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.byToken == nil || len(v.byToken) >= maxVerdicts {
		v.byToken = map[tokenHash]verdict{}
	}
	v.byToken[token] = added
	if started.After(v.confirmedAt) {
		v.confirmedAt = started
		v.revocations = added.revocations
	}
}

// doubt suspends all verdicts until a lookup that starts after the given time confirms them.
func (v *verdicts) doubt(until time.Time) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if until.After(v.doubtedAt) {
		v.doubtedAt = until
	}
}

// An authWatcher is the transport of all requests to the services, so it sees the response to a
// write to auth before the client does.
type authWatcher struct{ g *Gateway }

func (a authWatcher) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := a.g.transport.RoundTrip(r)
	if isWrite(r.Method) && r.URL.Host == a.g.addrs["auth"] {
		ended := time.Now()
		if err != nil { // For example, the client has left, but auth may still be working.
			ended = ended.Add(maxSilence)
		}
		a.g.verdicts.doubt(ended)
	}
	return response, err
}
