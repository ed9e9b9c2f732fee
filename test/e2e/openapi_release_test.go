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
	"dongne/internal/testutil/testrelease"
	"dongne/internal/yaml"
)

// A specEdit replaces the first occurrence of a text in a spec.
type specEdit struct{ old, new string }

// allowModeration adds 204 to PATCH /rooms/{room}. Only an administrator who may not read the room
// gets it, and the releases rejected that request.
var allowModeration = specEdit{
	"  /rooms/{room}/accept:",
	"        \"204\": {description: Updated.}\n  /rooms/{room}/accept:",
}

// releasedSpecEdits are the edits that released specs need to describe today's responses, by
// release and service directory.
var releasedSpecEdits = map[string]specEdit{
	"0.3.0 chat": allowModeration,
	"0.4.0 chat": allowModeration,
	// The released spec was wrong. /fields already returned the kind "literal", and never bool,
	// null or empty.
	"0.3.0 logs": {`[string, number, bool, "null", empty]`, `[string, number, literal]`},
	// Only a token exchange with the parameter "audience" gets this error. The release ignored that
	// parameter.
	"0.3.0 auth": {`invalid_scope,`, `invalid_scope, invalid_target,`},
	// Only an operator who views a hidden photo gets this Cache-Control value. The release could
	// not hide photos.
	"0.3.0 examples/photos": {`"public, max-age=5"]`, `"public, max-age=5", no-store]`},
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

// A releasedSpec is a service's spec in a release, changed to allow new fields.
type releasedSpec struct {
	*servetest.Document
	routes []string
}

func readReleasedSpec(t *testing.T, release testrelease.Release, dir string) releasedSpec {
	t.Helper()
	text, err := exec.Command("git", "show", release.Commit+":"+dir+"/openapi.yaml").Output()
	if err != nil {
		t.Skipf("this checkout lacks the commit %s; use a clone with the full history", release.Commit)
	}
	edit := releasedSpecEdits[release.Number+" "+dir]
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

// A client that was generated from a released spec can read today's responses, provided that it
// ignores new fields.
func TestOpenAPIResponsesMatchReleases(t *testing.T) {
	t.Parallel()
	recordings := exchangesDir(t)
	for _, dir := range append(serviceNames(t), exampleDirs...) {
		exchanges := readExchanges(t, filepath.Join(recordings, path.Base(dir)+".jsonl"))
		exchanges = slices.DeleteFunc(exchanges, newExcessFilter())
		for _, release := range testrelease.Since(t, root, "0.3.0") {
			t.Run(dir+" "+release.Number, func(t *testing.T) {
				readReleasedSpec(t, release, dir).checkAll(t, exchanges)
			})
		}
	}
}

// checkAll validates the exchanges whose operations the release had.
func (s releasedSpec) checkAll(t *testing.T, exchanges []servetest.Exchange) {
	if !slices.ContainsFunc(exchanges, s.has) {
		t.Error("no recorded request is for an operation of this release")
	}
	for _, e := range exchanges {
		if !s.has(e) {
			continue
		}
		if err := s.Check(e); err != nil {
			t.Errorf("%s: %s %s: the %d response violates the released spec: %v",
				e.Test, e.Method, e.URL, e.Response.Status, err)
		}
	}
}

func TestOpenAPILastReleaseAllowsOnlyNewFields(t *testing.T) {
	spec := readReleasedSpec(t, testrelease.Last(t, root), "examples/photos")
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
