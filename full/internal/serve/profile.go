package serve

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"runtime/pprof"
	"runtime/trace"
	"slices"
	"strings"
	"sync"
	"time"

	"dongne/full/internal/disk"
	"dongne/full/internal/wait"
)

// Like github.com/daangn/autopprof, the profiler checks CPU and memory use against a threshold at
// regular intervals. Autopprof writes a profile at the first check over the threshold. This
// profiler waits until the load has stayed high, so it ignores short peaks. A cooldown and a limit
// on disk use bound the cost of a long overload.
const (
	profileThreshold = 0.75             // as a fraction of the CPU or memory limit
	minProfileChecks = 12               // consecutive checks over the threshold
	profileInterval  = 5 * time.Second  // the time between two checks
	profileCooldown  = 10 * time.Minute // the pause after writing profiles
	profileCPUTime   = 10 * time.Second // the duration of the CPU profile
	maxProfileBytes  = 64 << 20         // the total size of all files; the oldest are deleted first
	maxTraceBytes    = 8 << 20          // how many bytes of execution trace to keep in memory
	minTraceAge      = 5 * time.Second  // how much recent execution trace to keep in memory
)

// A loadSample is the CPU and memory use at one check, as fractions of their limits. The fraction
// is 0 for a resource without a limit.
type loadSample struct{ cpu, memory float64 }

// A loadTrigger decides from a series of samples when to write profiles. The zero value is ready to
// use.
type loadTrigger struct {
	cpuOver, memoryOver int // consecutive checks over the threshold
	cooldownUntil       time.Time
}

// check processes a sample that was taken at the given time. The result overThreshold is true if
// CPU or memory use is over the threshold, in which case the flight recorder should run (see
// profiler.setRecording). If the load has stayed high for long enough to write profiles, reason is
// "cpu" or "memory". Otherwise reason is empty.
func (t *loadTrigger) check(now time.Time, load loadSample) (overThreshold bool, reason string) {
	if now.Before(t.cooldownUntil) {
		return false, ""
	}
	t.cpuOver++
	if load.cpu < profileThreshold {
		t.cpuOver = 0
	}
	t.memoryOver++
	if load.memory < profileThreshold {
		t.memoryOver = 0
	}
	switch {
	case t.cpuOver >= minProfileChecks:
		reason = "cpu"
	case t.memoryOver >= minProfileChecks:
		reason = "memory"
	default:
		return t.cpuOver > 0 || t.memoryOver > 0, ""
	}
	*t = loadTrigger{cooldownUntil: now.Add(profileCooldown)}
	return true, reason
}

// loadMeter measures the process's CPU and memory use against its limits.
type loadMeter struct {
	cpuLimit    float64
	memoryLimit int64 // in bytes; 0 means no limit
	lastCPU     time.Duration
	lastAt      time.Time
}

// read returns the CPU use since the previous read, and the current memory use.
func (m *loadMeter) read(now time.Time) loadSample {
	var load loadSample
	cpu := processCPU()
	elapsed := now.Sub(m.lastAt)
	if !m.lastAt.IsZero() && elapsed > 0 {
		load.cpu = float64(cpu-m.lastCPU) / float64(elapsed) / m.cpuLimit
	}
	m.lastCPU, m.lastAt = cpu, now
	if m.memoryLimit > 0 {
		mapped := readRuntimeMetric("/memory/classes/total:bytes").Uint64()
		released := readRuntimeMetric("/memory/classes/heap/released:bytes").Uint64()
		load.memory = (float64(mapped) - float64(released)) / float64(m.memoryLimit)
	}
	return load
}

// A profiler writes profiles to dir when its trigger detects a sustained high load.
type profiler struct {
	dir      string
	log      *slog.Logger
	read     func(now time.Time) loadSample
	trigger  loadTrigger
	recorder *trace.FlightRecorder // nil under normal load, so that it costs nothing
}

