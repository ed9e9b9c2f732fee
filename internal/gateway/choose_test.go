package gateway

import (
	"net/url"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestChoose(t *testing.T) {
	off := func(services string) string {
		return routesFile(t, `{"routes": {"`+strings.ReplaceAll(services, " ", `": false, "`)+`": false}}`)
	}
	for _, c := range []struct {
		named, routes string
		want          string // those that are there
		refused       string
	}{
		{"", "", "auth chat geo market pay search", ""},
		{"chat pay", "", "auth chat pay", ""},
		{"auth", "", "auth", ""},
		{"search", "", "auth geo search", ""},
		{"search", off("geo"), "auth search", ""},
		{"chat", off("auth"), "chat", ""},
		{"market", "", "auth chat geo market search", ""},
		{"", routesFile(t, `{"routes": {"market": {"upstream": "http://127.0.0.1:9"}}}`), "auth chat geo pay search", ""},
		{"", off("chat pay"), "auth geo market search", ""},
		{"chat", off("chat"), "", "chat is asked for, but"},
		{"chat chta", "", "", `there is no service "chta", but auth, chat, geo, market, pay, search`},
		{"", "none.json", "", "ROUTES: "},
	} {
		var all []*Backend
		for _, name := range strings.Fields("auth chat geo market pay search") {
			about := map[string]string{"search": "info:\n  x-needs: geo\n", "market": "info:\n  x-needs: chat search\n"}[name]
			all = append(all, NewBackend(name, []byte(about), nil, nil))
		}
		all[3].Folder = "examples/market"
		err := Choose(all, strings.Fields(c.named), c.routes)
		if c.refused != "" {
			if err == nil || !strings.Contains(err.Error(), c.refused) {
				t.Errorf("Choose(%q, %s): %v, want %q", c.named, c.routes, err, c.refused)
			}
			continue
		}
		var got []string
		for _, b := range ToStart(all) {
			got = append(got, b.Name)
		}
		if diff := cmp.Diff(c.want, strings.Join(got, " ")); err != nil || diff != "" {
			t.Errorf("Choose(%q, %s): %v, mismatch (-want +got):\n%s", c.named, c.routes, err, diff)
		}
	}
}

// An auth that runs elsewhere says who calls, even where it has no route.
func TestFind(t *testing.T) {
	here, elsewhere := NewBackend("auth", nil, nil, nil), NewBackend("auth", nil, &url.URL{Host: "a"}, nil)
	here.Off, elsewhere.Off = true, true
	if Find([]*Backend{here}, "auth") != nil || Find([]*Backend{elsewhere}, "auth") != elsewhere || len(ToStart([]*Backend{here, elsewhere})) > 0 {
		t.Error("an auth that is off is asked if it is started here, or is not if it runs elsewhere")
	}
}
