// Package product builds and starts the root module's programs for the tests of this module, and
// has the few tools that those tests share. A test package calls [Main] from its TestMain.
package product

import (
	"encoding/base64"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

const (
	// RootDir is the root module's directory, relative to a test package of this module.
	RootDir = "../../.."

	// Password is the password of every user in the tests.
	Password = "sunny day in seoul"

	// Timeout is the longest wait for anything. A test that passes never reaches it.
	Timeout = 3 * time.Minute
)

// scratchDir has the programs and the Node.js packages, which all tests of a package share.
var scratchDir string

// Main runs a package's tests, and then removes what they have built and installed.
func Main(m *testing.M) {
	var err error
	scratchDir, err = os.MkdirTemp("", "dongne-checks-")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(scratchDir)
	m.Run()
}

var buildPrograms = sync.OnceValue(func() error {
	// The second command gives the gateway its usual name in a renamed module too.
	const script = `go build -buildvcs=false -o "$0/" ./... &&
		go build -buildvcs=false -o "$0/dongne" .`
	return runShared(RootDir, "sh", "-c", script, filepath.Join(scratchDir, "bin"))
})

// ProgramDir returns the directory with the services and the gateway, which is named dongne.
func ProgramDir(t testing.TB) string {
	t.Helper()
	Must(t, buildPrograms())
	return filepath.Join(scratchDir, "bin")
}

var installPackages = sync.OnceValue(func() error {
	dir := filepath.Join(scratchDir, "node")
	if err := os.CopyFS(dir, os.DirFS("node")); err != nil {
		return err
	}
	return runShared(dir, "npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund",
		"--no-update-notifier", "--prefer-offline")
})

// NodeDir returns a copy of the test package's directory "node", with its npm packages installed.
func NodeDir(t testing.TB) string {
	t.Helper()
	Must(t, installPackages())
	return filepath.Join(scratchDir, "node")
}

// runShared runs a command whose result belongs to no single test.
func runShared(dir, program string, args ...string) error {
	command := exec.Command(program, args...)
	command.Dir = dir
	if output, err := command.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", command, err, output)
	}
	return nil
}

// A Server is one of the root module's programs.
type Server struct {
	Process
	DataDir string
	Addr    string // the host and the port, which change with each Start
}

// StartGateway is like [StartService], for the gateway and its services. With -shop, it sets
// TRUSTED_PROXIES=none and SIGNUP=open, unless an option has another value. The option "SIGNUP="
// gives the shop's own default, which requires an invitation.
func StartGateway(t testing.TB, options ...string) *Server {
	t.Helper()
	if slices.Contains(options, "-shop") {
		// If a variable is set twice, the process gets the last value.
		options = slices.Concat([]string{"TRUSTED_PROXIES=none", "SIGNUP=open"}, options)
	}
	return StartService(t, "dongne", options...)
}

// StartService starts a service alone, with an empty data directory. Each option is a flag, or a
// setting as NAME=value. The service gets none of the developer's settings, such as BACKUP.
func StartService(t testing.TB, name string, options ...string) *Server {
	t.Helper()
	s := &Server{DataDir: t.TempDir()}
	s.Binary, s.Dir = filepath.Join(ProgramDir(t), name), t.TempDir()
	s.Env = []string{"PORT=0", "DATA_DIR=" + s.DataDir, "TZ=" + os.Getenv("TZ")}
	for _, option := range options {
		if strings.HasPrefix(option, "-") {
			s.Args = append(s.Args, option)
		} else {
			s.Env = append(s.Env, option)
		}
	}
	s.Start(t)
	return s
}

// Start starts the server, and waits until it listens.
func (s *Server) Start(t testing.TB) {
	t.Helper()
	s.Launch(t)
	s.Addr = s.AwaitLine(t, `"msg":"listening","addr":"(.*?)"`)[1]
}

// URL returns the server's URL, without a slash at its end.
func (s *Server) URL() string { return "http://" + s.Addr }

// Client returns a client without a user.
func (s *Server) Client(t testing.TB) Client { return NewClient(t, s.URL()) }

// ClientAs returns a user's client for a service that runs alone.
func (s *Server) ClientAs(t testing.TB, user string) Client {
	credentials := base64.StdEncoding.EncodeToString([]byte(user + ":" + s.AccessKey(t)))
	return s.Client(t).With("Authorization", "Basic "+credentials)
}

// AccessKey returns the key that the server has created.
func (s *Server) AccessKey(t testing.TB) string {
	return strings.TrimSpace(ReadFile(t, s.DataDir, "access-key"))
}

// Must stops the test if err is not nil.
func Must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Eventually polls until condition is true. It stops the test if that takes too long.
func Eventually(t testing.TB, description string, condition func() bool) {
	t.Helper()
	deadline := time.Now().Add(Timeout)
	for !condition() {
		if t.Failed() || time.Now().After(deadline) {
			t.Fatalf("gave up waiting until %s", description)
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// ReadFile returns the text of a file in a directory, such as [RootDir].
func ReadFile(t testing.TB, dir, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, name))
	Must(t, err)
	return string(text)
}

// WriteFile creates a file in a directory.
func WriteFile(t testing.TB, dir, name, text string) {
	t.Helper()
	Must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
}

// MustReplace replaces pairs of old and new text, in order. It stops the test if an old text is
// missing.
func MustReplace(t testing.TB, text string, pairs ...string) string {
	t.Helper()
	for pair := range slices.Chunk(pairs, 2) {
		if !strings.Contains(text, pair[0]) {
			t.Fatalf("%q is not in this text:\n%s", pair[0], text)
		}
		text = strings.ReplaceAll(text, pair[0], pair[1])
	}
	return text
}
