package clients

// This file validates requests and responses against the gateway's spec.

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"
	"github.com/getkin/kin-openapi/routers"
	"github.com/getkin/kin-openapi/routers/legacy"
	"github.com/google/go-cmp/cmp"

	"dongne/test/checks/internal/product"
)

type apiSpec struct {
	doc    *openapi3.T
	router routers.Router
}

func loadSpec(t *testing.T, text string) apiSpec {
	t.Helper()
	doc, err := openapi3.NewLoader().LoadFromData([]byte(text))
	product.Must(t, err)
	doc.Servers = nil // The tests' gateways have other addresses.
	router, err := legacy.NewRouter(doc)
	product.Must(t, err)
	return apiSpec{doc, router}
}

// checkExchanges validates requests and their responses. Exactly the requests in wantInvalid, as
// "METHOD URL", must violate the spec, and the gateway must have rejected those.
func (s apiSpec) checkExchanges(t *testing.T, all []exchange, wantInvalid ...string) {
	t.Helper()
	var invalid []string
	for _, e := range all {
		name := e.request.Method + " " + e.request.RequestURI
		input, err := s.findOperation(e.request)
		if err != nil {
			t.Errorf("%s is not in the spec: %v", name, err)
			continue
		}
		if err := openapi3filter.ValidateRequest(t.Context(), input); err != nil {
			t.Logf("%s: %.200v", name, err)
			invalid = append(invalid, name)
			if e.status < 300 {
				t.Errorf("%s violates the spec, but got the status %d", name, e.status)
			}
		}
		if err := validateResponse(t.Context(), input, e); err != nil {
			t.Errorf("%s with status %d violates the spec: %v", name, e.status, err)
		}
	}
	if diff := cmp.Diff(wantInvalid, invalid); diff != "" {
		t.Errorf("the requests that violate the spec differ (-want +got):\n%s", diff)
	}
}

func (s apiSpec) findOperation(r *http.Request) (*openapi3filter.RequestValidationInput, error) {
	route, params, err := s.router.FindRoute(r)
	return &openapi3filter.RequestValidationInput{
		Request: r, PathParams: params, Route: route,
		Options: &openapi3filter.Options{AuthenticationFunc: openapi3filter.NoopAuthenticationFunc},
	}, err
}

// validateResponse returns an error unless the spec declares the response's status, headers, content
// type and body, with each of the body's fields.
func validateResponse(
	ctx context.Context, input *openapi3filter.RequestValidationInput, e exchange,
) error {
	contentType := e.header.Get("Content-Type")
	err := openapi3filter.ValidateResponse(ctx, &openapi3filter.ResponseValidationInput{
		RequestValidationInput: input, Status: e.status, Header: e.header,
		Body: io.NopCloser(strings.NewReader(e.body)),
		Options: &openapi3filter.Options{
			IncludeResponseStatus: true, ExcludeResponseBody: contentType == "text/event-stream",
		},
	})
	if err != nil {
		return err
	}

	// kin-openapi has none of the remaining checks.
	declared := input.Route.Operation.Responses.Status(e.status)
	if declared == nil {
		declared = input.Route.Operation.Responses.Default()
	}
	media := declared.Value.Content.Get(contentType)
	switch {
	case len(declared.Value.Content) == 0 && e.body == "":
		return nil
	case media == nil:
		return fmt.Errorf("the spec declares no body of the type %q", contentType)
	case contentType == "text/event-stream":
		return validateEvents(media.Schema.Value, e.body)
	case contentType != "application/json":
		return nil
	}
	var body any
	if err := json.Unmarshal([]byte(e.body), &body); err != nil {
		return err
	}
	return validateFields("body", body, media.Schema.Value)
}

