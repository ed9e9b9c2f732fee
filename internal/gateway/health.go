package gateway

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"

	"dongne/internal/gateway/control"
	"dongne/internal/gateway/upstream"
)

const (
	failuresMax = 5                      // attempts in a row, after which an upstream is left to itself for a while
	checkEvery  = 500 * time.Millisecond // and that while; with the time that a check has, somebody who is back waits a second at most
)

// Health is how an upstream fares: the less, the better a choice it is.
type health int

// An unhealthy one is still there, and asked where nobody else can be: it may be a single page that fails. One that is unreachable takes
// no connections, so that a request would only wait.
const (
	healthy health = 2 * iota // so that there is room for those that were tried already
	unhealthy
	unreachable
)

// An endpoint is one upstream of a route, and what its last attempts and checks say of it. No request is ever a test of whether it is
// back.
type endpoint struct {
	url *url.URL

	mu       sync.Mutex
	failed   int       // attempts in a row; guarded by mu
	missed   int       // of those the last ones, for which there was no connection; guarded by mu
	until    time.Time // when it is given another chance if it has failed; guarded by mu
	there    time.Time // when it was last known to be there; guarded by mu
	away     bool      // the last check could not connect; guarded by mu
	watched  bool      // there are checks; guarded by mu
	troubled bool      // it was ever anything but healthy; guarded by mu
}

// health is that at now.
func (e *endpoint) health(now time.Time) health {
	e.mu.Lock()
	defer e.mu.Unlock()
	switch {
	case e.away:
		return unreachable
	case e.failed >= failuresMax && now.Before(e.until):
		return unhealthy
	}
	return healthy
}

// state is how operators are shown the health; "" while there never was anything to say.
func (e *endpoint) state(now time.Time) string {
	if e.health(now) != healthy {
		return "open"
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.troubled {
		return "closed"
	}
	return ""
}

// down says whether none of the upstreams that the route is configured with fares well.
func (l *Lane) down(now time.Time) bool {
	ways, err := l.ways(control.Decision{Mode: control.On})
	return err != nil || !slices.ContainsFunc(ways, func(w way) bool { return w.health(now) == healthy })
}

// note takes over what became of an attempt that began at a time. It says whether the caller is to watch, as nobody does.
func (e *endpoint) note(v verdict, began, now time.Time) (watch bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	switch {
	case v == answered:
		e.failed, e.missed, e.there, e.away = 0, 0, now, false
		return false
	case v == unknown || began.Before(e.there): // old news
		return false
	case v == unsent:
		e.missed++
	default:
		e.missed = 0
	}
	e.failed++
	if e.failed >= failuresMax {
		e.until, e.troubled = now.Add(checkEvery), true
	}
	watch = e.missed >= failuresMax && !e.watched
	e.watched = e.watched || watch
	return watch
}

// checked takes over what a check has found, and says whether there is to be another.
func (e *endpoint) checked(err error, several bool, now time.Time) (again bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.away = errors.Is(err, upstream.ErrNotSent)
	if err == nil {
		e.missed, e.there, e.watched = 0, now, several
		return several
	}
	e.failed, e.until, e.troubled = max(e.failed, failuresMax), now.Add(3*checkEvery), true
	return true
}

// watch asks an upstream whether it is there until it is; one of several for ever, at its health path if it has one.
func (l *Lane) watch(e *endpoint, several bool) {
	path := ""
	if several {
		path = l.Health
		e.mu.Lock()
		e.watched = true
		e.mu.Unlock()
	}
	tick := time.NewTicker(checkEvery)
	defer tick.Stop()
	for e.checked(l.check(e.url, path), several, time.Now()) {
		select {
		case <-tick.C:
		case <-l.ctx.Done():
			return
		}
	}
}

// check connects to an upstream, and asks for path if there is one.
func (l *Lane) check(u *url.URL, path string) error {
	ctx, cancel := context.WithTimeout(l.ctx, checkEvery)
	defer cancel()
	if path == "" {
		return l.pool.Reach(ctx, u)
	}
	answer, _, err := fetch(ctx, l.pool, u.JoinPath(path), nil, drainBytesMax)
	if answer != nil && answer.StatusCode >= http.StatusBadRequest {
		return errors.New(answer.Status)
	}
	return err
}
