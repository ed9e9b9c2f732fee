//go:build wrongclock

package serve

import (
	"os"
	"sync"
	"time"
)

// clockOffset returns the duration in the file that WRONG_CLOCK names, or 0 if there is none.
//
// The offset is fixed for the life of the process. Changing it would also shift the monotonic
// reading of a time.Time, which setting a real clock never does.
var clockOffset = sync.OnceValue(func() time.Duration {
	text, _ := os.ReadFile(os.Getenv("WRONG_CLOCK"))
	offset, _ := time.ParseDuration(string(text))
	return offset
})

// Now returns the current time plus the offset in the file that WRONG_CLOCK names.
func Now() time.Time { return time.Now().Add(clockOffset()) }
