package album

import (
	"net/http"
	"slices"
	"sync"
	"time"

	"dongne/full/internal/limit"
	"dongne/full/internal/serve"
)

const (
	// MaxUploads limits the concurrent uploads of all users. Each needs a temporary file.
	MaxUploads = 64
	// MaxDailyMiB is the highest daily limit that LimitUsers supports.
	MaxDailyMiB = 10_000_000

	blockBytes = 64 << 10 // the unit of the daily limit; every upload counts as at least one
)

// uploadLimits tracks the uploads in progress, and how much each user has stored recently.
type uploadLimits struct {
	mu         sync.Mutex
	running    []string // the user of each upload in progress
	maxPerUser int
	blocks     limit.Keyed
}

// LimitUsers limits each user's concurrent uploads, and how much they can store per day. Both
// numbers must be positive. Call it before the first Add.
func (a *Album) LimitUsers(uploads, dailyMiB int) {
	a.uploads.maxPerUser = uploads
	a.uploads.blocks.Rate = limit.PerDay(dailyMiB * (1 << 20 / blockBytes))
}

// begin admits an upload and counts its first block. If it succeeds, the caller must call end.
func (u *uploadLimits) begin(user string) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	if len(u.running) >= MaxUploads {
		return ErrBusy
	}
	if own := len(u.running) - len(without(u.running, user)); own >= u.maxPerUser {
		return serve.Problem(http.StatusTooManyRequests, "rate-limited",
			"you can upload %d photos at a time", u.maxPerUser).RetryAfter(time.Second)
	}
	now := time.Now()
	allowed := u.blocks.Take(user, now)
	if !allowed {
		return serve.Problem(http.StatusTooManyRequests, "rate-limited",
			"you have reached the daily limit for photos; try again later").
			RetryAfter(u.blocks.Wait(user, now))
	}
	u.running = append(u.running, user)
	return nil
}

// charge counts the remaining blocks of a stored photo.
func (u *uploadLimits) charge(user string, storedBytes int) {
	u.mu.Lock()
	defer u.mu.Unlock()
	// Take restarts a bucket that has filled up during a slow upload, which Charge does not.
	blocks := storedBytes / blockBytes
	if blocks == 0 {
		return
	}
	taken := u.blocks.Take(user, time.Now())
	if taken {
		blocks--
	}
	u.blocks.Charge(user, blocks)
}

func (u *uploadLimits) end(user string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	i := slices.Index(u.running, user)
	u.running = slices.Delete(u.running, i, i+1)
}
