package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"

	"github.com/google/go-cmp/cmp"
)

// These tests follow the pages for learners: they save the pages' code and run their commands.

const tutorial = "../../maelstrom/README.md"

// A block is a fenced code block in a page. Its kind is the language after the opening fence. The
// kind is empty for a block that shows commands and their output.
type block struct {
	kind, text string
	file       string // the last Go file that the page named in backquotes before the block
}

var (
	fenced    = regexp.MustCompile("(?ms)^```([a-z]*)\n(.*?)^```$")
	goFile    = regexp.MustCompile("`([a-z/]+\\.go)`")
	command   = regexp.MustCompile(`(?m)^\$ (.*)$`)
	keyOutput = regexp.MustCompile(`(?m)^  (IN)?VALID$|To do: .*$`)
)

func readText(t *testing.T, path ...string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(path...))
	testcheck.NoError(t, err)
	return string(text)
}

func parseBlocks(page string) (all []block) {
	for _, match := range fenced.FindAllStringSubmatchIndex(page, -1) {
		b := block{kind: page[match[2]:match[3]], text: page[match[4]:match[5]]}
		for _, name := range goFile.FindAllStringSubmatch(page[:match[0]], -1) {
			b.file = name[1]
		}
		all = append(all, b)
	}
	return all
}

// tutorialSection returns the part of the tutorial between two second-level headings.
func tutorialSection(t *testing.T, from, to string) string {
	t.Helper()
	_, text, hasStart := strings.Cut(readText(t, tutorial), "\n## "+from+"\n")
	text, _, hasEnd := strings.Cut(text, "\n## "+to+"\n")
	if !hasStart || !hasEnd {
		t.Fatalf("the tutorial lacks the heading %q or %q", from, to)
	}
	return text
}

// replaceOnce replaces old, which must occur in the text exactly once.
func replaceOnce(t *testing.T, text, old, new string) string {
	t.Helper()
	if strings.Count(text, old) != 1 {
		t.Fatalf("%q occurs %d times in\n%s", old, strings.Count(text, old), text)
	}
	return strings.Replace(text, old, new, 1)
}

// applyDiff applies a diff block to a text.
func applyDiff(t *testing.T, text, diff string) string {
	t.Helper()
	var old, new string
	for line := range strings.Lines(diff) {
		if line[0] != '+' {
			old += line[1:]
		}
		if line[0] != '-' {
			new += line[1:]
		}
	}
	return replaceOnce(t, text, old, new)
}

// A student follows the tutorial in a directory.
type student struct {
	dir  string
	env  []string
	runs *sync.WaitGroup
}

// fork returns a student with a copy of the directory.
func (s student) fork(t *testing.T) student {
	t.Helper()
	dir := t.TempDir()
	testcheck.NoError(t, os.CopyFS(dir, os.DirFS(s.dir)))
	return student{dir: dir, env: s.env, runs: s.runs}
}

// follow performs the step that a block describes, depending on the block's kind and text:
//   - A block without a kind has commands to run.
//   - A text block only shows output.
//   - A diff is applied to the block's file.
//   - Go code that starts with "package main" replaces the file.
//   - Other Go code is appended to the file.
func (s student) follow(t *testing.T, b block) {
	t.Helper()
	text := b.text
	switch {
	case b.kind == "":
		s.runCommands(t, b.text)
		return
	case b.kind == "text":
		return
	case b.kind == "diff":
		text = applyDiff(t, readText(t, s.dir, b.file), b.text)
	case !strings.HasPrefix(b.text, "package main"):
		text = readText(t, s.dir, b.file) + "\n" + b.text
	}
	testcheck.NoError(t, os.WriteFile(filepath.Join(s.dir, b.file), []byte(text), 0o644))
}

// runCommands runs the commands of a block. A "maelstrom test" command spends most of its time
// waiting, so it runs in the background, in a copy of the directory. That command must print the
// verdict and the advice that the block shows.
func (s student) runCommands(t *testing.T, shown string) {
	t.Helper()
	for _, match := range command.FindAllStringSubmatch(shown, -1) {
		line := match[1]
		if !strings.HasPrefix(line, "maelstrom test ") {
			runIn(t, s.dir, s.env, "sh", "-c", line)
			continue
		}
		wants := keyOutput.FindAllString(shown, -1)
		if len(wants) == 0 {
			t.Errorf("the page shows no verdict for %s", line)
		}
		shell := &servetest.Process{Binary: "sh", Dir: s.fork(t).dir, Env: s.env}
		s.runs.Go(func() {
			result := shell.Run(t, "-c", line)
			for _, want := range wants {
				if !strings.Contains(result.Stdout, want) {
					t.Errorf("%s did not print %q:\n%s%s", line, want, result.Stdout, result.Stderr)
				}
			}
		})
	}
}

