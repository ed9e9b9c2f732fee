package memory

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"
)

func TestShare(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(-1))
	live := make([]byte, 200<<20)
	defer runtime.KeepAlive(live)
	for name, tt := range map[string]struct{ usedMiB, ceilingMiB, low, high int64 }{
		"alone":                       {200, 900, 550, 590},
		"with a large neighbor":       {700, 900, 300, 340},
		"full, but the heap can grow": {1000, 900, 250, 290},
		"the program's own limit":     {200, 400, 400, 400},
	} {
		synctest.Test(t, func(t *testing.T) {
			debug.SetMemoryLimit(900 << 20)
			go Share(t.Context(), fstest.MapFS{
				"proc/self/cgroup":          {Data: []byte("0::/")},
				"sys/fs/cgroup/memory.max":  {Data: fmt.Append(nil, 1000<<20)},
				"sys/fs/cgroup/memory.stat": {Data: fmt.Append(nil, "anon ", tt.usedMiB<<20)},
			}, 100<<20)
			time.Sleep(shareInterval * 3 / 2)
			debug.SetMemoryLimit(tt.ceilingMiB << 20)
			time.Sleep(2 * shareInterval)
			if got := debug.SetMemoryLimit(-1) >> 20; got < tt.low || got > tt.high {
				t.Errorf("%s: the limit is %d MiB, want %d to %d", name, got, tt.low, tt.high)
			}
		})
	}
}
