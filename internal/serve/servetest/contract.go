package servetest

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"mime"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"dongne/internal/serve"
	"dongne/internal/yaml"
)

// Contract returns handler, wrapped so that the test fails unless each of its answers is as openapi, the service's OpenAPI document,
// says: the status, the headers that are described, the content type and the body. It also does what Record does.
//
//	server := httptest.NewServer(servetest.Contract(t, "reviews", openapi, handler))
//
// The answers are looked at when the test ends. What the documents here do not use of OpenAPI is an error, never passed over.
func Contract(t testing.TB, service string, openapi []byte, handler http.Handler) http.Handler {
	t.Helper()
	document, err := ReadDocument(openapi)
	if err != nil {
		t.Fatalf("openapi.yaml: %v", err)
	}
	return watch(t, handler, func(exchanges []Exchange) {
		for _, e := range exchanges {
			if err := document.Check(e); err != nil {
				t.Errorf("%s %s answers %d, against openapi.yaml: %v", e.Method, e.URL, e.Response.Status, err)
			}
		}
		if dir := os.Getenv(exchangesVariable); dir != "" {
			save(t, filepath.Join(dir, service+".jsonl"), exchanges)
		}
	})
}

// A Document is an OpenAPI document, to hold answers against.
type Document struct{ root map[string]any }

// ReadDocument reads a document. Its error names the line.
func ReadDocument(openapi []byte) (*Document, error) {
	parsed, _ := yaml.Parse(openapi) // Value reports the error
	value, err := parsed.Value()
	if err != nil {
		return nil, err
	}
	root, _ := value.(map[string]any)
	if version, _ := root["openapi"].(string); !strings.HasPrefix(version, "3.1.") {
		return nil, fmt.Errorf("openapi: %v, want 3.1", root["openapi"])
	}
	return &Document{root}, nil
}

// Check returns nil if an answer is as the document says. The shell's own routes need not be in it, and what the shell refuses
// before any route sees it is a problem as its schema Problem describes them.
func (d *Document) Check(e Exchange) error {
	path := specPath(e.Route[max(0, strings.Index(e.Route, "/")):]) // a pattern may be for any method
	method := e.Method
	if method == http.MethodHead {
		method = http.MethodGet
	}
	operation, there := find(d.root, "paths", path, strings.ToLower(method))
	switch {
	case e.Route == "":
		if e.Response.Status < 400 {
			return errors.New("no route, and no refusal")
		}
		return d.checkContent(map[string]any{"application/problem+json": map[string]any{
			"schema": map[string]any{"$ref": "#/components/schemas/Problem"}}}, e)
	case !there && slices.Contains(serve.ShellRoutes, method+" "+path):
		return nil
	case !there:
		return fmt.Errorf("%s %s is not in the document", method, path)
	}
	response, there := find(operation, "responses", strconv.Itoa(e.Response.Status))
	if !there {
		if response, there = find(operation, "responses", "default"); !there {
			return errors.New("the status is not in the document")
		}
	}
	return d.checkResponse(response, e)
}

func (d *Document) checkResponse(response any, e Exchange) error {
	fields, err := d.fields(response, "description", "headers", "content")
	if err != nil {
		return err
	}
	headers, _ := fields["headers"].(map[string]any)
	for _, name := range slices.Sorted(maps.Keys(headers)) {
		if err := d.checkHeader(headers[name], name, e.Response.Header); err != nil {
			return err
		}
	}
	content, _ := fields["content"].(map[string]any)
	if len(content) == 0 {
		if e.Response.Body != "" {
			return errors.New("there is a body, and the document has none")
		}
		return nil
	}
	return d.checkContent(content, e)
}

func (d *Document) checkHeader(header any, name string, all http.Header) error {
	fields, err := d.fields(header, "description", "required", "schema")
	if err != nil {
		return err
	}
	text := all.Get(name)
	if text == "" {
		if fields["required"] == true {
			return fmt.Errorf("the header %s is required", name)
		}
		return nil
	}
	err = d.fits(fields["schema"], text, name)
	var value any // as the schema may want a number or a truth value
	if err != nil && json.Unmarshal([]byte(text), &value) == nil && d.fits(fields["schema"], value, name) == nil {
		return nil
	}
	return err
}

// checkContent holds the content type and the body against the content of a response.
func (d *Document) checkContent(content map[string]any, e Exchange) error {
	kind, _, err := mime.ParseMediaType(e.Response.Header.Get("Content-Type"))
	if err != nil {
		return fmt.Errorf("Content-Type: %w", err)
	}
	media, there := content[kind]
	if !there {
		if media, there = content["*/*"]; !there {
			return fmt.Errorf("the content type %s is not in the document", kind)
		}
	}
	fields, err := d.fields(media, "schema", "example")
	if err != nil || e.Method == http.MethodHead || e.Response.Truncated || fields["schema"] == nil {
		return err // or there is no whole body to look at
	}
	var body any = e.Response.Body
	if e.Response.Base64 {
		bytes, err := base64.StdEncoding.DecodeString(e.Response.Body)
		if err != nil {
			return err
		}
		body = string(bytes)
	}
	if kind == "application/json" || strings.HasSuffix(kind, "+json") {
		if err := json.Unmarshal([]byte(e.Response.Body), &body); err != nil {
			return fmt.Errorf("the body: %w", err)
		}
	}
	return d.fits(fields["schema"], body, "the body")
}

// fields returns the fields of an object of the document, behind its $ref if it is one. Any but the known ones is an error.
func (d *Document) fields(object any, known ...string) (map[string]any, error) {
	fields, ok := object.(map[string]any)
	if ok && fields["$ref"] != nil {
		target, err := d.resolve(fields)
		if err != nil {
			return nil, err
		}
		fields, ok = target.(map[string]any)
	}
	if !ok {
		return nil, fmt.Errorf("%v stands in the document, want a mapping", object)
	}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if !slices.Contains(known, name) {
			return nil, fmt.Errorf("the document has %q, which servetest does not know there", name)
		}
	}
	return fields, nil
}

// resolve returns what a $ref refers to.
func (d *Document) resolve(reference map[string]any) (any, error) {
	name, _ := reference["$ref"].(string)
	path, isLocal := strings.CutPrefix(name, "#/")
	target, there := find(d.root, strings.Split(path, "/")...)
	if !isLocal || !there {
		return nil, fmt.Errorf("$ref: %q is not in the document", name)
	}
	return target, nil
}

// find goes down the keys of mappings in each other.
func find(value any, keys ...string) (any, bool) {
	for _, key := range keys {
		mapping, _ := value.(map[string]any)
		inner, there := mapping[key]
		if !there {
			return nil, false
		}
		value = inner
	}
	return value, true
}
