package servetest

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"mime"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"dongne/full/internal/openapi"
	"dongne/full/internal/serve"
	"dongne/full/internal/yaml"
)

// Contract wraps a handler and checks each response against the service's OpenAPI spec. The test
// fails unless the response's status, declared headers, content type and body match the spec. Like
// Record, Contract also saves the exchanges if DONGNE_EXCHANGES is set.
//
//	server := httptest.NewServer(servetest.Contract(t, "reviews", openapi, handler))
//
// A JSON body must not have a field that its schema does not declare, even if the schema lacks
// "additionalProperties: false". To allow any other fields, write "additionalProperties: true".
//
// The responses are checked when the test ends. The test also fails if the spec has a constraint
// that cannot be checked, such as an unknown keyword, or if the gateway would be unable to merge
// the spec with those of other services.
func Contract(t testing.TB, service string, spec []byte, handler http.Handler) http.Handler {
	t.Helper()
	document, err := ReadDocument(spec)
	if err != nil {
		t.Fatalf("openapi.yaml: %v", err)
	}
	return recordExchanges(t, handler, func(exchanges []Exchange) {
		for _, e := range exchanges {
			if err := document.Check(e); err != nil {
				t.Errorf("%s %s: the %d response does not match openapi.yaml: %v",
					e.Method, e.URL, e.Response.Status, err)
			}
		}
		if dir := os.Getenv(exchangesVariable); dir != "" {
			saveExchanges(t, filepath.Join(dir, service+".jsonl"), exchanges)
		}
	})
}

// A Document checks responses against an OpenAPI spec.
type Document struct {
	spec       *openapi.Document
	operations map[string]*yaml.Node // by "GET /path"
}

// ReadDocument parses an OpenAPI 3.0 or 3.1 spec. Its error includes the line number.
func ReadDocument(text []byte) (*Document, error) {
	spec, err := openapi.Parse(text)
	if err != nil {
		return nil, err
	}
	d := &Document{spec: spec, operations: map[string]*yaml.Node{}}
	for _, op := range spec.Operations() {
		d.operations[op.Method+" "+op.Path] = op.Node
	}
	return d, nil
}

// Check returns an error unless a response matches the spec. The spec does not have to list
// serve.BuiltinRoutes. A request that reached no route must get a problem response, which must match
// the schema Problem if the spec has one. Error pages for browsers are not checked.
func (d *Document) Check(e Exchange) error {
	if e.IsErrorPage() || e.IsPreflight() {
		return nil
	}
	if e.Route == "" {
		return d.checkUnrouted(e)
	}
	// Remove the method from the route's pattern, if it has one.
	pathStart := max(0, strings.Index(e.Route, "/"))
	path := specPath(e.Route[pathStart:])
	name := e.Method + " " + path
	if e.Method == http.MethodHead && d.operations[name] == nil {
		name = "GET " + path
	}
	operation := d.operations[name]
	builtIn := slices.Contains(serve.BuiltinRoutes, name) ||
		slices.Contains(serve.BuiltinRoutes, name+"{$}")
	if operation == nil && builtIn {
		return nil
	}
	if operation == nil {
		return fmt.Errorf("the operation %s is missing", name)
	}
	responses, status := operation.Get("responses"), strconv.Itoa(e.Response.Status)
	response := cmp.Or(responses.Get(status), responses.Get(status[:1]+"XX"), responses.Get("default"))
	if response == nil {
		return fmt.Errorf("the operation on line %d does not list this status", operation.Line)
	}
	return d.checkResponse(response, e)
}

// IsPreflight reports whether the exchange is a successful CORS preflight. Specs do not list
// preflights, because only browsers send them.
func (e Exchange) IsPreflight() bool {
	return e.Method == http.MethodOptions && e.Response.Status == http.StatusNoContent &&
		e.Request.Header.Get("Access-Control-Request-Method") != ""
}

// IsErrorPage reports whether the response is an error that a browser received as an HTML page.
// Specs do not list error pages, because a spec describes what API clients receive.
func (e Exchange) IsErrorPage() bool {
	return e.Response.Status >= 400 && serve.Navigates(e.Request.Header) &&
		strings.HasPrefix(e.Response.Header.Get("Content-Type"), "text/html")
}

func (d *Document) checkUnrouted(e Exchange) error {
	if e.Response.Status < 400 {
		return errors.New("the request reached no route, so the status must be 400 or higher")
	}
	media := yaml.NewMapping()
	if problem := d.spec.Root.Get("components", "schemas", "Problem"); problem != nil {
		media.Set("schema", problem)
	}
	return d.checkContent(yaml.NewMapping(yaml.Entry("application/problem+json", media)), e)
}

