package main

import (
	"encoding/base64"
	"errors"
	"net/url"
	"strings"
	"testing"
	"time"

	"dongne/internal/token"

	"github.com/google/go-cmp/cmp"
)

// TestAPIKey: a key is good for months with the rights that it was given, everywhere, and ends at once.
func TestAPIKey(t *testing.T) {
	a := start(t)
	v := a.verifier()
	root := a.as("root")
	type made struct {
		Key     string
		Session struct {
			ID, Scope string
			Name      string `json:"user_agent"`
		}
	}
	body := map[string]any{"name": "대시보드", "scope": []string{"admin"}, "days": 365}
	key := decode[made](root.do("POST", "/api-keys", body).want(201, ""))
	if !strings.HasPrefix(key.Key, "dk_") || key.Session.Name != "대시보드" || key.Session.Scope != "admin" {
		t.Errorf("made %+v", key)
	}
	bare := decode[made](root.do("POST", "/api-keys", map[string]any{"name": "bare"}).want(201, ""))
	program := as{a, key.Key, "192.0.2.1"}
	for _, days := range []time.Duration{0, 200, 364} {
		a.advance(days*24*time.Hour - a.now().Sub(a.began))
		program.do("GET", "/userinfo", nil).want(200, "")
		if claims := v.want(t, "an API key", key.Key, true); claims != nil {
			if diff := cmp.Diff([]string{"admin"}, claims.Scope); diff != "" || claims.Subject != "root" {
				t.Errorf("it speaks for %s; rights (-want +got):\n%s", claims.Subject, diff)
			}
		}
		if days == 0 {
			if claims := v.want(t, "a bare API key", bare.Key, true); claims != nil && len(claims.Scope)+len(claims.Groups) > 0 {
				t.Errorf("without a scope it has %+v", claims)
			}
		}
	}
	v.want(t, "one of 90 days", bare.Key, false)
	basic := "Basic " + base64.StdEncoding.EncodeToString([]byte("whoever:"+key.Key))
	a.nobody().do("GET", "/userinfo", nil, "Authorization", basic).want(200, "")
	program.do("POST", "/api-keys", body).want(403, "not-a-session")
	program.do("DELETE", "/sessions", nil).want(403, "not-a-session")
	pair := decode[pair](program.refresh(key.Key).want(200, ""))
	if pair.Refresh != key.Key {
		t.Errorf("refreshed it is another one")
	}
	root = a.as("root")
	root.do("DELETE", "/sessions/"+key.Session.ID, nil).want(204, "")
	until(t, "the key ends", func() bool { _, err := v.Verify(key.Key); return err != nil })
	program.do("GET", "/userinfo", nil).want(401, "token-invalid")
	v.want(t, "what is none", "dk_nonsense", false)

	lost := decode[made](root.do("POST", "/api-keys", map[string]any{"name": "lost"}).want(201, ""))
	a.nobody().do("POST", "/oauth2/revoke", url.Values{"token": {lost.Key}}).want(200, "")
	a.nobody().refresh(lost.Key).want(400, "invalid_grant")

	ana := a.as("ana")
	ana.do("POST", "/api-keys", body).want(403, "scope-missing")
	for name, want := range map[string]string{"": "name-invalid", "a\nb": "name-invalid", strings.Repeat("가", 41): "name-invalid", "x": "days-invalid"} {
		ana.do("POST", "/api-keys", map[string]any{"name": name, "days": 2000}).want(400, want)
	}
	ana.do("POST", "/api-keys", map[string]any{"name": strings.Repeat("가", 40)}).want(201, "")
}

// TestLimitedKey: verifiers that do not know limited keys reject them, and so does forward
// authentication.
func TestLimitedKey(t *testing.T) {
	a := start(t)
	root := a.as("root")
	limited := root.createKey(object{"scope": []string{"pay:write"}, "limited": true}).Key
	unlimited := root.createKey(object{"scope": []string{"pay:write"}}).Key
	a.stop()
	a.open()
	older := a.verifier()
	older.want(t, "an unlimited key", unlimited, true)
	as{a, unlimited, ""}.do("GET", "/authz/ext-authz/wiki", nil).want(200, "")
	access := decode[pair](a.nobody().refresh(limited).want(200, "")).Access
	for _, credential := range []string{limited, access, a.upstreamToken(limited)} {
		if _, err := older.Verify(credential); !errors.Is(err, token.ErrAudience) {
			t.Errorf("an older verifier returns %v, want ErrAudience", err)
		}
		as{a, credential, ""}.do("GET", "/authz/ext-authz/wiki", nil).want(401, "")
	}
}

// TestReviewKeys: an administrator pages through all users' keys and revokes one.
func TestReviewKeys(t *testing.T) {
	a := start(t)
	root, ana := a.as("root"), a.logIn("ana")
	anaKey := as{a, ana.Access, ""}.createKey(object{})
	rootKey := root.createKey(object{"scope": []string{"admin"}, "limited": true})
	type listed struct {
		User, Scope string
		Limited     bool
	}
	list := func() map[string]listed {
		keys := map[string]listed{}
		for cursor, more := "", true; more; more = cursor != "" {
			page := decode[pageOf[struct {
				ID string
				listed
			}]](root.do("GET", "/api-keys?limit=1&cursor="+cursor, nil).want(200, ""))
			for _, key := range page.Items {
				keys[key.ID] = key.listed
			}
			cursor = page.Next
		}
		return keys
	}
	want := map[string]listed{anaKey.Session.ID: {"ana", "", false}, rootKey.Session.ID: {"root", "admin", true}}
	if diff := cmp.Diff(want, list()); diff != "" {
		t.Errorf("keys mismatch (-want +got):\n%s", diff)
	}
	root.do("GET", "/api-keys?cursor=x", nil).want(400, "query-invalid")
	root.do("DELETE", "/api-keys/"+ana.Session, nil).want(404, "unknown") // a login is not a key
	root.do("DELETE", "/api-keys/"+anaKey.Session.ID, nil).want(204, "")
	root.do("DELETE", "/api-keys/"+anaKey.Session.ID, nil).want(204, "")
	a.nobody().refresh(anaKey.Key).want(400, "invalid_grant")
	delete(want, anaKey.Session.ID)
	if diff := cmp.Diff(want, list()); diff != "" {
		t.Errorf("keys after the revocation mismatch (-want +got):\n%s", diff)
	}
}
