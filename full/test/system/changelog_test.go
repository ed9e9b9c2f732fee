//go:build system

package system

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
)

// changelogStep returns the changelog's code block that starts with a command.
func changelogStep(t *testing.T, command string) string {
	t.Helper()
	block := regexp.MustCompile("(?s)```sh\n *(" + command + ".*?)```")
	match := block.FindStringSubmatch(readFile(t, "../CHANGELOG.md"))
	if match == nil {
		t.Fatalf("the changelog has no block that starts with %q", command)
	}
	return match[1]
}

// The checkout has 0.16.0's data of all programs, and a service that 0.16.0 has generated and run.
func TestCheckoutMovesIntoThisModule(t *testing.T) {
	const commit = "8e77906b"
	top := servetest.Stored(t, "../test/testdata/checkout/"+commit+".tar.gz")
	stored := unpackServices(t, commit)
	shell := servetest.Process{Binary: "bash", Dir: top}
	shell.MustRun(t, "-ec", `mv "$0"/* data`, stored.data)

	source := checkOutRelease(t, commit)
	writeReleasedTemplate(t, commit, source)
	reviews := &servetest.Process{Binary: buildRelease(t, source, "./reviews") + "/reviews", Dir: top}
	reviews.Start(t)
	reviews.Client(t).As("minji").Post("/items", `{"text":"kept"}`).Want(201)
	reviews.End(t)
	const constant = "func actor() string {\n\treturn \"dongne/upstream\"\n}\n"
	saveSource(t, source+"/reviews/actor.go", "package main\n\n"+constant)

	module, tool := newWorkspace(t)
	shell.MustRun(t, "-ec", `mv "$0/reviews" .; rm -r "$1/reviews"; ln -s "$1" full`, source, module)
	shell.MustRun(t, "-ec", changelogStep(t, "mkdir full/data")+changelogStep(t, "mv reviews"))

	stored.data = filepath.Join(module, "data")
	for _, dir := range serviceDirs() {
		p := newSampleProcess(t, servetest.Program(t, "dongne/full/"+dir), stored.data)
		p.Start(t)
		stored.check(t, dir, p)
		p.End(t)
	}
	tool.MustRun(t, "build", "-o", reviews.Binary, "./reviews")
	reviews.Dir, reviews.Args = module, []string{"-demo"}
	reviews.Start(t)
	reviews.Client(t).As("minji").Get("/items").WantText(`"kept"`)
	if got := readFile(t, module+"/reviews/actor.go"); !strings.HasSuffix(got, constant) {
		t.Errorf("the step has changed more than import lines:\n%s", got)
	}

	// The small services' data has stayed, and a second run does not mix it with this module's.
	shell.MustRun(t, "-ec", changelogStep(t, "for name in"))
	shell.Run(t, "-c", changelogStep(t, "mkdir full/data"))
	chat := &servetest.Process{Binary: servetest.SmallProgram(t, "chat"), Dir: top}
	chat.Env = []string{"USER_HEADER=X-User"}
	chat.Start(t)
	chat.Client(t).As("admin").Get("/rooms").WantText(`"kept"`)
}
