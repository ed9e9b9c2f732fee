//go:build system

package gateway

import (
	"debug/buildinfo"
	"errors"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"strings"
	"syscall"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/subprocess"
)

// childProgram builds the program under testdata/child.
func childProgram(t *testing.T) string {
	t.Helper()
	return servetest.Program(t, "./testdata/child")
}

// A lineWriter sends each written line to its channel.
type lineWriter chan string

func (w lineWriter) Write(p []byte) (int, error) {
	w <- string(p)
	return len(p), nil
}

// startChild runs the program in the given mode and waits until it listens.
func startChild(t *testing.T, path, mode string) (Process, lineWriter) {
	t.Helper()
	lines := make(lineWriter, 100)
	out := &Lines{out: lines}
	listening := make(chan string, 2)
	onListening := func(addr string) { listening <- addr }
	p, err := subprocess.Exec(path, []string{"MODE=" + mode, "PORT=7"},
		NewRelay(out, "child", "INFO", onListening), NewRelay(out, "child", "ERROR", nil))
	check(t, err)
	if addr := <-listening; addr != "127.0.0.1:7" {
		t.Errorf("the child listens on %s, want 127.0.0.1:7", addr)
	}
	if line := <-lines; !strings.HasPrefix(line, `{"service":"child","msg":"listening"`) {
		t.Errorf("the child's first line = %q, want the labeled message \"listening\"", line)
	}
	return p, lines
}

func TestChildProcessTermination(t *testing.T) {
	path := childProgram(t)
	t.Run("polite", func(t *testing.T) {
		p, lines := startChild(t, path, "polite")
		if group, err := syscall.Getpgid(p.Pid()); group != p.Pid() || err != nil {
			t.Errorf("process %d is in group %d (error %v), want its own group", p.Pid(), group, err)
		}
		check(t, p.Terminate())
		if err := p.Wait(); err != nil {
			t.Errorf("Wait() after SIGTERM = %v, want nil", err)
		}
		// The child writes "bye" to stderr, without a newline.
		line := <-lines
		if !strings.HasSuffix(line, `"level":"ERROR","msg":"bye"}`+"\n") {
			t.Errorf("the child's last line = %q, want \"bye\" at level ERROR", line)
		}
	})
	for _, mode := range []string{"stubborn", "parent"} {
		t.Run(mode, func(t *testing.T) {
			p, lines := startChild(t, path, mode)
			if mode == "parent" {
				<-lines // the grandchild also logs that it is listening
			}
			check(t, p.Terminate())
			if line := <-lines; !strings.Contains(line, `"msg":"no"`) {
				t.Errorf("the child's line after SIGTERM = %q, want \"no\"", line)
			}
			check(t, p.Kill())
			// exec.ErrWaitDelay would mean that a grandchild survived and kept the output open.
			var exit *exec.ExitError
			err := p.Wait()
			if !errors.As(err, &exit) || exit.Sys().(syscall.WaitStatus).Signal() != syscall.SIGKILL {
				t.Errorf("Wait() = %v, want a SIGKILL of the entire group", err)
			}
		})
	}
}

func TestExecWithoutProgram(t *testing.T) {
	out := &Lines{out: io.Discard}
	stdout, stderr := NewRelay(out, "x", "", nil), NewRelay(out, "x", "", nil)
	if _, err := subprocess.Exec(filepath.Join(t.TempDir(), "none"), nil, stdout, stderr); err == nil {
		t.Error("Exec of a missing file succeeded, want an error")
	}
}

// If the binaries can be neither built nor found, the error names the variables to set instead.
func TestLocateBinariesErrorNamesVariables(t *testing.T) {
	wantError := func(t *testing.T) {
		t.Helper()
		_, err := LocateBinaries(t.Context(), t.TempDir(), []string{"chat", "geo"},
			slog.New(slog.DiscardHandler), &Console{})
		if err == nil || !strings.HasPrefix(err.Error(), "CHAT_URL, GEO_URL: not set") {
			t.Errorf("error is %v, want one that begins with the variables", err)
		}
	}
	t.Run("no source", func(t *testing.T) {
		t.Chdir(t.TempDir())
		wantError(t)
	})
	t.Run("no toolchain", func(t *testing.T) {
		t.Setenv("PATH", "")
		wantError(t)
	})
}

// A binary is accepted only if it is the right service and has the gateway's version.
func TestCheckExecutable(t *testing.T) {
	path := childProgram(t)
	info, err := buildinfo.ReadFile(path)
	check(t, err)
	withVersion := func(version string, settings ...debug.BuildSetting) *debug.BuildInfo {
		changed := *info
		changed.Main.Version, changed.Settings = version, append(settings, changed.Settings...)
		return &changed
	}
	notExecutable := filepath.Join(t.TempDir(), "locked")
	check(t, os.WriteFile(notExecutable, nil, 0o600))
	for _, c := range []struct {
		path, pkg   string
		gatewayInfo *debug.BuildInfo
		want        string // a part of the error, or "" for success
	}{
		{path, info.Path, info, ""},
		{path, "dongne/chat", info, path + " was built from package " + info.Path},
		{path, info.Path, withVersion("v1.2.3"), path + " has version "},
		// A different commit or platform is rejected.
		{path, info.Path, withVersion(info.Main.Version, debug.BuildSetting{Key: "vcs.revision", Value: "1234"}),
			path + " has version "},
		{path, info.Path, withVersion(info.Main.Version, debug.BuildSetting{Key: "GOARCH", Value: "none"}),
			path + " has version "},
		// Other build settings do not matter.
		{path, info.Path, withVersion(info.Main.Version, debug.BuildSetting{Key: "-trimpath", Value: "true"}), ""},
		// The file is missing, or is not executable.
		{path + "x", info.Path, info, path + "x"},
		{notExecutable, info.Path, info, notExecutable},
		{"process_test.go", info.Path, info, "process_test.go"},
	} {
		err := checkExecutable(c.path, c.pkg, c.gatewayInfo)
		wantSuccess := c.want == ""
		if (err == nil) != wantSuccess || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("checkExecutable(%s, %s) = %v, want %q", c.path, c.pkg, err, c.want)
		}
	}
}

// A built program is kept, and is not linked again while it is up to date. An outdated one is
// replaced by a new file instead of being overwritten, so a running process is not affected.
func TestBuildReusesAndReplacesBinaries(t *testing.T) {
	dir := filepath.Join(t.TempDir(), programsDir)
	leftover := filepath.Join(dir, tempDirName, "go-build1")
	program := filepath.Join(dir, "child")
	build := func() os.FileInfo {
		t.Helper()
		check(t, os.MkdirAll(leftover, 0o755)) // as if a gateway had been killed during a build
		check(t, Build(t.Context(), module+"/internal/gateway/testdata", dir, []string{"child"}, &Console{}))
		if _, err := os.Stat(filepath.Dir(leftover)); !os.IsNotExist(err) {
			t.Errorf("stat of the temporary directory: error = %v, want it removed", err)
		}
		info, err := os.Stat(program)
		check(t, err)
		return info
	}
	first := build()
	if !os.SameFile(first, build()) {
		t.Error("Build replaced an up-to-date binary, want it reused")
	}
	p, _ := startChild(t, program, "polite")
	t.Setenv("GOFLAGS", os.Getenv("GOFLAGS")+" -ldflags=-s") // forces a new link without recompiling
	if os.SameFile(first, build()) {
		t.Error("Build overwrote a running binary, want a new file")
	}
	check(t, p.Terminate())
	if err := p.Wait(); err != nil {
		t.Errorf("the process that ran during the build exited with %v, want nil", err)
	}
}
