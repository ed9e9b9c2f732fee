package tidy

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// These rules are for the root module.

// allowedImports returns the root's packages and the libraries that a file may import.
func allowedImports(name string) (allowed []string) {
	dir := strings.TrimPrefix(path.Dir(name), "../")
	shared := []string{"dongne/internal/journal", "dongne/internal/serve"}
	switch dir {
	case "internal/journal", "internal/serve", "maelstrom":
	case "shop":
		allowed = append(shared, "dongne/internal/gateway")
	case "..":
		allowed = append(shared, "dongne/internal/gateway", "dongne/shop")
	default:
		allowed = shared
	}
	if path.Base(name) == "maelstrom.go" || path.Dir(dir) == "maelstrom/examples" {
		allowed = append(allowed, "github.com/jepsen-io/maelstrom/demo/go")
	}
	if strings.HasSuffix(name, "_test.go") {
		const goCmp = "github.com/google/go-cmp/cmp"
		allowed = append(allowed, goCmp, goCmp+"/cmpopts", "pgregory.net/rapid")
	}
	return allowed
}

// A service needs only two small packages, so it is easy to read and to copy.
func TestRootImports(t *testing.T) {
	layered := rule(func(f file) (problems []string) {
		if path.Ext(f.name) != ".go" {
			return nil
		}
		for importPath := range f.imports() {
			first, _, _ := strings.Cut(importPath, "/")
			isStandard := first != "dongne" && !strings.Contains(first, ".")
			if !isStandard && !slices.Contains(allowedImports(f.name), importPath) {
				problems = append(problems, "imports "+importPath)
			}
		}
		return problems
	})
	layered.check(t, smallFiles())
	const source = `package a; import ("os"; "dongne/internal/serve"; "dongne/shop"; "pgregory.net/rapid")`
	layered.wantProblems(t, file{"../chat/main.go", source}, "dongne/shop", "rapid")
	layered.wantProblems(t, file{"../internal/journal/a_test.go", source}, "serve", "dongne/shop")
}

// An owner removes this module, so a page of the root may only name its pages, and not link to them.
func TestRootHasNoLinkToThisModule(t *testing.T) {
	exists, mention := linkTargets(allFiles()), regexp.MustCompile("`full/(\\S+\\.md[^`]*)`")
	independent := rule(func(f file) (problems []string) {
		for _, target := range links(f) {
			if strings.HasPrefix(target, "../full") {
				problems = append(problems, "links to "+target)
			}
		}
		for _, match := range mention.FindAllStringSubmatch(f.text, -1) {
			if !exists[match[1]] {
				problems = append(problems, "names the missing page "+match[0])
			}
		}
		return problems
	})
	independent.check(t, smallFiles())
	independent.wantProblems(t, file{"../README.md", "[a](full/chat) [b](pay) `full/docs/gone.md`"}, "chat", "gone")
}