// TestTutorial follows the tutorial in an empty directory. The source of each node that the
// tutorial builds must equal the corresponding example, apart from the package comment.
func TestTutorial(t *testing.T) {
	t.Parallel()
	modules := strings.TrimSpace(runIn(t, root, nil, "go", "env", "GOMODCACHE"))
	s := student{dir: t.TempDir(), runs: new(sync.WaitGroup), env: []string{
		"PATH=" + servetest.Programs(t, "dongne/full/maelstrom") + ":" + os.Getenv("PATH"),
		"GOPROXY=file://" + modules + "/cache/download", "GOSUMDB=off", "GOWORK=off", // no network
	}}
	defer s.runs.Wait()

	var built []string
	for _, b := range parseBlocks(tutorialSection(t, "Create a module", "Exercises")) {
		s.follow(t, b)
		if strings.Contains(b.text, "$ go build ") {
			built = append(built, readText(t, s.dir, b.file))
		}
	}
	var want []string
	for _, name := range []string{"1-echo", "3b-naive-broadcast", "3c-broadcast", "4-naive-counter", "4-counter"} {
		source := readText(t, root, "../maelstrom/examples", name, "main.go")
		want = append(want, source[strings.Index(source, "package main"):])
	}
	if diff := cmp.Diff(want, built); diff != "" {
		t.Errorf("the tutorial's nodes differ from the examples (-examples +tutorial):\n%s", diff)
	}

	// Some exercises add a bug to a service's code. The tests of "maelstrom check" run those bugs,
	// so this test checks only that their diffs apply.
	exercises := tutorialSection(t, "Exercises", "A working chat and ledger")
	for exercise := range strings.SplitSeq(exercises, "\n### ") {
		steps := parseBlocks(exercise)
		if len(steps) == 0 {
			continue
		}
		if !strings.HasSuffix(steps[0].file, "/main.go") {
			applyDiff(t, readText(t, root, steps[0].file), steps[0].text)
			continue
		}
		fork := s.fork(t)
		for _, b := range steps {
			fork.follow(t, b)
		}
	}
}

func TestTutorialInstallsTheTestedLibrary(t *testing.T) {
	const library = "github.com/jepsen-io/maelstrom/demo/go"
	want := "$ go get " + runIn(t, root, nil, "go", "list", "-m", "-f", "{{.Path}}@{{.Version}}", library)
	if !strings.Contains(readText(t, tutorial), want) {
		t.Errorf("the tutorial lacks %q", want)
	}
}

// Every relative link of the tutorial leads to a file.
func TestTutorialLinks(t *testing.T) {
	link := regexp.MustCompile(`\]\(([^):#]+)[)#]`)
	for _, match := range link.FindAllStringSubmatch(readText(t, tutorial), -1) {
		if _, err := os.Stat(filepath.Join(filepath.Dir(tutorial), match[1])); err != nil {
			t.Error(err)
		}
	}
}

// TestGoTestPage checks that the page's node fails under a partition, and passes after the changes
// that the page describes.
func TestGoTestPage(t *testing.T) {
	t.Parallel()
	var code []string
	for _, b := range parseBlocks(readText(t, "../../docs/maelstrom-go-test.md")) {
		if b.kind == "go" {
			code = append(code, b.text)
		}
	}
	if len(code) != 5 {
		t.Fatalf("the page has %d pieces of Go, want main.go, main_test.go and three changes", len(code))
	}
	node, test, call, deliver, confirm := code[0], code[1], code[2], code[3], code[4]
	tree, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	// All dependencies come from the module cache, so the test needs no network.
	env := []string{"GOFLAGS=-mod=mod -trimpath", "GOPROXY=off", "GOSUMDB=off", "GOWORK=off",
		"TMPDIR=" + t.TempDir()}
	save := func(name, text string) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	save("main.go", node)
	save("main_test.go", test)
	runIn(t, dir, env, "go", "mod", "init", "mine")
	runIn(t, dir, env, "go", "mod", "edit", "-replace", "dongne/full="+tree)
	runIn(t, dir, env, "go", "get", "-t", ".")
	out := runIn(t, dir, env, "sh", "-c", "! go test")
	onlyPartition := strings.Count(out, "--- FAIL: ") == 1 && strings.Contains(out, "--- FAIL: TestPartition")
	if !onlyPartition || !strings.Contains(out, "final read") {
		t.Errorf("before the change, only TestPartition must fail, but go test printed:\n%s", out)
	}

	send := "\t\t\t\tn.Send(other, map[string]any{\"type\": \"gossip\", \"message\": body.Message})\n"
	node = replaceOnce(t, node, send, call)
	node = replaceOnce(t, node, "\t\tvalues = append(values, body.Message)\n\t\treturn nil\n", confirm)
	save("main.go",
		replaceOnce(t, node, "import (\n", "import (\n\t\"context\"\n\t\"slices\"\n\t\"time\"\n")+deliver)
	runIn(t, dir, env, "go", "test")
}
