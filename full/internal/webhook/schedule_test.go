package webhook

import (
	"net/http"
	"testing"
	"time"
)

func TestRetryDelay(t *testing.T) {
	var totalMin, totalMax, totalMid time.Duration
	failures := 1
	for ; ; failures++ {
		// The second argument is the jitter: 0 gives the shortest delay, and 1 the longest.
		low, ok := RetryDelay(failures, 0, 0)
		if !ok {
			break
		}
		high, _ := RetryDelay(failures, 1, 0)
		mid, _ := RetryDelay(failures, 0.5, 0)
		if !(low < mid && mid < high) || mid != Schedule[failures-1] {
			t.Errorf("RetryDelay(%d) ranges from %v to %v around %v, want around %v",
				failures, low, high, mid, Schedule[failures-1])
		}
		totalMin += low
		totalMid += mid
		totalMax += high
	}
	const day = 24 * time.Hour
	if failures != 10 || totalMin < 5*day/2 || totalMid < 3*day || totalMax > 4*day {
		t.Errorf("%d attempts in %v to %v, on average %v; want 10 over about 3 days",
			failures, totalMin, totalMax, totalMid)
	}
}

func TestRetryAfterOnlyLengthensDelayUpToLimit(t *testing.T) {
	now := time.Date(2026, 7, 1, 12, 0, 0, 0, time.UTC)
	for _, test := range []struct {
		header string
		want   time.Duration // the retry delay; the schedule's own delay is 5 minutes
	}{
		{"", 5 * time.Minute},
		{"10", 5 * time.Minute},
		{"600", 10 * time.Minute},
		{"Wed, 01 Jul 2026 12:20:00 GMT", 20 * time.Minute},
		{"Wed, 01 Jul 2026 11:20:00 GMT", 5 * time.Minute},
		{"2000000000", maxRetryAfter},
		{"-1", 5 * time.Minute},
		{"9999999999999999999999", 5 * time.Minute},
		{"soon", 5 * time.Minute},
	} {
		requested := parseRetryAfter(http.Header{"Retry-After": {test.header}}, now)
		if got, _ := RetryDelay(2, 0.5, requested); got != test.want {
			t.Errorf("RetryDelay with Retry-After %q = %v, want %v", test.header, got, test.want)
		}
	}
}
