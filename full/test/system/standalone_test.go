//go:build system

package system

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
)

// TestStandaloneModule creates the standalone module outside a checkout, tests and builds it without a
// network, and uses it through the gateway with the route entry from its README.
func TestStandaloneModule(t *testing.T) {
	servetest.DependOn(t, "./examples/minimal")
	dongne := install(t)
	generator := servetest.Process{Binary: dongne, Dir: t.TempDir(), Env: []string{"PATH="}}
	generator.MustRun(t, "new", "-standalone", "hello", "-module", "example.com/you/hello")
	dir := filepath.Join(generator.Dir, "hello")
	for _, name := range []string{
		"main_test.go", "Dockerfile", ".gitignore", ".gitattributes", ".github/workflows/ci.yml",
	} {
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

// TestStandaloneStarters copies each starter outside a checkout, and runs its tests without a network.
func TestStandaloneStarters(t *testing.T) {
	generator := servetest.Process{Binary: servetest.Program(t, "dongne"), Dir: t.TempDir(), Env: []string{"PATH="}}
	link := regexp.MustCompile(`\]\(([^):#]+)[)#]`)
	for service := range strings.FieldsSeq("auth chat geo logs pay search") {
		t.Run(service, func(t *testing.T) {
			generator.MustRun(t, "new", "-standalone", service, "-module", "example.com/my-app", "-from", service)
			dir := filepath.Join(generator.Dir, service)
			goTool := servetest.Process{Binary: "go", Dir: dir, Env: []string{"GOPROXY=off", "GOWORK=off"}}
			goTool.MustRun(t, "test", "./...")
			goTool.MustRun(t, "mod", "tidy", "-diff")
			if service == "chat" || service == "pay" {
				checkUnderPartitions(t, dir)
			}

			readme := readFile(t, filepath.Join(dir, "README.md"))
			for _, match := range link.FindAllStringSubmatch(readme, -1) {
				readFile(t, filepath.Join(dir, match[1]))
			}
			readme, _, _ = strings.Cut(readme, "## Updates") // An update needs the repository.
			if line := regexp.MustCompile(`.*\.\./.*`).FindString(readme); line != "" {
				t.Errorf("this line of the README needs the repository: %s", line)
			}
		})
	}
}

// checkUnderPartitions runs the first commands for the harness in the README of a starter's copy.
func checkUnderPartitions(t *testing.T, dir string) {
	t.Helper()
	readme := strings.ReplaceAll(readFile(t, filepath.Join(dir, "README.md")), "\\\n", "")
	build := regexp.MustCompile(`(?m)^GOWORK=off go build .*`).FindString(readme)
	check := regexp.MustCompile(`(?m)^maelstrom test .*`).FindString(readme)
	path := servetest.Programs(t, "dongne/maelstrom") + ":" + os.Getenv("PATH")
	shell := servetest.Process{Binary: "sh", Dir: dir, Env: []string{"PATH=" + path, "GOWORK=off"}}
	if output := shell.MustRun(t, "-c", build+" && "+check); !strings.Contains(output, " VALID") {
		t.Errorf("%s printed no verdict:\n%s", check, output)
	}
}

// TestStarterBehindGateway uses the route entry from the docs.
func TestStarterBehindGateway(t *testing.T) {
	talk := newProcess(t, servetest.Program(t, "dongne/starters/minichat"), "USER_HEADER=X-Auth-Request-User")
	talk.Start(t)
	routes := regexp.MustCompile(`\{"routes": \{"talk".*`).FindString(readFile(t, "docs/gateway-routes.md"))
	routesFile := filepath.Join(t.TempDir(), "routes.json")
	err := os.WriteFile(routesFile, []byte(strings.Replace(routes, "127.0.0.1:8082", talk.Addr, 1)), 0o644)
	if err != nil {
		t.Fatal(err)
	}
	dongne := filepath.Join(servetest.Programs(t, "dongne", "dongne/auth"), "dongne")
	g := launch(t, dongne, "ROUTES="+routesFile, "auth")
	anonymous := g.awaitUp()
	minji := g.logIn(anonymous, "minji")

	forged := []string{"X-Auth-Request-User", "admin", "X-User", "admin"}
	anonymous.Get("/talk/rooms", forged...).Want(401)
	created := minji.Post("/talk/rooms", `{"kind":"group","name":"bikes","members":["junho"]}`, forged...)
	created.Want(201).WantText(`"owner":"minji"`)
	room := servetest.Decode[struct{ ID string }](created)

	stream := minji.Stream("/talk/stream")
	minji.Post("/talk/rooms/"+room.ID+"/messages", `{"text":"still for sale?"}`).Want(201)
	for !strings.Contains(stream.Next().Data, "still for sale?") {
		// Skip the events before the message.
	}
}
