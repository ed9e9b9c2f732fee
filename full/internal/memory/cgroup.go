package memory

import (
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
)

// Container returns the smallest memory limit of the process's cgroups, and the smallest amount
// that is left in any of them, in bytes. It ignores a limit that it cannot read.
func Container(root fs.FS) (limit, available int64) {
	limit, available = Unlimited, Unlimited
	for _, dir := range cgroupDirs(root, "memory") {
		groupLimit, used := readGroup(root, dir)
		limit = min(limit, groupLimit)
		available = min(available, max(0, groupLimit-used))
	}
	return limit, available
}

// ContainerCPUs returns the smallest CPU limit of the process's cgroups, in CPU seconds per second.
// It returns 0 if there is none.
func ContainerCPUs(root fs.FS) float64 {
	var limits []float64
	for _, dir := range cgroupDirs(root, "cpu") {
		// Version 2 has the quota and the period in one file, and version 1 has a file for each.
		text := ""
		for _, name := range []string{"cpu.max", "cpu.cfs_quota_us", "cpu.cfs_period_us"} {
			text += readFile(root, path.Join(dir, name)) + " "
		}
		var quota, period float64
		_, err := fmt.Sscan(text, &quota, &period)
		if err == nil && quota > 0 && period > 0 { // a quota of "max" or -1 means no limit
			limits = append(limits, quota/period)
		}
	}
	if len(limits) == 0 {
		return 0
	}
	return slices.Min(limits)
}

// cgroupDirs returns the directories of the cgroups that can limit this process's use of a resource,
// such as "memory". Some of them may not exist.
func cgroupDirs(root fs.FS, controller string) (dirs []string) {
	for line := range strings.Lines(readFile(root, "proc/self/cgroup")) {
		parts := strings.SplitN(strings.TrimSpace(line), ":", 3) // id:controllers:path
		if len(parts) != 3 {
			continue
		}
		// Version 2 has one hierarchy, which lists no controllers. Version 1 has a directory for
		// each controller.
		mount := "sys/fs/cgroup"
		if slices.Contains(strings.Split(parts[1], ","), controller) {
			mount = path.Join(mount, controller)
		} else if parts[1] != "" {
			continue
		}
		// The limits of parent groups also apply, so walk up to the root group. This also handles
		// containers. There, the listed path might exist only on the host, and the container's own
		// group is mounted as the root group.
		for group := path.Clean("/" + parts[2]); group != "/"; group = path.Dir(group) {
			dirs = append(dirs, path.Join(mount, group))
		}
		dirs = append(dirs, mount)
	}
	return dirs
}

// readGroup returns the limit and the used bytes of the cgroup at dir. It supports
// cgroups version 1 and version 2.
func readGroup(root fs.FS, dir string) (limit, used int64) {
	// Each version of cgroups has its own name for the file with the limit, and for the lines of
	// memory.stat that count anonymous and shared memory.
	for _, version := range []struct{ limit, anonymous, shared string }{
		{limit: "memory.max", anonymous: "anon ", shared: "shmem "}, // version 2
		{limit: "memory.limit_in_bytes", anonymous: "total_rss ", shared: "total_shmem "},
	} {
		limit := findNumber(readFile(root, path.Join(dir, version.limit)), "")
		if limit > 0 && limit < 1<<62 { // version 1 represents "no limit" as a huge number
			stat := readFile(root, path.Join(dir, "memory.stat"))
			used := findNumber(stat, version.anonymous) + findNumber(stat, version.shared)
			return limit, used
		}
	}
	return Unlimited, 0
}
