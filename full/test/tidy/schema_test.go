package tidy

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/token"
	"io/fs"
	"math"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"

	"dongne/full/internal/openapi"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/yaml"
)

// visitNodes calls visit once for every node under the roots, following $ref.
func visitNodes(spec *openapi.Document, roots []*yaml.Node, visit func(*yaml.Node)) {
	seen := map[*yaml.Node]bool{nil: true}
	for i := 0; i < len(roots); i++ {
		n := roots[i]
		if seen[n] {
			continue
		}
		seen[n] = true
		visit(n)
		roots = append(roots, n.Children()...)
		if n.Key == "$ref" {
			target, _ := spec.Resolve(n) // Parse has checked that every $ref resolves
			roots = append(roots, target)
		}
	}
}

// closedResponseProblems reports each response schema that forbids new fields.
func closedResponseProblems(f file) (problems []string) {
	spec, err := openapi.Parse([]byte(f.text))
	if err != nil {
		return []string{err.Error()}
	}
	var responses []*yaml.Node
	for _, op := range spec.Operations() {
		responses = append(responses, op.Node.Get("responses"))
	}
	visitNodes(spec, responses, func(n *yaml.Node) {
		closes := n.Key == "additionalProperties" || n.Key == "unevaluatedProperties"
		if closes && n.Literal() == "false" {
			problems = append(problems, fmt.Sprintf("line %d: remove %s from this response schema, "+
				"so that clients accept new fields", n.Line, n.Key))
		}
	})
	return problems
}

func TestResponsesAreOpen(t *testing.T) {
	rule(closedResponseProblems).check(t, ownSpecs())
	rule(closedResponseProblems).wantProblems(t, file{text: `openapi: 3.1.0
paths:
  /rooms:
    post:
      requestBody: { content: { application/json: { schema: { additionalProperties: false } } } }
      responses:
        "200": { content: { application/json: { schema: { $ref: "#/components/schemas/Room" } } } }
components:
  schemas:
    Room:
      unevaluatedProperties: false
      properties:
        parent: { $ref: "#/components/schemas/Room" }
        owner: { additionalProperties: false }
`}, "line 11: remove unevaluatedProperties", "line 14: remove additionalProperties")
}

// wideIntegerProblems reports integers that evidently need the format int64 but lack it. An integer
// with a maximum needs the format if the maximum exceeds 32 bits. An integer without a maximum
// needs it if its name suggests a size in bytes or a position in a log.
func wideIntegerProblems(f file) (problems []string) {
	spec, err := openapi.Parse([]byte(f.text))
	if err != nil {
		return []string{err.Error()}
	}
	visitNodes(spec, []*yaml.Node{spec.Root}, func(n *yaml.Node) {
		types := n.Get("type")
		if types == nil || !strings.Contains(string(types.JSON()), `"integer"`) || types.Kind == yaml.Mapping {
			return
		}
		maximum, err := strconv.ParseFloat(n.Get("maximum").Literal(), 64)
		isWide := maximum > math.MaxInt32
		if err != nil {
			isWide = strings.Contains(n.Key, "bytes") || n.Key == "seq" || n.Key == "offset"
		}
		if isWide && n.Get("format").Text() != "int64" {
			problems = append(problems, fmt.Sprintf("line %d: add format: int64 to %s", n.Line, n.Key))
		}
	})
	return problems
}

func TestWideIntegersHaveFormat(t *testing.T) {
	rule(wideIntegerProblems).check(t, ownSpecs())
	rule(wideIntegerProblems).wantProblems(t, file{text: `openapi: 3.1.0
components:
  schemas:
    price: { type: [integer, "null"], maximum: 2147483648 }
    raw_bytes: { type: integer }
    key_bytes: { type: integer, maximum: 64 }
    seq: { type: integer, format: int64 }
`}, "int64 to price", "int64 to raw_bytes")
}

// An enumSource links an enum in a spec to the Go declarations that contain its values.
type enumSource struct {
	service string
	schema  string // a path under components.schemas, without "properties"
	file    string
	// names lists declarations in the file, separated by spaces. A name of a constant or variable
	// selects the entire block that declares it. A name of a function selects that function.
	names  string
	except []string // literals in those declarations that are not values of the enum
}

