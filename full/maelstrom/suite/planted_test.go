//go:build system

package suite

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
)

// plantSource is a file that is added to each package with a bug. It lets one binary contain all
// bugs, and select one at run time.
const plantSource = `package %s

import "os"

var plantedBug = os.Getenv("PLANTED_BUG")

func plant(name string, right, wrong bool) bool {
	if name == plantedBug {
		return wrong
	}
	return right
}
`

// buildWithBugs builds maelstrom with all bugs. The variable PLANTED_BUG turns one of them on.
func buildWithBugs(t *testing.T) (binary string) {
	t.Helper()
	sources := map[string]string{}
	for _, b := range bugs {
		if sources[b.file] == "" {
			sources[b.file] = readSource(t, b.file)
		}
		planted := fmt.Sprintf("%splant(%q, %s, %s)", b.before, b.name, b.right, b.wrong)
		if b.isStatement {
			planted = fmt.Sprintf("if plant(%q, true, false) {\n%s\n} else {\n%s\n}", b.name, b.right, b.wrong)
		}
		sources[b.file] = strings.Replace(sources[b.file], b.before+b.right, planted, 1)
		dir := filepath.Dir(b.file)
		sources[filepath.Join(dir, "plant.go")] = fmt.Sprintf(plantSource, filepath.Base(dir))
	}
	return buildWithOverlay(t, sources)
}

// buildWithOverlay builds maelstrom with some source files replaced or added. The map has the
// contents of these files, by path.
func buildWithOverlay(t testing.TB, sources map[string]string) (binary string) {
	t.Helper()
	dir := t.TempDir()
	write := func(name string, data []byte) string {
		path := filepath.Join(dir, strings.ReplaceAll(name, "/", "-"))
		if err := os.WriteFile(path, data, 0o644); err != nil {
			t.Fatal(err)
		}
		return path
	}
	replacements := map[string]string{}
	for name, text := range sources {
		replacements[name] = write(name, []byte(text))
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replacements})
	if err != nil {
		t.Fatal(err)
	}
	binary = filepath.Join(dir, "maelstrom")
	build := exec.Command("go", "build", "-overlay", write("overlay.json", overlay), "-o", binary, "./maelstrom")
	build.Dir = root
	if output, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build: %v\n%s", err, output)
	}
	return binary
}

// wantInTutorial verifies that the tutorial shows a command and the last reason that it prints.
func wantInTutorial(t *testing.T, command, problem string) {
	t.Helper()
	reasons, _, _ := strings.Cut(problem, "Scenario:")
	lines := strings.Split(strings.TrimSpace(reasons), "\n")
	for _, want := range []string{command, lines[len(lines)-1]} {
		if !strings.Contains(readSource(t, "maelstrom/README.md"), want+"\n") {
			t.Errorf("maelstrom/README.md lacks %q", want)
		}
	}
}

// The first few of the default seeds find each bug, and the printed command replays the failure.
func TestPlantedBugs(t *testing.T) {
	const seeds = "1-30"
	binary := buildWithBugs(t)
	for _, b := range bugs {
		t.Run(b.name, func(t *testing.T) {
			p := &servetest.Process{Binary: binary, Dir: t.TempDir(), Env: []string{"PLANTED_BUG=" + b.name}}
			service, _, _ := strings.Cut(b.check, "'")
			// The first group captures the lines of the problem. The second captures the arguments
			// of the command that replays it.
			failure := regexp.MustCompile(b.check + ` .*: INVALID\n(?:  Simulated: .*\n)?` +
				`  Problem: ((?:.+\n)+?)  Again: +\S+ (.*)\n`)
			run := func(args ...string) (problem, replayCommand string) {
				r := p.Run(t, args...)
				match := failure.FindStringSubmatch(r.Stdout)
				if r.Code != 1 || match == nil || !strings.Contains(match[1], b.reason) {
					t.Fatalf("exit code %d, want 1 and %q for %s\n%s%s",
						r.Code, b.reason, b.check, r.Stdout, r.Stderr)
				}
				// Drop any stack trace, whose addresses vary.
				problem, _, _ = strings.Cut(match[1], "goroutine ")
				return problem, match[2]
			}
			problem, replayCommand := run("check", service, "--seeds", seeds)
			t.Log(problem)
			if replayed, _ := run(strings.Fields(replayCommand)...); replayed != problem {
				t.Errorf("%s printed\n%swant\n%s", replayCommand, replayed, problem)
			}
			if b.tutorialSeed != "" {
				problem, replayCommand := run("check", service, "--seeds", b.tutorialSeed)
				wantInTutorial(t, replayCommand, problem)
			}
		})
	}
	p := &servetest.Process{Binary: binary, Dir: t.TempDir()}
	p.MustRun(t, "check", "--seeds", seeds) // the same build passes without a bug
}
