package proc

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// A Clock returns the CPU time that has been used so far. OwnCPU and Process.CPU are clocks.
type Clock func() (time.Duration, error)

// CPUSecondsDuring returns the CPU seconds that a clock counts while f runs.
func CPUSecondsDuring(c Clock, f func() error) (float64, error) {
	before, err := c()
	if err != nil {
		return 0, err
	}
	if err := f(); err != nil {
		return 0, err
	}
	after, err := c()
	return (after - before).Seconds(), err
}

// CPUSecondsPerCall calls f with 0, 1, 2 and so on, until the duration d has passed and the clock
// has advanced. It returns the mean CPU seconds per call.
func CPUSecondsPerCall(c Clock, d time.Duration, f func(i int) error) (float64, error) {
	before, err := c()
	if err != nil {
		return 0, err
	}
	start := time.Now()
	for i := 0; ; i++ {
		if err := f(i); err != nil {
			return 0, err
		}
		if time.Since(start) < d {
			continue
		}
		if after, err := c(); err != nil || after > before {
			return (after - before).Seconds() / float64(i+1), err
		}
	}
}

// OwnCPU returns the CPU time of this process.
func OwnCPU() (time.Duration, error) {
	var usage syscall.Rusage
	err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage)
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano()), err
}

// DiskFlushCount finds the disk that holds path, and returns how many cache flushes that disk has
// completed since boot, for all processes.
func DiskFlushCount(path string) (int, error) {
	var stat syscall.Stat_t
	if err := syscall.Stat(path, &stat); err != nil {
		return 0, err
	}
	// Decode the device number as the kernel's new_encode_dev encodes it. From the lowest bit, it
	// has 8 bits of the minor number, 12 bits of the major number, and 12 more bits of the minor
	// number.
	major := (stat.Dev >> 8) & 0xfff
	minor := (stat.Dev & 0xff) | ((stat.Dev >> 12) & 0xfff00)
	text, err := os.ReadFile("/proc/diskstats")
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(text)) {
		fields := strings.Fields(line)
		// A line starts with the major and minor device numbers. Field 18 counts the completed
		// flushes. Older kernels do not have that field.
		if len(fields) >= 20 && fields[0] == fmt.Sprint(major) && fields[1] == fmt.Sprint(minor) {
			return strconv.Atoi(fields[18])
		}
	}
	return 0, fmt.Errorf("/proc/diskstats does not count flushes of device %d:%d", major, minor)
}
