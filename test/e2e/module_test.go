package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dongne/internal/serve/servetest"
	"dongne/internal/testutil/testwait"
)

// TestTaken: what take copies is a module that works, and a new service has its place in it. This and the others that compile whole modules run alone: they
// keep every processor busy, and pages do not wait for ever.
func TestTaken(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "market")
	in(t, root, nil, servetest.Program(t, "dongne"), "take", dir, "-module", "example.test/market", "-services", "auth")
	program := filepath.Join(t.TempDir(), "market")
	in(t, dir, nil, "go", "build", "-o", program, ".")
	in(t, dir, nil, program, "new", "reviews")
	in(t, dir, nil, "go", "vet", "./...")
	in(t, dir, nil, "go", "test", "./reviews", "./internal/project")

	in(t, dir, nil, "go", "build", "-o", program, ".") // it knows the new service now
	g := startIn(t, dir, program)
	answers := func() bool { return g.Client(t).Get("/reviews/items").Status == 200 }
	testwait.Eventually(t, "reviews responds behind the gateway", answers)
	g.Client(t).Get("/openapi.yaml").WantText("\n  /reviews/items:\n")
	g.Client(t).Get("/status").WantText(`"name":"reviews"`)
	g.End(t)

	if err := os.RemoveAll(filepath.Join(dir, "auth")); err != nil { // whoever does not want a service deletes its folder
		t.Fatal(err)
	}
	in(t, dir, nil, "go", "build", "-o", program, ".")
	g = startIn(t, dir, program)
	testwait.Eventually(t, "reviews answers without auth", answers)
	if text := g.Client(t).Get("/status").Body; strings.Contains(text, `"name":"auth"`) {
		t.Errorf("/status speaks of auth, which is not there:\n%s", text)
	}
	page := newTab(t, newBrowser(t), "stranger", g.URL())
	page.until("no log-in, and nobody", "!$('open').hidden && $('log-in-link').hidden && !$('site-logout')")
	g.End(t)
}

// publish makes a repository of this tree on this disk, and returns the environment in which git takes it for one on a known host. What
// else a module needs comes from the module cache: nothing goes over the network.
func publish(t *testing.T) (env []string) {
	t.Helper()
	need(t, "git", "git")
	repository := filepath.Join(t.TempDir(), "dongne.git")
	in(t, root, nil, "git", "init", "-q", "--bare", "-b", "main", repository)
	// The same tree is the same version, and so is compiled once.
	dated := []string{"GIT_AUTHOR_DATE=2026-01-01T00:00:00Z", "GIT_COMMITTER_DATE=2026-01-01T00:00:00Z"}
	for _, args := range [][]string{{"add", "-A"}, {"commit", "-q", "-m", "The tree under test"}} { // as it is, committed or not
		in(t, root, dated, "git", append([]string{
			"--git-dir=" + repository, "--work-tree=.",
			"-c", "user.name=e2e", "-c", "user.email=e2e@example.test",
		}, args...)...)
	}
	cache := strings.TrimSpace(in(t, root, nil, "go", "env", "GOMODCACHE"))
	return []string{
		"GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=url." + repository + ".insteadOf", "GIT_CONFIG_VALUE_0=https://github.com/you/dongne",
		"GOPRIVATE=github.com/you/*", "GOPROXY=file://" + filepath.ToSlash(cache) + "/cache/download", "GOSUMDB=off",
		"GOMODCACHE=" + t.TempDir(), "GOFLAGS=-modcacherw -trimpath", "GOWORK=off",
	}
}

// learner is a module as somebody has it who learns: a node, and a test of it.
var learner = map[string]string{
	"main.go": `package main

import (
	"encoding/json"
	"log"

	maelstrom "github.com/jepsen-io/maelstrom/demo/go"
)

func node(n *maelstrom.Node) {
	n.Handle("echo", func(m maelstrom.Message) error {
		var body map[string]any
		if err := json.Unmarshal(m.Body, &body); err != nil {
			return err
		}
		body["type"] = "echo_ok"
		return n.Reply(m, body)
	})
}

func main() {
	n := maelstrom.NewNode()
	node(n)
	log.Fatal(n.Run())
}
`,
	"main_test.go": `package main

import (
	"testing"

	"dongne/maelstrom/maelstromtest"
)

func TestEcho(t *testing.T) { maelstromtest.Run(t, maelstromtest.Echo, node) }
`,
}

// TestFromAnotherModule: a module may run the services, and use the harness as a tool and in its tests, without taking anything.
func TestFromAnotherModule(t *testing.T) {
	env, dir := publish(t), t.TempDir()
	for name, text := range learner {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	in(t, dir, env, "go", "mod", "init", "example.test/mine")
	in(t, dir, env, "go", "mod", "edit", "-replace", "dongne=github.com/you/dongne@main")
	in(t, dir, env, "go", "get", "-tool", "dongne/maelstrom")
	in(t, dir, env, "go", "mod", "tidy")

	in(t, dir, env, "go", "build", "-o", "node", ".")
	said := in(t, dir, env, "go", "tool", "maelstrom", "test", "-w", "echo", "--bin", "node", "--time-limit", "1")
	for _, want := range []string{"Everything looks good!", "\nAgain: go tool maelstrom test -w echo --bin node "} {
		if !strings.Contains(said, want) {
			t.Errorf("go tool maelstrom test does not say %q:\n%s", want, said)
		}
	}
	in(t, dir, env, "go", "test", ".")

	if help := in(t, dir, env, "go", "run", "dongne/chat", "-h"); !strings.Contains(help, "NODE_ID") {
		t.Errorf("go run dongne/chat -h says:\n%s", help)
	}
}

// TestInstalled: whoever wants the harness alone installs it from a clone.
func TestInstalled(t *testing.T) {
	env, dir, programs := publish(t), t.TempDir(), t.TempDir()
	in(t, dir, env, "git", "clone", "-q", "https://github.com/you/dongne", ".")
	in(t, dir, append(env, "GOBIN="+programs), "go", "install", "./maelstrom")
	path := "PATH=" + programs + string(os.PathListSeparator) + os.Getenv("PATH")
	said := in(t, t.TempDir(), []string{path}, "sh", "-c", "maelstrom test -w echo --time-limit 1")
	if want := "\nAgain: maelstrom test -w echo --time-limit 1 "; !strings.Contains(said, want) {
		t.Errorf("maelstrom test does not say %q:\n%s", want, said)
	}
}
