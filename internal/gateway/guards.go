// This file has the guards, which limit what one client can cost.

package gateway

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"dongne/internal/serve"
)

const (
	maxAttempts = 100 // requests for hashingPaths, per address and minute
	maxWrites   = 120 // per user and minute with IsGuarded, and as many refreshes
	maxSlots    = 8   // open requests per user and service with IsGuarded; see admit
	maxSlotWait = 10 * time.Second
)

// hashingPaths hash a password, which is slow on purpose.
var hashingPaths = []string{"/auth/signup", "/auth/login", "/auth/password", "/auth/password/reset"}

var errBusy = serve.Errorf(429, "throttled",
	"you have too many open requests; wait for their responses")

func isWrite(method string) bool {
	return method != "GET" && method != "HEAD" && method != "OPTIONS"
}

// limitAttempts limits each address's requests that hash a password.
func (g *Gateway) limitAttempts(w http.ResponseWriter, r *http.Request) error {
	if !slices.Contains(hashingPaths, r.URL.Path) {
		return nil
	}
	return g.throttle.count(w, "attempts from "+g.proxies.ClientNetwork(r).String(), maxAttempts)
}

// A slotKey includes the service, so that a hung one does not block the user's other requests.
type slotKey struct{ user, service string }

// admit applies the limit on writes, and takes one of the user's slots. A response stays in memory
// until its client reads it, so without slots, one user could fill the memory. The caller must hold
// no lock, because admit waits for a free slot. It is safe to call release more than once.
func (g *Gateway) admit(
	w http.ResponseWriter, r *http.Request, user string,
) (release func(), err error) {
	if isWrite(r.Method) {
		if err := g.throttle.count(w, "writes by "+user, maxWrites); err != nil {
			return nil, err
		}
	}
	service, _, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	if _, isService := g.Services[service]; !isService {
		service = "" // The product's routes share their slots.
	}
	waiting, cancel := context.WithTimeout(r.Context(), maxSlotWait)
	defer cancel()
	release, err = g.slots.Acquire(waiting, slotKey{user, service}, maxSlots)
	if err != nil {
		w.Header().Set("Retry-After", "1")
		return nil, errors.Join(errBusy, err)
	}
	// The user may have been banned or logged out while the request waited.
	if _, err := g.authenticate(w.Header(), r); err != nil {
		release()
		return nil, err
	}
	return release, nil
}

// limitRefreshes limits a response instead of a request, because only auth knows whose refresh token
// it got. A user over the limit does not get the new token, and auth stores nothing more when they
// retry with the old one.
func (g *Gateway) limitRefreshes(w http.ResponseWriter, r *http.Request, fromAuth http.Header) error {
	user := fromAuth.Get("X-Auth-Request-User")
	if !g.IsGuarded || r.URL.Path != "/auth/oauth2/token" || user == "" || user == g.Admin {
		return nil
	}
	return g.throttle.count(w, "refreshes by "+user, maxWrites)
}

// A throttle counts requests for one minute at a time. It is safe for concurrent use.
type throttle struct {
	mu        sync.Mutex
	counts    map[string]int // until windowEnd
	windowEnd time.Time
}

// count counts a request, and returns a 429 if the counter exceeds its limit for this minute.
func (t *throttle) count(w http.ResponseWriter, counter string, limit int) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if time.Now().After(t.windowEnd) {
		t.counts = map[string]int{}
		t.windowEnd = time.Now().Add(time.Minute)
	}
	t.counts[counter]++
	if t.counts[counter] <= limit {
		return nil
	}
	w.Header().Set("Retry-After", fmt.Sprint(int(time.Until(t.windowEnd).Seconds())+1))
	return serve.Errorf(429, "throttled", "too many %s; try again in a minute", counter)
}
