//go:build system

package system

import (
	"slices"
	"testing"
)

// The tests of the examples in release 0.3.0 import these packages. The packages have moved since
// then, but their old import paths must keep working.
func TestReleasedImportPaths(t *testing.T) {
	for dir, items := range map[string][]string{
		"internal/testcheck": {"type T", "NoError func(testcheck.T, error) ()"},
		"internal/testwait": {
			"const Timeout time.Duration",
			"Eventually func(testing.TB, string, func() (bool)) ()",
			"Receive func(testing.TB, string, <-chan T) (T)",
		},
		"internal/opensearch/opensearchtest": {"Start func(testing.TB) (*opensearch.Server)"},
	} {
		api := listAPI(t, dir)
		for _, item := range items {
			if !slices.Contains(api, item) {
				t.Errorf("%s has %q, want it to include %q", dir, api, item)
			}
		}
	}
}
