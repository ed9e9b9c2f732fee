//go:build system

package starters

import (
	"regexp"
	"strings"
	"testing"

	"dongne/internal/serve/servetest"
)

// buildImage runs the Dockerfile's build lines. The directory root stands for the image.
func (m ownedModule) buildImage(root string) {
	lines := regexp.MustCompile(`(?m)^RUN (.*go build.*)`).FindAllStringSubmatch(m.read("Dockerfile"), -1)
	for _, line := range lines {
		m.run("export GOWORK=off; "+strings.ReplaceAll(line[1], "/app/", root+"/app/"), 0, "")
	}
}

// An owner who has renamed the module may already have put the new name into ENTRYPOINT.
func TestImageKeepsItsProgramsPath(t *testing.T) {
	const rename = "go mod edit -module example.com/bazaar"
	for name, c := range map[string]struct{ from, change, programs string }{
		"a renamed shop":    {"all", rename, "shop bazaar"},
		"a renamed starter": {"search", rename, "shop bazaar"},
		"a moved program":   {"search", "mkdir -p cmd/shop && mv main.go openapi.yaml cmd/shop", "shop"},

		"a moved and renamed program": {"search", "mkdir -p cmd/server && mv *.go *.yaml cmd/server", "server"},
		"a renamed module and file":   {"search", rename + " && mv main.go server.go", "shop bazaar"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dongne := servetest.Process{Binary: servetest.Program(t, "dongne"), Dir: t.TempDir()}
			dongne.MustRun(t, "new", "-standalone", ".", "-module", "example.com/shop", "-from", c.from)
			m, root := ownedModule{t, dongne.Dir}, t.TempDir()
			m.run(c.change, 0, "")
			m.buildImage(root)
			m.run(`grep -xF 'ENTRYPOINT ["/app/shop"]' Dockerfile`, 0, "")
			for program := range strings.FieldsSeq(c.programs) {
				env := []string{"PATH=", "PORT=0", "DATA_DIR=data"} // The image has no Go.
				p := &servetest.Process{Binary: root + "/app/" + program, Dir: root, Env: env}
				p.Start(t)
				p.Client(t).Get("/health").Want(200)
				p.End(t)
			}
		})
	}
}
