package servetest

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
)

const document = `openapi: 3.1.0
paths:
  /items/{id}:
    get:
      responses:
        "200":
          description: The item.
          headers:
            Retry-After: { required: true, schema: { type: integer } }
            X-Pages: { schema: { type: array, items: { type: integer } }, example: [1] }
          content:
            application/json:
              schema: { $ref: "#/components/schemas/Item" }
        "204": { description: Nothing. }
        "404": { $ref: "#/components/responses/Problem" }
  /any:
    get:
      responses:
        default: { $ref: "#/components/responses/Problem" }
components:
  responses:
    Problem:
      content:
        application/problem+json:
          schema: { $ref: "#/components/schemas/Problem" }
  schemas:
    Problem: { type: object, required: [code], properties: { code: {} } }
    Item:
      type: object
      additionalProperties: false
      required: [id]
      properties:
        id: { type: string, pattern: "^[a-z]+$", maxLength: 5 }
        at: { type: string, format: date-time }
        stars: { type: integer, minimum: 1, maximum: 5 }
        kind: { enum: [good, 1] }
        tags: { type: [array, "null"], maxItems: 2, items: { type: string } }
        either: { anyOf: [{ type: boolean }, { const: maybe }] }
`

// newExchange returns a response of GET /items/{id}, with the headers that the spec above requires.
func newExchange(status int, body string) Exchange {
	e := Exchange{Method: "GET", Route: "GET /items/{id}", Response: Response{Status: status}}
	e.Response.Header = http.Header{"Content-Type": {"application/json"}, "Retry-After": {"1"}}
	e.Response.Body = body
	if status >= 400 {
		e.Response.Header.Set("Content-Type", "application/problem+json")
	}
	return e
}

func TestCheck(t *testing.T) {
	d, err := ReadDocument([]byte(document))
	if err != nil {
		t.Fatal(err)
	}
	modified := func(e Exchange, modify func(*Exchange)) Exchange { modify(&e); return e }
	const validBody = `{"id":"abc"}`
	for name, tt := range map[string]struct {
		e    Exchange
		want string // a part of the error, or "" if the response is valid
	}{
		"an item": {newExchange(200,
			`{"id":"abc","at":"2026-12-22T02:31:44.5Z","stars":5,"kind":1,"tags":["a"],"either":"maybe"}`), ""},
		"a nullable field":            {newExchange(200, `{"id":"abc","tags":null}`), ""},
		"no content":                  {newExchange(204, ``), ""},
		"a problem":                   {newExchange(404, `{"code":"c"}`), ""},
		"a problem with extra fields": {newExchange(404, `{"code":"c","outcome":"unknown"}`), ""},
		"HEAD": {modified(newExchange(200, ``), func(e *Exchange) {
			e.Method = "HEAD"
		}), ""},
		"a list in a header": {modified(newExchange(200, validBody), func(e *Exchange) {
			e.Response.Header.Set("X-Pages", "1, 2")
		}), ""},
		"a wrong list": {modified(newExchange(200, validBody),
			func(e *Exchange) { e.Response.Header.Set("X-Pages", "1, a") }), "X-Pages"},
		"any status": {modified(newExchange(500, `{"code":"c"}`), func(e *Exchange) {
			e.Route = "GET /any"
		}), ""},
		"a built-in route": {modified(newExchange(200, `{}`), func(e *Exchange) {
			e.Route = "GET /health"
		}), ""},
		"the API reference": {modified(newExchange(200, `{}`), func(e *Exchange) {
			e.Route = "GET /docs/{$}"
		}), ""},
		"rejected before routing": {modified(newExchange(421, `{"code":"c"}`), func(e *Exchange) {
			e.Route = ""
		}), ""},

		"an undeclared status": {newExchange(201, validBody), "status"},
		"an undeclared route": {modified(newExchange(200, validBody),
			func(e *Exchange) { e.Route = "GET /hidden" }), "GET /hidden is missing"},
		"an undeclared method": {modified(newExchange(200, validBody),
			func(e *Exchange) { e.Method = "PUT" }), "PUT /items/{id} is missing"},
		"an undeclared content type": {modified(newExchange(200, validBody),
			func(e *Exchange) { e.Response.Header.Set("Content-Type", "text/html") }), "text/html is not"},
		"no content type": {modified(newExchange(200, validBody),
			func(e *Exchange) { e.Response.Header.Del("Content-Type") }), "Content-Type"},
		"a header missing": {modified(newExchange(200, validBody),
			func(e *Exchange) { e.Response.Header.Del("Retry-After") }), "Retry-After is missing"},
		"a header of another type": {modified(newExchange(200, validBody),
			func(e *Exchange) { e.Response.Header.Set("Retry-After", "soon") }), "Retry-After is"},
		"an unexpected body": {newExchange(204, validBody), "has no content"},
		"no body":            {newExchange(200, ``), "JSON"},
		"two values":         {newExchange(200, validBody+validBody), "after top-level value"},
		"a field missing":    {newExchange(200, `{}`), "required"},
		"an undeclared field": {newExchange(200, `{"id":"abc","secret":1}`),
			"body.secret is not in the schema"},
		"a field of the wrong type": {newExchange(200, `{"id":7}`),
			`body.id is 7, but line 33 requires type: "string"`},
		"a pattern mismatch":      {newExchange(200, `{"id":"ABC"}`), "pattern"},
		"too long":                {newExchange(200, `{"id":"abcdef"}`), "maxLength"},
		"an invalid time":         {newExchange(200, `{"id":"abc","at":"yesterday"}`), "date-time"},
		"not an integer":          {newExchange(200, `{"id":"abc","stars":1.5}`), "integer"},
		"below the minimum":       {newExchange(200, `{"id":"abc","stars":0}`), "minimum"},
		"above the maximum":       {newExchange(200, `{"id":"abc","stars":6}`), "maximum"},
		"not in the enum":         {newExchange(200, `{"id":"abc","kind":"1"}`), "enum"},
		"a long list":             {newExchange(200, `{"id":"abc","tags":["a","b","c"]}`), "maxItems"},
		"an item of another type": {newExchange(200, `{"id":"abc","tags":["a",1]}`), "body.tags[1]"},
		"no alternative matches":  {newExchange(200, `{"id":"abc","either":"no"}`), "anyOf"},
		"a problem without code":  {newExchange(404, `{}`), "required"},
		"a success without a route": {modified(newExchange(200, validBody),
			func(e *Exchange) { e.Route = "" }), "400 or higher"},
	} {
		switch err := d.Check(tt.e); {
		case tt.want == "" && err != nil:
			t.Errorf("%s: Check() = %v, want nil", name, err)
		case tt.want != "" && (err == nil || !strings.Contains(err.Error(), tt.want)):
			t.Errorf("%s: Check() = %v, want an error with %q", name, err, tt.want)
		}
	}
}

