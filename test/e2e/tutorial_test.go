package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"dongne/internal/serve/servetest"
)

// The pages for learners, followed word for word: what they say to save is saved, and what they say to run is run.

// A block is a fenced part of a page. Commands with their output have no kind.
type block struct{ kind, text string }

var (
	fenced  = regexp.MustCompile("(?ms)^```([a-z]*)\n(.*?)^```$")
	command = regexp.MustCompile(`(?m)^\$ maelstrom test (.*) --bin \./(\S+) (.*)$`)
)

func blocks(t *testing.T, page string) (all []block) {
	t.Helper()
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	for _, found := range fenced.FindAllStringSubmatch(string(text), -1) {
		all = append(all, block{found[1], found[2]})
	}
	return all
}

// replaced returns the text with one thing changed, which is there once.
func replaced(t *testing.T, text, old, new string) string {
	t.Helper()
	if strings.Count(text, old) != 1 {
		t.Fatalf("%q stands %d times in\n%s", old, strings.Count(text, old), text)
	}
	return strings.Replace(text, old, new, 1)
}

// repeating is the tutorial's broadcast with the change that it asks for: two imports, and another send.
func repeating(t *testing.T, broadcast, send string) string {
	t.Helper()
	_, old, _ := strings.Cut(broadcast, "def send(")
	old, _, _ = strings.Cut(old, "\n\n\n")
	return replaced(t, replaced(t, broadcast, "def send("+old+"\n", send), "import sys\n", "import sys\nimport threading\nimport time\n")
}

// TestTutorial: each node of the tutorial gets the verdict that the page shows.
func TestTutorial(t *testing.T) {
	t.Parallel()
	need(t, "python3", "python3")
	var echo, broadcast string
	var trials []trial
	for _, b := range blocks(t, "../../maelstrom/README.md") {
		switch {
		case b.kind == "python" && echo == "":
			echo = b.text
		case b.kind == "python" && broadcast == "":
			broadcast = b.text
		case b.kind == "python":
			broadcast = repeating(t, broadcast, b.text)
		}
		run := command.FindStringSubmatch(b.text)
		if run == nil {
			continue
		}
		node, code := filepath.Join(t.TempDir(), run[2]), 0
		if err := os.WriteFile(node, []byte(map[string]string{"echo.py": echo, "broadcast.py": broadcast}[run[2]]), 0o755); err != nil {
			t.Fatal(err)
		}
		if strings.Contains(b.text, "\n  INVALID\n") {
			code = 1
		}
		trials = append(trials, trial{run[2] + ": " + run[1], node, strings.Fields(run[1] + " " + run[3]), code, []string{"VALID"}})
	}
	if len(trials) != 4 {
		t.Errorf("the tutorial has %d runs of a node, want an echo and three broadcasts", len(trials))
	}
	try(t, servetest.Program(t, "dongne/maelstrom"), t.TempDir(), trials...)
}

// TestGoTestPage: the node of the page fails the test with a partition, and passes it with the changes that the page asks for.
func TestGoTestPage(t *testing.T) {
	t.Parallel()
	var code []string
	for _, b := range blocks(t, "../../docs/maelstrom-go-test.md") {
		if b.kind == "go" {
			code = append(code, b.text)
		}
	}
	if len(code) != 5 {
		t.Fatalf("the page has %d pieces of Go, want main.go, main_test.go and three changes", len(code))
	}
	node, test, call, tell, confirm := code[0], code[1], code[2], code[3], code[4]
	tree, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	// What the module needs comes from the module cache: nothing goes over the network.
	dir, env := t.TempDir(), []string{"GOFLAGS=-mod=mod", "GOPROXY=off", "GOSUMDB=off", "GOWORK=off", "TMPDIR=" + t.TempDir()}
	save := func(name, text string) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	save("main.go", node)
	save("main_test.go", test)
	in(t, dir, env, "go", "mod", "init", "mine")
	in(t, dir, env, "go", "mod", "edit", "-replace", "dongne="+tree)
	in(t, dir, env, "go", "get", "-t", ".")
	out := in(t, dir, env, "sh", "-c", "! go test")
	if strings.Count(out, "--- FAIL: ") != 1 || !strings.Contains(out, "--- FAIL: TestPartition") || !strings.Contains(out, "final read") {
		t.Errorf("go test before the change says:\n%s", out)
	}

	node = replaced(t, node, "\t\t\t\tn.Send(other, map[string]any{\"type\": \"gossip\", \"message\": body.Message})\n", call)
	node = replaced(t, node, "\t\tvalues = append(values, body.Message)\n\t\treturn nil\n", confirm)
	save("main.go", replaced(t, node, "import (\n", "import (\n\t\"context\"\n\t\"slices\"\n\t\"time\"\n")+tell)
	in(t, dir, env, "go", "test")
}
