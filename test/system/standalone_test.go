//go:build system

package system

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"dongne/internal/serve/servetest"
)

// TestStandaloneModule creates the standalone module outside a checkout, tests and builds it without a
// network, and uses it through the gateway with the route entry from its README.
func TestStandaloneModule(t *testing.T) {
	servetest.DependOn(t, "./examples/minimal")
	dongne := install(t)
	generator := servetest.Process{Binary: dongne, Dir: t.TempDir(), Env: []string{"PATH="}}
	generator.MustRun(t, "new", "-standalone", "hello", "-module", "example.com/you/hello")
	dir := filepath.Join(generator.Dir, "hello")
	for _, name := range []string{"main_test.go", "Dockerfile", ".gitignore", ".github/workflows/ci.yml"} {
		readFile(t, filepath.Join(dir, name))
	}

	offline := []string{"GOFLAGS=-mod=mod -trimpath", "GOPROXY=off", "GOWORK=off", "CGO_ENABLED=0"}
	goTool := servetest.Process{Binary: "go", Dir: dir, Env: offline}
	goTool.MustRun(t, "test", "./...")
	goTool.MustRun(t, "build")
	if goMod := readFile(t, filepath.Join(dir, "go.mod")); strings.Contains(goMod, "require") {
		t.Errorf("the module has dependencies:\n%s", goMod)
	}

	app := &servetest.Process{Binary: filepath.Join(dir, "hello"), Env: []string{"PORT=0"}}
	app.Launch(t)
	address := app.AwaitLine(t, `"msg":"listening","address":"([^"]+)"`)[1]

	readme := readFile(t, filepath.Join(dir, "README.md"))
	routes := regexp.MustCompile(`\{"routes":.*\}`).FindString(readme)
	routesFile := filepath.Join(t.TempDir(), "routes.json")
	err := os.WriteFile(routesFile, []byte(strings.Replace(routes, "127.0.0.1:8000", address, 1)), 0o644)
	if err != nil {
		t.Fatal(err)
	}
	g := launch(t, dongne, "ROUTES="+routesFile, "auth")
	anonymous := g.awaitUp()
	minji := g.logIn(anonymous, "minji")

	forged := []string{"X-Auth-Request-User", "admin"}
	anonymous.Put("/app/profile", `{"name":"Admin"}`, forged...).Want(401)
	minji.Put("/app/profile", `{"name":"Minji"}`, forged...).Want(200).WantText(`"user":"minji"`)
	anonymous.Get("/app/profiles/minji").Want(200).WantText(`"name":"Minji"`)
	anonymous.Get("/app/openapi.yaml").Want(200).WantText("title: hello API")

	app.End(t) // fails unless SIGTERM leads to exit code 0
	for line := range strings.Lines(app.Stdout()) {
		if !json.Valid([]byte(line)) {
			t.Errorf("the log line %q is not JSON", line)
		}
	}
}
