// Package memory reports how much memory a process can still use, and its container's CPU limit. It
// reads the files that Linux provides, so it finds no limits on other systems. See proc_meminfo(5),
// proc_pid_limits(5), and the kernel's Documentation/admin-guide/cgroup-v2.rst and
// cgroup-v1/memory.rst.
//
// Several functions take a file system called root. Pass os.DirFS("/"), except in tests.
package memory

import (
	"io/fs"
	"math"
	"runtime"
	"strconv"
	"strings"
)

// Unlimited is returned if there is no limit, or if the limit is unknown.
const Unlimited int64 = math.MaxInt64

// Available returns the number of bytes that this process can still use: the smallest amount that
// is left on the machine or in any of the process's cgroups. Other processes compete for the same
// memory. The page cache counts as available, and swap does not.
func Available(root fs.FS) int64 {
	_, available := Container(root)
	if kiB := findNumber(readFile(root, "proc/meminfo"), "MemAvailable:"); kiB > 0 {
		available = min(available, kiB<<10)
	}
	return available
}

// DataLimit returns this process's RLIMIT_DATA in bytes, as set by ulimit -d or prlimit --data. A
// child process inherits the limit, but the child's memory does not count toward the parent's
// limit.
func DataLimit(root fs.FS) int64 {
	if limit := findNumber(readFile(root, "proc/self/limits"), "Max data size"); limit > 0 {
		return limit
	}
	return Unlimited
}

// DataOverhead returns the number of bytes that count toward [DataLimit] although the Go runtime
// does not manage them, such as the stacks of C threads.
func DataOverhead(root fs.FS) int64 {
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	mapped := findNumber(readFile(root, "proc/self/status"), "VmData:") << 10
	return max(0, mapped-int64(stats.Sys))
}

// Used returns the number of bytes that the Go runtime has obtained from the operating system and
// has not released.
func Used() int64 {
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.Sys - stats.HeapReleased)
}

// readFile returns the content of a file, or "" if it cannot be read.
func readFile(root fs.FS, name string) string {
	text, _ := fs.ReadFile(root, name)
	return string(text)
}

// findNumber returns the number that follows a label at the start of a line. It returns 0 if there
// is no such line, or if the value is a word such as "max" or "unlimited".
func findNumber(text, label string) int64 {
	for line := range strings.Lines(text) {
		rest, found := strings.CutPrefix(line, label)
		if !found {
			continue
		}
		value, _, _ := strings.Cut(strings.TrimSpace(rest), " ")
		number, _ := strconv.ParseInt(value, 10, 64)
		return number
	}
	return 0
}
