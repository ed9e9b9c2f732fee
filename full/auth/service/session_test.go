package service

import (
	"testing"
	"time"

	"dongne/full/internal/serve"
)

// TestSessionStatus calls GET /revocations/sessions/{session} through the client that other
// services use.
func TestSessionStatus(t *testing.T) {
	a := startAuth(t)
	env := map[string]string{"AUTH_URL": a.URL}
	sessions := serve.NewSettings(serve.Env(serve.Common("chat", 0),
		func(name string) string { return env[name] })).Sessions()
	wantActive := func(label, sid string, active bool) {
		t.Helper()
		if got, err := sessions.SessionActive(t.Context(), sid); got != active || err != nil {
			t.Errorf("%s: SessionActive(%q) = %v, %v; want %v", label, sid, got, err, active)
		}
	}
	root, ana, bo, loggedOut := a.clientOf("root"), a.logIn("ana"), a.logIn("bo"), a.logIn("root")
	key := createKey(root, object{"days": 1}).Session.ID
	for _, sid := range []string{ana.Session, bo.Session, loggedOut.Session, key} {
		wantActive("new", sid, true)
	}
	a.revoke(loggedOut.Refresh).Want(200)
	root.Put("/users/ana/disabled", nil).Want(204)
	root.Delete("/users/bo").Want(204)
	wantActive("logged out", loggedOut.Session, false)
	wantActive("disabled", ana.Session, false)
	wantActive("deleted", bo.Session, false)
	wantActive("malformed", "nonsense", false)
	wantActive("unknown", "s_AAAAAAAAAAAAAAAAAAAAAA", false)
	a.advance(24 * time.Hour)
	wantActive("expired", key, false)
}

// The in_group field reflects the groups that the session's next token would have, so it reveals
// nothing beyond the scope of a key or an app.
func TestSessionInGroup(t *testing.T) {
	a := startAuth(t, "CLIENTS", appClients)
	b, root := a.browser(), a.clientOf("root")
	b.logIn("root")
	appSession := func(client, scope string) string {
		return claimsOf(b.appTokens(client, scope).Access)["sid"].(string)
	}
	// The table says for each session whether its next token would have the group pay:write, as
	// long as root is in that group.
	sessions := map[string]bool{
		a.logIn("root").Session: true,
		a.logIn("ana").Session:  false,
		createKey(root, object{"scope": []string{"pay:write"}}).Session.ID: true,
		createKey(root, object{"scope": []string{"admin"}}).Session.ID:     false,
		appSession("board", "pay:write"):                                   true,
		appSession("board", "openid groups"):                               false,
		appSession("shop", "openid groups pay:write"):                      false,
		"nonsense": false,
	}
	check := func(rootIsInGroup bool) {
		t.Helper()
		for sid, hasGroup := range sessions {
			path := "/revocations/sessions/" + sid + "?group=staff&group=pay:write"
			got := decode[object](a.Get(path))
			if want := rootIsInGroup && hasGroup; got["in_group"] != want {
				t.Errorf("GET %s: %v, want in_group %v", path, got, want)
			}
		}
	}
	check(true)
	root.Put("/users/root/groups", object{"groups": []string{"admin"}}).Want(204)
	check(false)
}
