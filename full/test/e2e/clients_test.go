package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	_ "github.com/oapi-codegen/runtime" // The generated clients import these packages.
	_ "github.com/oapi-codegen/runtime/types"
	_ "go.yaml.in/yaml/v3"
)

var redoclyOffline = []string{"REDOCLY_TELEMETRY=off", "REDOCLY_SUPPRESS_UPDATE_NOTICE=true"}

// TestSpecsLintAndGenerateClients lints the OpenAPI specs, and compiles the clients that generators
// produce from them as docs/clients.md describes. It does not run in parallel, because it uses
// every CPU and would make the browser tests time out.
func TestSpecsLintAndGenerateClients(t *testing.T) {
	tools := installNode(t, "contracts")
	run := func(dir, program string, args ...string) {
		t.Helper()
		runIn(t, dir, redoclyOffline, program, args...)
	}
	tool := func(name string) string { return filepath.Join(tools, "node_modules", ".bin", name) }
	write := func(name string, data []byte) string {
		t.Helper()
		path := filepath.Join(tools, name)
		if err := os.WriteFile(path, data, 0o644); err != nil {
			t.Fatal(err)
		}
		return path
	}
	documents := map[string][]byte{"all": mergedSpec(t)}
	for _, name := range append(serviceNames(t), "examples/market") {
		data, err := os.ReadFile("../../" + name + "/openapi.yaml")
		if err != nil {
			t.Fatal(err)
		}
		documents[filepath.Base(name)] = data
	}
	generator := filepath.Join(t.TempDir(), "oapi-codegen")
	// With "-exec cp", go run copies the generator's binary instead of running it.
	run(".", "go", "run", "-exec", "cp", "github.com/oapi-codegen/oapi-codegen/v2/cmd/oapi-codegen", generator)
	write(".spectral.yaml", []byte("extends: [\"spectral:oas\"]\n"))
	// The overlay makes the generated Go clients appear as packages of this module.
	overlay := map[string]string{}
	var clientPackages []string
	var specPaths []string
	_, configs := readClientDocs(t)
	// Run the generators and linters concurrently, because each uses only one CPU.
	var group sync.WaitGroup
	for name, data := range documents {
		document := write(name+".yaml", data)
		specPaths = append(specPaths, document)
		client := filepath.Join(tools, name+".go")
		rename := strings.NewReplacer("pay.yaml", name+".yaml", "pay.ts", name+"-orval.ts")
		orvalConfig := write(name+".config.cjs", []byte(rename.Replace(configs["orval.config.cjs"])))
		group.Go(func() {
			run(tools, tool("orval"), "--config", orvalConfig)
			if _, err := os.Stat(filepath.Join(tools, name+"-orval.ts")); err != nil {
				t.Errorf("orval generated no client: %v", err)
			}
			run(tools, tool("openapi-typescript"), document, "-o", name+".ts")
			run(".", generator, "-generate", "types,client", "-package", "client", "-o", client, document)
		})
		overlay[filepath.Join(workingDir(t), "clients", name, "client.go")] = client
		clientPackages = append(clientPackages, "./clients/"+name)
	}
	group.Go(func() {
		run(tools, tool("redocly"),
			append([]string{"lint", "--extends=recommended", "--format=summary"}, specPaths...)...)
	})
	group.Go(func() { run(tools, tool("spectral"), append([]string{"lint"}, specPaths...)...) })
	group.Wait()
	write("tsconfig.json",
		[]byte(`{"compilerOptions": {"strict": true, "noEmit": true, "target": "es2022", "types": []}, "include": ["*.ts"]}`))
	group.Go(func() { run(tools, tool("tsc")) })
	defer group.Wait()
	overlayJSON, err := json.Marshal(map[string]any{"Replace": overlay})
	if err != nil {
		t.Fatal(err)
	}
	overlayPath := write("overlay.json", overlayJSON)
	run(".", "go", append([]string{"build", "-overlay", overlayPath}, clientPackages...)...)
}

func workingDir(t *testing.T) string {
	t.Helper()
	dir, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	return dir
}
