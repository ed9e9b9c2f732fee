package serve

import (
	"fmt"
	"io/fs"
	"math"
	"path"
	"runtime/debug"
	"strconv"
	"strings"
)

// cgroup is what the container may use; 0 means no limit.
type cgroup struct {
	memory int64   // bytes
	cpus   float64 // CPU seconds per second
}

// unlimitedBytes: cgroup v1 says "no limit" with the largest multiple of the page size.
const unlimitedBytes = 1 << 62

// readCgroup reads the limits of the process's control groups, version 1 or 2, below root ("/" but for tests). A limit of
// any group above counts too, so the smallest wins. What cannot be read is no limit.
func readCgroup(root fs.FS) cgroup {
	var c cgroup
	self, err := fs.ReadFile(root, "proc/self/cgroup")
	if err != nil {
		return c
	}
	for line := range strings.Lines(string(self)) {
		parts := strings.SplitN(strings.TrimSpace(line), ":", 3) // id:controllers:path
		if len(parts) != 3 {
			continue
		}
		// Version 2 has one hierarchy, and version 1 has a directory for each controller. Inside a
		// container the path may be the host's, which does not exist here, but its ancestors may.
		for controller := range strings.SplitSeq(parts[1], ",") {
			for group := path.Clean("/" + parts[2]); ; group = path.Dir(group) {
				c.readGroup(root, path.Join("sys/fs/cgroup", controller, group))
				if group == "/" {
					break
				}
			}
		}
	}
	return c
}

// readGroup applies the limits in the files of one group, of either version.
func (c *cgroup) readGroup(root fs.FS, dir string) {
	read := func(name string) string {
		text, _ := fs.ReadFile(root, path.Join(dir, name)) // a missing file sets no limit
		return strings.TrimSpace(string(text))
	}
	c.limitMemory(read("memory.max"))
	c.limitMemory(read("memory.limit_in_bytes"))
	c.limitCPU(read("cpu.max"))
	c.limitCPU(read("cpu.cfs_quota_us") + " " + read("cpu.cfs_period_us"))
}

func (c *cgroup) limitMemory(text string) {
	n, err := strconv.ParseInt(text, 10, 64) // "max" is no number
	if err == nil && n > 0 && n < unlimitedBytes && (c.memory == 0 || n < c.memory) {
		c.memory = n
	}
}

// limitCPU applies a quota and a period. A quota of "max" (version 2) or -1 (version 1) is no limit.
func (c *cgroup) limitCPU(text string) {
	var quota, period float64
	if _, err := fmt.Sscan(text, &quota, &period); err != nil || quota <= 0 || period <= 0 {
		return
	}
	if cpus := quota / period; c.cpus == 0 || cpus < c.cpus {
		c.cpus = cpus
	}
}

// memoryHeadroom is the part of the container's memory that is left to what the Go runtime does not count: the binary,
// page cache that is in use, other processes.
const memoryHeadroom = 0.1

// setMemoryLimit sets the Go runtime's soft limit from the container's, unless GOMEMLIMIT (given as its text) did. It
// returns the limit that it set, in bytes, or 0.
func setMemoryLimit(container int64, gomemlimit string) int64 {
	if container == 0 || gomemlimit != "" {
		return 0
	}
	limit := int64(float64(container) * (1 - memoryHeadroom))
	debug.SetMemoryLimit(limit)
	return limit
}

// memoryLimit is the limit against which memory use is watched, in bytes: the container's or else GOMEMLIMIT's; 0: none.
func memoryLimit(container int64) int64 {
	if container > 0 {
		return container
	}
	if limit := debug.SetMemoryLimit(-1); limit < math.MaxInt64 {
		return limit
	}
	return 0
}
