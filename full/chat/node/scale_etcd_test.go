//go:build system

package node

import (
	"log/slog"
	"regexp"
	"strconv"
	"testing"
	"time"

	"dongne/full/internal/testutil/testcheck"
)

// BenchmarkNewProcess reports the part of a shared store's events that a new process replays.
func BenchmarkNewProcess(b *testing.B) {
	config := shardedConfig(b, 4)
	config.saveBytes = 84 * *startMessages // 16 MiB by default, and to scale for a shorter run
	first := openWith(b, config)
	defer first.Close()
	writeMany(b, first, 256, 2**startMessages, busyRooms(b, first))
	time.Sleep(20 * time.Second) // uploads fall behind while the node writes at full speed
	var loaded int
	for b.Loop() {
		logged := &logBuffer{}
		next := testConfig(b.TempDir())
		next.Name, next.Store, next.Shards = "n2", config.Store, config.Shards
		next.Logger = slog.New(slog.NewTextHandler(logged, nil))
		testcheck.NoError(b, openWith(b, next).Close())
		match := regexp.MustCompile(`history opened.*entries=(\d+)`).FindStringSubmatch(logged.String())
		loaded, _ = strconv.Atoi(match[1])
	}
	b.ReportMetric(100-100*float64(loaded)/float64(first.entryCount()), "%replayed")
}
