package clients

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"

	"dongne/test/checks/internal/product"
)

const specStart = "openapi: 3.1.0\ninfo: {title: Sample, version: '1'}\npaths:\n"

// validateExamples returns an error unless each request body has an example that matches its schema.
func validateExamples(t *testing.T, spec string) error {
	if !strings.Contains(spec, "openapi: 3") { // A guide can show only the paths to add.
		spec = specStart + spec
	}
	doc, err := openapi3.NewLoader().LoadFromData([]byte(spec))
	product.Must(t, err)
	for path, item := range doc.Paths.Map() {
		for method, operation := range item.Operations() {
			if operation.RequestBody == nil {
				continue
			}
			for mediaType, body := range operation.RequestBody.Value.Content {
				if body.Example == nil && len(body.Examples) == 0 {
					return fmt.Errorf("%s %s needs an example of %s", method, path, mediaType)
				}
			}
		}
	}
	return doc.Validate(t.Context())
}

func TestRequestBodiesHaveValidExamples(t *testing.T) {
	// The top spec includes the gateway's and the shop's, but not the services' internal routes.
	for dir := range strings.FieldsSeq(". auth chat geo logs pay search") {
		name := filepath.Join(dir, "openapi.yaml")
		if err := validateExamples(t, product.ReadFile(t, product.RootDir, name)); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	for _, guide := range []string{
		"chat/README.md", "docs/add-a-feature.md", "docs/add-a-service.md", "docs/paid-feature.md",
	} {
		for _, block := range product.CodeBlocks(t, guide, "yaml") {
			if err := validateExamples(t, block); err != nil {
				t.Errorf("%s: %v", guide, err)
			}
		}
	}
}

func TestExampleCheckRejectsMutants(t *testing.T) {
	const path = `  /a:
    put:
      requestBody: {content: {application/json: {schema: {type: integer}, %s}}}
      responses: {"204": {description: None}}`
	for example, isValid := range map[string]bool{
		"example: 1":                     true,
		"examples: {one: {value: 1}}":    true,
		"":                               false,
		"example: text":                  false,
		"examples: {one: {value: text}}": false,
	} {
		err := validateExamples(t, fmt.Sprintf(path, example))
		if (err == nil) != isValid {
			t.Errorf("validateExamples(%q) = %v, want valid: %t", example, err, isValid)
		}
	}
}
