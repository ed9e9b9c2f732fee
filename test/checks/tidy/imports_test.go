package tidy

import (
	"path"
	"slices"
	"strings"
	"testing"

	"dongne/test/checks/internal/product"
)

// checksDir is this module's directory.
const checksDir = "test/checks/"

// allowedImports returns the root's packages, by directory, and the libraries that a file may import.
func allowedImports(f file) (dirs, libraries []string) {
	shared := []string{"internal/journal", "internal/serve"}
	switch f.dir() {
	case "maelstrom":
	case "internal/gateway":
		dirs = append(shared, "internal/backup")
	case "shop", "docs/_examples": // An owner copies the example into shop.
		dirs = append(shared, "internal/gateway")
	case ".":
		dirs = append(shared, "internal/backup", "internal/gateway", "shop")
	default:
		dirs = shared
	}
	if path.Base(f.name) == "maelstrom.go" || path.Dir(f.dir()) == "maelstrom/examples" {
		libraries = append(libraries, "github.com/jepsen-io/maelstrom/demo/go")
	}
	if f.isTest() {
		const goCmp = "github.com/google/go-cmp/cmp"
		libraries = append(libraries, goCmp, goCmp+"/cmpopts", "pgregory.net/rapid")
	}
	return dirs, libraries
}

// layered returns the rule for the imports of a root module that has this name.
func layered(module string) rule {
	return func(f file) (problems []string) {
		if strings.HasPrefix(f.name, checksDir) {
			return nil
		}
		dirs, libraries := allowedImports(f)
		for _, importPath := range f.imports() {
			dir, inModule := strings.CutPrefix(importPath, module+"/")
			host, _, _ := strings.Cut(importPath, "/")
			isAllowed := !strings.Contains(host, ".") || slices.Contains(libraries, importPath)
			if inModule {
				isAllowed = slices.Contains(dirs, dir)
			}
			if !isAllowed {
				problems = append(problems, "imports "+importPath+"; see allowedImports")
			}
		}
		return problems
	}
}

// A service needs only two small packages, so it is easy to read and to copy.
func TestRootImports(t *testing.T) {
	module := product.Run(t, product.RootDir, []string{"GOWORK=off"}, "go", "list", "-m")
	layered(strings.TrimSpace(module)).check(t, allFiles())

	sample := layered("example.com/m")
	const source = `package a; import ("os"; "pgregory.net/rapid"
		"example.com/m/internal/serve"; "example.com/m/internal/backup"; "example.com/m/shop")`
	sample.wantProblems(t, file{"chat/main.go", source}, "backup", "m/shop", "rapid")
	sample.wantProblems(t, file{"internal/journal/a_test.go", source}, "backup", "m/shop")
	sample.wantProblems(t, file{"internal/gateway/a.go", source}, "m/shop", "rapid")
	sample.wantProblems(t, file{"maelstrom/a_test.go", source}, "serve", "backup", "m/shop")
	sample.wantProblems(t, file{"main.go", source}, "rapid")
}
