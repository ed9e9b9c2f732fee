//go:build system

package service

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"dongne/full/geo/archive"
	"dongne/full/geo/dataset"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"
)

const (
	memoryLimitMiB = 256
	lookupPath     = "/lookup?lon=127.05&lat=37.05"
)

// startLimited starts geo with an RLIMIT_DATA of memoryLimitMiB, and activates a small dataset.
func startLimited(t *testing.T) (p *servetest.Process, version string) {
	// The stacks of threads count toward the limit, so they must be few and small.
	script := fmt.Sprintf(`ulimit -s 1024 && ulimit -d %d && exec "$0"`, memoryLimitMiB<<10)
	p = &servetest.Process{
		Binary: "/bin/sh",
		Args:   []string{"-c", script, servetest.Program(t, "..")},
		Env:    append(emptyDemo(t), "GOMAXPROCS=2"),
	}
	p.Start(t)
	return p, geo{p.Client(t)}.publish("valid_from=2026-01-01&activate=true", firstEdition, archive.Done)
}

// compressRepeated returns a small gzip file. Its content is the prefix, followed by the unit,
// which is repeated until it fills sizeMiB mebibytes.
func compressRepeated(prefix, unit string, sizeMiB int) string {
	compress := func(text string) string {
		var member bytes.Buffer
		w := gzip.NewWriter(&member)
		w.Write([]byte(text))
		w.Close()
		return member.String()
	}
	return compress(prefix) + strings.Repeat(compress(strings.Repeat(unit, 1<<20/len(unit))), sizeMiB)
}

// TestOutOfMemory checks that lookups succeed while a build runs out of memory.
func TestOutOfMemory(t *testing.T) {
	p, version := startLimited(t)
	g := geo{p.Client(t)}

	upload := compressRepeated(dataset.Magic, "\x00", 2*memoryLimitMiB)
	run := servetest.Decode[archive.Run](g.Post("/datasets?activate=true", upload).Want(202))
	testwait.Eventually(t, "the run ends", func() bool {
		g.Get(lookupPath).Want(200).WantText(version)
		run = servetest.Decode[archive.Run](g.Get("/runs/" + run.ID).Want(200))
		return run.State != archive.Running
	})
	want := regexp.MustCompile(`out of memory: it needs more than the \d+ MiB .* run "geo build`)
	if run.State != archive.Failed || run.Attempts != 1 || !want.MatchString(run.Error) {
		t.Errorf("got %+v, want one failed attempt with an error like %q", run, want)
	}

	renamed := strings.Replace(firstEdition, "역삼동", "역삼1동", 1)
	next := g.publish("valid_from=2026-02-01&activate=true", renamed, archive.Done)
	g.Get("/datasets/" + next + "/diff").Want(200).WantText(`{"from":"` + version + `"`)
	g.Get(lookupPath).Want(200).WantText(next)
}

// TestWorkerExits checks that the child process of a build does not outlive the service, and that
// the interrupted run restarts.
func TestWorkerExits(t *testing.T) {
	p, _ := startLimited(t)
	endless := compressRepeated("", " ", 4<<10) // takes long to read, but needs no memory
	geo{p.Client(t)}.Post("/datasets", endless).Want(202)
	for _, signal := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL} {
		var child int
		testwait.Eventually(t, "the worker reads the upload", func() bool {
			run := servetest.Decode[archive.Run](p.Client(t).Get("/runs/2").Want(200))
			child = findChild(p.Pid())
			return run.Stage == "read" && child != 0
		})
		testcheck.NoError(t, syscall.Kill(p.Pid(), signal))
		p.Wait(t)
		testwait.Eventually(t, "the worker exits", func() bool { return parentOf(child) == 0 })
		p.Start(t)
	}
}

// findChild returns the ID of a running child of a process, or 0.
func findChild(parent int) int {
	entries, _ := os.ReadDir("/proc")
	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		if err == nil && parentOf(pid) == parent {
			return pid
		}
	}
	return 0
}

// parentOf returns the parent of a process, or 0 if the process has exited. See proc_pid_stat(5).
func parentOf(pid int) (parent int) {
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	var state string
	fmt.Sscan(string(stat[bytes.LastIndexByte(stat, ')')+1:]), &state, &parent)
	if state == "Z" {
		return 0
	}
	return parent
}
