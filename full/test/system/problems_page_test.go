//go:build system

package system

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/yaml"

	"github.com/google/go-cmp/cmp"
)

var (
	codeLiteral = regexp.MustCompile(`^"[a-z]+(-[a-z]+)*"$`)
	codeName    = regexp.MustCompile(`^[cC]ode([A-Z]\w*)?$`)
	errorStatus = regexp.MustCompile(`^([45]\d\d|http\.Status\w+|status\w*)$`)
)

// findProblemCodes returns the problem codes in the files of one package. A string literal counts
// as a code in these cases:
//   - It follows an HTTP error status in a call or a composite literal.
//   - It is the value of a field or constant whose name matches codeName.
//   - It is the first argument of a function whose first parameter is named "code".
func findProblemCodes(files []*ast.File) (codes []string) {
	takesCode := map[string]bool{}
	for _, file := range files {
		for _, decl := range file.Decls {
			if f, ok := decl.(*ast.FuncDecl); ok && f.Type.Params.NumFields() > 0 {
				names := f.Type.Params.List[0].Names
				takesCode[f.Name.Name] = len(names) > 0 && names[0].Name == "code"
			}
		}
	}
	add := func(e ast.Expr) {
		if literal, ok := e.(*ast.BasicLit); ok && codeLiteral.MatchString(literal.Value) {
			codes = append(codes, strings.Trim(literal.Value, `"`))
		}
	}
	addAfterStatus := func(list []ast.Expr) {
		for i := 1; i < len(list); i++ {
			if errorStatus.MatchString(types.ExprString(list[i-1])) {
				add(list[i])
			}
		}
	}
	for _, file := range files {
		ast.Inspect(file, func(node ast.Node) bool {
			switch n := node.(type) {
			case *ast.CallExpr:
				addAfterStatus(n.Args)
				if takesCode[types.ExprString(n.Fun)] && len(n.Args) > 0 {
					add(n.Args[0])
				}
			case *ast.CompositeLit:
				if n.Type != nil && strings.HasSuffix(types.ExprString(n.Type), "ResetUpdate") {
					return false // its code is the reason for resetting a chat stream
				}
				addAfterStatus(n.Elts)
			case *ast.KeyValueExpr:
				if codeName.MatchString(types.ExprString(n.Key)) {
					add(n.Value)
				}
			case *ast.ValueSpec:
				if codeName.MatchString(n.Names[0].Name) && len(n.Values) > 0 {
					add(n.Values[0])
				}
			}
			return true
		})
	}
	return codes
}

func TestFindProblemCodes(t *testing.T) {
	file, err := parser.ParseFile(token.NewFileSet(), "", `package p
		const codeA, name = "a", "no"
		func bad(code, detail string) error { return serve.Problem(400, code, "no") }
		var _ = []any{bad("b", "no"), f(http.StatusGone, "c-c", "no"), T{err, 404, "d"}, T{Code: "e"}}
		var _ = []any{f("no"), T{200, "no"}, f(404, "not a code")}`, 0)
	if err != nil {
		t.Fatal(err)
	}
	got := findProblemCodes([]*ast.File{file})
	if diff := cmp.Diff([]string{"a", "b", "c-c", "d", "e"}, got); diff != "" {
		t.Errorf("codes (-want +got):\n%s", diff)
	}
}

// listProblemCodes returns the problem codes of the program in dir. It combines the codes in the
// packages that the program links with the codes that the program's spec lists. The spec is needed
// because findProblemCodes misses the codes that state machines keep in a table.
//
// Each package's codes are cached in codesByPackage. The test fails if the spec's list lacks a code
// from the program's own packages.
func listProblemCodes(t *testing.T, dir string, codesByPackage map[string][]string) []string {
	listed := listSpecCodes(t, dir)
	codes := slices.Clone(listed)
	const format = `{{if .Module}}{{.ImportPath}} {{join .GoFiles " "}}{{"\n"}}{{end}}`
	goTool := &servetest.Process{Binary: "go"}
	for line := range strings.Lines(goTool.MustRun(t, "list", "-deps", "-f", format, "./"+dir)) {
		importPath, names, _ := strings.Cut(line, " ")
		packageDir := strings.TrimPrefix(strings.TrimPrefix(importPath, "dongne/full"), "/")
		if packageDir == "logs/elastic" { // its errors imitate Elasticsearch's
			continue
		}
		if packageDir == "geo/source" { // its codes identify the findings in an import's report
			continue
		}
		if packageDir == "internal/edge" && dir != "." { // only the gateway sends this package's codes
			continue
		}
		if _, ok := codesByPackage[packageDir]; !ok {
			codesByPackage[packageDir] = findProblemCodes(parseFiles(t, packageDir, strings.Fields(names)))
		}
		for _, code := range codesByPackage[packageDir] {
			if listed != nil && strings.HasPrefix(packageDir, dir) && !slices.Contains(listed, code) {
				t.Errorf("%s/openapi.yaml does not list the code %s of %s", dir, code, packageDir)
			}
			codes = append(codes, code)
		}
	}
	return codes
}

// listSpecCodes returns the codes in a program's OpenAPI spec, or nil if the spec has no such list.
func listSpecCodes(t *testing.T, dir string) (codes []string) {
	spec, err := yaml.Parse([]byte(readFile(t, filepath.Join(dir, "openapi.yaml"))))
	if err != nil {
		t.Fatal(err)
	}
	for _, code := range spec.Get("components").Get("schemas").Get("Code").Get("examples").Children() {
		codes = append(codes, code.Text())
	}
	return codes
}

func parseFiles(t *testing.T, dir string, names []string) (files []*ast.File) {
	for _, name := range names {
		name = filepath.Join(dir, name)
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}
	return files
}

const problemsTableHeader = "| code | source | meaning |\n| --- | --- | --- |\n"

var problemRow = regexp.MustCompile("(?m)^\\| `([a-z-]+)` \\| [^|]* \\| (.+) \\|$")

// TestProblemsPage checks that the table in docs/problems.md has exactly the codes that are in the
// source. The meanings of the codes are written by hand in that page, and -update keeps them.
func TestProblemsPage(t *testing.T) {
	const name = "docs/problems.md"
	intro, table, _ := strings.Cut(readFile(t, name), problemsTableHeader)
	meanings := map[string]string{}
	for _, row := range problemRow.FindAllStringSubmatch(table, -1) {
		meanings[row[1]] = row[2]
	}
	codesByPackage := map[string][]string{}
	programs := map[string][]string{}
	for _, dir := range documentedPrograms {
		for _, code := range listProblemCodes(t, dir, codesByPackage) {
			programs[code] = appendNew(programs[code], programName(dir))
		}
	}
	page := intro + problemsTableHeader
	for _, code := range slices.Sorted(maps.Keys(programs)) {
		source := strings.Join(programs[code], ", ")
		if len(programs[code]) > len(documentedPrograms)/2 {
			source = "shared"
		}
		if meanings[code] == "" {
			t.Errorf("%s does not explain the code %s", name, code)
		}
		page += fmt.Sprintf("| `%s` | %s | %s |\n", code, source, meanings[code])
	}
	checkGenerated(t, name, page)
}
