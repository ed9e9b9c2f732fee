package project

import (
	"bytes"
	"fmt"
	"go/ast"
	"go/format"
	"go/parser"
	"go/token"
	"go/types"
	"path"
	"slices"
	"strconv"
	"strings"
)

// A goFile lists the imports of a Go file, and the names that it declares and uses. A name that is
// used as a selector, such as a method, is stored with a leading dot.
type goFile struct {
	name     string
	imports  []string // the directories of the imported packages of this module
	declares []string
	uses     map[string]bool
}

// parseGoFile parses a Go file regardless of its build constraints. An invalid file is an error,
// unless it is in testdata. Imports of copyModule count as imports of this module, because an
// update brings the user's own services from the copy into a new checkout.
func parseGoFile(name string, text []byte, copyModule string) (*goFile, error) {
	f := &goFile{name: name, uses: map[string]bool{}}
	tree, err := parser.ParseFile(token.NewFileSet(), name, text, 0)
	if err != nil && isTestdata(name) {
		return f, nil
	}
	if err != nil {
		return nil, err
	}
	for _, spec := range tree.Imports {
		importPath, _ := strconv.Unquote(spec.Path.Value) // the parser has checked it
		if dir, isInternal := strings.CutPrefix(importPath, module+"/"); isInternal {
			f.imports = append(f.imports, dir)
		} else if dir, ok := strings.CutPrefix(importPath, copyModule+"/"); ok && !isMissing(dir) {
			f.imports = append(f.imports, dir)
		}
	}
	// The parser resolves names only within one file. Names that it leaves unresolved might be
	// declared at the package level of another file.
	declared, unresolved := tree.Scope.Objects, tree.Unresolved
	for name := range declared {
		f.declares = append(f.declares, name)
		if token.IsExported(name) && !strings.HasSuffix(tree.Name.Name, "_test") {
			f.declares = append(f.declares, "."+name) // an external test package uses it as pkg.Name
		}
	}
	for _, ident := range unresolved {
		f.uses[ident.Name] = true
	}
	for node := range ast.Preorder(tree) {
		switch node := node.(type) {
		case *ast.SelectorExpr:
			f.uses["."+node.Sel.Name] = true
		case *ast.FuncDecl:
			// Record a method only if its type is declared in another file. If this file declares
			// the type, any file that uses the type already depends on this file through the type's
			// name.
			if node.Recv.NumFields() == 1 && declared[receiverType(node)] == nil {
				f.declares = append(f.declares, "."+node.Name.Name)
			}
		}
	}
	return f, nil
}

func receiverType(method *ast.FuncDecl) string {
	name, _, _ := strings.Cut(types.ExprString(method.Recv.List[0].Type), "[")
	return strings.TrimPrefix(name, "*")
}

// dependsOn reports whether f might use a declaration of the other file.
func (f *goFile) dependsOn(other *goFile) bool {
	isUsed := func(name string) bool { return f.uses[name] }
	return path.Dir(f.name) == path.Dir(other.name) && slices.ContainsFunc(other.declares, isUsed)
}

// renameModule changes the imports of this module in all Go files, and formats the files.
func renameModule(files fileSet, newModule string) error {
	for name, f := range files {
		if !isGo(name) {
			continue
		}
		renamed, err := renameImports(f.data, newModule)
		if err != nil && isTestdata(name) {
			continue
		}
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		files[name] = copiedFile{renamed, f.mode}
	}
	return nil
}

// renameImports replaces this module's path in a file's imports. It leaves the old module path in
// all other strings, because stored data and tokens contain that name.
func renameImports(source []byte, newModule string) ([]byte, error) {
	tree, err := parser.ParseFile(token.NewFileSet(), "", source, parser.ImportsOnly)
	if err != nil {
		return nil, err
	}
	// Edit from the end of the file, so that the offsets of the earlier imports stay valid.
	for _, spec := range slices.Backward(tree.Imports) {
		if strings.HasPrefix(spec.Path.Value[1:], module+"/") {
			offset := int(spec.Path.Pos()-tree.FileStart) + len(`"`)
			source = slices.Concat(source[:offset], []byte(newModule), source[offset+len(module):])
		}
	}
	return format.Source(source) // the new paths may sort differently
}

// countGoLines counts all lines of Go files, including comments and blank lines.
func (files fileSet) countGoLines() (source, tests int) {
	for name, f := range files {
		lines := bytes.Count(f.data, []byte("\n"))
		if isTest(name) {
			tests += lines
		} else if isGo(name) {
			source += lines
		}
	}
	return source, tests
}
