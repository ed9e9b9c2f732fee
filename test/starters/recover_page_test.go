//go:build system

package starters

// This file runs the commands of "Recover" in the shop's DEPLOY.md, for the tests in repair_test.go
// and restore_test.go.

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"dongne/internal/serve/servetest"
	"dongne/internal/testutil/testcheck"
)

var (
	shellBlock = regexp.MustCompile("(?s)```sh\n(.*?)```")
	pageHost   = regexp.MustCompile(`localhost\S*|\w+://\S*|[\w.]+:\d{2,5}\b|PORT=[1-9]\d*`)
)

// An operator pastes the page's commands into a shell, in the shop's working directory.
type operator struct {
	t          *testing.T
	shell, dir string
	env        []string
	addrs      map[string]string // the test's own server for each address on the page
}

func newOperator(t *testing.T, shell, dir string) *operator {
	env := []string{"ADMIN=admin", "ADMIN_PASSWORD=" + authPassword, "no_proxy=*"}
	return &operator{t, shell, dir, env, map[string]string{}}
}

// block returns the page's only code block that contains text.
func (o *operator) block(text string) string {
	o.t.Helper()
	var found []string
	page := readStarterFile(o.t, "gateway", "DEPLOY.md")
	for _, match := range shellBlock.FindAllStringSubmatch(page, -1) {
		if strings.Contains(match[1], text) {
			found = append(found, match[1])
		}
	}
	if len(found) != 1 {
		o.t.Fatalf("DEPLOY.md has %d code blocks with %q, want 1", len(found), text)
	}
	return found[0]
}

// process returns a shell for a script. It stops the test if the script would still use an address
// that is not the test's own.
func (o *operator) process(script string) *servetest.Process {
	o.t.Helper()
	for _, host := range pageHost.FindAllString(script, -1) {
		addr, _, _ := strings.Cut(strings.Trim(host, `"`), "/")
		addr, _, _ = strings.Cut(addr, "$")
		if o.addrs[addr] == "" {
			o.t.Fatalf("the test has no server for %q in %s", host, script)
		}
	}
	for addr, own := range o.addrs {
		script = strings.ReplaceAll(script, addr, own)
	}
	return &servetest.Process{Binary: o.shell, Args: []string{"-c", script}, Dir: o.dir, Env: o.env}
}

// try runs a command after the page's functions for journals.
func (o *operator) try(command string) servetest.Result {
	o.t.Helper()
	p := o.process(o.block("repair() {") + o.block("restore() {") + command)
	return p.Run(o.t, p.Args...)
}

// run is like try, but stops the test if the command fails or prints an error.
func (o *operator) run(command string) string {
	o.t.Helper()
	got := o.try(command)
	if got.Code != 0 || got.Stderr != "" {
		o.t.Fatalf("%s: %s = %+v, want success", o.shell, command, got)
	}
	return got.Stdout
}

// runAsAdmin is like run, but logs in first.
func (o *operator) runAsAdmin(command string) string {
	o.t.Helper()
	return o.run(o.block("admin_login() {") + command)
}

// wantFailure checks that a command fails with a reason, and leaves a file as it is.
func (o *operator) wantFailure(command, reason, file string) {
	o.t.Helper()
	before := o.read(file)
	if got := o.try(command); got.Code == 0 || !strings.Contains(got.Stderr, reason) {
		o.t.Errorf("%s: %s = %+v, want a failure with %q", o.shell, command, got, reason)
	}
	if o.read(file) != before {
		o.t.Errorf("%s: %s changed %s", o.shell, command, file)
	}
}

func (o *operator) read(name string) string {
	o.t.Helper()
	data, err := os.ReadFile(filepath.Join(o.dir, name))
	testcheck.NoError(o.t, err)
	return string(data)
}

func (o *operator) write(name, text string) {
	o.t.Helper()
	path := filepath.Join(o.dir, name)
	testcheck.NoError(o.t, os.MkdirAll(filepath.Dir(path), 0o700))
	testcheck.NoError(o.t, os.WriteFile(path, []byte(text), 0o600))
}

// stepsFor returns the numbers of the steps that the page's table has for these journals.
func (o *operator) stepsFor(journals ...string) (steps []string) {
	page := readStarterFile(o.t, "gateway", "DEPLOY.md")
	for _, name := range journals {
		row := regexp.MustCompile("(?m)^\\| [^|]*`" + name + "`[^|]*\\|[^|]*\\|(.*)")
		cell := row.FindStringSubmatch(page)[1]
		steps = append(steps, regexp.MustCompile(`\d`).FindAllString(cell, -1)...)
	}
	slices.Sort(steps)
	return slices.Compact(steps)
}

const sectorBytes = 512

// zeroed returns data with zeros in the sector that has this offset.
func zeroed(data string, offset int) string {
	start := offset / sectorBytes * sectorBytes
	end := min(start+sectorBytes, len(data))
	return data[:start] + strings.Repeat("\x00", end-start) + data[end:]
}
