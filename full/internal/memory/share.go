package memory

import (
	"context"
	"io/fs"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"dongne/full/internal/wait"
)

const (
	shareInterval   = time.Second
	releaseInterval = 30 * time.Second // the minimum time between two forced collections
	minGrowthBytes  = 16 << 20         // how much any heap may grow between two collections
)

// Share adjusts the Go runtime's soft memory limit to what the other processes in the container
// leave free, until ctx is done. It tries to keep reserveBytes of the container unused. It never
// exceeds the limit that the rest of the program has set last.
//
// Fixed parts would not work, because any one service may hold most of the data. A limit below its
// live heap would make it collect garbage constantly (https://go.dev/doc/gc-guide#Memory_limit).
func Share(ctx context.Context, root fs.FS, reserveBytes int64) {
	var ceiling, limit int64
	var releasedAt time.Time
	for wait.Sleep(ctx, shareInterval) == nil {
		_, available := Container(root)
		spare := available - reserveBytes
		// An idle process would keep the garbage from its last burst of requests for minutes.
		if spare < reserveBytes && time.Since(releasedAt) >= releaseInterval {
			debug.FreeOSMemory()
			releasedAt = time.Now()
		}
		used, needed := readUsage()
		current := debug.SetMemoryLimit(-1) // a negative value only reads the limit
		if current != limit {
			ceiling = current
		}
		// Claim only half of the spare memory, because the other processes see it too.
		limit = min(ceiling, max(needed, used+spare/2))
		debug.SetMemoryLimit(limit)
	}
}

// readUsage returns the bytes that count toward the runtime's memory limit, and the smallest limit
// that lets the live heap grow by a quarter between two collections.
func readUsage() (used, needed int64) {
	samples := []metrics.Sample{
		{Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/released:bytes"},
		{Name: "/memory/classes/heap/free:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/gc/heap/live:bytes"},
	}
	metrics.Read(samples)
	value := func(i int) int64 { return int64(samples[i].Value.Uint64()) }
	total, released, free, objects, live := value(0), value(1), value(2), value(3), value(4)
	used = total - released
	overhead := used - free - objects
	return used, overhead + live + max(live/4, minGrowthBytes)
}
