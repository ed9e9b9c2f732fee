package backup

import (
	"io/fs"
	"runtime"
	"strconv"
	"strings"
)

// availableMemory returns the number of bytes that the machine and the container still have, or 0
// if that is unknown. It reads Linux's files under root; see proc_meminfo(5) and the kernel's
// Documentation/admin-guide/cgroup-v2.rst and cgroup-v1/memory.rst.
func availableMemory(root fs.FS) int64 {
	available := readNumber(root, "proc/meminfo", "MemAvailable:") << 10
	for _, group := range []struct{ dir, limit, used string }{
		{"sys/fs/cgroup/", "memory.max", "anon "},
		{"sys/fs/cgroup/memory/", "memory.limit_in_bytes", "total_rss "},
	} {
		limit := readNumber(root, group.dir+group.limit, "")
		if limit > 0 {
			used := readNumber(root, group.dir+"memory.stat", group.used)
			available = min(available, max(2, limit-used)) // half of it must not mean "unknown"
		}
	}
	return available
}

// readNumber returns the number that follows a label at the start of a line, or 0.
func readNumber(root fs.FS, file, label string) int64 {
	text, _ := fs.ReadFile(root, file) // a missing file has no lines
	for line := range strings.Lines(string(text)) {
		rest, found := strings.CutPrefix(line, label)
		fields := strings.Fields(rest)
		if found && len(fields) > 0 {
			number, _ := strconv.ParseInt(fields[0], 10, 64) // "max" means no limit
			return number
		}
	}
	return 0
}

// usedMemory returns the number of bytes that this process has from the system.
func usedMemory() int64 {
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.Sys - stats.HeapReleased)
}