// Each row has the service's directory, the schema, the Go file, the names of the declarations, and
// the literals to ignore.
var enumSources = []enumSource{
	{".", "Switch.mode", "internal/gateway/control/switch.go", "Over", nil},
	{".", "RouteStatus.mode", "internal/gateway/control/switch.go", "Over", nil},
	{".", "Step.do", "internal/gateway/control/canary.go", "Lock", nil},
	{".", "Canary.phase", "internal/gateway/control/canary.go", "Idle", nil},
	{".", "Entry.kind", "internal/gateway/control/control.go", "KindSwitch", nil},
	{".", "RouteStatus.verdict", "internal/gateway/control/guard.go", "Pending", nil},
	{".", "RouteStatus.breakers.additionalProperties", "internal/gateway/health.go", "breakerState", nil},
	{"auth", "Stage", "auth/realm/realm.go", "stageTexts", nil},
	{"chat", "Kind", "chat/room/rooms.go", "Direct", nil},
	{"chat", "Webhook.status", "internal/outbox/view.go", "StatusEnabled", nil},
	{"geo", "Run.state", "geo/archive/run.go", "Running", nil},
	{"logs", "Field.kinds.items", "logs/split/find.go", "Fields", nil},
	{"logs", "Item.level", "logs/line/level.go", "Levels", nil},
	{"pay", "Transfer.kind", "pay/ledger/view.go", "kindNames", []string{"opened", "changed", "commit", "abort"}},
	{"pay", "Status", "pay/ledger/view.go", "statusNames statusNameFailed", nil},
	{"pay", "Webhook.status", "internal/outbox/view.go", "StatusEnabled", nil},
	{"examples/desk", "State", "examples/desk/cases.go", "stateOpen", nil},
	{"examples/desk", "Step.do", "examples/desk/cases.go", "stepReport", nil},
	{"examples/market", "ListingStatus", "examples/market/listing.go", "onSale", nil},
	{"examples/market", "Listing.deleted_by", "examples/market/listing.go", "bySeller", nil},
	{"examples/market", "Purchase.status", "examples/market/listing.go", "pending", nil},
}

// declares reports whether a declaration has one of the names.
func declares(declaration ast.Decl, names []string) bool {
	if function, ok := declaration.(*ast.FuncDecl); ok {
		return slices.Contains(names, function.Name.Name)
	}
	for _, spec := range declaration.(*ast.GenDecl).Specs {
		if value, ok := spec.(*ast.ValueSpec); ok && slices.Contains(names, value.Names[0].Name) {
			return true
		}
	}
	return false
}

// valuesInCode returns the non-empty string literals in the declarations that s names, sorted.
func (s enumSource) valuesInCode(t *testing.T) (values []string) {
	text, err := fs.ReadFile(root, s.file)
	testcheck.NoError(t, err)
	for _, declaration := range (file{s.file, string(text)}).parse(0).Decls {
		if !declares(declaration, strings.Fields(s.names)) {
			continue
		}
		for n := range ast.Preorder(declaration) {
			if literal, ok := n.(*ast.BasicLit); ok && literal.Kind == token.STRING {
				value, _ := strconv.Unquote(literal.Value)
				values = append(values, value)
			}
		}
	}
	values = slices.DeleteFunc(values, func(v string) bool { return v == "" || slices.Contains(s.except, v) })
	slices.Sort(values)
	return slices.Compact(values)
}

// valuesInSpec returns the values of the enum, sorted.
func (s enumSource) valuesInSpec(t *testing.T) (values []string) {
	text, err := fs.ReadFile(root, path.Join(s.service, "openapi.yaml"))
	testcheck.NoError(t, err)
	spec, err := yaml.Parse(text)
	testcheck.NoError(t, err)
	schema := spec.Get("components", "schemas")
	for key := range strings.SplitSeq(s.schema, ".") {
		schema = cmp.Or(schema.Get("properties", key), schema.Get(key))
	}
	for _, value := range schema.Get("enum").Children() {
		values = append(values, value.Text())
	}
	slices.Sort(values)
	return values
}

// The tests that compare responses with the spec see only the enum values that they happen to
// produce. This test compares all values, because generated clients reject a value that the spec
// lacks.
func TestEnumsMatchCode(t *testing.T) {
	for _, s := range enumSources {
		got, want := s.valuesInSpec(t), s.valuesInCode(t)
		if len(want) == 0 || !slices.Equal(got, want) {
			t.Errorf("%s/openapi.yaml: %s has the values %q, but %s has %q", s.service, s.schema, got, s.file, want)
		}
	}
}
