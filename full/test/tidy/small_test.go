package tidy

import (
	"fmt"
	"go/ast"
	"go/types"
	"path"
	"regexp"
	"strings"
	"testing"
)

// These rules are for the root module.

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

// A service may omit a declaration of the plumbing, but must not change one or have its own.
func TestSmallServicesHaveTheSamePlumbing(t *testing.T) {
	var services []file
	for name := range strings.FieldsSeq("auth chat geo logs pay search") {
		source := "../" + name + "/main.go"
		services = append(services, file{source, readText(t, source)})
	}
	identical := rule(func(f file) (problems []string) {
		own := plumbing(f)
		if own["serve"] == "" {
			problems = append(problems, "has no serve after the line // Plumbing:")
		}
		others := map[string]map[string]string{}
		for _, other := range services {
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
				problems = append(problems, name+" is in no other service; move it above the plumbing")
			}
			if len(different) > 0 {
				problems = append(problems, fmt.Sprintf("%s differs from its copy in %v", name, different))
			}
		}
		return problems
	})
	identical.check(t, services)
	identical.wantProblems(t, file{"main.go", "\n// Plumbing:\nfunc main() {}\nvar extra int"},
		"has no serve", "main differs", "extra is in no other")
}

// Only the adapters and the directory test may use a library, so a service is easy to copy.
func TestSmallProgramsAreSelfContained(t *testing.T) {
	standalone := rule(func(f file) (problems []string) {
		isExempt := path.Base(f.name) == "maelstrom.go" || strings.HasPrefix(f.name, "../test/")
		if path.Ext(f.name) != ".go" || isExempt {
			return nil
		}
		for importPath := range f.imports() {
			first, _, _ := strings.Cut(importPath, "/")
			if first == "dongne" || strings.Contains(first, ".") {
				problems = append(problems, "imports "+importPath)
			}
		}
		return problems
	})
	standalone.check(t, smallFiles())
	standalone.wantProblems(t, file{"a.go", `package a; import ("os"; "dongne/b"; "example.com/c")`},
		"dongne/b", "example.com/c")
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

func TestREADMEShowsRealCode(t *testing.T) {
	_, code, _ := strings.Cut(readText(t, "../README.md"), "```go\n")
	code, _, _ = strings.Cut(code, "```")
	if code == "" || !strings.Contains(readText(t, "../chat/main.go"), code) {
		t.Errorf("the small chat does not contain the README's code:\n%s", code)
	}
}