func (d *Document) checkResponse(response *yaml.Node, e Exchange) error {
	response, err := d.readObject(response, "description", "headers", "content", "links")
	if err != nil {
		return err
	}
	for _, header := range response.Get("headers").Children() {
		if err := d.checkHeader(header, e.Response.Header.Values(header.Key)); err != nil {
			return err
		}
	}
	if content := response.Get("content"); len(content.Children()) > 0 {
		return d.checkContent(content, e)
	}
	if e.Response.Body != "" && e.Method != http.MethodHead {
		return fmt.Errorf("it has a body, but the response on line %d has no content", response.Line)
	}
	return nil
}

func (d *Document) checkHeader(header *yaml.Node, values []string) error {
	name := "header " + header.Key
	header, err := d.readObject(header, "description", "required", "deprecated", "style", "explode",
		"schema", "content", "example", "examples")
	if err != nil {
		return err
	}
	if len(values) == 0 && header.Get("required").Literal() == "true" {
		return fmt.Errorf("the required %s is missing", name)
	}
	schema := header.Get("schema")
	for _, media := range header.Get("content").Children() { // there is at most one
		schema = media.Get("schema")
	}
	if len(values) == 0 || schema == nil {
		return nil
	}
	// A header is text, but its schema may describe a number, a boolean, JSON or a comma-separated
	// list. The header is valid if any of these interpretations matches the schema.
	err = d.validate(schema, values[0], newLocation(name))
	if err == nil {
		return nil
	}
	var texts, scalars []any
	for item := range strings.SplitSeq(strings.Join(values, ","), ",") {
		item = strings.TrimSpace(item)
		texts = append(texts, item)
		scalars = append(scalars, decodeOrText(item))
	}
	for _, value := range []any{decodeOrText(values[0]), texts, scalars} {
		if d.validate(schema, value, newLocation(name)) == nil {
			return nil
		}
	}
	return err
}

func decodeOrText(text string) any {
	value, err := decodeJSON([]byte(text))
	if err != nil {
		return text
	}
	return value
}

// checkContent checks the content type and the body.
func (d *Document) checkContent(content *yaml.Node, e Exchange) error {
	contentType, _, err := mime.ParseMediaType(e.Response.Header.Get("Content-Type"))
	if err != nil {
		return fmt.Errorf("invalid Content-Type %q: %w", e.Response.Header.Get("Content-Type"), err)
	}
	media := findMediaType(content, contentType)
	if media == nil {
		return fmt.Errorf("the content type %s is not listed for this status", contentType)
	}
	media, err = d.readObject(media, "schema", "example", "examples", "encoding")
	if err != nil {
		return err
	}
	schema := media.Get("schema")
	if schema == nil || e.Method == http.MethodHead || e.Response.Truncated {
		return nil
	}
	body := []byte(e.Response.Body)
	if e.Response.Base64 {
		body, err = base64.StdEncoding.DecodeString(e.Response.Body)
		if err != nil {
			return err
		}
	}
	if contentType != "application/json" && !strings.HasSuffix(contentType, "+json") {
		return d.validate(schema, string(body), newLocation("body (not JSON, so checked as one string)"))
	}
	value, err := decodeJSON(body)
	if err != nil {
		return fmt.Errorf("the body is not valid JSON: %w", err)
	}
	// A problem's fields come from package serve, so the service does not have to declare them all.
	if contentType == "application/problem+json" {
		return d.validate(schema, value, newLocation("body"))
	}
	return d.validateDeclared(schema, value, newLocation("body"))
}

// findMediaType returns the most specific entry of content that covers a content type, or nil.
func findMediaType(content *yaml.Node, contentType string) *yaml.Node {
	family, _, _ := strings.Cut(contentType, "/")
	for _, want := range []string{contentType, family + "/*", "*/*"} {
		for _, media := range content.Children() {
			listed, _, _ := strings.Cut(media.Key, ";")
			if strings.EqualFold(strings.TrimSpace(listed), want) {
				return media
			}
		}
	}
	return nil
}

// readObject returns an object of the spec, after following any $ref. Each field of the object must
// be one of the known names or an extension (x-…). Any other field is an error, because a
// misspelled field would silently turn off a check.
func (d *Document) readObject(object *yaml.Node, known ...string) (*yaml.Node, error) {
	object, err := d.spec.Deref(object)
	if err != nil {
		return nil, &uncheckableError{err.Error()}
	}
	for _, field := range object.Children() {
		if !slices.Contains(known, field.Key) && !strings.HasPrefix(field.Key, "x-") {
			return nil, cannotCheck(field, "is not a field here; use one of "+strings.Join(known, ", "))
		}
	}
	return object, nil
}
