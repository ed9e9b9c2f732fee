package e2e

import (
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"dongne/internal/openapi"
	"dongne/internal/serve/servetest"
	"dongne/internal/testutil/testcheck"
	"dongne/internal/yaml"
)

// lastRelease is the commit of the last release. Users might have generated clients from its specs.
const lastRelease = "99e0cae3"

// releasedSpecEdits are the edits that the specs of lastRelease need to describe today's responses,
// by service directory.
var releasedSpecEdits = map[string]struct{ old, new string }{
	// The released spec was wrong. /fields already returned the kind "literal", and never bool,
	// null or empty.
	"logs": {`[string, number, bool, "null", empty]`, `[string, number, literal]`},
	// Only a token exchange with the parameter "audience" gets this error. The release ignored that
	// parameter.
	"auth": {`invalid_scope,`, `invalid_scope, invalid_target,`},
	// Only an operator who views a hidden photo gets this Cache-Control value. The release could
	// not hide photos.
	"examples/photos": {`"public, max-age=5"]`, `"public, max-age=5", no-store]`},
}

// allowNewFields makes every object schema under n allow fields that the schema does not list. The
// alternatives of a oneOf can then overlap, so each oneOf becomes an anyOf.
func allowNewFields(n *yaml.Node) {
	for _, child := range n.Children() {
		allowNewFields(child)
	}
	if n.Key == "oneOf" {
		n.Key = "anyOf"
	}
	others := n.Get("additionalProperties")
	// A node with the key "properties" is usually a map of field names and not a schema. Its child
	// "properties" would then be just a field with that name.
	isSchema := n.Key != "properties" || n.Get("type").Text() == "object"
	if isSchema && n.Get("properties") != nil && (others == nil || others.Literal() == "false") {
		n.Set("additionalProperties", yaml.NewMapping())
	}
}

// A releasedSpec is a service's spec in lastRelease, changed to allow new fields.
type releasedSpec struct {
	*servetest.Document
	routes []string
}

func readReleasedSpec(t *testing.T, dir string) releasedSpec {
	t.Helper()
	text, err := exec.Command("git", "show", lastRelease+":"+dir+"/openapi.yaml").Output()
	if err != nil {
		t.Skipf("this checkout lacks the commit %s; use a clone with the full history", lastRelease)
	}
	edit := releasedSpecEdits[dir]
	spec, err := openapi.Parse([]byte(strings.Replace(string(text), edit.old, edit.new, 1)))
	testcheck.NoError(t, err)
	allowNewFields(spec.Root)
	var released releasedSpec
	released.Document, err = servetest.ReadDocument(spec.Root.YAML())
	testcheck.NoError(t, err)
	for _, op := range spec.Operations() {
		released.routes = append(released.routes, op.Method+" "+op.Path)
	}
	return released
}

// patternSuffixes matches the parts of a ServeMux pattern that do not appear in the corresponding
// path of a spec.
var patternSuffixes = regexp.MustCompile(`\{\$\}|\.\.\.`)

// has reports whether the release had the operation of an exchange.
func (s releasedSpec) has(e servetest.Exchange) bool {
	route := e.Route[max(0, strings.Index(e.Route, "/")):]
	return slices.Contains(s.routes, e.Method+" "+patternSuffixes.ReplaceAllString(route, ""))
}

// A client of the last release can read today's responses, provided that it ignores new fields.
func TestResponsesMatchLastRelease(t *testing.T) {
	t.Parallel()
	recordings := exchangesDir(t)
	for _, dir := range append(serviceNames(t), exampleDirs...) {
		t.Run(dir, func(t *testing.T) {
			spec := readReleasedSpec(t, dir)
			all := readExchanges(t, filepath.Join(recordings, path.Base(dir)+".jsonl"))
			checked := 0
			for _, e := range slices.DeleteFunc(all, newExcessFilter()) {
				if !spec.has(e) {
					continue
				}
				checked++
				if err := spec.Check(e); err != nil {
					t.Errorf("%s: %s %s: the %d response violates the released spec: %v",
						e.Test, e.Method, e.URL, e.Response.Status, err)
				}
			}
			if checked == 0 {
				t.Errorf("no recorded request is for an operation of %s", lastRelease)
			}
		})
	}
}

func TestLastReleaseAllowsOnlyNewFields(t *testing.T) {
	spec := readReleasedSpec(t, "examples/photos")
	const id = `"id":"0123456789abcdef0123456789abcdef"`
	for body, wantValid := range map[string]bool{
		`{` + id + `,"widths":[160],"added":1}`: true,
		`{` + id + `}`:                          false,
		`{` + id + `,"widths":["160"]}`:         false,
	} {
		e := servetest.Exchange{Method: "POST", Route: "POST /photos"}
		e.Response.Status = 201
		e.Response.Header = map[string][]string{"Content-Type": {"application/json"}}
		e.Response.Body = body
		if err := spec.Check(e); !spec.has(e) || (err == nil) != wantValid {
			t.Errorf("%s: got error %v, want valid: %t", body, err, wantValid)
		}
	}
}
