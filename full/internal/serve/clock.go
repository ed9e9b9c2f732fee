//go:build !wrongclock

package serve

import "time"

// Now returns the current time. Services that store timestamps use it instead of time.Now, so that
// tests can build them with the tag wrongclock and check how they handle an incorrect clock.
func Now() time.Time { return time.Now() }
