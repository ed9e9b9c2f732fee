package tidy

import (
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// The SQL example has the page, the spec and the HTTP tests of the template. One of those tests
// compares its routes with the spec.
func TestSQLExampleMatchesTemplate(t *testing.T) {
	texts := map[string]string{}
	for _, f := range allFiles() {
		texts[f.name] = f.text
	}
	rename := strings.NewReplacer("example-service", "sql", "18080", "8096")
	for _, c := range []struct{ template, example, mayDiffer string }{
		{"page.html", "page.html", ""},
		{"page.css", "page.css", ""},
		{"page.js", "page.js", ""},
		{"openapi.yaml", "spec.yaml",
			"The service remembers.*| *- `(text-invalid|service-full|store-unavailable)`.*\n"},
		{"main_test.go", "main_test.go", `(?s)^.*// wantPage |\n// The remaining tests call apply.*`},
	} {
		mayDiffer := regexp.MustCompile(c.mayDiffer)
		template := rename.Replace(texts["internal/project/testdata/example/"+c.template])
		want := mayDiffer.ReplaceAllString(template, "")
		got := mayDiffer.ReplaceAllString(texts["examples/sql/"+c.example], "")
		if diff := cmp.Diff(want, got); diff != "" || got == "" {
			t.Errorf("examples/sql/%s is missing or differs (-template +example):\n%s", c.example, diff)
		}
	}
}
