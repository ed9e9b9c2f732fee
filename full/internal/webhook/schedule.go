package webhook

import (
	"net/http"
	"strconv"
	"time"
)

// Schedule lists the delay after each consecutive failure. It is the example schedule from Standard
// Webhooks 1.0.0, and spans 75 hours and 35 minutes. After one more failure, the sender gives up.
var Schedule = [...]time.Duration{
	5 * time.Second, 5 * time.Minute, 30 * time.Minute, 2 * time.Hour, 5 * time.Hour,
	10 * time.Hour, 14 * time.Hour, 20 * time.Hour, 24 * time.Hour,
}

// RetryInterval is the longest pause between attempts to send the first event of an ordered queue.
// That event blocks all others, so it cannot wait for hours. Together with AttemptTimeout, the
// interval is under a minute.
//
// Such a sender still follows Schedule to decide when to give up. It makes extra attempts between
// the scheduled ones, and does not count their failures. For example, the attempts at 0:00, 0:05
// and 5:05 count, and those at 0:35, 1:05 and so on do not. The stored count therefore means the
// same to releases up to 0.4.0, which make no extra attempts.
const RetryInterval = 30 * time.Second

// maxRetryAfter limits the delay that an endpoint can request.
const maxRetryAfter = 24 * time.Hour

// RetryDelay returns the delay after the given number of consecutive failures, which must be at
// least 1. It returns false if the sender should give up.
//
// jitter is a random number in [0, 1) that scales the delay by 0.8 to 1.2, so that deliveries that
// failed together do not retry together. retryAfter is the value of the endpoint's Retry-After
// header, or 0. It can lengthen the delay, but never shortens it.
func RetryDelay(failures int, jitter float64, retryAfter time.Duration) (time.Duration, bool) {
	if failures > len(Schedule) {
		return 0, false
	}
	d := time.Duration(float64(Schedule[failures-1]) * (0.8 + 0.4*jitter))
	return max(d, min(retryAfter, maxRetryAfter)), true
}

// RequestedDelay returns the delay from the endpoint's Retry-After header, limited to a day.
func (o Outcome) RequestedDelay() time.Duration { return min(o.RetryAfter, maxRetryAfter) }

// parseRetryAfter parses a Retry-After header in seconds or as a date. It returns 0 if the header
// is missing or invalid.
func parseRetryAfter(h http.Header, now time.Time) time.Duration {
	text := h.Get("Retry-After")
	if seconds, err := strconv.ParseUint(text, 10, 31); err == nil {
		return time.Duration(seconds) * time.Second
	}
	if at, err := http.ParseTime(text); err == nil {
		return max(0, at.Sub(now))
	}
	return 0
}
