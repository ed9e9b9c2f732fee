package tidy

import (
	"context"
	"path"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/routers/legacy"
)

func specProblems(f file) []string {
	doc, err := openapi3.NewLoader().LoadFromData([]byte(f.text))
	if err != nil {
		return []string{err.Error()}
	}
	if !doc.IsOpenAPI31OrLater() {
		return []string{"has the version " + doc.OpenAPI + " of OpenAPI, want 3.1"}
	}
	if err := doc.Validate(context.Background()); err != nil {
		return []string{err.Error()}
	}
	if _, err := legacy.NewRouter(doc); err != nil {
		return []string{err.Error()}
	}
	return nil
}

// TestSpecsAreValid also checks that the examples in each spec match their schemas. It leaves out the
// specs of the shop and the gateway, which are only parts of the top one.
func TestSpecsAreValid(t *testing.T) {
	var specs []file
	for _, f := range allFiles() {
		isPart := f.dir() == "shop" || f.dir() == "internal/gateway"
		if path.Base(f.name) == "openapi.yaml" && !isPart {
			specs = append(specs, f)
		}
	}
	valid := rule(specProblems)
	valid.check(t, specs)
	valid.wantProblems(t, file{text: "openapi: 3.0.3"}, "want 3.1")
	valid.wantProblems(t, file{text: `
openapi: 3.1.0
info: {title: Sample, version: "1"}
paths: {}
components: {schemas: {Price: {type: integer, example: free}}}
`}, "example")
}
