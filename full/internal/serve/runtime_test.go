package serve

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"dongne/full/internal/memory"

	"github.com/google/go-cmp/cmp"
)

func TestSetMemoryLimit(t *testing.T) {
	// A negative argument reads the limit without changing it.
	before := debug.SetMemoryLimit(-1)
	defer debug.SetMemoryLimit(before)
	if got := setMemoryLimit(memory.Unlimited, ""); got != 0 || debug.SetMemoryLimit(-1) != before {
		t.Errorf("setMemoryLimit without a container limit = %d, want 0 and no change", got)
	}
	if got := setMemoryLimit(1<<40, "1GiB"); got != 0 || debug.SetMemoryLimit(-1) != before {
		t.Errorf("setMemoryLimit with GOMEMLIMIT set = %d, want 0 and no change", got)
	}
	const want = 9 * (10 << 40) / 10
	if got := setMemoryLimit(10<<40, ""); got != want || debug.SetMemoryLimit(-1) != want {
		t.Errorf("setMemoryLimit(10 TiB) = %d, runtime has %d; want %d", got, debug.SetMemoryLimit(-1), int64(want))
	}
	if got := memoryLimit(memory.Unlimited); got != want {
		t.Errorf("memoryLimit without a container's = %d, want the runtime's %d", got, int64(want))
	}
}

// feedSamples passes one sample per interval to the trigger, and returns the numbers of the checks
// at which it fired, counting from 1.
func feedSamples(trigger *loadTrigger, at *time.Time, samples ...loadSample) (fired []int) {
	for i, r := range samples {
		*at = at.Add(profileInterval)
		if _, reason := trigger.check(*at, r); reason != "" {
			fired = append(fired, i+1)
		}
	}
	return fired
}

func repeatSample(n int, r loadSample) []loadSample { return slices.Repeat([]loadSample{r}, n) }

func TestLoadTriggerFiresOnlyForSustainedLoad(t *testing.T) {
	high, low := loadSample{cpu: profileThreshold}, loadSample{cpu: profileThreshold - 0.01}
	memory := loadSample{memory: 0.9}
	cooldown := int(profileCooldown / profileInterval) // in checks
	// A peak is one check too short to trigger a profile.
	cpuPeak := repeatSample(minProfileChecks-1, high)
	memoryPeak := repeatSample(minProfileChecks-1, memory)
	pause := []loadSample{low}
	for name, tt := range map[string]struct {
		samples []loadSample
		want    []int // the checks at which the trigger fires, counting from 1
	}{
		"stays high": {repeatSample(minProfileChecks, high), []int{minProfileChecks}},
		"memory":     {repeatSample(minProfileChecks, memory), []int{minProfileChecks}},

		"short peak":                     {samples: slices.Concat(cpuPeak, pause)},
		"two short peaks":                {samples: slices.Concat(cpuPeak, pause, cpuPeak)},
		"a CPU peak, then a memory peak": {samples: slices.Concat(cpuPeak, memoryPeak)},

		// The check at the moment when the cooldown ends already counts, hence the -1.
		"cool-down": {
			samples: repeatSample(minProfileChecks+cooldown+minProfileChecks, high),
			want:    []int{minProfileChecks, minProfileChecks + cooldown + minProfileChecks - 1},
		},
	} {
		var trigger loadTrigger
		at := time.Unix(0, 0)
		if diff := cmp.Diff(tt.want, feedSamples(&trigger, &at, tt.samples...)); diff != "" {
			t.Errorf("%s: profiled at checks (-want +got):\n%s", name, diff)
		}
	}
	var trigger loadTrigger
	if overThreshold, _ := trigger.check(time.Unix(0, 0), low); overThreshold {
		t.Error("check reports a low reading as over the threshold")
	}
	if overThreshold, _ := trigger.check(time.Unix(0, 0), high); !overThreshold {
		t.Error("check does not report a high reading as over the threshold")
	}
}

func TestProfilerWritesFiles(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "profiles")
	var wasRecording []bool
	p := &profiler{dir: dir, log: slog.New(slog.DiscardHandler)}
	p.read = func(time.Time) loadSample {
		wasRecording = append(wasRecording, p.recorder != nil)
		return loadSample{cpu: 1}
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel() // ends the CPU profile early
	at := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	for range minProfileChecks + 1 {
		p.check(ctx, at)
		at = at.Add(profileInterval)
	}
	names, _ := filepath.Glob(filepath.Join(dir, "*"))
	prefix := filepath.Join(dir, "20260102T030500Z-cpu-")
	want := []string{prefix + "cpu.pprof", prefix + "heap.pprof", prefix + "trace.out"}
	if diff := cmp.Diff(want, names); diff != "" {
		t.Fatalf("files mismatch (-want +got):\n%s", diff)
	}
	// The pprof files start with the magic number of gzip, and the trace with the Go version.
	for name, magic := range map[string]string{
		"cpu.pprof": "\x1f\x8b", "heap.pprof": "\x1f\x8b", "trace.out": "go 1.",
	} {
		if b, err := os.ReadFile(prefix + name); err != nil || !strings.HasPrefix(string(b), magic) {
			t.Errorf("%s begins with %q (%v), want %q", name, b[:min(8, len(b))], err, magic)
		}
	}
	if wasRecording[0] || !wasRecording[1] || wasRecording[minProfileChecks] || p.recorder != nil {
		t.Errorf("the flight recorder's state at each check is %v, and %v at the end; "+
			"want it on only from the first high sample until the profiles are written",
			wasRecording, p.recorder)
	}
}

func TestPruneKeepsTheNewest(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"1-a", "2-a", "2-b", "3-a", "3-b" + partSuffix} {
		if err := os.WriteFile(filepath.Join(dir, name), make([]byte, 10), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	// The limit is enough for three files. The partial file counts as one of them, but is deleted.
	if err := pruneProfiles(dir, 30); err != nil {
		t.Fatal(err)
	}
	remaining, _ := filepath.Glob(filepath.Join(dir, "*"))
	for i := range remaining {
		remaining[i] = filepath.Base(remaining[i])
	}
	if diff := cmp.Diff([]string{"2-b", "3-a"}, remaining); diff != "" {
		t.Errorf("remaining files (-want +got):\n%s", diff)
	}
}

func TestLoadMeter(t *testing.T) {
	meter := loadMeter{cpuLimit: 2, memoryLimit: 1 << 40}
	at := time.Unix(100, 0)
	if r := meter.read(at); r.cpu != 0 || r.memory <= 0 || r.memory >= 1 {
		t.Errorf("first reading = %+v, want no CPU yet, some memory", r)
	}
	last := meter.lastCPU
	// Simulate 3 s of CPU time in 2 s on 2 CPUs, which is 75%. The test itself adds a little more.
	meter.lastCPU -= 3 * time.Second
	r := meter.read(at.Add(2 * time.Second))
	maxCPU := (3*time.Second + processCPU() - last).Seconds() / 4
	if r.cpu < 0.75 || r.cpu > maxCPU {
		t.Errorf("second reading = %+v, want cpu at 0.75 to %v", r, maxCPU)
	}
	if r := (&loadMeter{cpuLimit: 1}).read(at); r.memory != 0 {
		t.Errorf("the reading without a memory limit is %+v, want memory 0", r)
	}
}
