// Package tidy checks the rules that the root module's files follow, and those of this module. Each
// rule is a function that returns the problems it finds. The rule's test also verifies that it
// reports a sample violation.
package tidy

import (
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"dongne/test/checks/internal/product"
)

// A file is a file in the repository, with a name that is relative to the root.
type file struct {
	name, text string
}

func (f file) dir() string  { return path.Dir(f.name) }
func (f file) isTest() bool { return strings.HasSuffix(f.name, "_test.go") }

// imports returns the import paths of a Go file, and nothing for another file.
func (f file) imports() (paths []string) {
	if path.Ext(f.name) != ".go" {
		return nil
	}
	tree, _ := parser.ParseFile(token.NewFileSet(), f.name, f.text, parser.ImportsOnly)
	for _, spec := range tree.Imports {
		paths = append(paths, strings.Trim(spec.Path.Value, `"`))
	}
	return paths
}

// skipped matches git's files, the output of the documented commands, and the optional module, which
// has its own rules.
var skipped = regexp.MustCompile(`(^|/)(\.git|data|node_modules)$|^(bin|store|dist|full)$`)

// allFiles returns every file that is not skipped.
var allFiles = sync.OnceValue(func() (files []file) {
	root := os.DirFS(product.RootDir)
	err := fs.WalkDir(root, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		isSkipped := skipped.MatchString(name)
		if isSkipped && entry.IsDir() {
			return fs.SkipDir
		}
		if isSkipped || !entry.Type().IsRegular() {
			return nil
		}
		text, err := fs.ReadFile(root, name)
		files = append(files, file{name, string(text)})
		return err
	})
	if err != nil {
		panic(err)
	}
	return files
})

// A rule returns the problems of one file.
type rule func(file) []string

// check fails the test for each problem in the files.
func (r rule) check(t *testing.T, files []file) {
	t.Helper()
	if len(files) == 0 {
		t.Error("there are no files to check")
	}
	for _, f := range files {
		for _, problem := range r(f) {
			t.Errorf("%s: %s", f.name, problem)
		}
	}
}

// wantProblems fails the test unless a file has exactly one problem for each of the wanted texts.
func (r rule) wantProblems(t *testing.T, f file, wants ...string) {
	t.Helper()
	problems := r(f)
	missing := func(want string) bool { return !strings.Contains(strings.Join(problems, "\n"), want) }
	if len(problems) != len(wants) || slices.ContainsFunc(wants, missing) {
		t.Errorf("the problems of the bad example are %q, want %q", problems, wants)
	}
}
