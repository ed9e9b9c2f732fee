package service

import (
	"encoding/base64"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/token"
)

// A key keeps its scope for months, at auth and at other services. Revoking it takes effect
// immediately.
func TestAPIKeyLifecycle(t *testing.T) {
	a := startAuth(t)
	v := a.startVerifier()
	root := a.clientOf("root")
	body := object{"name": "대시보드", "scope": []string{"admin"}, "days": 365}
	key := created[createdKey](root.Post("/api-keys", body))
	if !strings.HasPrefix(key.Key, "dk_") || key.Session.Name != "대시보드" || key.Session.Scope != "admin" {
		t.Errorf("POST /api-keys = %+v, want a dk_ key with the requested name and scope", key)
	}
	unscoped := created[createdKey](root.Post("/api-keys", object{"name": "bare"}))
	keyClient := a.Bearer(key.Key)
	for _, days := range []time.Duration{0, 200, 364} {
		a.advance(days*24*time.Hour - a.now().Sub(a.clockStart)) // to this many days after the start
		keyClient.Get("/userinfo").Want(200)
		claims := v.wantValid("an API key", key.Key, true)
		if !slices.Equal(claims.Scope, []string{"admin"}) || claims.Subject != "root" {
			t.Errorf("the key's claims = %+v, want subject root and scope admin", claims)
		}
		if days == 0 {
			claims := v.wantValid("a key without a scope", unscoped.Key, true)
			if len(claims.Scope)+len(claims.Groups) > 0 {
				t.Errorf("the claims of a key without a scope = %+v, want no scope or groups", claims)
			}
		}
	}
	v.wantValid("a key with the default life of 90 days", unscoped.Key, false)
	basic := "Basic " + base64.StdEncoding.EncodeToString([]byte("whoever:"+key.Key))
	a.Get("/userinfo", "Authorization", basic).Want(200)
	keyClient.Post("/api-keys", body).WantProblem(403, "not-a-session")
	keyClient.Delete("/sessions").WantProblem(403, "not-a-session")
	if decodeTokens(a.refresh(key.Key)).Refresh != key.Key {
		t.Errorf("refreshing an API key returned a different key, want the same")
	}
	root = a.clientOf("root")
	root.Delete("/sessions/" + key.Session.ID).Want(204)
	v.awaitRevoked(key.Key)
	keyClient.Get("/userinfo").WantProblem(401, "token-invalid")
	v.wantValid("a malformed key", "dk_nonsense", false)

	lost := created[createdKey](root.Post("/api-keys", object{"name": "lost"}))
	a.revoke(lost.Key).Want(200)
	wantOAuthError(a.refresh(lost.Key), "invalid_grant")

	ana := a.clientOf("ana")
	ana.Post("/api-keys", body).WantProblem(403, "scope-missing")
	for name, want := range map[string]string{
		"":                      "name-invalid",
		"a\nb":                  "name-invalid",
		strings.Repeat("가", 41): "name-invalid",
		"x":                     "days-invalid", // the name is valid, so the next check fails
	} {
		ana.Post("/api-keys", object{"name": name, "days": 2000}).WantProblem(400, want)
	}
	ana.Post("/api-keys", object{"name": strings.Repeat("가", 40)}).Want(201)
}

// A correction of the clock changes no key, except that a key from the wrong clock gets the
// lifetime that its owner chose.
func TestAPIKeyKeepsItsExpiryAfterAClockCorrection(t *testing.T) {
	const day = 24 * time.Hour
	for _, ahead := range []time.Duration{2 * time.Minute, 20 * day} {
		a := startAuth(t)
		earlier := createKey(a.clientOf("root"), object{"days": 1825})
		a.advance(ahead)
		meanwhile := createKey(a.clientOf("root"), object{"days": 90})
		a.advance(-ahead)
		a.clientOf("root")
		for _, c := range []struct {
			age                        time.Duration
			wantEarlier, wantMeanwhile int
		}{
			{90*day - time.Second, 200, 200},
			{90*day + time.Second, 200, 401},
			{1825*day - time.Second, 200, 401},
			{1825*day + time.Second, 401, 401},
		} {
			a.advance(a.clockStart.Add(c.age).Sub(a.now()))
			a.Bearer(earlier.Key).Get("/userinfo").Want(c.wantEarlier)
			a.Bearer(meanwhile.Key).Get("/userinfo").Want(c.wantMeanwhile)
			a.restart()
		}
	}
}

// A verifier that does not support limited keys rejects them. Forward auth rejects them too, unless
// the endpoint requires a group.
func TestLimitedKeyIsRejectedByDefault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := startVirtualAuth(t)
		root := a.clientOf("root")
		limited := createKey(root, object{"scope": []string{"pay:write"}, "limited": true}).Key
		unlimited := createKey(root, object{"scope": []string{"pay:write"}}).Key
		a.restart()
		plainVerifier := a.startVerifier()
		plainVerifier.wantValid("an unlimited key", unlimited, true)
		a.Bearer(unlimited).Get("/authz/ext-authz/wiki").Want(200)
		access := decodeTokens(a.refresh(limited)).Access
		for _, credential := range []string{limited, access, a.upstreamToken(limited)} {
			if _, err := plainVerifier.Verify(credential); !errors.Is(err, token.ErrAudience) {
				t.Errorf("Verify by a verifier without support for limited keys = %v, want ErrAudience", err)
			}
			a.Bearer(credential).Get("/authz/ext-authz/wiki").WantProblem(403, "scope-missing")
		}
	})
}

func TestAdminListsAndRevokesKeys(t *testing.T) {
	a := startAuth(t)
	root, ana := a.clientOf("root"), a.logIn("ana")
	anaKey := createKey(a.Bearer(ana.Access), object{})
	rootKey := createKey(root, object{"scope": []string{"admin"}, "limited": true})
	type listed struct {
		User, Scope string
		Limited     bool
	}
	list := func() map[string]listed {
		keys := map[string]listed{}
		for cursor, hasMore := "", true; hasMore; hasMore = cursor != "" {
			page := decode[pageOf[struct {
				ID string
				listed
			}]](root.Get("/api-keys?limit=1&cursor=" + cursor))
			for _, key := range page.Items {
				keys[key.ID] = key.listed
			}
			cursor = page.Next
		}
		return keys
	}
	want := map[string]listed{
		anaKey.Session.ID:  {User: "ana"},
		rootKey.Session.ID: {User: "root", Scope: "admin", Limited: true},
	}
	if diff := cmp.Diff(want, list()); diff != "" {
		t.Errorf("keys mismatch (-want +got):\n%s", diff)
	}
	root.Get("/api-keys?cursor=x").WantProblem(400, "query-invalid")
	root.Delete("/api-keys/"+ana.Session).WantProblem(404, "unknown") // a login is not a key
	root.Delete("/api-keys/" + anaKey.Session.ID).Want(204)
	root.Delete("/api-keys/" + anaKey.Session.ID).Want(204)
	wantOAuthError(a.refresh(anaKey.Key), "invalid_grant")
	delete(want, anaKey.Session.ID)
	if diff := cmp.Diff(want, list()); diff != "" {
		t.Errorf("keys after the revocation mismatch (-want +got):\n%s", diff)
	}
}
