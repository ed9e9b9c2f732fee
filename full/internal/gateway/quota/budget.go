package quota

import (
	"sync"
	"time"
)

const (
	retryPercent = 20          // the share of the window's requests that may be retried
	baseRetries  = 30          // extra retries per window, so that low traffic still allows some
	budgetStep   = time.Second // the window slides in steps of this length
	budgetSteps  = 10          // steps in the window
)

// A Budget limits retries to a share of the requests, so that an overloaded service does not get
// even more load (Google's "Site Reliability Engineering", chapter 21). It counts them in a sliding
// window, which is the current one-second step and the nine before it. Set Start to a time no later
// than the first method call.
type Budget struct {
	Start time.Time

	mu       sync.Mutex
	step     int64              // the number of the current step since Start
	requests [budgetSteps]int64 // indexed by step modulo budgetSteps
	retries  [budgetSteps]int64
	rejected uint64
}

// Request counts the first attempt of a request.
func (b *Budget) Request(now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.slide(now)
	b.requests[b.step%budgetSteps]++
}

// Retry reports whether a request may be retried, and counts the retry if it may.
func (b *Budget) Retry(now time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.slide(now)
	if sum(b.retries) >= sum(b.requests)*retryPercent/100+baseRetries {
		b.rejected++
		return false
	}
	b.retries[b.step%budgetSteps]++
	return true
}

// Rejected returns the number of times that Retry has returned false.
func (b *Budget) Rejected() uint64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.rejected
}

// slide clears the steps that have left the window. A time before the current step counts as the
// current step, because concurrent callers can get the lock out of order. The caller holds mu.
func (b *Budget) slide(now time.Time) {
	step := int64(now.Sub(b.Start) / budgetStep)
	for i := max(b.step+1, step-budgetSteps+1); i <= step; i++ {
		b.requests[i%budgetSteps], b.retries[i%budgetSteps] = 0, 0
	}
	b.step = max(b.step, step)
}

func sum(counts [budgetSteps]int64) (total int64) {
	for _, n := range counts {
		total += n
	}
	return total
}
