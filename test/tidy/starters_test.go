package tidy

import (
	"fmt"
	"go/ast"
	"go/scanner"
	"go/token"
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
			copied = append(copied, "demo.go", "shop.go", "shop_test.go")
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

// countCodeLines returns the number of lines of Go source that are neither blank nor comments.
func countCodeLines(source string) int {
	positions := token.NewFileSet().AddFile("", -1, len(source))
	var tokens scanner.Scanner
	tokens.Init(positions, []byte(source), nil, 0) // This mode skips comments.
	hasCode := map[int]bool{}
	for {
		position, kind, literal := tokens.Scan()
		if kind == token.EOF {
			return len(hasCode)
		}
		first := positions.Line(position)
		hasCode[first] = true
		for i, line := range strings.Split(literal, "\n") { // A raw string can have several.
			if strings.TrimSpace(line) != "" {
				hasCode[first+i] = true
			}
		}
	}
}

func TestCountCodeLines(t *testing.T) {
	for source, want := range map[string]int{
		"// a\n\n\t// b\n":           0,
		"/* a\nb */\nf()\n":          1,
		"f( // a\n\t// b\n)":         2,
		"a = `b\n\n// c\nd`\n// e\n": 3,
	} {
		if got := countCodeLines(source); got != want {
			t.Errorf("countCodeLines(%q) = %d, want %d", source, got, want)
		}
	}
}

// Comments and blank lines do not count, so that an explanation never competes with code.
func TestStartersStaySmall(t *testing.T) {
	const maxFileLines, maxTotalLines = 880, 5450
	total := 0
	for _, f := range starterFiles("*.go") {
		if f.isTest() || path.Base(f.name) == "maelstrom.go" {
			continue
		}
		lines := countCodeLines(f.text)
		if lines > maxFileLines {
			t.Errorf("%s has %d lines of code, want at most %d", f.name, lines, maxFileLines)
		}
		if f.dir() != smallHarness {
			total += lines
		}
	}
	t.Logf("the starters have %d lines of code", total)
	if total == 0 || total > maxTotalLines {
		t.Errorf("the starters have %d lines of code, want 1 to %d", total, maxTotalLines)
	}
}

func TestREADMEHasTheStartersLineCounts(t *testing.T) {
	readme, err := fs.ReadFile(root, "README.md")
	if err != nil {
		t.Fatal(err)
	}
	generatedName := strings.NewReplacer("starters/minigateway/", "", "starters/mini", "").Replace
	counted := rule(func(f file) []string {
		rounded := (strings.Count(f.text, "\n") + 5) / 10 * 10
		want := fmt.Sprintf("\n%-18s%5d ", generatedName(f.name), rounded)
		if !strings.Contains(string(readme), want) {
			return []string{"README.md lacks " + want}
		}
		return nil
	})
	files := starterFiles("main.go")
	for _, name := range []string{"shop.go", "demo.go", "index.html", "openapi.yaml"} {
		name = "starters/minigateway/" + name
		files = append(files, file{name, readText(t, name)})
	}
	counted.check(t, files)
	counted.wantProblems(t, file{"starters/minichat/main.go", strings.Repeat("\n", 15)}, " 20 ")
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
