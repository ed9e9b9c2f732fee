package browser

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"dongne/test/checks/internal/product"
)

func TestAnotherOriginReadsOnlyTheSpec(t *testing.T) {
	t.Parallel()
	gateway := product.StartGateway(t, "-demo")
	gateway.Client(t).Post("/auth/signup", product.Credentials("anna")).Want(202)
	token := gateway.Client(t).LogIn("anna").Access
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, "<!doctype html><title>Viewer</title>")
	}))
	t.Cleanup(site.Close)
	viewer := newTab(t, newBrowser(t), "viewer", site.URL)
	fetch := func(path, headers string) string {
		const script = "fetch(%q, {headers: {%s}}).then((r) => r.text(), (error) => error.name)"
		return eval[string](viewer, fmt.Sprintf(script, gateway.URL()+path, headers))
	}

	for _, path := range []string{"/openapi.yaml", "/chat/openapi.yaml"} {
		if got := fetch(path, ""); !strings.Contains(got, "openapi: 3") {
			t.Errorf("fetch(%s) = %.100q, want the spec", path, got)
		}
	}
	for path, headers := range map[string]string{
		"/health":                     "",
		"/auth/.well-known/jwks.json": "",
		"/shop/me":                    "Authorization: 'Bearer " + token + "'",
	} {
		if got := fetch(path, headers); got != "TypeError" {
			t.Fatalf("fetch(%s) = %.100q, want a TypeError", path, got)
		}
		product.Eventually(t, "the CORS error of "+path, viewer.removeCORSErrors)
	}
}

// removeCORSErrors reports whether the browser has logged any, and keeps them from failing the test.
func (p *tab) removeCORSErrors() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	before := len(p.problems)
	p.problems = slices.DeleteFunc(p.problems, func(problem string) bool {
		return strings.Contains(problem, "CORS")
	})
	return len(p.problems) < before
}
