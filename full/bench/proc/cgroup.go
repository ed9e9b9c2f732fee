package proc

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// A Cgroup limits the memory of the processes that are started in it, including their page cache. A
// nil *Cgroup sets no limit. The Linux kernel's admin guide describes the control files that this
// type uses, in cgroup-v1/memory.rst and cgroup-v2.rst.
type Cgroup struct {
	dir        string
	eventsFile string // the file that counts OOM kills
}

// NewCgroup creates a control group with a memory limit and without swap. It needs permission to
// write to /sys/fs/cgroup, which usually means root or a delegated cgroup. Call Remove afterwards.
func NewCgroup(limitBytes int64) (*Cgroup, error) {
	self, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return nil, err
	}
	parent, isV2 := cgroupParent(string(self))
	c := &Cgroup{eventsFile: "memory.oom_control"}
	limitFile, swapFile := "memory.limit_in_bytes", "memory.swappiness"
	if isV2 {
		c.eventsFile = "memory.events"
		limitFile, swapFile = "memory.max", "memory.swap.max"
	}
	c.dir, err = os.MkdirTemp(parent, "dongne-bench-")
	if err != nil {
		return nil, fmt.Errorf("create a memory cgroup: %w", err)
	}
	if err := c.write(limitFile, strconv.FormatInt(limitBytes, 10)); err != nil {
		err = fmt.Errorf("set a memory limit; is the memory controller enabled in %s? %w", parent, err)
		return nil, errors.Join(err, c.Remove())
	}
	if err := c.write(swapFile, "0"); err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, errors.Join(err, c.Remove())
	}
	return c, nil
}

// cgroupParent returns the directory in which to create a memory cgroup, given the content of
// /proc/self/cgroup. With cgroups version 1, it is the directory of this process's own group. With
// version 2, it is the parent of that directory, because a group that contains processes cannot
// have child groups with limits.
func cgroupParent(self string) (dir string, isV2 bool) {
	v2Path := "/"
	for line := range strings.Lines(self) {
		parts := strings.SplitN(strings.TrimSpace(line), ":", 3) // id:controllers:path
		switch {
		case len(parts) != 3:
		case slices.Contains(strings.Split(parts[1], ","), "memory"):
			return filepath.Join("/sys/fs/cgroup/memory", parts[2]), false
		case parts[1] == "": // version 2 lists no controllers
			v2Path = parts[2]
		}
	}
	return filepath.Join("/sys/fs/cgroup", filepath.Dir(v2Path)), true
}

// write sets a value in an existing file of the group.
func (c *Cgroup) write(name, value string) error {
	f, err := os.OpenFile(filepath.Join(c.dir, name), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteString(value)
	return errors.Join(err, f.Close())
}

// Command wraps a command in a shell script that joins the group and then executes the command. The
// program thus sees the limit from its start, as it would in a container.
func (c *Cgroup) Command(command ...string) []string {
	if c == nil {
		return command
	}
	// In the script, $0 is the path of cgroup.procs, and $@ is the command.
	join := []string{"sh", "-c", `echo $$ > "$0" && exec "$@"`, filepath.Join(c.dir, "cgroup.procs")}
	return append(join, command...)
}

// Kills returns how many processes the kernel has killed because the group was out of memory.
func (c *Cgroup) Kills() (int, error) {
	if c == nil {
		return 0, nil
	}
	text, err := os.ReadFile(filepath.Join(c.dir, c.eventsFile))
	if err != nil {
		return 0, err
	}
	_, after, _ := strings.Cut(string(text), "\noom_kill ")
	var kills int
	if _, err := fmt.Sscan(after, &kills); err != nil {
		return 0, fmt.Errorf("read oom_kill in %s: %w", c.eventsFile, err)
	}
	return kills, nil
}

// Remove deletes the group. Its processes must have exited.
func (c *Cgroup) Remove() error {
	if c == nil {
		return nil
	}
	return os.Remove(c.dir)
}

// AnonymousMemory returns the process's RssAnon in bytes, which is the memory that the kernel
// cannot reclaim without swap.
func (p *Process) AnonymousMemory() (bytes float64, err error) {
	return StatusBytes(strconv.Itoa(p.cmd.Process.Pid), "RssAnon")
}
