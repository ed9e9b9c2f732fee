package proc

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestProcessGroupIsMeasuredAndStopped(t *testing.T) {
	// Start a shell with a child process. Both ignore SIGTERM. The shell uses some CPU time in a
	// loop, and then prints "done".
	p := must(Start(nil, "sh", "-c",
		`trap "" TERM; sleep 600 & i=0; while [ $i -lt 200000 ]; do i=$((i+1)); done; echo done >&2; wait`))
	notYet := errors.New("not yet")
	err := p.WaitUntil(t.Context(), func() error {
		if cpu, err := p.CPU(); err != nil || cpu == 0 || !strings.Contains(p.output.String(), "done") {
			return errors.Join(notYet, err)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	m, err := p.Memory()
	if err != nil || m.PSS <= 0 || m.RSS < m.PSS {
		t.Errorf("Memory() = %+v, %v; want RSS ≥ PSS > 0", m, err)
	}
	if !p.alive() {
		t.Error("alive() before Stop = false, want true")
	}
	syscall.Kill(p.cmd.Process.Pid, syscall.SIGKILL) // kills the shell but not its child
	p.Stop()
	if p.alive() {
		t.Error("alive() after Stop = true, want false")
	}
}

func TestDescendantsInOtherGroupsAreMeasured(t *testing.T) {
	file := t.TempDir() + "/written"
	// The inner shell starts its own process group, uses some CPU time, creates the file and
	// sleeps.
	p, err := Start([]string{"FILE=" + file}, "sh", "-c",
		`setsid sh -c 'i=0; while [ $i -lt 100000 ]; do i=$((i+1)); done; head -c 1000000 /dev/zero >$FILE.part; mv $FILE.part $FILE; sleep 600' & wait`)
	if err != nil {
		t.Fatal(err)
	}
	defer p.Stop()
	if err := p.WaitUntil(t.Context(), func() error { _, err := os.Stat(file); return err }); err != nil {
		t.Fatal(err)
	}
	if cpu, err := p.CPU(); err != nil || cpu < 2*time.Second/ticksPerSecond {
		t.Errorf("CPU() = %v, %v; want the grandchild's time, at least 20 ms", cpu, err)
	}
	err = p.WaitUntil(t.Context(), func() error { // sleep starts shortly after the file appears
		found := 0
		p.forEachProcess(func(string, []string) error { found++; return nil })
		if found != 3 {
			return fmt.Errorf("%d processes were found, want the shell, its child and the sleep", found)
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
	for _, pid := range descendantsOutsideGroup(p) {
		syscall.Kill(pid, syscall.SIGKILL) // Stop kills only the members of the process group
	}
}

// descendantsOutsideGroup returns the descendants of p that are not in its process group.
func descendantsOutsideGroup(p *Process) (pids []int) {
	p.forEachProcess(func(dir string, fields []string) error {
		pid, err := strconv.Atoi(filepath.Base(dir))
		if err == nil && fields[2] != strconv.Itoa(p.cmd.Process.Pid) {
			pids = append(pids, pid)
		}
		return err
	})
	return pids
}

func TestBytesWrittenGrowsWithFileWrites(t *testing.T) {
	dir := t.TempDir()
	// The script writes 64 KiB, creates the file "one", and waits for the file "go". It then writes
	// another 64 KiB and creates the file "two".
	p, err := Start([]string{"DIR=" + dir}, "sh", "-c", // printf is a builtin, so the shell itself writes
		`x=$(printf %065536d 0); printf %s "$x" >$DIR/a; echo >$DIR/one; while [ ! -e $DIR/go ]; do sleep 0.01; done; `+
			`printf %s "$x" >$DIR/b; echo >$DIR/two; sleep 600`)
	if err != nil {
		t.Fatal(err)
	}
	defer p.Stop()
	bytesWrittenAt := func(markerFile string) float64 {
		markerExists := func() error { _, err := os.Stat(dir + "/" + markerFile); return err }
		if err := p.WaitUntil(t.Context(), markerExists); err != nil {
			t.Fatal(err)
		}
		return must(p.BytesWritten())
	}
	before := bytesWrittenAt("one")
	if err := os.WriteFile(dir+"/go", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	// The count is 0 on file systems such as tmpfs.
	if after := bytesWrittenAt("two"); after-before < 65536 && after != 0 {
		t.Errorf("BytesWritten() grew by %v bytes, want at least 65,536", after-before)
	}
}

func TestDiskRateIsPositive(t *testing.T) {
	var disk DiskRates
	if err := disk.Measure(t.Context(), t.TempDir(), 20*time.Millisecond); err != nil || disk[0] <= 0 {
		t.Errorf("Measure gave %v, %v; want more than 0 per second", disk, err)
	}
}

func TestBuildUsesProgramsFromDirectory(t *testing.T) {
	t.Setenv(programsVariable, "/released")
	for path, want := range map[string]string{"dongne/full": "/released/dongne", "dongne/full/pay": "/released/pay"} {
		if got, err := Build(t.Context(), t.TempDir(), path); got != want || err != nil {
			t.Errorf("Build(%s) = %q, %v; want %q", path, got, err, want)
		}
	}
}

func TestInstalledFindsTheVersion(t *testing.T) {
	path, version, err := InstalledVersion("go", "version")
	if err != nil || path == "" || !strings.HasPrefix("go"+version, runtime.Version()) {
		t.Errorf("InstalledVersion(go) = %q, %q, %v; want %s", path, version, err, runtime.Version())
	}
	if _, _, err := InstalledVersion("no-such-program", "-v"); err == nil {
		t.Error("InstalledVersion(no-such-program) succeeded, want an error")
	}
}

func TestWaitUntilReportsExitStatusAndOutput(t *testing.T) {
	p := must(Start([]string{"WORD=sorry"}, "sh", "-c", "echo $WORD; exit 3"))
	defer p.Stop()
	err := p.WaitUntil(t.Context(), func() error { return errors.New("not yet") })
	if err == nil || !strings.Contains(err.Error(), "exit status 3: sorry") {
		t.Errorf("WaitUntil: error %v, want one with the exit status and the output", err)
	}
	if _, err := p.CPU(); err == nil {
		t.Error("CPU() succeeded after the process exited, want an error")
	}
}

func TestTailKeepsTheEnd(t *testing.T) {
	var out tailBuffer
	out.Write([]byte(strings.Repeat("a", maxOutputBytes)))
	out.Write([]byte("end"))
	if got := out.String(); len(got) != maxOutputBytes || !strings.HasSuffix(got, "aend") {
		t.Errorf("kept %d bytes ending in %q, want %d ending in \"aend\"",
			len(got), got[len(got)-4:], maxOutputBytes)
	}
}

// must returns value, and panics if err is not nil. Use it for setup that is not expected to fail.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
