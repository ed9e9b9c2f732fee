package openapi

import (
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func readFile(t testing.TB, name string) string {
	t.Helper()
	text, err := os.ReadFile("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func mustParse(t *testing.T, text string) *Document {
	t.Helper()
	d, err := Parse([]byte(text))
	if err != nil {
		t.Fatalf("%v in\n%s", err, text)
	}
	return d
}

// merge adds a spec to testdata/gateway.yaml as the service "pet-shop", and returns the merged
// spec. It fails the test unless Parse accepts the result.
func merge(t *testing.T, d *Document) string {
	t.Helper()
	m := NewMerger("gateway", mustParse(t, readFile(t, "gateway.yaml")))
	if err := m.Add("pet-shop", d); err != nil {
		t.Fatal(err)
	}
	mustParse(t, string(m.YAML()))
	return string(m.YAML())
}

// The expected result is testdata/merged.yaml, which test/e2e also validates with the library
// kin-openapi.
func TestMerge(t *testing.T) {
	shop := readFile(t, "shop.yaml")
	for name, text := range map[string]string{
		"YAML":    shop,
		"Windows": "\ufeff" + strings.ReplaceAll(shop, "\n", "\r\n"),
		"JSON":    string(mustParse(t, shop).Root.JSON()),
	} {
		if diff := cmp.Diff(readFile(t, "merged.yaml"), merge(t, mustParse(t, text))); diff != "" {
			t.Errorf("%s: mismatch (-want +got):\n%s", name, diff)
		}
	}
}

func TestMergeReferencesOfVersion31(t *testing.T) {
	merged := merge(t, mustParse(t, `openapi: 3.1.1
security: [key: []]
paths:
  /a: { $ref: "#/components/pathItems/A" }
webhooks:
  b: { $ref: "#/webhooks/c" }
  c: {}
components:
  securitySchemes: { key: {} }
  pathItems:
    A: { get: { operationId: a } }
  schemas:
    B: { $anchor: b, items: { $ref: "#b" }, not: { $ref: "https://a.example/s#/components/schemas/B" } }
`))
	for _, want := range []string{
		`"#/components/pathItems/pet-shop_A"`, "operationId: pet-shop_a", "- pet-shop_key: []",
		`"#/webhooks/pet-shop_c"`, "$anchor: pet-shop_b", `"#pet-shop_b"`, "a.example/s#/components/schemas/B\n",
	} {
		if !strings.Contains(merged, want) {
			t.Errorf("%q is missing in\n%s", want, merged)
		}
	}
}

// sharingGateway is a gateway's spec with the components that services can share: a bearer token
// scheme and the Problem schema.
const sharingGateway = `openapi: 3.1.0
components:
  securitySchemes: { token: { type: http, scheme: bearer } }
  schemas:
    Problem: { required: [code], properties: { code: { type: string }, detail: { type: string } } }
`

// mergeShared merges a spec twice, as the services a and b, and returns the result.
func mergeShared(t *testing.T, spec string) *Document {
	t.Helper()
	m := NewMerger("gateway", mustParse(t, sharingGateway))
	for _, name := range []string{"a", "b"} {
		if err := m.Add(name, mustParse(t, "openapi: 3.1.0\n"+spec)); err != nil {
			t.Fatal(err)
		}
	}
	return mustParse(t, string(m.YAML()))
}

func TestMergeSharesProblem(t *testing.T) {
	// code is the start of a schema with a required field "code". Each case that uses it can add
	// more properties, and must close the "properties" mapping.
	const code = `required: [code], properties: {code: {type: string}`
	// Each case has the service's Problem schema, and the name of the schema that its references
	// must point to after merging: the gateway's "Problem" or its own "b_Problem".
	for _, tt := range []struct{ problem, want string }{
		// The gateway's schema has all of these fields.
		{`{` + code + `}}`, "Problem"},
		{`{required: [detail, code], properties: {code: {$ref: "#/components/schemas/Code"}}}`, "Problem"},
		// The gateway's schema lacks a field, or has it with another type.
		{`{` + code + `, field: {type: string}}}`, "b_Problem"},
		{`{` + code + `, detail: {type: array}}}`, "b_Problem"},
		// A reference points to a part of the service's schema.
		{`{` + code + `, detail: {$ref: "#/components/schemas/Problem/properties/code"}}}`, "b_Problem"},
		// The service's schema does not require "code".
		{`{required: [codes]}`, "b_Problem"},
		{`{type: string}`, "b_Problem"},
	} {
		schemas := mergeShared(t, `components:
  schemas:
    Code: { type: string }
    Failure: { $ref: "#/components/schemas/Problem" }
    Problem: `+tt.problem).Root.Get("components", "schemas")
		if got := schemas.Get("b_Failure", "$ref").Text(); got != "#/components/schemas/"+tt.want {
			t.Errorf("%s: the reference is %s, want one to %s", tt.problem, got, tt.want)
		}
		if tt.want == "Problem" && schemas.Get("b_Problem") != nil {
			t.Errorf("%s: the merged spec still has b_Problem", tt.problem)
		}
	}
}

func TestMergeSharesSecuritySchemes(t *testing.T) {
	merged := mergeShared(t, `security: [jwt: [], user: []]
paths:
  /inherited: { get: {} }
  /public: { get: { security: [] } }
  /optional: { get: { security: [user: [], {}] } }
  /behind: { get: { security: [proxy: []] } }
  /scopes: { get: { security: [jwt: [read], jwt: [write]] } }
  /both: { get: { security: [{ key: [], basic: [] }] } }
  /others: { get: { security: [query: [], oauth: [read]] } }
components:
  securitySchemes:
    jwt: { type: http, scheme: Bearer }
    user: { type: apiKey, in: header, name: X-User }
    proxy: { type: apiKey, in: header, name: X-Auth-Request-User }
    basic: { type: http, scheme: basic }
    key: { type: apiKey, in: header, name: Key }
    query: { type: apiKey, in: query, name: Key }
    oauth: { type: oauth2, flows: {} }
`)
	// Service b must use the gateway's scheme "token" where possible, and otherwise the schemes
	// that service a has added. Only its OAuth scheme is not shared.
	for path, want := range map[string]string{
		"/b/inherited": `[{"token":[]}]`,
		"/b/public":    `[]`,
		"/b/optional":  `[{"token":[]},{}]`,
		"/b/behind":    `[{"token":[]}]`,
		"/b/scopes":    `[{"token":["read"]},{"token":["write"]}]`,
		"/b/both":      `[{"a_key":[],"a_basic":[]}]`,
		"/b/others":    `[{"a_query":[]},{"b_oauth":["read"]}]`,
	} {
		if got := string(merged.Root.Get("paths", path, "get", "security").JSON()); got != want {
			t.Errorf("%s: security is %s, want %s", path, got, want)
		}
	}
	var names []string
	for _, scheme := range merged.Root.Get("components", "securitySchemes").Children() {
		names = append(names, scheme.Key)
	}
	want := []string{"token", "a_basic", "a_key", "a_query", "a_oauth", "b_oauth"}
	if diff := cmp.Diff(want, names); diff != "" {
		t.Errorf("schemes (-want +got):\n%s", diff)
	}

	// A scheme that a $ref points to must be kept. mergeShared fails if the reference is broken.
	mergeShared(t, `components:
  securitySchemes:
    jwt: { type: http, scheme: bearer }
    alias: { $ref: "#/components/securitySchemes/jwt" }
`)
}

func TestMergeRejectsTakenNames(t *testing.T) {
	for _, template := range []string{
		"paths: {/x: {get: {operationId: NAME}}}", "components: {schemas: {NAME: {}}}", "webhooks: {NAME: {}}",
	} {
		spec := func(name string) *Document {
			return mustParse(t, "openapi: 3.1.0\n"+strings.Replace(template, "NAME", name, 1))
		}
		m := NewMerger("gateway", mustParse(t, "openapi: 3.1.0"))
		// With their prefixes, both names become "a_b_c".
		first := m.Add("a", spec("b_c"))
		before := string(m.YAML())
		second := m.Add("a_b", spec("c"))
		if first != nil || second == nil || !strings.HasPrefix(second.Error(), `line 2: "a_b_c"`) {
			t.Errorf("%s: the two calls of Add returned %v and %v, "+
				"want nil and a name conflict on line 2", template, first, second)
		}
		if string(m.YAML()) != before {
			t.Errorf("%s: the failed Add changed the spec", template)
		}
	}
}

func TestParseErrors(t *testing.T) {
	// Each key is the second line of a spec, and each value is a part of the expected error.
	for text, want := range map[string]string{
		"info: a: b":                                               "quote",
		"paths: [a]":                                               "expected a mapping",
		"paths: {a: {}}":                                           `must start with "/"`,
		"paths: {/a: {fetch: {}}}":                                 "not a method",
		"paths: {/a: {parameters: {}}}":                            "must be a list",
		"paths: {/a: {get: {$ref: '#/paths'}}}":                    "does not allow $ref",
		"paths: {/a: {get: {tags: a}}}":                            "list of names",
		"paths: {/a: {get: &a {operationId: a}, put: *a}}":         "already used on line 2",
		"tags: [name: a, name: a]":                                 "a unique name",
		"security: [a: []]":                                        "not defined",
		"components: {schemas: {a b: {}}}":                         "only letters",
		"components: {schemas: {a: {$ref: '#/b'}}}":                "does not exist",
		"components: {schemas: {a: {$ref: '#/components'}}}":       "not a component",
		"components: {schemas: {a: {$ref: b.yaml}}}":               "another file",
		"components: {schemas: {a: {$ref: }}}":                     "in quotes",
		"components: {links: {a: {$ref: '#/components/links/a'}}}": "cycle",
	} {
		_, err := Parse([]byte("openapi: 3.1.0\n" + text))
		if err == nil || !strings.HasPrefix(err.Error(), "line 2: ") || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got error %v, want %q on line 2", text, err, want)
		}
	}
	for _, text := range []string{"", "[]", `swagger: "2.0"`, "openapi: 3.2.0"} {
		if _, err := Parse([]byte(text)); err == nil || !strings.Contains(err.Error(), "supported") {
			t.Errorf("Parse(%q) returned %v, want an unsupported version", text, err)
		}
	}
}

// If Parse accepts a spec, merging that spec must succeed, and Parse must accept the merged spec
// too.
func FuzzMerge(f *testing.F) {
	f.Add(readFile(f, "shop.yaml"))
	f.Fuzz(func(t *testing.T, text string) {
		d, err := Parse([]byte(text))
		d.Operations()
		if err == nil {
			merge(t, d)
		}
	})
}
