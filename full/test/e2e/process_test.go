// Package e2e tests the built programs with third-party software. It validates recorded responses
// against the OpenAPI specs, opens the pages in a real browser, runs auth behind real proxies, and
// checks auth's tokens with other verifiers. It is a separate module so that its dependencies stay
// out of the root module.
//
// DONGNE_EXCHANGES names a directory of recorded requests and responses, in files named
// SERVICE.jsonl. If it is unset, the tests first run the root module's tests to record them.
//
// The tests that run JavaScript need Node.js 26.
//
// DONGNE_SCREENSHOTS names a directory for screenshots. If it is unset, none are taken.
package e2e

import (
	"context"
	"io"
	"io/fs"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"dongne/full/internal/gateway"
	"dongne/full/internal/serve/servetest"
)

// root is the repository's root directory.
const root = "../.."

// shared is the browser and the temporary directory that all tests use.
var shared struct {
	sync.Mutex
	dir         string
	browser     context.Context // nil before the first test that needs it
	stopBrowser func()
}

func TestMain(m *testing.M) {
	dir, err := os.MkdirTemp("", "dongne-e2e-")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	shared.dir = dir
	shared.stopBrowser = func() {}
	defer func() { shared.stopBrowser() }()
	m.Run()
}

// gatewayData returns a DATA_DIR setting for a new directory that contains only the sample users'
// logins. With such a directory, a demo creates no sample listings, which those users would trade
// during the test.
func gatewayData(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	if _, err := gateway.DevLogins(dir); err != nil {
		t.Fatal(err)
	}
	return "DATA_DIR=" + dir
}

// reportMissing reports that a program is not installed. That skips the test, but fails it in CI.
func reportMissing(t *testing.T, program, pkg string) {
	t.Helper()
	text := program + " is not on the PATH; install the package " + pkg + " (see CONTRIBUTING.md)"
	if os.Getenv("CI") != "" {
		t.Fatal(text)
	}
	t.Skip(text)
}

// requireProgram calls reportMissing unless the program is on the PATH.
func requireProgram(t *testing.T, program, pkg string) {
	t.Helper()
	if _, err := exec.LookPath(program); err != nil {
		reportMissing(t, program, pkg)
	}
}

// start is like startWithoutDemo, but runs the service as a demo. Unless AUTH_URL is set, the
// service then trusts the header X-User.
func start(t *testing.T, service string, words ...string) *servetest.Process {
	t.Helper()
	return startWithoutDemo(t, service, append(words, "-demo")...)
}

// startWithoutDemo runs the service whose source is in the given directory of the repository, and
// waits until it listens. Each word is an environment variable if it contains "=", and otherwise a
// command-line argument. The service gets a new data directory unless a word sets DATA_DIR.
func startWithoutDemo(t *testing.T, service string, words ...string) *servetest.Process {
	t.Helper()
	return startIn(t, root, servetest.Program(t, "dongne/full/"+service), words...)
}

// startGateway runs the gateway, which is a demo only if one of the words is -demo. It clears PATH,
// so that the gateway cannot find Go and uses the services that are already built.
func startGateway(t *testing.T, words ...string) *servetest.Process {
	t.Helper()
	packages := []string{"dongne/full"}
	for _, pattern := range []string{"*/openapi.yaml", "examples/*/openapi.yaml"} {
		specs, _ := fs.Glob(os.DirFS(root), pattern) // the pattern is valid
		for _, spec := range specs {
			packages = append(packages, "dongne/full/"+filepath.Dir(spec))
		}
	}
	binary := filepath.Join(servetest.Programs(t, packages...), "full")
	// With its default timeouts, search returns 503 on a busy machine. PATIENCE multiplies those
	// timeouts.
	return startIn(t, root, binary, append(words, "PATH=", "PATIENCE=10")...)
}

// startIn runs a program in a directory, and waits until it listens. Each of the remaining
// arguments is an environment variable if it contains "=", and otherwise an argument of the
// program.
func startIn(t *testing.T, dir, binary string, words ...string) *servetest.Process {
	t.Helper()
	p := &servetest.Process{Binary: binary, Dir: dir}
	p.Env = []string{"HOST=127.0.0.1", "ADMIN_ADDR=off", "DATA_DIR=" + t.TempDir()}
	for _, word := range words {
		if strings.Contains(word, "=") {
			p.Env = append(p.Env, word)
		} else {
			p.Args = append(p.Args, word)
		}
	}
	p.Start(t)
	return p
}

// runIn runs a program in a directory, with env added to the environment. The program must succeed.
// It returns the standard output, followed by the standard error output.
func runIn(t *testing.T, dir string, env []string, program string, args ...string) string {
	t.Helper()
	result := (&servetest.Process{Binary: program, Dir: dir, Env: env}).Run(t, args...)
	if result.Code != 0 {
		t.Fatalf("%s %q: exit code %d", program, args, result.Code)
	}
	return result.Stdout + result.Stderr
}

// launchNode starts a Node.js program that runs until its standard input is closed. It returns the
// process, a writer for the standard input, and a function that closes the input and expects exit
// code 0.
func launchNode(t *testing.T, dir string, args ...string) (p *servetest.Process, input io.Writer, stop func()) {
	t.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	p = &servetest.Process{Binary: "node", Args: args, Dir: dir, Stdin: r}
	p.Launch(t)
	return p, w, func() {
		w.Close()
		if code := p.Wait(t); code != 0 {
			t.Errorf("%s: exit code %d", args[0], code)
		}
	}
}

// getJSON decodes the response to a GET request, which must have status 200.
func getJSON[T any](t *testing.T, url string) T {
	t.Helper()
	return servetest.Decode[T](servetest.NewClient(t, url).Get("").Want(200))
}
