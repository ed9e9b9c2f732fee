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

// A cgroup holds the resource limits of the container. A value of 0 means no limit.
type cgroup struct {
	memory int64   // bytes
	cpus   float64 // CPU seconds per second
}

// unlimitedBytes is the threshold at which a memory limit counts as no limit. Version 1 of cgroups
// represents "no limit" as the largest multiple of the page size that fits in an int64.
const unlimitedBytes = 1 << 62

// readCgroup reads the limits of the process's control groups (version 1 or 2) from root, which is
// "/" except in tests. The limits of parent groups also apply, so it returns the smallest limit for
// each resource. It ignores a limit that it cannot read.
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
		// Version 2 has one hierarchy, whose controller name is empty. Version 1 has a directory
		// for each controller. Inside a container, the group's path may be a path on the host that
		// does not exist here, but one of its ancestors may exist.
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

// limitMemory lowers c.memory to the number of bytes in text, if that is a stricter limit. It
// ignores any other text, such as "max", which means no limit in version 2.
func (c *cgroup) limitMemory(text string) {
	n, err := strconv.ParseInt(text, 10, 64)
	if err == nil && n > 0 && n < unlimitedBytes && (c.memory == 0 || n < c.memory) {
		c.memory = n
	}
}

// limitCPU lowers c.cpus to the limit in text, if that is stricter. The text has the form "QUOTA
// PERIOD". A quota of "max" (version 2) or -1 (version 1) means no limit.
func (c *cgroup) limitCPU(text string) {
	var quota, period float64
	_, err := fmt.Sscan(text, &quota, &period)
	if err != nil || quota <= 0 || period <= 0 {
		return
	}
	if cpus := quota / period; c.cpus == 0 || cpus < c.cpus {
		c.cpus = cpus
	}
}

// memoryHeadroom is the fraction of the container's memory that is reserved for uses that the Go
// runtime does not count, such as the executable, the page cache and other processes.
const memoryHeadroom = 0.1

// setMemoryLimit sets the Go runtime's soft memory limit to the container's limit minus
// memoryHeadroom, and returns the new limit in bytes. It does nothing and returns 0 if the
// container has no limit, or if gomemlimit (the value of GOMEMLIMIT) is not empty.
func setMemoryLimit(containerBytes int64, gomemlimit string) int64 {
	if containerBytes == 0 || gomemlimit != "" {
		return 0
	}
	limit := int64(float64(containerBytes) * (1 - memoryHeadroom))
	debug.SetMemoryLimit(limit)
	return limit
}

// memoryLimit returns the limit in bytes that the profiler compares memory use with. That is the
// container's limit, or else the Go runtime's, or 0 if there is neither.
func memoryLimit(containerBytes int64) int64 {
	if containerBytes > 0 {
		return containerBytes
	}
	limit := debug.SetMemoryLimit(-1) // a negative value only reads the limit
	if limit < math.MaxInt64 {
		return limit
	}
	return 0
}
