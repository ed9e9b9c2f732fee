package gateway

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestSelectRoutes(t *testing.T) {
	routesDisabling := func(services string) string {
		return routesFile(t, `{"routes": {"`+strings.ReplaceAll(services, " ", `": false, "`)+`": false}}`)
	}
	// These 122 routes and the 6 services have two rate limits each. The total of 256 is one more
	// than the maximum.
	manyRates := `{"routes":{"a":{"upstream":"http://a"}`
	for i := range 121 {
		manyRates += fmt.Sprintf(`,"a%d":{"upstream":"http://a"}`, i)
	}
	manyRates += "}}"
	for _, c := range []struct {
		requested, routes string
		want              string // the enabled services
		wantErr           string
	}{
		{"", "", "auth chat geo market pay search", ""},
		{"chat pay", "", "auth chat pay", ""},
		{"auth", "", "auth", ""},
		{"search", "", "auth geo search", ""},
		{"search", routesDisabling("geo"), "auth search", ""},
		{"chat", routesDisabling("auth"), "chat", ""},
		{"market", "", "auth chat geo market search", ""},
		{"", routesFile(t, `{"routes": {"market": {"upstream": "http://127.0.0.1:9"}}}`),
			"auth chat geo pay search", ""},
		{"", routesDisabling("chat pay"), "auth geo market search", ""},
		{"chat", routesDisabling("chat"), "", "cannot start chat, because ROUTES="},
		{"chat chta", "", "", `unknown service "chta"; available: auth, chat, geo, market, pay, search`},
		{"", routesFile(t, manyRates), "", "ROUTES: 256 rate limits"},
		{"", "none.json", "", "ROUTES: "},
	} {
		var all []*Backend
		for _, name := range strings.Fields("auth chat geo market pay search") {
			spec := map[string]string{
				"search": "info:\n  x-needs: geo\n",
				"market": "info:\n  x-needs: chat search absent\n",
			}[name]
			all = append(all, newTestBackend(name, spec))
		}
		all[3].Dir = "examples/market"
		_, err := selectRoutes(all, strings.Fields(c.requested), c.routes)
		if c.wantErr != "" {
			if err == nil || !strings.Contains(err.Error(), c.wantErr) {
				t.Errorf("selectRoutes(%q, %s): %v, want %q", c.requested, c.routes, err, c.wantErr)
			}
			continue
		}
		var got []string
		for _, b := range all {
			if !b.Off {
				got = append(got, b.Name)
			}
		}
		if diff := cmp.Diff(c.want, strings.Join(got, " ")); err != nil || diff != "" {
			t.Errorf("selectRoutes(%q, %s): %v, mismatch (-want +got):\n%s", c.requested, c.routes, err, diff)
		}
	}
}
