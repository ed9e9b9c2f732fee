//go:build system

// Package system tests the built programs together: the gateway with its services, backups, and
// compatibility with released versions. The tests run in the repository's root.
package system

import (
	"encoding/json"
	"log"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
	_ "dongne/full/internal/testutil/testenv" // ignores exported settings
	"dongne/full/internal/testutil/testwait"
)

// noUsers is a setting that keeps auth from creating the sample users. It is for tests that do
// not log in.
const noUsers = "SEED=[]"

// noDemo is a setting that turns off demo mode, in which newProcess and launch run a program.
const noDemo = "DEMO=false"

// withGo is a setting that lets a gateway find the go command, which the gateway needs to build its
// services.
var withGo = "PATH=" + os.Getenv("PATH")

func TestMain(m *testing.M) {
	if err := os.Chdir("../.."); err != nil {
		log.Fatal(err)
	}
	m.Run()
}

// serviceDirs returns the directories of the services and examples that the gateway starts.
func serviceDirs() (dirs []string) {
	for _, pattern := range []string{"*/openapi.yaml", "examples/*/openapi.yaml"} {
		specs, _ := filepath.Glob(pattern) // the pattern is valid
		for _, spec := range specs {
			dirs = append(dirs, filepath.Dir(spec))
		}
	}
	return dirs
}

// install builds the gateway and all services into one directory, and returns the path of the
// gateway's executable. That is named dongne, as in a release.
func install(t *testing.T) string {
	t.Helper()
	packages := []string{"dongne/full"}
	for _, dir := range serviceDirs() {
		packages = append(packages, "dongne/full/"+dir)
	}
	dir := servetest.Programs(t, packages...)
	binary := filepath.Join(dir, "dongne")
	testcheck.NoError(t, os.Rename(filepath.Join(dir, "full"), binary))
	return binary
}

// A gateway is a running gateway process.
type gateway struct {
	*servetest.Process
	t       *testing.T
	tempDir string
}

// newProcess returns a demo with a new data directory and without Go on its PATH. Each of the
// remaining arguments is an environment variable if it contains "=", and otherwise an argument of
// the program.
func newProcess(t *testing.T, binary string, words ...string) *servetest.Process {
	p := &servetest.Process{Binary: binary}
	p.Env = []string{"DEMO=true", "PATH=", "ADMIN_ADDR=off", "DATA_DIR=" + t.TempDir()}
	for _, word := range words {
		if strings.Contains(word, "=") {
			p.Env = append(p.Env, word)
		} else {
			p.Args = append(p.Args, word)
		}
	}
	return p
}

// launch starts the gateway. Each word is an environment variable if it contains "=", and otherwise
// a command-line argument.
func launch(t *testing.T, binary string, words ...string) *gateway {
	t.Helper()
	g := &gateway{Process: newProcess(t, binary, words...), t: t, tempDir: t.TempDir()}
	g.Env = append(g.Env, "TMPDIR="+g.tempDir)
	g.Launch(t)
	return g
}

// awaitUp waits until the gateway reports that all services are up, and returns a client for it.
func (g *gateway) awaitUp() servetest.Client {
	g.t.Helper()
	return servetest.NewClient(g.t, g.AwaitLine(g.t, `^dongne is up: (http://\S+) `)[1])
}

// awaitChild waits for the next start of a service and returns its process ID.
func (g *gateway) awaitChild(name string) int {
	g.t.Helper()
	return g.AwaitLog(g.t, "service started", "child", name).Pid
}

// logIn returns a client for a sample user, whose password the gateway has printed.
func (g *gateway) logIn(c servetest.Client, user string) servetest.Client {
	g.t.Helper()
	password := g.AwaitLine(g.t, `^  log in as `+user+` +with (\S+)$`)[1]
	reply := c.Post("/auth/login", map[string]string{"login": user, "password": password}).Want(200)
	return c.Bearer(servetest.Decode[map[string]any](reply)["access_token"].(string))
}

// wantFailure expects exit code 1 and an error message that contains reason.
func (g *gateway) wantFailure(reason string) {
	g.t.Helper()
	if code := g.Wait(g.t); code != 1 || !strings.Contains(g.Stderr(), reason) {
		g.t.Errorf("exit code %d, want 1 and the message %q", code, reason)
	}
}

// stop stops the gateway. It checks that the given processes and all temporary files are gone, and
// that every log line was JSON and named its service.
func (g *gateway) stop(pids ...int) {
	g.t.Helper()
	g.End(g.t)
	if i := slices.IndexFunc(pids, isRunning); i >= 0 {
		g.t.Errorf("process %d is still running", pids[i])
	}
	g.wantNoTempFiles()
	for text := range strings.Lines(g.Stdout()) {
		var line struct{ Service string }
		if err := json.Unmarshal([]byte(text), &line); err != nil || line.Service == "" {
			g.t.Errorf("the log line %q names no service: %v", text, err)
		}
	}
}

func (g *gateway) wantNoTempFiles() {
	g.t.Helper()
	if entries, err := os.ReadDir(g.tempDir); len(entries) > 0 || err != nil {
		g.t.Errorf("the temporary directory contains %v (error: %v), want it empty", entries, err)
	}
}

func isRunning(pid int) bool { return syscall.Kill(pid, 0) != syscall.ESRCH }

func signal(t *testing.T, pid int, signal syscall.Signal) {
	t.Helper()
	if err := syscall.Kill(pid, signal); err != nil {
		t.Fatal(err)
	}
}

// uploadBorders gives geo one region, which contains the tests' listings. The client needs the
// scope geo:write.
func uploadBorders(c servetest.Client) {
	c.T.Helper()
	const square = `{"type":"FeatureCollection","features":[{"type":"Feature","id":"a",
		"properties":{"name":"A"},"geometry":{"type":"Polygon",
		"coordinates":[[[127,36],[128,36],[128,37],[127,37],[127,36]]]}}]}`
	c.Post("/geo/datasets?id=id&name=name&activate=true", square).Want(202)
	testwait.Eventually(c.T, "geo has borders", func() bool {
		return c.Get("/geo/lookup?lon=127.5&lat=36.5").Status == 200
	})
}
