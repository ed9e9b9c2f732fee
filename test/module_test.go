//go:build unix

package test

import (
	"fmt"
	"io/fs"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
)

// This file builds the module's programs, and copies the module for the tests that change it.

const moduleDir = ".."

var services = []string{"auth", "chat", "geo", "logs", "pay", "search"}

// binDir has the programs, once buildPrograms has run.
var binDir string

func TestMain(m *testing.M) {
	const settings = "ADMIN ADMIN_PASSWORD BACKUP DATA_DIR ETCD ETCD_CA ETCD_CERT ETCD_KEY HOST " +
		"NODE_ID PEERS PEER_SECRET LOG_LEVEL TRUSTED_PROXIES USER_HEADER"
	for name := range strings.FieldsSeq(settings) {
		os.Unsetenv(name) // A developer's exported BACKUP must not get the tests' records.
	}
	var err error
	binDir, err = os.MkdirTemp("", "dongne-")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(binDir)
	m.Run()
}

// sourceFiles lists the files of the module, without the output of its programs and without nested
// modules. The test cache sees these calls, so a change to any of the files runs the tests again.
var sourceFiles = sync.OnceValues(func() (names []string, err error) {
	module := os.DirFS(moduleDir)
	err = fs.WalkDir(module, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return err
		}
		_, modErr := fs.Stat(module, name+"/go.mod")
		isOutput := slices.Contains([]string{".git", "bin", "data", "store"}, entry.Name())
		if entry.IsDir() && (isOutput || modErr == nil) {
			return fs.SkipDir
		}
		if entry.Type().IsRegular() && !isOutput && name != "dongne" {
			names = append(names, name)
		}
		return nil
	})
	return names, err
})

var buildPrograms = sync.OnceValue(func() error {
	if _, err := sourceFiles(); err != nil {
		return err
	}
	// The second command gives the gateway its usual name in a renamed module too.
	const script = `go build -buildvcs=false -o "$0/" ./... && go build -buildvcs=false -o "$0/dongne" .`
	build := exec.Command("sh", "-c", script, binDir)
	build.Dir = moduleDir
	if output, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("go build: %w\n%s", err, output)
	}
	return nil
})

// program returns the path of a service, of "maelstrom", or of the gateway "dongne".
func program(t testing.TB, name string) string {
	t.Helper()
	must(t, buildPrograms())
	return filepath.Join(binDir, name)
}

// startService starts a service with an empty DATA_DIR and the given NAME=value settings.
func startService(t *testing.T, name string, env ...string) *Process {
	t.Helper()
	p := &Process{
		Binary: program(t, name),
		Dir:    t.TempDir(),
		Env:    append([]string{"DATA_DIR=data"}, env...),
	}
	p.Start(t)
	return p
}

// openShop has the settings with which any test's client can sign up under -shop.
var openShop = []string{"TRUSTED_PROXIES=none", "SIGNUP=open"}

// newGateway returns a gateway that has not started. Without a PATH, it cannot build its services.
func newGateway(t *testing.T, env ...string) *Process {
	env = slices.Concat(openShop, env, []string{"PATH="})
	return &Process{Binary: program(t, "dongne"), Dir: t.TempDir(), Env: env}
}

func startShop(t *testing.T, env ...string) *Process {
	p := newGateway(t, append(env, "ADMIN_PASSWORD="+authPassword)...)
	p.Args = []string{"-shop"}
	p.Start(t)
	return p
}

// readSource returns a file of the module.
func readSource(t *testing.T, name string) string {
	t.Helper()
	return ownedModule{t, moduleDir}.read(name)
}

// An ownedModule is a copy of the module, which a test changes as its owner would.
type ownedModule struct {
	t   *testing.T
	dir string
}

// A sourceEdit replaces text that occurs once in a file.
type sourceEdit struct{ old, new string }

func newOwnedModule(t *testing.T) ownedModule {
	names, err := sourceFiles()
	must(t, err)
	m := ownedModule{t, t.TempDir()}
	for _, name := range names {
		if !strings.HasPrefix(name, "test/") {
			m.write(name, readSource(t, name))
		}
	}
	return m
}

func (m ownedModule) read(name string) string {
	text, err := os.ReadFile(filepath.Join(m.dir, name))
	must(m.t, err)
	return string(text)
}

func (m ownedModule) write(name, text string) {
	path := filepath.Join(m.dir, name)
	must(m.t, os.MkdirAll(filepath.Dir(path), 0o700))
	must(m.t, os.WriteFile(path, []byte(text), 0o600))
}

func (m ownedModule) edit(name string, edit sourceEdit) {
	m.t.Helper()
	source := m.read(name)
	if count := strings.Count(source, edit.old); count != 1 {
		m.t.Fatalf("%s has %q %d times, want once", name, edit.old, count)
	}
	m.write(name, strings.Replace(source, edit.old, edit.new, 1))
}

// run runs a shell command in the module, and checks its exit code and a part of its output.
func (m ownedModule) run(command string, wantCode int, wantText string) {
	m.t.Helper()
	// With -trimpath, Go's build cache serves a copy in any directory.
	flags := "GOFLAGS=-trimpath " + os.Getenv("GOFLAGS")
	shell := Process{Binary: "sh", Dir: m.dir, Env: []string{flags, "GOWORK=off"}}
	got := shell.Run(m.t, "-c", command)
	if got.Code != wantCode || !strings.Contains(got.Stdout, wantText) {
		m.t.Fatalf("%s: got %+v, want exit code %d and %q", command, got, wantCode, wantText)
	}
}
