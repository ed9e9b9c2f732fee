package e2e

import (
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"dongne/full/internal/testutil/testcheck"

	_ "github.com/ogen-go/ogen/conv" // the generated client imports these
	_ "github.com/ogen-go/ogen/ogenerrors"
	_ "github.com/ogen-go/ogen/uri"
)

// typeCheck fails the test if the package in a directory does not compile. It is much faster than
// the compiler for a large generated package.
func typeCheck(t *testing.T, fset *token.FileSet, imports types.Importer, dir string) {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil || len(names) == 0 {
		t.Fatalf("%s has no Go files (%v)", dir, err)
	}
	var files []*ast.File
	for _, name := range names {
		file, err := parser.ParseFile(fset, name, nil, parser.SkipObjectResolution)
		testcheck.NoError(t, err)
		files = append(files, file)
	}
	if _, err := (&types.Config{Importer: imports}).Check(dir, fset, files, nil); err != nil {
		t.Errorf("the generated client does not compile: %v", err)
	}
}

// TestOgenClients uses ogen to generate a client from the merged spec and from each service's spec.
// Every client must compile. The client for pay must also work, even if the responses have new
// fields.
func TestOgenClients(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	ogen := filepath.Join(dir, "ogen")
	// Unlike go build, go run caches the linked program. With -exec cp, it copies that program
	// instead of running it.
	runIn(t, ".", nil, "go", "run", "-exec", "cp", "github.com/ogen-go/ogen/cmd/ogen", ogen)
	_, configs := readClientDocs(t)
	config := filepath.Join(dir, "ogen.yml")
	testcheck.NoError(t, os.WriteFile(config, []byte(configs["ogen.yml"]), 0o644))
	specs := map[string]string{
		"all":    filepath.Join(dir, "all.yaml"),
		"market": root + "/examples/market/openapi.yaml",
	}
	testcheck.NoError(t, os.WriteFile(specs["all"], mergedSpec(t), 0o644))
	for _, name := range serviceNames(t) {
		specs[name] = filepath.Join(root, name, "openapi.yaml")
	}
	fset := token.NewFileSet()
	imports := importer.ForCompiler(fset, "gc", func(path string) (io.ReadCloser, error) {
		export, err := exec.Command("go", "list", "-export", "-f", "{{.Export}}", path).Output()
		if err != nil {
			return nil, err
		}
		return os.Open(strings.TrimSpace(string(export)))
	})
	for name, spec := range specs {
		runIn(t, ".", nil, ogen, "-config", config, "-loglevel", "error",
			"-package", name, "-target", filepath.Join(dir, name), spec)
		typeCheck(t, fset, imports, filepath.Join(dir, name))
	}

	overlayFile := writePayOverlay(t, dir)
	out := runIn(t, ".", []string{"PAY_URL=" + start(t, "pay").URL()},
		"go", "test", "-v", "-vet=off", "-count=1", "-timeout=5m", "-overlay", overlayFile, "./testdata/ogen")
	if !strings.Contains(out, "--- PASS: Example") {
		t.Errorf("the example did not run:\n%s", out)
	}
}
