package checkpoint

import "syscall"

// adviseReadAhead turns read-ahead on or off for a mapping; see madvise(2).
func adviseReadAhead(mapping []byte, on bool) {
	advice := syscall.MADV_RANDOM
	if on {
		advice = syscall.MADV_NORMAL
	}
	syscall.Madvise(mapping, advice) // a failure affects only the speed
}
