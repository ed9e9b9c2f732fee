// Package tidy checks the rules that the source tree follows. Each rule is a function that returns
// the problems it finds. The rule's test also verifies that it reports a sample violation.
package tidy

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
)

var root = os.DirFS("../..")

// A file is a file in the tree, with a name that is relative to the root.
type file struct {
	name, text string
}

func (f file) dir() string  { return path.Dir(f.name) }
func (f file) isTest() bool { return strings.HasSuffix(f.name, "_test.go") }

// parse returns the syntax tree of a Go file, as far as it can be parsed.
func (f file) parse(mode parser.Mode) *ast.File {
	tree, _ := parser.ParseFile(token.NewFileSet(), f.name, f.text, mode|parser.SkipObjectResolution)
	return tree
}

// imports maps the import paths of a Go file to the names under which it uses them.
func (f file) imports() map[string]string {
	names := map[string]string{}
	for _, spec := range f.parse(parser.ImportsOnly).Imports {
		importPath, _ := strconv.Unquote(spec.Path.Value)
		names[importPath] = path.Base(strings.TrimSuffix(importPath, "/v2"))
		if spec.Name != nil {
			names[importPath] = spec.Name.Name
		}
	}
	return names
}

// skippedDir matches the directories in which the documented commands leave programs and reports. It
// also matches this module's directory, which is not a part of the root module.
var skippedDir = regexp.MustCompile(`^(bin|store|dist|full)$`)

// allFiles returns the files of this module, and of the modules that are nested in it.
var allFiles = sync.OnceValue(func() []file { return readTree(root, "") })

// smallFiles returns the files of the repository's root module. Their names start with "../".
var smallFiles = sync.OnceValue(func() []file { return readTree(os.DirFS("../../.."), "../") })

// readTree returns every file in a tree, except those in .git, node_modules and the directories that
// the services and the harnesses create. It puts a prefix before each name.
func readTree(root fs.FS, prefix string) (files []file) {
	err := fs.WalkDir(root, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		ignored := slices.Contains([]string{".git", "data", "node_modules"}, entry.Name())
		if (ignored || skippedDir.MatchString(name)) && entry.IsDir() {
			return fs.SkipDir
		}
		if ignored || !entry.Type().IsRegular() {
			return nil
		}
		text, err := fs.ReadFile(root, name)
		files = append(files, file{prefix + name, string(text)})
		return err
	})
	if err != nil {
		panic(err)
	}
	return files
}

// nestedModules are the directories that have their own go.mod.
var nestedModules = []string{
	"bench", "deploy/operator", "examples/graphql", "examples/sql",
	"test/collector", "test/e2e", "test/kubernetes",
}

// goFiles returns the main module's test files if tests is true, and otherwise its other Go files.
func goFiles(tests bool) (files []file) {
	for _, f := range allFiles() {
		contains := func(dir string) bool { return strings.HasPrefix(f.name, dir+"/") }
		nested := slices.ContainsFunc(nestedModules, contains)
		if path.Ext(f.name) == ".go" && !nested && f.isTest() == tests {
			files = append(files, f)
		}
	}
	return files
}

// serviceDirs returns the directories of the gateway, the services and the examples.
func serviceDirs() (dirs []string) {
	for _, f := range allFiles() {
		if path.Base(f.name) == "openapi.yaml" && !strings.Contains(f.name, "testdata/") {
			dirs = append(dirs, f.dir())
		}
	}
	return dirs
}

// withDependencies returns the files that belong to the packages in dirs, or to a package that
// those import directly or indirectly.
func withDependencies(files []file, dirs ...string) (needed []file) {
	dirs = slices.Clone(dirs)
	for i := 0; i < len(dirs); i++ {
		for _, f := range files {
			if f.dir() != dirs[i] {
				continue
			}
			needed = append(needed, f)
			for importPath := range f.imports() {
				dir, inModule := strings.CutPrefix(importPath, "dongne/full/")
				if inModule && !slices.Contains(dirs, dir) {
					dirs = append(dirs, dir)
				}
			}
		}
	}
	return needed
}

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