// startProfiler monitors the process's load in the background, against the container's limits. The
// returned function stops the profiler and waits for it.
func startProfiler(dir string, cpus float64, memoryBytes int64, log *slog.Logger) (stop func()) {
	meter := loadMeter{
		cpuLimit:    cmp.Or(cpus, float64(runtime.GOMAXPROCS(0))),
		memoryLimit: memoryLimit(memoryBytes),
	}
	p := &profiler{dir: dir, log: log, read: meter.read}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		wait.Every(ctx, profileInterval, func(ctx context.Context) { p.check(ctx, time.Now()) })
		p.setRecording(false)
	})
	return func() {
		cancel()
		running.Wait()
	}
}

// check reads the load, and writes profiles if it has been high for long enough.
func (p *profiler) check(ctx context.Context, now time.Time) {
	load := p.read(now)
	overThreshold, reason := p.trigger.check(now, load)
	p.setRecording(overThreshold)
	if reason != "" {
		p.writeProfiles(ctx, now, reason, load)
		p.setRecording(false)
	}
}

// setRecording starts or stops the flight recorder of runtime/trace, which keeps the last few
// seconds of an execution trace in memory. A process can have only one flight recorder. If other
// code has already started one, the profiler runs without it.
func (p *profiler) setRecording(on bool) {
	switch {
	case on && p.recorder == nil:
		config := trace.FlightRecorderConfig{MinAge: minTraceAge, MaxBytes: maxTraceBytes}
		recorder := trace.NewFlightRecorder(config)
		if err := recorder.Start(); err == nil {
			p.recorder = recorder
		}
	case !on && p.recorder != nil:
		p.recorder.Stop()
		p.recorder = nil
	}
}

// writeProfiles writes an execution trace of the last few seconds and a heap profile, and then
// records a CPU profile that lasts profileCPUTime. Finally, it deletes old files and logs the
// result.
func (p *profiler) writeProfiles(ctx context.Context, now time.Time, reason string, load loadSample) {
	prefix := filepath.Join(p.dir, now.UTC().Format("20060102T150405Z")+"-"+reason)
	errs := []error{os.MkdirAll(p.dir, 0o700)}
	write := func(suffix string, fill func(*os.File) error) {
		errs = append(errs, disk.Write(prefix+suffix, disk.Options{Suffix: partSuffix}, fill))
	}
	if p.recorder != nil {
		write("-trace.out", func(f *os.File) error {
			_, err := p.recorder.WriteTo(f)
			return err
		})
	}
	write("-heap.pprof", func(f *os.File) error { return pprof.WriteHeapProfile(f) })
	write("-cpu.pprof", func(f *os.File) error {
		if err := pprof.StartCPUProfile(f); err != nil {
			return err
		}
		wait.Sleep(ctx, profileCPUTime) // at shutdown, the profile is shorter
		pprof.StopCPUProfile()
		return nil
	})
	errs = append(errs, pruneProfiles(p.dir, maxProfileBytes))
	p.log.Warn("wrote profiles after sustained high load",
		"reason", reason, "cpu", load.cpu, "memory", load.memory, "files", prefix+"-*")
	if err := errors.Join(errs...); err != nil {
		p.log.Error("cannot write profiles", "error", err.Error())
	}
}

// partSuffix marks a file that is being written.
const partSuffix = ".part"

// pruneProfiles deletes the oldest files in dir until the rest fit in maxBytes. It also deletes
// partial files from a crash. File names start with the time, so they sort by age.
func pruneProfiles(dir string, maxBytes int64) error {
	entries, err := os.ReadDir(dir) // sorted by name
	if err != nil {
		return err
	}
	var errs []error
	var total int64
	for _, entry := range slices.Backward(entries) {
		info, err := entry.Info()
		if err != nil {
			errs = append(errs, err)
			continue
		}
		total += info.Size()
		if total > maxBytes || strings.HasSuffix(info.Name(), partSuffix) {
			errs = append(errs, os.Remove(filepath.Join(dir, info.Name())))
		}
	}
	return errors.Join(errs...)
}
