package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"dongne/full/internal/testutil/testwait"
)

// TestAddAndRemoveServices adds a new service to a clone, and deletes auth. The tests that compile
// entire modules do not run in parallel, because they use every CPU and would make the browser tests
// time out.
func TestAddAndRemoveServices(t *testing.T) {
	clone := t.TempDir()
	runIn(t, clone, publishLocally(t), "git", "clone", "-q", "https://github.com/you/dongne", ".")
	dir, program := filepath.Join(clone, "full"), filepath.Join(t.TempDir(), "market")
	runIn(t, dir, nil, "rm", "-r", "chat", "geo", "logs", "pay", "search", "examples")
	runIn(t, dir, nil, "go", "build", "-o", program, ".")
	runIn(t, dir, nil, program, "new", "reviews")
	runIn(t, dir, nil, "go", "test", "./reviews", "./internal/project")

	// Rebuild, so that the gateway includes the new service.
	runIn(t, dir, nil, "go", "build", "-o", program, ".")
	g := startIn(t, dir, program, "-demo")
	responds := func() bool { return g.Client(t).Get("/reviews/items").Status == 200 }
	testwait.Eventually(t, "reviews responds behind the gateway", responds)
	g.Client(t).Get("/openapi.yaml").WantText("\n  /reviews/items:\n")
	g.Client(t).Get("/status").WantText(`"name":"reviews"`)
	g.End(t)

	// Deleting a service's directory removes the service.
	if err := os.RemoveAll(filepath.Join(dir, "auth")); err != nil {
		t.Fatal(err)
	}
	runIn(t, dir, nil, "go", "build", "-o", program, ".")
	g = startIn(t, dir, program, "-demo")
	testwait.Eventually(t, "reviews responds without auth", responds)
	if text := g.Client(t).Get("/status").Body; strings.Contains(text, `"name":"auth"`) {
		t.Errorf("/status still lists the deleted auth:\n%s", text)
	}
	page := newTab(t, newBrowser(t), "stranger", g.URL())
	page.waitFor("a page without login or logout",
		"!$('open').hidden && $('log-in-link').hidden && !$('site-logout')")
	g.End(t)
}

// publishLocally commits this tree to a local repository. It returns environment variables that
// make git use that repository in place of github.com/you/dongne. All other modules come from the
// module cache, so commands with these variables do not use the network.
func publishLocally(t *testing.T) (env []string) {
	t.Helper()
	requireProgram(t, "git", "git")
	repository := filepath.Join(t.TempDir(), "dongne.git")
	runIn(t, root, nil, "git", "init", "-q", "--bare", "-b", "main", repository)
	// With fixed dates, the same tree always gets the same commit and module version, so Go's build
	// cache can be reused.
	fixedDates := []string{"GIT_AUTHOR_DATE=2026-01-01T00:00:00Z", "GIT_COMMITTER_DATE=2026-01-01T00:00:00Z"}
	// The commit includes the tree's uncommitted changes.
	for _, args := range [][]string{{"add", "-A"}, {"commit", "-q", "-m", "The tree under test"}} {
		runIn(t, root, fixedDates, "git", append([]string{
			"--git-dir=" + repository, "--work-tree=..",
			"-c", "user.name=e2e", "-c", "user.email=e2e@example.test",
		}, args...)...)
	}
	// "go mod tidy" also needs the dependencies of dongne's tests, which may not be cached yet.
	runIn(t, root, nil, "go", "mod", "download")
	cache := strings.TrimSpace(runIn(t, root, nil, "go", "env", "GOMODCACHE"))
	return []string{
		"GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=url." + repository + ".insteadOf",
		"GIT_CONFIG_VALUE_0=https://github.com/you/dongne",
		"GOPRIVATE=github.com/you/*", "GOPROXY=file://" + filepath.ToSlash(cache) + "/cache/download",
		"GOSUMDB=off",
		"GOMODCACHE=" + t.TempDir(), "GOFLAGS=-modcacherw -trimpath", "GOWORK=off",
	}
}

// learnerModule has the files of a learner's module: a node and its test.
var learnerModule = map[string]string{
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

	"dongne/full/maelstrom/maelstromtest"
)

func TestEcho(t *testing.T) { maelstromtest.Run(t, maelstromtest.Echo, node) }
`,
}

// TestFromAnotherModule checks that another module can run the services, and use the harness as a
// tool and in tests, without copying any code.
func TestFromAnotherModule(t *testing.T) {
	env, dir := publishLocally(t), t.TempDir()
	for name, text := range learnerModule {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	runIn(t, dir, env, "go", "mod", "init", "example.test/mine")
	runIn(t, dir, env, "go", "mod", "edit", "-replace", "dongne/full=github.com/you/dongne/full@main")
	runIn(t, dir, env, "go", "get", "-tool", "dongne/full/maelstrom")
	runIn(t, dir, env, "go", "mod", "tidy")

	runIn(t, dir, env, "go", "build", "-o", "node", ".")
	output := runIn(t, dir, env, "go", "tool", "maelstrom", "test", "-w", "echo", "--bin", "node",
		"--time-limit", "1")
	for _, want := range []string{"Everything looks good!", "\nAgain: go tool maelstrom test -w echo --bin node "} {
		if !strings.Contains(output, want) {
			t.Errorf("go tool maelstrom test did not print %q:\n%s", want, output)
		}
	}
	runIn(t, dir, env, "go", "test", ".")

	if help := runIn(t, dir, env, "go", "run", "dongne/full/chat", "-h"); !strings.Contains(help, "NODE_ID") {
		t.Errorf("go run dongne/full/chat -h did not list NODE_ID:\n%s", help)
	}
}

// The module has followed 0.16.0's manual, and its owner runs the changelog's step.
func TestDependentModuleMovesToThisOne(t *testing.T) {
	env, dir := publishLocally(t), t.TempDir()
	for name, text := range learnerModule {
		writeConfig(t, dir, name, strings.ReplaceAll(text, "dongne/full/", "dongne/"))
	}
	writeConfig(t, dir, "go.mod", `module example.test/mine
go 1.27.0
require dongne v0.0.0-00010101000000-000000000000
replace dongne => github.com/you/dongne v0.16.0
`)
	step := regexp.MustCompile("(?s)go mod edit -droprequire.*?\ngo mod tidy").
		FindString(readText(t, root, "../CHANGELOG.md"))
	runIn(t, dir, env, "sh", "-ec", strings.Replace(step, "HOST/OWNER/REPO", "github.com/you/dongne", 1))
	runIn(t, dir, env, "go", "test", ".")
}

// TestInstalled installs only the harness from a clone, and runs it.
func TestInstalled(t *testing.T) {
	env, dir, programs := publishLocally(t), t.TempDir(), t.TempDir()
	runIn(t, dir, env, "git", "clone", "-q", "https://github.com/you/dongne", ".")
	runIn(t, filepath.Join(dir, "full"), append(env, "GOBIN="+programs), "go", "install", "./maelstrom")
	path := "PATH=" + programs + string(os.PathListSeparator) + os.Getenv("PATH")
	output := runIn(t, t.TempDir(), []string{path}, "sh", "-c", "maelstrom test -w echo --time-limit 1")
	if want := "\nAgain: maelstrom test -w echo --time-limit 1 "; !strings.Contains(output, want) {
		t.Errorf("maelstrom test did not print %q:\n%s", want, output)
	}
}
