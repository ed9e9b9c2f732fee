//go:build system

package starters

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
)

// A sourceEdit replaces text that occurs once in a starter's main.go.
type sourceEdit struct{ old, new string }

// copyWithEdits copies a starter and the module's requirements, and returns the go command in the copy.
func copyWithEdits(t *testing.T, service string, edits ...sourceEdit) *servetest.Process {
	t.Helper()
	dir := t.TempDir()
	write := func(name, text string) {
		testcheck.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	paths := []string{"../../go.mod", "../../go.sum", "maelstrom.go", "main_test.go", "openapi.yaml"}
	for _, path := range paths {
		write(filepath.Base(path), readStarterFile(t, service, path))
	}
	source := readStarterFile(t, service, "main.go")
	for _, edit := range edits {
		if count := strings.Count(source, edit.old); count != 1 {
			t.Fatalf("main.go has %q %d times, want once", edit.old, count)
		}
		source = strings.Replace(source, edit.old, edit.new, 1)
	}
	write("main.go", source)
	return &servetest.Process{Binary: "go", Dir: dir}
}

func readStarterFile(t *testing.T, service, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("../../starters", "mini"+service, name))
	testcheck.NoError(t, err)
	return string(text)
}

// buildNode builds a starter with its adapter, and returns the path of the executable.
func buildNode(t *testing.T, service string, edits ...sourceEdit) string {
	t.Helper()
	goTool := copyWithEdits(t, service, edits...)
	goTool.MustRun(t, "build", "-trimpath", "-tags=maelstrom", "-o", "node", ".")
	return filepath.Join(goTool.Dir, "node")
}

// documentedChecks returns the options of the harness commands in a starter's README.
func documentedChecks(t *testing.T, service string) (checks []string) {
	t.Helper()
	readme := strings.ReplaceAll(readStarterFile(t, service, "README.md"), "\\\n", "")
	command := regexp.MustCompile(`maelstrom test --bin bin/node (.*)`)
	for _, match := range command.FindAllStringSubmatch(readme, -1) {
		checks = append(checks, match[1])
	}
	if len(checks) < 2 {
		t.Fatalf("the README has the checks %q, want at least two", checks)
	}
	return checks
}

// documentedExercise returns the diff in a starter's README.
func documentedExercise(t *testing.T, service string) sourceEdit {
	t.Helper()
	return firstDiff(readStarterFile(t, service, "README.md"))
}

func firstDiff(markdown string) (edit sourceEdit) {
	_, diff, _ := strings.Cut(markdown, "```diff\n")
	diff, _, _ = strings.Cut(diff, "```")
	for line := range strings.Lines(diff) {
		if line[0] != '+' {
			edit.old += line[1:]
		}
		if line[0] != '-' {
			edit.new += line[1:]
		}
	}
	return edit
}

// runHarness checks a node with a fixed seed.
func runHarness(t *testing.T, node, options string) servetest.Result {
	t.Helper()
	harness := servetest.Process{Binary: servetest.Program(t, "dongne/maelstrom"), Dir: t.TempDir()}
	args := []string{"test", "--bin", node, "--seed", "1"}
	return harness.Run(t, append(args, strings.Fields(options)...)...)
}

// TestHarnessChecks follows each README's section "Check it under partitions". test/tidy checks that
// the tutorial has the same first command and the same diff.
func TestHarnessChecks(t *testing.T) {
	for service, violation := range map[string]string{"chat": "it is missing", "pay": "is stale"} {
		t.Run(service, func(t *testing.T) {
			t.Parallel()
			checks := documentedChecks(t, service)
			healthy, _, _ := strings.Cut(checks[0], "--nemesis")
			correct := buildNode(t, service)
			exercise := buildNode(t, service, documentedExercise(t, service))

			var runs sync.WaitGroup // A run mostly waits, so it need not count toward -parallel.
			defer runs.Wait()
			check := func(name, node, options string, wantCode int, wantText string) {
				t.Run(name, func(t *testing.T) {
					got := runHarness(t, node, options)
					if got.Code != wantCode || !strings.Contains(got.Stdout, wantText) {
						t.Errorf("got %+v, want exit code %d and %q", got, wantCode, wantText)
					}
				})
			}
			for i, options := range checks {
				runs.Go(func() { check(fmt.Sprint("check ", i+1), correct, options, 0, " VALID") })
				withKill := strings.Replace(options, "partition ", "partition,kill ", 1)
				if withKill != options {
					runs.Go(func() { check(fmt.Sprint("kill ", i+1), correct, withKill, 0, " VALID") })
				}
			}
			runs.Go(func() { check("exercise without faults", exercise, healthy, 0, " VALID") })
			runs.Go(func() { check("exercise with faults", exercise, checks[0], 1, violation) })
		})
	}
}
