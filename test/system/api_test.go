//go:build system

package system

import (
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	"dongne/internal/serve/servetest"
)

// listPublicPackages returns the directories of the packages that a user's code may depend on,
// which are those that the template, the examples and the docs import.
func listPublicPackages(t *testing.T) (dirs []string) {
	const importPath = `"dongne/(internal|maelstrom|examples/photos)/[a-z0-9/]+"`
	found := queryGit("grep", "--no-index", "-ohE", importPath, "--",
		"internal/project/testdata", "examples", "maelstrom/examples", "*.md",
		// Users do not copy fault injection or benchmarks.
		":!examples/sql/system_test.go", ":!examples/market/bench_test.go")
	if found == "" {
		t.Fatal("git grep found no imports in the examples; is git installed?")
	}
	for quoted := range strings.FieldsSeq(found) {
		dirs = append(dirs, strings.TrimPrefix(strings.Trim(quoted, `"`), "dongne/"))
	}
	slices.Sort(dirs)
	return slices.Compact(dirs)
}

// listAPI returns the exported declarations of the package in dir, as one string for each constant,
// variable, function, type, field and method.
func listAPI(t *testing.T, dir string) (api []string) {
	servetest.DependOn(t, "./"+dir)
	exportFile := strings.TrimSpace(goTool.MustRun(t, "list", "-export", "-f", "{{.Export}}", "./"+dir))
	open := func(string) (io.ReadCloser, error) { return os.Open(exportFile) }
	pkg, err := importer.ForCompiler(token.NewFileSet(), "gc", open).Import("dongne/" + dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range pkg.Scope().Names() {
		if !token.IsExported(name) {
			continue
		}
		switch object := pkg.Scope().Lookup(name).(type) {
		case *types.TypeName:
			api = append(api, "type "+name)
			api = append(api, listMembers(name, object.Type())...)
		case *types.Const:
			api = append(api, "const "+name+" "+formatType(object.Type()))
		default:
			api = append(api, name+" "+formatType(object.Type()))
		}
	}
	return api
}

// listMembers describes a type as a list of items. A struct has an item for each exported field,
// and any other type has one item for its underlying type. Each exported method adds an item. An
// interface's methods are all in one item, because adding a method breaks the interface's
// implementations.
func listMembers(name string, typ types.Type) (members []string) {
	if structure, ok := typ.Underlying().(*types.Struct); ok {
		for field := range structure.Fields() {
			if field.Exported() {
				members = append(members, name+"."+field.Name()+" "+formatType(field.Type()))
			}
		}
	} else {
		members = append(members, name+" = "+formatType(typ.Underlying()))
	}
	for method := range types.NewMethodSet(types.NewPointer(typ)).Methods() {
		if method.Obj().Exported() {
			members = append(members, name+"."+method.Obj().Name()+" "+formatType(method.Type()))
		}
	}
	return members
}

// formatType formats a type without the names of parameters, because callers do not depend on those
// names.
func formatType(typ types.Type) string {
	switch typ := typ.(type) {
	case *types.Signature:
		text := fmt.Sprintf("func(%s) (%s)", formatTuple(typ.Params()), formatTuple(typ.Results()))
		if typ.Variadic() {
			text += " variadic"
		}
		return text
	case *types.Interface:
		var methods []string
		for method := range typ.Methods() {
			methods = append(methods, method.Name()+" "+formatType(method.Type()))
		}
		return "interface{" + strings.Join(methods, "; ") + "}"
	}
	return releasedTypeNames.Replace(types.TypeString(typ, (*types.Package).Name))
}

// releasedTypeNames maps renamed types to their released names, which are now aliases.
var releasedTypeNames = strings.NewReplacer(
	"serve.ErrorMapping", "serve.Refusal",
	"engine.Options", "engine.Wanted",
)

func formatTuple(tuple *types.Tuple) string {
	var parts []string
	for v := range tuple.Variables() {
		parts = append(parts, formatType(v.Type()))
	}
	return strings.Join(parts, ", ")
}
