package gateway

import (
	"fmt"
	"io"
	"os"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/openapi"
	"dongne/full/internal/serve/servetest"
)

func TestDiscover(t *testing.T) {
	embedded := fstest.MapFS{"openapi.yaml": {}, "my_pay/openapi.yaml": {}, "chat/openapi.yaml": {}}
	// The examples are discovered only if go.mod declares this module.
	for goMod, want := range map[string]string{
		"module " + module + "\n": "[chat my_pay desk]",
		"module other\n":          "[chat my_pay]",
	} {
		workDir := fstest.MapFS{
			"go.mod":                      {Data: []byte(goMod)},
			"examples/desk/openapi.yaml":  {},
			"examples/chat/openapi.yaml":  {}, // the name is taken
			"examples/admin/openapi.yaml": {}, // the name is reserved
		}
		if got := fmt.Sprint(Discover(embedded, workDir).Names()); got != want {
			t.Errorf("with %q the services are %s, want %s", goMod, got, want)
		}
	}
}

// The route table matches the root's openapi.yaml, and the combined spec has every service's paths.
func TestSpecMatchesRoutesAndServices(t *testing.T) {
	root := os.DirFS("../..")
	catalog := Discover(root, root)
	config, err := readTestConfig(t, catalog, "DEMO=true")
	check(t, err)
	g, err := Open(t.Context(), config, io.Discard)
	check(t, err)
	defer g.Close()
	servetest.Routes(t, catalog.Spec, g.Service.Routes)
	want := listPaths(t, catalog.Spec)
	for _, b := range catalog.Backends {
		for _, path := range listPaths(t, b.Spec) {
			if path != "/" { // the service's page
				want = append(want, "/"+b.Name+path)
			}
		}
	}
	if diff := cmp.Diff(want, listPaths(t, g.Service.OpenAPI)); diff != "" {
		t.Errorf("paths of the combined spec mismatch (-want +got):\n%s", diff)
	}
}

func listPaths(t *testing.T, text []byte) (paths []string) {
	t.Helper()
	spec, err := openapi.Parse(text)
	check(t, err)
	for _, path := range spec.Root.Get("paths").Children() {
		paths = append(paths, path.Key)
	}
	return paths
}
