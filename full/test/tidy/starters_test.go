package tidy

import (
	"fmt"
	"go/ast"
	"go/types"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// smallHarness is the starter that is not a part of the running system.
const smallHarness = "starters/minimaelstrom"

// starterFiles returns the starters' files whose names match a pattern.
func starterFiles(pattern string) []file {
	return slices.DeleteFunc(slices.Clone(allFiles()), func(f file) bool {
		matches, _ := path.Match("starters/*/"+pattern, f.name)
		return !matches
	})
}

// plumbing returns the declarations after the line "// Plumbing:" by name, with their comments.
func plumbing(f file) map[string]string {
	_, text, _ := strings.Cut(f.text, "\n// Plumbing:")
	_, text, _ = strings.Cut(text, "\n")
	f.text = "package main\n" + text
	tree := f.parse(0)
	declarations := map[string]string{}
	start := tree.Name.End() - tree.FileStart
	for _, decl := range tree.Decls {
		end := decl.End() - tree.FileStart
		declarations[declarationName(decl)] = strings.TrimSpace(f.text[start:end])
		start = end
	}
	return declarations
}

// declarationName returns the names that decl declares. A method's name includes its receiver.
func declarationName(decl ast.Decl) string {
	if function, ok := decl.(*ast.FuncDecl); ok {
		if function.Recv != nil {
			return types.ExprString(function.Recv.List[0].Type) + "." + function.Name.Name
		}
		return function.Name.Name
	}
	var names []string
	for _, spec := range decl.(*ast.GenDecl).Specs {
		switch spec := spec.(type) {
		case *ast.TypeSpec:
			names = append(names, spec.Name.Name)
		case *ast.ValueSpec:
			names = append(names, spec.Names[0].Name)
		}
	}
	return strings.Join(names, ", ")
}

// A starter may omit a declaration of the plumbing, but must not change one or have its own.
func TestStartersHaveTheSamePlumbing(t *testing.T) {
	starters := slices.DeleteFunc(starterFiles("main.go"), func(f file) bool {
		// The gateway has no journal, and its server is a proxy.
		return f.dir() == "starters/minigateway" || f.dir() == smallHarness
	})
	identical := rule(func(f file) (problems []string) {
		own := plumbing(f)
		if own["serve"] == "" {
			problems = append(problems, "has no serve after the line // Plumbing:")
		}
		others := map[string]map[string]string{}
		for _, other := range starters {
			others[other.name] = plumbing(other)
		}
		delete(others, f.name)
		for name, text := range own {
			shared := false
			var different []string
			for other, declarations := range others {
				otherText, ok := declarations[name]
				shared = shared || ok
				if ok && otherText != text {
					different = append(different, other)
				}
			}
			if !shared {
				problems = append(problems, name+" is in no other starter; move it above the plumbing")
			}
			if len(different) > 0 {
				problems = append(problems, fmt.Sprintf("%s differs from its copy in %v", name, different))
			}
		}
		return problems
	})
	identical.check(t, starters)
	identical.wantProblems(t, file{"main.go", "\n// Plumbing:\nfunc main() {}\nvar extra int"},
		"has no serve", "main differs", "extra is in no other")
}

func TestStartersAreSelfContained(t *testing.T) {
	standalone := rule(func(f file) (problems []string) {
		if strings.Contains(f.text, "//go:build maelstrom\n") {
			return nil
		}
		name := path.Base(f.name)
		copied := []string{"main.go", "main_test.go"}
		if f.dir() == "starters/minigateway" {
			copied = append(copied, "backup.go", "backup_test.go", "demo.go", "journal.go",
				"journal_test.go", "shop.go", "shop_test.go")
		}
		if !slices.Contains(copied, name) {
			problems = append(problems, "is not copied by new -standalone")
		}
		for importPath := range f.imports() {
			first, _, _ := strings.Cut(importPath, "/")
			if first == "dongne" || strings.Contains(first, ".") {
				problems = append(problems, "imports "+importPath)
			}
		}
		return problems
	})
	standalone.check(t, starterFiles("*.go"))
	standalone.wantProblems(t, file{"a.go", `package a; import ("os"; "dongne/b"; "example.com/c")`},
		"not copied", "dongne/b", "example.com/c")
}

// test/starters runs the checks in the starters' READMEs, so the tutorial must show the same ones.
func TestTutorialHasTheStartersChecks(t *testing.T) {
	read := func(name string) string {
		text, err := fs.ReadFile(root, name)
		if err != nil {
			t.Fatal(err)
		}
		return regexp.MustCompile(` \\\n *`).ReplaceAllString(string(text), " ") // joins continued lines
	}
	pattern := regexp.MustCompile(`\./(starters/\w+)\n.* (-w .*\n)(?s:.*?)(diff\n(?:[-+ ].*\n)+)`)
	checks := pattern.FindAllStringSubmatch(read("maelstrom/README.md"), -1)
	if len(checks) != 2 {
		t.Fatalf("the tutorial checks %d starters, want 2", len(checks))
	}
	for _, check := range checks {
		readme := check[1] + "/README.md"
		for _, want := range check[2:] { // the options and the diff
			if !strings.Contains(read(readme), want) {
				t.Errorf("%s lacks the tutorial's %q", readme, want)
			}
		}
	}
}
