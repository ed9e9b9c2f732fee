package gateway

import (
	"fmt"
	"net/url"
	"testing"
	"time"

	"dongne/internal/token"
)

// TestLimitedKey: a limited key passes to a service, which checks its scope. Where the gateway
// decides, one of the key's scopes must apply to the route.
func TestLimitedKey(t *testing.T) {
	app := text(t, "")
	g := open(t, setup{targets: map[string]*url.URL{"chat": app, "notes": app}, routes: fmt.Sprintf(`{"routes":{
		"notes": {"auth":"required"},
		"shop": {"upstream":%[1]q},
		"open": {"upstream":%[1]q,"auth":"optional"},
		"wiki": {"upstream":%[1]q,"groups":["staff"],"identity":["user","name"],"pass_token":false}}}`, app)})
	for _, test := range []struct {
		path, scope string
		status      int
	}{
		{"/chat/rooms", "logs:read", 200},
		{"/notes/rooms", "logs:read", 403}, {"/notes/rooms", "notes:read", 200}, {"/notes/rooms", "admin", 200},
		{"/shop/", "logs:read", 403}, {"/shop/", "admin", 403}, {"/open/", "logs:read", 403},
		{"/wiki/", "logs:read", 403}, {"/wiki/", "staff", 200},
	} {
		scope := []string{test.scope}
		key, err := g.auth.key.Sign(token.Claims{Issuer: fakeIssuer, Audience: []string{token.LimitedAudience},
			Subject: "minji", ID: "t_key", Session: "s_key", Scope: scope, Groups: scope,
			Issued: time.Now(), Expires: time.Now().Add(time.Hour)})
		if err != nil {
			t.Fatal(err)
		}
		if response, body := get(t, g.url+test.path, "Authorization: Bearer "+key); response.StatusCode != test.status {
			t.Errorf("GET %s with %s: %d %s, want %d", test.path, test.scope, response.StatusCode, body, test.status)
		}
	}
}