// validateFields returns an error for a field that the schema does not declare, and for a time that
// is not in RFC 3339's format. JSON Schema allows both.
func validateFields(path string, value any, schema *openapi3.Schema) error {
	for _, option := range slices.Concat(schema.OneOf, schema.AnyOf) {
		if option.Value.VisitJSON(value, openapi3.EnableJSONSchema2020()) == nil {
			return validateFields(path, value, option.Value)
		}
	}
	var errs []error
	switch value := value.(type) {
	case string:
		if schema.Format == "date-time" {
			_, err := time.Parse(time.RFC3339, value)
			return err
		}
	case []any:
		for _, item := range value {
			if schema.Items != nil {
				errs = append(errs, validateFields(path+"[]", item, schema.Items.Value))
			}
		}
	case map[string]any:
		others := schema.AdditionalProperties
		isOpen := len(schema.Properties) == 0 || others.Has != nil && *others.Has
		for name, field := range value {
			switch property := schema.Properties[name]; {
			case property != nil:
				errs = append(errs, validateFields(path+"."+name, field, property.Value))
			case others.Schema != nil:
				errs = append(errs, validateFields(path+"."+name, field, others.Schema.Value))
			case !isOpen:
				errs = append(errs, fmt.Errorf("%s.%s is not in the schema", path, name))
			}
		}
	}
	return errors.Join(errs...)
}

// eventPattern captures the name, if there is one, and the data of a complete event.
var eventPattern = regexp.MustCompile(`(?m)^(?:event: (.*)\n)?data: (.*)\n\n`)

// validateEvents validates a stream's events in the form that the spec describes.
func validateEvents(schema *openapi3.Schema, stream string) error {
	matches := eventPattern.FindAllStringSubmatch(stream, -1)
	if len(matches) == 0 {
		return fmt.Errorf("the stream %q has no event", stream)
	}
	for _, match := range matches {
		var data any
		if err := json.Unmarshal([]byte(match[2]), &data); err != nil {
			return fmt.Errorf("the event %q: %w", match[0], err)
		}
		event := map[string]any{"event": "message", "data": data}
		if match[1] != "" {
			event["event"] = match[1]
		}
		if err := schema.VisitJSON(event, openapi3.EnableJSONSchema2020()); err != nil {
			return fmt.Errorf("the event %q: %w", match[0], err)
		}
	}
	return nil
}

func TestValidatorRejectsMutants(t *testing.T) {
	spec := loadSpec(t, `
openapi: 3.1.0
info: {title: Sample, version: "1"}
paths:
  /times:
    get:
      responses:
        "204": {description: None}
        "200":
          description: Some
          content:
            text/event-stream:
              schema: {properties: {data: {type: integer}}}
            application/json:
              schema:
                type: array
                items:
                  oneOf:
                    - {type: integer}
                    - type: object
                      required: [at]
                      properties: {at: {type: string, format: date-time}}
`)
	input, err := spec.findOperation(httptest.NewRequest("GET", "/times", nil))
	product.Must(t, err)
	const jsonType, streamType = "application/json", "text/event-stream"
	for _, c := range []struct {
		status            int
		contentType, body string
		isValid           bool
	}{
		{200, jsonType, `[{"at":"2026-11-22T03:08:17Z"}]`, true},
		{200, jsonType, `[{"at":"2026-11-22T03:08:17Z","secret":1}]`, false},
		{200, jsonType, `[{"at":"today"}]`, false},
		{200, jsonType, `[{}]`, false},
		{200, "text/plain", `[]`, false},
		{201, jsonType, `[]`, false},
		{204, "", "", true},
		{204, jsonType, `[]`, false},
		{200, streamType, "data: 1\n\n", true},
		{200, streamType, "data: {}\n\n", false},
		{200, streamType, "", false},
	} {
		header := http.Header{"Content-Type": {c.contentType}}
		err := validateResponse(t.Context(), input, exchange{nil, c.status, header, c.body})
		if (err == nil) != c.isValid {
			t.Errorf("validateResponse(%+v) = %v", c, err)
		}
	}
}
