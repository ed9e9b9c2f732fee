//go:build system

package system

import (
	"fmt"
	"go/format"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testrelease"
	"dongne/full/internal/testutil/testwait"
)

// writeReleasedService replaces root/reviews with the service that a release's command
// "new reviews" generated, after the changelog's step for its imports.
func writeReleasedService(t *testing.T, release testrelease.Release, root string) {
	writeReleasedTemplate(t, release.Commit, root)
	if !hasFullModule(release.Commit) {
		_, rewriteImports, _ := strings.Cut(changelogStep(t, "mv reviews"), "\n")
		shell := servetest.Process{Binary: "sh", Dir: root}
		shell.MustRun(t, "-c", strings.Replace(rewriteImports, "full/reviews", "reviews", 1))
	}
}

// writeReleasedTemplate is like writeReleasedService, but keeps the release's import paths.
func writeReleasedTemplate(t *testing.T, commit, root string) {
	template := filepath.Join(checkOutRelease(t, commit), "internal/project/testdata/example")
	source := filepath.Join(root, "reviews")
	testcheck.NoError(t, os.RemoveAll(source))
	testcheck.NoError(t, os.CopyFS(source, os.DirFS(template)))
	files, err := filepath.Glob(source + "/*")
	testcheck.NoError(t, err)
	for _, file := range files {
		saveSource(t, file, strings.ReplaceAll(readFile(t, file), "example-service", "reviews"))
	}
}

// buildReleasedService builds a release's generated service with today's packages. It also returns
// a go command that runs in the service's workspace.
func buildReleasedService(
	t *testing.T, release testrelease.Release,
) (binary string, tool *servetest.Process) {
	root, tool := newWorkspace(t)
	writeReleasedService(t, release, root)
	binary = filepath.Join(t.TempDir(), "reviews")
	tool.MustRun(t, "build", "-ldflags=-s -w", "-o", binary, "./reviews")
	return binary, tool
}

// The service that the last release generated passes its own tests with today's packages.
func TestReleasedTemplate(t *testing.T) {
	_, tool := buildReleasedService(t, testrelease.Last(t, "."))
	tool.MustRun(t, "test", "./reviews")
}

var (
	codeBlock = regexp.MustCompile("(?ms)^```([a-z]*)\n(.*?)^```$")
	guideTest = regexp.MustCompile(`(?m)^\$ go test \./reviews\n(ok|--- FAIL: \w+)`)
)

// TestYourServiceGuide follows docs/your-service.md. It makes each edit, and runs the service's
// tests wherever the page does. The final version of the service must then read the data that the
// first version wrote. It must also delete the reviews of deleted users.
func TestYourServiceGuide(t *testing.T) {
	root, tool := newWorkspace(t)
	data := "DATA_DIR=" + t.TempDir()
	startService := func(env ...string) *servetest.Process {
		binary := filepath.Join(t.TempDir(), "reviews")
		tool.MustRun(t, "build", "-o", binary, "./reviews")
		p := newProcess(t, binary, append(env, data)...)
		p.Start(t)
		return p
	}
	p := startService()
	p.Client(t).As("minji").Post("/items", `{"text":"in the snapshot"}`).Want(201)
	p.End(t)
	p.Start(t)
	p.Client(t).As("junho").Post("/items", `{"text":"in the log"}`).Want(201)
	p.Kill()

	untested := false
	for _, block := range codeBlock.FindAllStringSubmatch(readFile(t, "docs/your-service.md"), -1) {
		language, text := block[1], block[2]
		switch language {
		case "go":
			name, source, _ := strings.Cut(strings.TrimPrefix(text, "// "), "\n\n")
			saveSource(t, filepath.Join(root, name), source)
			untested = true
		case "diff":
			applyDiff(t, root, text)
			untested = true
		}
		if want := guideTest.FindStringSubmatch(text); want != nil {
			result := tool.Run(t, "test", "./reviews")
			if !strings.HasPrefix(result.Stdout, want[1]) {
				t.Fatalf("the page shows\n%s\nbut the output is\n%s%s", text, result.Stdout, result.Stderr)
			}
			untested = want[1] != "ok"
		}
	}
	if untested {
		t.Error("the page does not end with passing tests")
	}

	auth := servetest.NewAuth(t)
	p = startService("AUTH_URL="+auth.URL, "CLIENT_ID=reviews", "CLIENT_SECRET=secret")
	c := p.Client(t)
	c.Get("/items/1").Want(200).WantText(`"author":"minji"`, "in the snapshot")
	c.Get("/items/2").Want(200).WantText(`"author":"junho"`, "in the log")
	// The service might learn of the first deletion from its initial resync with auth. The second
	// deletion happens after that resync, so it checks that the service keeps following auth.
	for i, user := range []string{"minji", "junho"} {
		auth.SetStatus(user, "deleted")
		testwait.Eventually(t, "the deletion of a review by "+user, func() bool {
			return c.Get(fmt.Sprint("/items/", i+1)).Status == 404
		})
	}
	p.End(t)
}

// newWorkspace generates the service "reviews" in a new directory, and returns the directory and a
// go command that runs there. The module's path is under dongne/full, so it is allowed to import
// internal packages.
func newWorkspace(t *testing.T) (root string, tool *servetest.Process) {
	servetest.DependOn(t, "./internal/project/testdata/example", "./internal/serve/servetest")
	checkout, err := os.Getwd()
	testcheck.NoError(t, err)
	root = t.TempDir()
	goMod := filepath.Join(root, "go.mod")
	saveSource(t, goMod, "module dongne/full\n")
	(&servetest.Process{Binary: servetest.Program(t, "dongne/full"), Dir: root}).MustRun(t, "new", "reviews")

	testcheck.NoError(t, os.Remove(goMod))
	// An empty DONGNE_EXCHANGES keeps the tests from recording their HTTP requests and responses.
	// This service is not part of the tree, so no spec in the tree describes them.
	tool = &servetest.Process{Binary: "go", Dir: root, Env: []string{"DONGNE_EXCHANGES="}}
	tool.MustRun(t, "mod", "init", "dongne/full/guide")
	tool.MustRun(t, "work", "init", ".", checkout)
	return root, tool
}

// saveSource writes a file. It fails the test if the file is Go source that gofmt would change.
func saveSource(t *testing.T, name, text string) {
	t.Helper()
	if filepath.Ext(name) == ".go" {
		formatted, err := format.Source([]byte(text))
		if err != nil || string(formatted) != text {
			t.Fatalf("gofmt would change %s (error: %v):\n%s", name, err, text)
		}
	}
	testcheck.NoError(t, os.WriteFile(name, []byte(text), 0o644))
}

// applyDiff applies hunks that each start with a line "@@ FILE". The context and the removed lines
// of a hunk must occur exactly once in its file.
func applyDiff(t *testing.T, root, diff string) {
	t.Helper()
	for hunk := range strings.SplitSeq(strings.TrimPrefix(diff, "@@ "), "\n@@ ") {
		name, lines, _ := strings.Cut(hunk, "\n")
		before, after := "\n", "\n"
		for line := range strings.SplitSeq(strings.TrimSuffix(lines, "\n"), "\n") {
			if !strings.HasPrefix(line, "+") {
				before += line[1:] + "\n"
			}
			if !strings.HasPrefix(line, "-") {
				after += line[1:] + "\n"
			}
		}
		file := filepath.Join(root, name)
		text := readFile(t, file)
		if count := strings.Count(text, before); count != 1 {
			t.Fatalf("%s contains these lines %d times, want once:%s", name, count, before)
		}
		saveSource(t, file, strings.Replace(text, before, after, 1))
	}
}
