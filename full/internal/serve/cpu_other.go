//go:build !unix

package serve

import "time"

// processCPU returns 0 because CPU time is not available on this platform. CPU load therefore never
// triggers a profile.
func processCPU() time.Duration { return 0 }