func TestMisspelledSpecFieldIsUncheckable(t *testing.T) {
	d, _ := ReadDocument([]byte(strings.Replace(document, "  schema: { $ref", "  shema: { $ref", 1)))
	if err := d.Check(newExchange(200, `{"id":"abc"}`)); !isUncheckable(err) {
		t.Errorf("Check() = %v, want an uncheckable error", err)
	}
}

// recordingTest records errors and cleanup functions instead of passing them to the real test.
type recordingTest struct {
	testing.TB
	cleanups []func()
	errors   []string
}

func (f *recordingTest) Cleanup(cleanup func()) { f.cleanups = append(f.cleanups, cleanup) }
func (f *recordingTest) Errorf(format string, args ...any) {
	f.errors = append(f.errors, fmt.Sprintf(format, args...))
}

func TestContract(t *testing.T) {
	for body, wantErrors := range map[string]int{`{"id":"abc"}`: 0, `{"id":7}`: 1} {
		recorder := &recordingTest{TB: t}
		mux := http.NewServeMux()
		mux.HandleFunc("GET /items/{id}", func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			w.Header().Set("Retry-After", "1")
			io.WriteString(w, body)
		})
		Serve(t, Contract(recorder, "test", []byte(document), mux)).Get("/items/1").WantBody(body)
		for _, cleanup := range recorder.cleanups {
			cleanup()
		}
		if len(recorder.errors) != wantErrors {
			t.Errorf("%s: errors are %q, want %d", body, recorder.errors, wantErrors)
		}
	}
}

func TestIsErrorPage(t *testing.T) {
	for _, c := range []struct {
		accept, contentType string
		status              int
		want                bool
	}{
		{accept: "text/html", contentType: "text/html; charset=utf-8", status: 404, want: true},
		{accept: "*/*", contentType: "text/html; charset=utf-8", status: 404},
		{accept: "text/html", contentType: "application/problem+json", status: 404},
		{accept: "text/html", contentType: "text/html; charset=utf-8", status: 200},
	} {
		var e Exchange
		e.Request.Header = http.Header{"Accept": {c.accept}}
		e.Response.Header = http.Header{"Content-Type": {c.contentType}}
		e.Response.Status = c.status
		if got := e.IsErrorPage(); got != c.want {
			t.Errorf("IsErrorPage() for %+v = %v, want %v", c, got, c.want)
		}
	}
}
