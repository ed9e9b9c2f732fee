//go:build system

package system

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"text/template"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
)

// setupGoSteps matches a step that has the output "version", and the use of that output. Without
// check-latest, setup-go prefers any patch release that the runner already has.
var setupGoSteps = regexp.MustCompile(`- id: go
 +run: (.*)
 +- uses: actions/setup-go@v\d+
 +with:
 +go-version: \$\{\{ steps\.go\.outputs\.version }}
 +check-latest: true
`)

func TestGeneratedWorkflowsUseNewestPatchRelease(t *testing.T) {
	parsed, err := template.ParseFiles("internal/project/takefiles/ci.yml.tmpl")
	testcheck.NoError(t, err)
	var taken strings.Builder
	testcheck.NoError(t, parsed.Execute(&taken, nil))

	for command, workflow := range map[string]string{
		"take":            taken.String(),
		"new -standalone": readFile(t, "examples/minimal/.github/workflows/ci.yml"),
	} {
		steps := setupGoSteps.FindStringSubmatch(workflow)
		if steps == nil {
			t.Errorf("the workflow of %s does not match %s:\n%s", command, setupGoSteps, workflow)
			continue
		}
		for _, version := range []string{"1.30.0", "1.30.12", "1.30"} {
			dir := t.TempDir()
			saveSource(t, filepath.Join(dir, "go.mod"), "module a\n\ngo "+version+"\n\ngodebug a=1\n")
			shell := servetest.Process{Binary: "bash", Dir: dir, Env: []string{"GITHUB_OUTPUT=output"}}
			shell.MustRun(t, "-c", steps[1])
			const want = "version=1.30\n"
			if got := readFile(t, filepath.Join(dir, "output")); got != want {
				t.Errorf("%s: the output for go %s is %q, want %q", command, version, got, want)
			}
		}
	}
}
