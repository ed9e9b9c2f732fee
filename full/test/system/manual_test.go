//go:build system

package system

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
)

// These parts of the manual's commands are examples, which a test must replace with its own values.
const (
	exampleHash       = "ad0c9085…"
	exampleTransfer   = "tr_06h9smrp1k…"
	exampleTime       = "2027-01-04T03:00:07.41Z"
	exampleOldFiles   = "K3XQ7ZRB"
	examplePort       = "PORT=8090"
	exampleGateway    = "http://127.0.0.1:8090"
	exampleOldPrimary = "postgres://dongne:PASSWORD@10.0.0.5:5433/dongne"
	exampleNewPrimary = "postgres://dongne:PASSWORD@10.0.0.6:5432/dongne"
)

var (
	examples = []string{
		exampleHash, exampleTransfer, exampleTime, exampleOldFiles, examplePort, exampleGateway,
		exampleOldPrimary, exampleNewPrimary,
	}
	// looksLikeExample matches a host, a port or an abbreviated value.
	looksLikeExample = regexp.MustCompile(`://|(\d+\.){3}\d+|localhost|:\d{2,5}\b|PORT=|…`)
	// promptedCommand matches a command in a transcript, with its indented continuation lines.
	promptedCommand = regexp.MustCompile(`(?m)^ *\$ (.*(?:\n    .*)*)`)
)

// A manual has the commands in some sections of a page, by heading.
type manual map[string][]string

// readManual returns the commands under the given headings, without those of subsections. It stops
// the test if a command has an address or a hash that is not among the known examples.
func readManual(t *testing.T, page string, headings ...string) manual {
	t.Helper()
	m := manual{}
	for _, heading := range headings {
		_, section, _ := strings.Cut(readFile(t, page), "# "+heading+"\n")
		section, _, _ = strings.Cut(section, "\n#")
		for _, match := range promptedCommand.FindAllStringSubmatch(section, -1) {
			rest := strings.ReplaceAll(match[1], "HOST=127.0.0.1 ", "")
			for _, example := range examples {
				rest = strings.ReplaceAll(rest, example, "")
			}
			if found := looksLikeExample.FindString(rest); found != "" {
				t.Fatalf("%s: the test cannot replace %q in %s", page, found, match[1])
			}
			m[heading] = append(m[heading], match[1])
		}
		if len(m[heading]) == 0 {
			t.Fatalf("%s has no commands under the heading %q", page, heading)
		}
	}
	return m
}

// An operatorShell is one shell process, so that commands share their variables as in a terminal.
type operatorShell struct {
	t       *testing.T
	process *servetest.Process
	input   *os.File
	values  map[string]string // replaces the examples
}

func startShell(t *testing.T, name, dir string, env ...string) *operatorShell {
	stdin, input, err := os.Pipe()
	testcheck.NoError(t, err)
	t.Cleanup(func() {
		stdin.Close()
		input.Close()
	})
	process := &servetest.Process{Binary: name, Dir: dir, Env: env, Stdin: stdin}
	process.Launch(t)
	return &operatorShell{t, process, input, map[string]string{examplePort: "PORT=0"}}
}

// localize replaces the examples in a command. It stops the test if one has no value yet.
func (s *operatorShell) localize(command string) string {
	s.t.Helper()
	for _, example := range examples {
		if strings.Contains(command, example) && s.values[example] == "" {
			s.t.Fatalf("the test has no value for %q in %s", example, command)
		}
		command = strings.ReplaceAll(command, example, s.values[example])
	}
	return command
}

// succeeds runs a command, and reports whether its exit status is 0.
func (s *operatorShell) succeeds(command string) bool {
	s.t.Helper()
	_, err := fmt.Fprintf(s.input, "%s\nprintf '\\nexit status %%d\\n' $?\n", s.localize(command))
	testcheck.NoError(s.t, err)
	return s.process.AwaitLine(s.t, `^exit status (\d+)$`)[1] == "0"
}

// run runs the commands, and stops the test if one fails.
func (s *operatorShell) run(commands ...string) {
	s.t.Helper()
	for _, command := range commands {
		if !s.succeeds(command) {
			s.t.Fatalf("this command failed: %s", command)
		}
	}
}

// wantFailure runs a command, and stops the test if it succeeds.
func (s *operatorShell) wantFailure(command string) {
	s.t.Helper()
	if s.succeeds(command) {
		s.t.Fatalf("this command succeeded, want a failure: %s", command)
	}
}

// variable returns the value of a shell variable.
func (s *operatorShell) variable(name string) string {
	s.t.Helper()
	s.run(fmt.Sprintf(`echo "%s is $%[1]s"`, name))
	return s.process.AwaitLine(s.t, `^`+name+` is (.*)$`)[1]
}
