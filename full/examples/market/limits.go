package main

import (
	"net/http"
	"sync"
	"time"

	"dongne/full/internal/limit"
	"dongne/full/internal/serve"
)

// The journal also stores the changes that state.apply rejects, so handlers check these limits first.
const (
	writesPerListing = 10 // the daily limit for all writes, as a multiple of LISTINGS_PER_DAY
	maxIDBytes       = 64 // longer than any listing's ID
)

// A dailyLimit limits one kind of request per user, in this process.
type dailyLimit struct {
	what  string // the requests, for the error message
	mu    sync.Mutex
	users limit.Keyed
}

func newDailyLimit(n int, what string) *dailyLimit {
	return &dailyLimit{what: what, users: limit.Keyed{Rate: limit.PerDay(n)}}
}

// take counts a request, or returns a problem with status 429. Operators have no limit.
func (d *dailyLimit) take(r *http.Request, user string) error {
	if isOperator(r) {
		return nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	now := time.Now()
	allowed := d.users.Take(user, now)
	if allowed {
		return nil
	}
	return serve.Problem(http.StatusTooManyRequests, "rate-limited",
		"you have reached the limit of %d %s a day; try again later", d.users.Rate.Burst, d.what).
		RetryAfter(d.users.Wait(user, now))
}
