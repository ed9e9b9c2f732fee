package main

import (
	"context"
	"crypto/ed25519"
	"encoding/json"
	"flag"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dongne/internal/journal"
	"dongne/internal/serve"

	"pgregory.net/rapid"
)

const (
	password    = "sunny day in seoul"
	newPassword = "rainy night in busan"
	grant       = "grant_type=refresh_token&refresh_token="
	ban         = "PUT /users/anna/disabled"
	unban       = "DELETE /users/anna/disabled"
)

func TestMain(m *testing.M) {
	flag.Set("rapid.seed", "1")
	m.Run()
}

// TestAPI sends its requests in order, so later ones see what earlier ones stored.
func TestAPI(t *testing.T) {
	const jsonGrant = `{"grant_type":"refresh_token","refresh_token":"`
	s := open(t, t.TempDir())
	anna := logIn(t, s)
	token, _ := s.verify(s.accessPrefix, anna.Access)
	stranger := open(t, t.TempDir()) // has another key
	forgedAccess := stranger.sign(s.accessPrefix, token)
	forgedRefresh := stranger.sign(refreshPrefix, token)
	token.Expires = time.Now().Unix()
	expired := s.sign(s.accessPrefix, token)
	longLogin := "0._-" + strings.Repeat("a", 60)
	shortest := strings.Repeat("가", minPasswordRunes) // Each character has three bytes.
	longest := strings.Repeat("가", maxPasswordRunes)

	for _, test := range []struct {
		route, token, body string
		status             int
		text               string
	}{
		{"POST /signup", "", credentials("Bo", password), 202, "accepted"},
		{"POST /signup", "", credentials("bo", password+"!"), 202, "accepted"},
		{"POST /login", "", credentials("bo", password+"!"), 401, "credentials-wrong"},
		{"POST /login", "", credentials("bo", password), 200, `"user":"bo"`},
		{"POST /signup", "", credentials(" Admin", password), 202, "accepted"},
		{"POST /login", "", credentials("admin", password), 401, "credentials-wrong"},
		{"POST /signup", "", credentials("a b", password), 400, "login-invalid"},
		{"POST /signup", "", credentials("", password), 400, "login-invalid"},
		{"POST /signup", "", credentials(".a", password), 400, "login-invalid"},
		{"POST /signup", "", credentials("a@b.kr", password), 400, "login-invalid"},
		{"POST /signup", "", credentials(longLogin+"a", password), 400, "login-invalid"},
		{"POST /signup", "", credentials(longLogin, shortest), 202, "accepted"},
		{"POST /signup", "", credentials("c", shortest[3:]), 400, "password-short"},
		{"POST /signup", "", credentials("c", longest+"!"), 400, "password-long"},
		{"POST /signup", "", credentials("c", longest), 202, "accepted"},
		{"POST /login", "", credentials("c", longest[3:]+"나"), 401, "credentials-wrong"},
		{"POST /login", "", credentials(" C ", longest), 200, "X-Auth-Request-User:[c]"},
		{"POST /login", "", credentials("bo", password+" "), 401, "credentials-wrong"},
		{"POST /login", "", credentials("bo", strings.ToUpper(password)), 401, "credentials-wrong"},
		{"POST /login", "", credentials("bo", ""), 401, "credentials-wrong"},
		{"POST /login", "", credentials("bo", password), 200, "Cache-Control:[no-store]"},
		{"POST /login", "", credentials("bo", password), 200, `"token_type":"Bearer"`},
		{"POST /signup", "", `{"email":"cy@example.com"}`, 400, "json-unknown-field"},
		{"POST /oauth2/token", "", "grant_type=password", 400, "unsupported_grant_type"},
		{"POST /oauth2/token", "", "grant_type=refresh_token", 400, "invalid_request"},
		{"POST /oauth2/token", "", "refresh_token=" + anna.Refresh, 400, "invalid_request"},
		{"POST /oauth2/token", "", grant + anna.Refresh + "&%", 400, "invalid_request"},
		{"POST /oauth2/token", "", grant + anna.Refresh + "&refresh_token=a", 400, "invalid_request"},
		{"POST /oauth2/token", "", grant + anna.Refresh + "&client_id=app", 200, "access_token"},
		{"POST /oauth2/token", "", grant + anna.Refresh, 200, "X-Auth-Request-User:[anna]"},
		{"POST /oauth2/token", "", jsonGrant + anna.Refresh + `","client_id":5}`, 200, "access_token"},
		{"POST /oauth2/token", "", jsonGrant + `dead"}`, 400, "invalid_grant"},
		{"POST /oauth2/token", "", jsonGrant + anna.Refresh, 400, "invalid_request"},
		{"POST /oauth2/token", "", `{"grant_type":"refresh_token"}`, 400, "invalid_request"},
		{"POST /oauth2/token", "", `{"grant_type":"password"}`, 400, "unsupported_grant_type"},
		{"POST /oauth2/token", "", grant + "dead&client_id=app", 400, "invalid_grant"},
		{"POST /oauth2/token", "", grant + anna.Access, 400, "invalid_grant"},
		{"POST /oauth2/token", "", grant + forgedRefresh, 400, "invalid_grant"},
		{"GET /.well-known/jwks.json", "", "", 200, "Ed25519"},
		{"GET /userinfo", "", "", 401, "unauthenticated"},
		{"GET /userinfo", "", "", 401, `[Bearer realm="auth"]`},
		{"GET /userinfo", expired, "", 401, `[Bearer error="invalid_token"]`},
		{"GET /userinfo", forgedAccess, "", 401, "token-invalid"},
		{"GET /userinfo", expired, "", 401, "token-invalid"},
		{"GET /userinfo", strings.TrimPrefix(anna.Access, s.accessPrefix), "", 401, "token-invalid"},
		{"GET /userinfo", anna.Refresh, "", 401, "token-invalid"},
		{"GET /userinfo", anna.Access, "", 200, `"sub":"anna"`},
		{"GET /authz/auth-request", anna.Access, "", 200, "X-Auth-Request-User:[anna]"},
		{"GET /authz/auth-request?group=staff", anna.Access, "", 400, "query-invalid"},
		{"POST /password", anna.Access, passwords("wrong", newPassword), 401, "credentials-wrong"},
		{"POST /password", anna.Access, passwords(password, longest+"!"), 400, "password-long"},
		{"POST /password/reset", "", resetBody("anna", "", password), 401, "reset-code-wrong"},
		{ban, anna.Access, "", 403, "scope-missing"},
		{"PUT /users/unknown/disabled", anna.Access, "", 403, "scope-missing"},
		{"GET /authz/auth-request", "", "", 401, "unauthenticated"},
		{"GET /authz/auth-request", expired, "", 401, "token-invalid"},
		{"POST /logout", forgedAccess, "", 401, "token-invalid"},
		{"POST /logout", anna.Access, "", 204, ""},
		{"GET /authz/auth-request", anna.Access, "", 401, "token-invalid"},
		{"POST /oauth2/token", "", grant + anna.Refresh, 400, "invalid_grant"},
	} {
		got := send(s, test.route, test.token, test.body)
		if got.status != test.status || !strings.Contains(got.text, test.text) {
			t.Errorf("%+v: got %d %s", test, got.status, got.text)
		}
		if strings.Contains(got.text, "Www-Authenticate") != (got.status == 401) {
			t.Errorf("%+v: got %s, want a challenge exactly in a 401", test, got.text)
		}
	}
}

// TestPublicKey verifies an access token as another service would, with the key after a restart.
func TestPublicKey(t *testing.T) {
	dir := t.TempDir()
	parts := strings.Split(logIn(t, open(t, dir)).Access, ".")
	keys := send(open(t, dir), "GET /.well-known/jwks.json", "", "").want(t, 200).Keys
	if len(parts) != 3 || len(keys) == 0 {
		t.Fatalf("got the token %q and the keys %v, want a JWT and a key", parts, keys)
	}
	decode := func(text string) []byte {
		data, err := base64URL.DecodeString(text)
		must(t, err)
		return data
	}
	var token struct {
		Alg, Kid, Sub string
		Exp           int64
	}
	must(t, json.Unmarshal(decode(parts[0]), &token))
	must(t, json.Unmarshal(decode(parts[1]), &token))
	key := keys[0]
	if token.Alg != key.Alg || token.Kid != key.Kid || token.Sub != "anna" || token.Exp == 0 {
		t.Errorf("token = %+v, want anna, an expiry and the key %+v", token, key)
	}
	if !ed25519.Verify(decode(key.X), []byte(parts[0]+"."+parts[1]), decode(parts[2])) {
		t.Errorf("the key %+v does not verify the token", key)
	}
}

// TestRotation compares the service, across restarts, with a model that stores every token.
func TestRotation(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	dir := t.TempDir()
	s := open(t, dir)
	for range 20 {
		first := logIn(t, s)
		issued := []string{first.Refresh}
		successor := map[string]string{}
		for revoked := false; !revoked; {
			token := issued[max(0, len(issued)-1-random.IntN(5)/2)]
			revoked = successor[successor[token]] != ""
			got := send(s, "POST /oauth2/token", "", grant+token)
			switch {
			case revoked != (got.status != 200):
				t.Fatalf("refresh = %s, want revoked = %t", got.text, revoked)
			case successor[token] == "" && !slices.Contains(issued, got.Refresh):
				successor[token] = got.Refresh
				issued = append(issued, got.Refresh)
			case !revoked && got.Refresh != successor[token]:
				t.Fatalf("refresh = %q, want %q", got.Refresh, successor[token])
			}
			if random.IntN(2) == 0 {
				s.journal.Close()
				s = open(t, dir)
			}
		}
		send(s, "POST /oauth2/token", "", grant+issued[len(issued)-1]).want(t, 400)
		send(s, "GET /userinfo", first.Access, "").want(t, 401)
	}
}

func TestConcurrentRefreshes(t *testing.T) {
	s := open(t, t.TempDir())
	anna := logIn(t, s)
	results := concurrently(func(int) response { return refreshWith(s, anna) })
	for _, got := range results {
		got.want(t, 200)
		if got.Refresh != results[0].Refresh {
			t.Fatalf("refresh = %q, want %q each time", got.Refresh, results[0].Refresh)
		}
	}
	refreshWith(s, results[0]).want(t, 200)
}

func TestRefreshDuringLogout(t *testing.T) {
	s := open(t, t.TempDir())
	for range 20 {
		anna := logIn(t, s)
		var group sync.WaitGroup
		group.Go(func() { refreshWith(s, anna) })
		send(s, "POST /logout", anna.Access, "").want(t, 204)
		group.Wait()
		checkSession(t, s, anna, false)
	}
}

// TestRevocation checks which sessions each action revokes, immediately and after a restart.
func TestRevocation(t *testing.T) {
	for _, test := range []struct {
		name                     string
		keepsCurrent, keepsOther bool
		act                      func(t *testing.T, s testService, current response)
	}{
		{"logout", false, true, func(t *testing.T, s testService, current response) {
			refreshWith(s, current).want(t, 200)
			send(s, "POST /logout", current.Access, "").want(t, 204)
		}},
		{"old refresh token", false, true, func(t *testing.T, s testService, current response) {
			newest := current
			for range 20 {
				newest = refreshWith(s, newest).want(t, 200)
			}
			refreshWith(s, current).want(t, 400)
			checkSession(t, s, newest, false)
		}},
		{"new password", true, false, func(t *testing.T, s testService, current response) {
			send(s, "POST /password", current.Access, passwords(password, newPassword)).want(t, 204)
			send(s, "POST /login", "", credentials("anna", password)).want(t, 401)
		}},
		{"reset", false, false, func(t *testing.T, s testService, _ response) {
			reset(s, "anna", issueCode(t, s), newPassword).want(t, 204)
		}},
		{"ban", false, false, func(t *testing.T, s testService, _ response) {
			send(s, ban, logInAdmin(t, s), "").want(t, 204)
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			dir := t.TempDir()
			s := open(t, dir)
			send(s, "POST /signup", "", credentials("anna2", password)).want(t, 202)
			stranger := send(s, "POST /login", "", credentials("anna2", password)).want(t, 200)
			current, other := logIn(t, s), logIn(t, s)
			checkSession(t, s, current, true) // A cache would now hold these sessions.
			checkSession(t, s, other, true)

			test.act(t, s, current)
			for range 2 {
				checkSession(t, s, current, test.keepsCurrent)
				checkSession(t, s, other, test.keepsOther)
				checkSession(t, s, stranger, true)
				s = open(t, dir)
			}
		})
	}
}

// TestManyUsers finds bugs that start above some size, such as a map that drops its oldest entries.
func TestManyUsers(t *testing.T) {
	const users = 10_500
	dir := t.TempDir()
	s := open(t, dir)
	s.rounds = 1
	revoked, usedCode := logIn(t, s), issueCode(t, s)
	reset(s, "anna", usedCode, password).want(t, 204)
	anna := logIn(t, s)

	// Write the journal directly, because a sync for each record would be slow.
	var lines []byte
	write := func(change record) {
		data, err := json.Marshal(change)
		must(t, err)
		lines = append(lines, journal.Line(data)...)
	}
	account, err := s.newUser("template", password)
	must(t, err)
	expires := time.Now().Add(idleLife)
	var sample []response
	for n := range users {
		login := fmt.Sprint("user", n)
		account.Login = login
		write(record{User: account})
		write(record{Session: &session{User: login, ID: login, Generation: 1, Expires: expires}})
		if n%500 == 0 || n == users-1 {
			token := s.sign(refreshPrefix, claims{User: login, Session: login, Generation: 1})
			sample = append(sample, response{User: login, Refresh: token})
		}
	}
	must(t, journal.AppendFile(filepath.Join(dir, "journal"), lines))

	s = open(t, dir)
	for i, old := range sample {
		send(s, "POST /signup", "", credentials(old.User, newPassword)).want(t, 202) // It is taken.
		sample[i] = refreshWith(s, old).want(t, 200)
		if i%2 == 1 {
			send(s, "POST /logout", sample[i].Access, "").want(t, 204)
		}
	}
	send(s, "POST /signup", "", credentials("newest", password)).want(t, 202)
	code := send(s, "POST /users/user0/reset-code", logInAdmin(t, s), "{}").want(t, 201).Code
	reset(s, "user1", code, newPassword).want(t, 401) // Even an equal salt is not enough.
	check := func(s testService) {
		for i, tokens := range sample {
			send(s, "POST /login", "", credentials(tokens.User, password)).want(t, 200)
			checkSession(t, s, tokens, i%2 == 0)
		}
		send(s, "POST /login", "", credentials("newest", password)).want(t, 200)
		reset(s, "anna", usedCode, password).want(t, 401)
		checkSession(t, s, anna, true)
		checkSession(t, s, revoked, false)
	}
	check(s)
	check(open(t, dir))
}

func TestProfilesNeedTheKeyOrTheAdministrator(t *testing.T) {
	s := open(t, t.TempDir())
	s.access.Key.Secret = "secret"
	for key, want := range map[string]int{"secret": 200, "wrong": 401, "": 401} {
		r, w := httptest.NewRequest("GET", "http://localhost/debug/vars", nil), httptest.NewRecorder()
		r.RemoteAddr = "127.0.0.1:1"
		r.Header.Set("X-User", "admin")
		r.SetBasicAuth("admin", key)
		serve.Handler(openapi, maxBodyBytes, s.routes()).ServeHTTP(w, r)
		if w.Code != want {
			t.Errorf("a local GET /debug/vars with the key %q = %d, want %d", key, w.Code, want)
		}
	}

	must(t, s.setUpAdmin(password))
	send(s, "GET /debug/vars", logIn(t, s).Access, "").want(t, 403)
	admin := send(s, "POST /login", "", credentials("admin", password))
	send(s, "GET /debug/vars", admin.Access, "").want(t, 200)
	s.listener = &net.UnixAddr{} // Without a token, the gateway must name the user.
	send(s, "GET /debug/vars", "", "").want(t, 401)
}

func TestReservedLoginsLookTaken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // The clock is virtual, so nothing waits.
		s := open(t, t.TempDir())
		s.admin = "owner"
		compare := func(password string, status int) {
			t.Helper()
			want := send(s, "POST /signup", "", credentials("anna", password)).want(t, status)
			for _, login := range []string{"owner", "admin"} {
				got := send(s, "POST /signup", "", credentials(login, password))
				if got.status != want.status || got.text != want.text {
					t.Errorf("the sign-up of %s = %v, want %v", login, got, want)
				}
				if s.users[login] != nil {
					t.Errorf("a sign-up has created %s", login)
				}
			}
		}
		compare(password, 202)
		compare("short", 400)
		fillUsers(s, maxUsers)
		compare(password, 202)
		for range maxHashing {
			s.hashing <- struct{}{}
		}
		compare(password, 503)
	})
}

func TestNewAdminAtMaxUsers(t *testing.T) {
	s := open(t, t.TempDir())
	logInAdmin(t, s)
	fillUsers(s, maxUsers-1)
	send(s, "POST /signup", "", credentials("last", password)).want(t, 202)
	send(s, "POST /signup", "", credentials("bo", password)).want(t, 507)
	s.admin = "owner"
	must(t, s.addUser("owner", password))
	for _, login := range []string{"owner", "admin"} {
		send(s, "POST /login", "", credentials(login, password)).want(t, 200)
	}
}

func TestChangeAdmin(t *testing.T) {
	s := open(t, t.TempDir())
	former, anna := logInAdmin(t, s), logIn(t, s)
	s.admin = "anna"
	send(s, "POST /users/anna/reset-code", former, "{}").want(t, 403)
	send(s, ban, anna.Access, "").want(t, 409)
	send(s, unban, anna.Access, "").want(t, 204)
	send(s, "PUT /users/admin/disabled", anna.Access, "").want(t, 204)

	s.admin = "admin"
	must(t, s.addUser("admin", password)) // ADMIN_PASSWORD does not lift a ban.
	send(s, "POST /login", "", credentials("admin", password)).want(t, 401)
}

func fillUsers(s testService, count int) {
	for n := 0; len(s.users) < count; n++ {
		s.users[fmt.Sprint(n)] = &user{}
	}
}

func TestChangePassword(t *testing.T) {
	dir := t.TempDir()
	s := open(t, dir)
	first, second, anna, thief := logIn(t, s), logIn(t, s), logIn(t, s), logIn(t, s)
	for range maxGuesses {
		send(s, "POST /login", "", credentials("anna", "wrong")).want(t, 401)
		send(s, "POST /password", thief.Access, passwords("wrong", newPassword)).want(t, 401)
	}
	send(s, "POST /password", thief.Access, passwords(password, newPassword)).want(t, 429)
	send(s, "POST /password", "", passwords(password, newPassword)).want(t, 401)
	send(s, "POST /password", anna.Access, passwords(password, "short")).want(t, 400)
	send(s, "GET /userinfo", first.Access, "").want(t, 200)
	send(s, "POST /password", anna.Access, passwords(password, newPassword)).want(t, 204)

	s = open(t, dir)
	for _, revoked := range []response{first, second, thief} {
		refreshWith(s, revoked).want(t, 400)
	}
	refreshWith(s, anna).want(t, 200)
	send(s, "POST /login", "", credentials("anna", password)).want(t, 401)
	send(s, "POST /login", "", credentials("anna", newPassword)).want(t, 200)
}

func TestConcurrentPasswordChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // A slow machine cannot exceed maxHashWait here.
		s := open(t, t.TempDir())
		anna := logIn(t, s)
		s.rounds = 300_000 // The new hashes take so long that both requests see the old password.
		var statuses [2]int
		var group sync.WaitGroup
		for i := range statuses {
			body := passwords(password, fmt.Sprint(password, i))
			group.Go(func() { statuses[i] = send(s, "POST /password", anna.Access, body).status })
		}
		group.Wait()
		if (statuses[0] == 204) == (statuses[1] == 204) {
			t.Errorf("two changes of one password got %v, want one 204", statuses)
		}
	})
}

func TestConcurrentSignUps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // A slow machine cannot exceed maxHashWait here.
		s := open(t, t.TempDir())
		results := concurrently(func(i int) response {
			body := credentials("bo", fmt.Sprint(password, i))
			send(s, "POST /signup", "", body)
			return send(s, "POST /login", "", body)
		})
		results = slices.DeleteFunc(results, func(got response) bool { return got.status != 200 })
		if len(results) != 1 {
			t.Errorf("%d passwords worked for one login, want 1", len(results))
		}
	})
}

func TestLoginsDuringPasswordChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for range 20 {
			s := open(t, t.TempDir())
			anna := logIn(t, s)
			var group sync.WaitGroup
			group.Go(func() {
				for range maxGuesses {
					send(s, "POST /login", "", credentials("anna", password))
				}
			})
			send(s, "POST /password", anna.Access, passwords(password, newPassword)).want(t, 204)
			group.Wait()
			if got := len(s.sessions["anna"]); got != 1 {
				t.Fatalf("%d sessions remain, want only the one that changed the password", got)
			}
		}
	})
}

func TestReset(t *testing.T) {
	s := open(t, t.TempDir())
	anna, code, otherCode := logIn(t, s), issueCode(t, s), issueCode(t, s)
	token, _ := s.verify(resetPrefix, code)
	forged := open(t, t.TempDir()).sign(resetPrefix, token)
	for _, wrong := range []string{"", forged, s.sign(s.accessPrefix, token), anna.Refresh} {
		reset(s, "anna", wrong, newPassword).want(t, 401)
	}
	reset(s, "admin", code, newPassword).want(t, 401)
	reset(s, "anna", code, "short").want(t, 400)
	send(s, "GET /userinfo", code, "").want(t, 401)
	send(s, "GET /userinfo", anna.Access, "").want(t, 200)

	reset(s, " Anna", " "+code+" \n", newPassword).want(t, 204)
	reset(s, "anna", code, password).want(t, 401)
	reset(s, "anna", otherCode, password).want(t, 401)
	send(s, "GET /userinfo", anna.Access, "").want(t, 401)
	send(s, "POST /login", "", credentials("anna", password)).want(t, 401)
	send(s, "POST /login", "", credentials("anna", newPassword)).want(t, 200)
}

func TestPasswordChangeCancelsCodes(t *testing.T) {
	s := open(t, t.TempDir())
	anna, code := logIn(t, s), issueCode(t, s)
	send(s, "POST /password", anna.Access, passwords(password, password)).want(t, 204)
	reset(s, "anna", code, newPassword).want(t, 401)
}

func TestCodesWorkAfterBanIsLifted(t *testing.T) {
	s := open(t, t.TempDir())
	admin, beforeBan := logInAdmin(t, s), issueCode(t, s)
	send(s, ban, admin, "").want(t, 204)
	send(s, unban, admin, "").want(t, 204)
	reset(s, "anna", beforeBan, password).want(t, 204)

	send(s, ban, admin, "").want(t, 204)
	duringBan := issueCode(t, s)
	send(s, unban, admin, "").want(t, 204)
	reset(s, "anna", duringBan, password).want(t, 204)
	logIn(t, s)
}

// A restored copy has the users, but can neither use nor sign the original's tokens.
func TestBackupLacksTheSigningKey(t *testing.T) {
	dir, backup := t.TempDir(), t.TempDir()
	live := open(t, dir)
	anna := logIn(t, live)
	data, err := os.ReadFile(filepath.Join(dir, "journal"))
	must(t, err)
	must(t, os.WriteFile(filepath.Join(backup, "journal"), data, 0o600))
	if strings.Contains(string(data), password) {
		t.Error("the journal contains a password")
	}

	restored := open(t, backup)
	checkSession(t, restored, anna, false)
	code := issueCode(t, restored)
	reset(live, "anna", code, newPassword).want(t, 401)
	reset(restored, "anna", code, newPassword).want(t, 204)
	checkSession(t, live, anna, true)
}

func TestStoredKeyIsIgnored(t *testing.T) {
	dir := t.TempDir()
	thief := open(t, t.TempDir())
	data, err := json.Marshal(record{Key: thief.key})
	must(t, err)
	must(t, journal.CreateFile(filepath.Join(dir, "journal"), journal.Line(data)))
	s := open(t, dir)
	token := claims{User: "anna", Salt: s.users["anna"].Salt, Expires: time.Now().Add(time.Hour).Unix()}
	reset(s, "anna", thief.sign(resetPrefix, token), newPassword).want(t, 401)
	reset(s, "anna", s.sign(resetPrefix, token), newPassword).want(t, 204)
}

func TestDeletingTheKeyReplacesIt(t *testing.T) {
	dir := t.TempDir()
	keyOf := func(s testService) struct{ Alg, Kid, X string } {
		return send(s, "GET /.well-known/jwks.json", "", "").want(t, 200).Keys[0]
	}
	s := open(t, dir)
	anna, code, old := logIn(t, s), issueCode(t, s), keyOf(s)
	must(t, os.Remove(filepath.Join(dir, "signing-key")))

	s = open(t, dir)
	if got := keyOf(s); got.Kid == old.Kid || got.X == old.X {
		t.Errorf("the key is %v after %v, want another key and ID", got, old)
	}
	checkSession(t, s, anna, false)
	reset(s, "anna", code, newPassword).want(t, 401)
	checkSession(t, s, logIn(t, s), true)
}

func TestInvitations(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		var s testService
		restart := func() {
			s = open(t, dir)
			s.needsInvitation = true
		}
		invite := func() string {
			got := send(s, "POST /invitations", logInAdmin(t, s), "{}").want(t, 201)
			if want := time.Now().Add(invitationLife); !got.ExpiresAt.Equal(want) {
				t.Errorf("the invitation expires at %v, want %v", got.ExpiresAt, want)
			}
			return got.Code
		}
		users := 0
		signUp := func(code string, wantSignUp, wantLogin int) response {
			t.Helper()
			users++
			login := fmt.Sprint("user", users)
			body := fmt.Sprintf(`{"login":%q,"password":%q,"invitation":%q}`, login, password, code)
			send(s, "POST /signup", "", body).want(t, wantSignUp)
			return send(s, "POST /login", "", credentials(login, password)).want(t, wantLogin)
		}

		restart()
		first, second := invite(), invite()
		stranger := open(t, t.TempDir())
		forged := send(stranger, "POST /invitations", logInAdmin(t, stranger), "{}").Code
		for _, code := range []string{"", "invite_", forged, issueCode(t, s), logIn(t, s).Access} {
			signUp(code, 403, 401)
		}
		neighbor := signUp(first, 202, 200)
		send(s, "POST /invitations", neighbor.Access, "{}").want(t, 403)
		send(s, "DELETE /invitations", neighbor.Access, "").want(t, 403)
		restart()
		signUp(first, 202, 200)
		signUp(second, 202, 200)

		send(s, "DELETE /invitations", logInAdmin(t, s), "").want(t, 204)
		later := invite()
		for range 2 {
			signUp(first, 403, 401)
			signUp(second, 403, 401)
			signUp(later, 202, 200)
			checkSession(t, s, neighbor, true)
			restart()
		}
		time.Sleep(invitationLife - time.Second)
		signUp(later, 202, 200)
		time.Sleep(time.Second)
		signUp(later, 403, 401)
		s.needsInvitation = false // An old link must not keep a user out of an open shop.
		signUp(later, 202, 200)
	})
}

func TestGuessesBlockOnlyTheirAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := open(t, t.TempDir())
		s.listener = &net.UnixAddr{}
		logInFrom := func(addr, password string, want int) {
			t.Helper()
			s.forwardedFor = addr
			send(s, "POST /login", "", credentials("anna", password)).want(t, want)
		}
		for network := range maxGuessesInAll / maxGuesses {
			logInFrom("192.0.2.1", password, 200)
			addr := func(host int) string { return fmt.Sprintf("2001:db8:0:%d::%d", network, host) }
			for host := range maxGuesses {
				logInFrom(addr(host), "wrong", 401)
			}
			for range maxGuessesInAll { // A rejected attempt does not count.
				logInFrom(addr(99), password, 429)
			}
		}
		logInFrom("192.0.2.1", password, 429)
		reset(s, "anna", issueCode(t, s), password).want(t, 204)
		logInFrom("2001:db8::1", password, 200)
	})
}

func TestOnlyATrustedProxyNamesTheAddress(t *testing.T) {
	for setting, want := range map[string]int{"none": 429, "192.0.2.1": 200} { // httptest's peer
		synctest.Test(t, func(t *testing.T) {
			s := open(t, t.TempDir())
			s.proxies, _ = serve.ParseProxies(setting)
			s.forwardedFor = "198.51.100.1"
			for range maxGuesses {
				send(s, "POST /login", "", credentials("anna", "wrong")).want(t, 401)
			}
			s.forwardedFor = "198.51.100.2"
			send(s, "POST /login", "", credentials("anna", password)).want(t, want)
		})
	}
}

func TestBadSettings(t *testing.T) {
	for name, value := range map[string]string{"SIGNUP": "closed", "TRUSTED_PROXIES": "localhost"} {
		env := map[string]string{name: value, "DATA_DIR": t.TempDir(), "PORT": "0"}
		err := run(t.Context(), func(name string) string { return env[name] }, testLog(t))
		if err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("run(%s=%s) = %v, want an error that names the setting", name, value, err)
		}
	}
}

func TestResetCodeExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // The clock is virtual, so nothing waits.
		s := open(t, t.TempDir())
		for age, status := range map[time.Duration]int{resetLife - time.Second: 204, resetLife: 401} {
			got := send(s, "POST /users/anna/reset-code", logInAdmin(t, s), "{}").want(t, 201)
			if time.Until(got.ExpiresAt) != resetLife || got.Login != "anna" {
				t.Errorf("got %s, want a code for anna that expires in %v", got.text, resetLife)
			}
			time.Sleep(age)
			reset(s, "anna", got.Code, password).want(t, status)
		}
	})
}

func TestGuessesDoNotBlockReset(t *testing.T) {
	s := open(t, t.TempDir())
	for range maxGuesses / 2 {
		reset(s, "anna", "wrong", password).want(t, 401)
		send(s, "POST /login", "", credentials("anna", "wrong")).want(t, 401)
	}
	reset(s, "anna", "wrong", password).want(t, 429)
	for range maxGuesses + 1 { // These cost no hash, so counting them could fill the memory.
		send(s, "POST /login", "", credentials("a b", password)).want(t, 401)
		reset(s, "a b", "wrong", password).want(t, 400)
		reset(s, "bo", "wrong", "short").want(t, 400)
	}
	reset(s, "bo", "wrong", password).want(t, 401)
	reset(s, "anna", issueCode(t, s), password).want(t, 204)
	logIn(t, s)
}

func TestBan(t *testing.T) {
	dir := t.TempDir()
	s := open(t, dir)
	admin, anna, earlierCode := logInAdmin(t, s), logIn(t, s), issueCode(t, s)
	for _, route := range []string{ban, unban, "POST /users/anna/reset-code"} {
		send(s, route, "", "{}").want(t, 401)
		send(s, route, anna.Access, "{}").want(t, 403)
	}
	send(s, "PUT /users/admin/disabled", admin, "").want(t, 409)
	send(s, "PUT /users/unknown/disabled", admin, "").want(t, 404)
	send(s, unban, admin, "").want(t, 204)
	send(s, "GET /userinfo", anna.Access, "").want(t, 200)
	send(s, ban, admin, "").want(t, 204)
	send(s, ban, admin, "").want(t, 204)

	s = open(t, dir)
	reset(s, "anna", earlierCode, newPassword).want(t, 401)
	send(s, "POST /signup", "", credentials("anna", password)).want(t, 202)
	send(s, "POST /login", "", credentials("anna", password)).want(t, 401)
	send(s, unban, admin, "").want(t, 204)
	send(s, "GET /userinfo", anna.Access, "").want(t, 401)
	logIn(t, s)

	send(s, ban, admin, "").want(t, 204)
	code := issueCode(t, s)
	reset(s, "anna", code, newPassword).want(t, 204)
	send(s, "POST /login", "", credentials("anna", newPassword)).want(t, 401)
	send(s, unban, admin, "").want(t, 204)

	s = open(t, dir)
	reset(s, "anna", code, password).want(t, 401)
	send(s, "POST /login", "", credentials("anna", newPassword)).want(t, 200)
}

func TestRequestsDuringBan(t *testing.T) {
	for range 20 {
		s := open(t, t.TempDir())
		admin, anna, code := logInAdmin(t, s), logIn(t, s), issueCode(t, s)
		var group sync.WaitGroup
		group.Go(func() { send(s, "POST /login", "", credentials("anna", password)) })
		group.Go(func() { send(s, "POST /password", anna.Access, passwords(password, password)) })
		group.Go(func() { reset(s, "anna", code, password) })
		send(s, ban, admin, "").want(t, 204)
		group.Wait()
		send(s, "POST /login", "", credentials("anna", password)).want(t, 401)
		if got := len(s.sessions["anna"]); got != 0 {
			t.Fatalf("%d sessions remain, want none", got)
		}
	}
}

func TestConcurrentResets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // A slow machine cannot exceed maxHashWait here.
		s := open(t, t.TempDir())
		code := issueCode(t, s)
		var accepted atomic.Int32
		var group sync.WaitGroup
		for range 20 {
			group.Go(func() {
				if reset(s, "anna", code, newPassword).status == 204 {
					accepted.Add(1)
				}
			})
		}
		group.Wait()
		if accepted.Load() != 1 {
			t.Errorf("the code worked %d times, want once", accepted.Load())
		}
	})
}

// TestCrashDuringReset tears the last record of a reset. The user must be able to repeat it.
func TestCrashDuringReset(t *testing.T) {
	dir := t.TempDir()
	s := open(t, dir)
	thief, code := logIn(t, s), issueCode(t, s)
	reset(s, "anna", code, newPassword).want(t, 204)
	must(t, os.Truncate(filepath.Join(dir, "journal"), s.journal.Size()-1))

	s = open(t, dir)
	send(s, "GET /userinfo", thief.Access, "").want(t, 401)
	reset(s, "anna", code, newPassword).want(t, 204)
}

// The gateway uses a cached token until X-Auth-Valid's time, or until its count changes.
func TestRevocationsAreCounted(t *testing.T) {
	for name, test := range map[string]struct {
		act       func(t *testing.T, s testService, anna response)
		isCounted bool
	}{
		"login":   {func(t *testing.T, s testService, _ response) { logIn(t, s) }, false},
		"refresh": {func(_ *testing.T, s testService, anna response) { refreshWith(s, anna) }, false},
		"logout": {func(_ *testing.T, s testService, anna response) {
			send(s, "POST /logout", anna.Access, "")
		}, true},
		"old refresh token": {func(_ *testing.T, s testService, anna response) {
			refreshWith(s, refreshWith(s, anna))
			refreshWith(s, anna)
		}, true},
		"new password": {func(t *testing.T, s testService, _ response) {
			send(s, "POST /password", logIn(t, s).Access, passwords(password, newPassword))
		}, true},
		"reset": {func(t *testing.T, s testService, _ response) {
			reset(s, "anna", issueCode(t, s), newPassword)
		}, true},
		"ban": {func(t *testing.T, s testService, _ response) { send(s, ban, logInAdmin(t, s), "") }, true},
		"too many sessions": {func(t *testing.T, s testService, _ response) {
			for range maxSessions {
				logIn(t, s)
			}
		}, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := open(t, t.TempDir())
			admin := logInAdmin(t, s)
			test.act(t, s, logIn(t, s))
			if got := send(s, "GET /authz/auth-request", admin, ""); strings.Contains(got.text, "Valid") {
				t.Errorf("a client of nginx would see the count in %s", got.text)
			}
			s.listener = &net.UnixAddr{}
			count := map[bool]int{true: 1}[test.isCounted]
			want := fmt.Sprintf("X-Auth-Valid:[%d %d]", time.Now().Add(accessLife).Unix(), count)
			if got := send(s, "GET /authz/auth-request", admin, ""); !strings.Contains(got.text, want) {
				t.Errorf("after %s, X-Auth-Valid is %s, want %s", name, got.text, want)
			}
		})
	}
}

func TestCachingEndsWithTheSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := open(t, t.TempDir())
		anna := logIn(t, s)
		refreshWith(s, anna)
		want := fmt.Sprintf("X-Auth-Valid:[%d 0]", time.Now().Add(idleLife).Unix())
		time.Sleep(idleLife - time.Minute)
		s.listener = &net.UnixAddr{}
		retried := refreshWith(s, anna).want(t, 200) // A retry does not extend the session.
		got := send(s, "GET /authz/auth-request", retried.Access, "")
		if !strings.Contains(got.text, want) {
			t.Errorf("X-Auth-Valid is %s, want %s", got.text, want)
		}
	})
}

// The times are in any order, as if the clock had been set back.
func TestSkippingExpiredSessionsChangesNoValidOne(t *testing.T) {
	now := time.Date(2030, 1, 2, 0, 30, 0, 0, time.FixedZone("", 14*3600)) // Elsewhere, it is December.
	anyRecord := rapid.Custom(func(t *rapid.T) record {
		id := fmt.Sprint(rapid.IntRange(0, maxSessions+3).Draw(t, "id"))
		expires := now.Add(time.Duration(rapid.IntRange(-200, 3).Draw(t, "hours")) * time.Hour)
		zone := time.FixedZone("", 3600*rapid.SampledFrom([]int{-12, 0, 14}).Draw(t, "zone"))
		changed := &session{User: "anna", ID: id, Expires: expires.In(zone)}
		if rapid.IntRange(0, 9).Draw(t, "kind") == 0 {
			return record{Revoked: changed}
		}
		return record{Session: changed}
	})
	skipped := 0
	rapid.Check(t, func(t *rapid.T) {
		all := &service{sessions: map[string][]*session{}}
		some := &service{sessions: map[string][]*session{}}
		skip := skipExpired(now)
		for _, change := range rapid.SliceOfN(anyRecord, 0, 150).Draw(t, "records") {
			all.apply(change)
			if data, _ := json.Marshal(change); skip(data) {
				skipped++
			} else {
				some.apply(change)
			}
		}
		isExpired := func(s *session) bool { return !s.Expires.After(now) }
		want := slices.DeleteFunc(all.sessions["anna"], isExpired)
		if got := slices.DeleteFunc(some.sessions["anna"], isExpired); !slices.Equal(got, want) {
			t.Fatalf("the valid sessions are %v, want %v", got, want)
		}
	})
	if skipped == 0 {
		t.Error("no record was skipped")
	}
}

func TestStartSkipsExpiredSessions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		s := open(t, dir)
		logIn(t, s)
		time.Sleep(idleLife + 4*24*time.Hour)
		anna := logIn(t, s)
		s = open(t, dir)
		if got := len(s.sessions["anna"]); got != 1 {
			t.Errorf("the start has loaded %d sessions, want only the valid one", got)
		}
		checkSession(t, s, anna, true)
	})
}

func TestAccessTokenExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // The clock is virtual, so nothing waits.
		s := open(t, t.TempDir())
		anna := logIn(t, s)
		if anna.ExpiresIn != accessLife.Seconds() {
			t.Errorf("expires_in = %v, want %v", anna.ExpiresIn, accessLife.Seconds())
		}
		time.Sleep(accessLife - time.Second)
		for range 2 { // The second check can use a cache.
			checkSession(t, s, anna, true)
			send(s, "GET /userinfo", anna.Access+"A", "").want(t, 401)
		}
		time.Sleep(time.Second)
		send(s, "GET /userinfo", anna.Access, "").want(t, 401)
		send(s, "GET /authz/auth-request", anna.Access, "").want(t, 401)

		time.Sleep(accessLife) // Even a late retry of the refresh gets a valid access token.
		checkSession(t, s, refreshWith(s, anna).want(t, 200), true)
	})
}

func TestIdleSessionExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // The clock is virtual, so nothing waits.
		dir := t.TempDir()
		s := open(t, dir)
		active, idle := logIn(t, s), logIn(t, s)
		time.Sleep(idleLife - time.Second)
		active = refreshWith(s, active).want(t, 200)
		time.Sleep(time.Second)
		refreshWith(s, idle).want(t, 400)

		s = open(t, dir)
		refreshWith(s, idle).want(t, 400)
		time.Sleep(idleLife - 2*time.Second)
		active = refreshWith(s, active).want(t, 200)
		time.Sleep(idleLife)
		refreshWith(s, active).want(t, 400)
	})
}

func TestSessionLimits(t *testing.T) {
	dir := t.TempDir()
	s := open(t, dir)
	admin, active, idle := logInAdmin(t, s), logIn(t, s), logIn(t, s)
	checkSession(t, s, idle, true)
	refreshWith(s, active).want(t, 200)
	sessions := []response{active}
	for len(sessions) < maxSessions {
		sessions = append(sessions, logIn(t, s))
	}
	for range 2 {
		checkSession(t, s, idle, false)
		checkSession(t, s, active, true)
		s = open(t, dir)
	}

	send(s, ban, admin, "").want(t, 204)
	s = open(t, dir)
	for _, revoked := range append(sessions, idle) {
		send(s, "GET /userinfo", revoked.Access, "").want(t, 401)
	}
}

func TestThrottleLastsForItsWindow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // The clock is virtual, so nothing waits.
		s := open(t, t.TempDir())
		s.rounds = 1
		for range maxGuesses {
			logIn(t, s) // A correct password neither counts nor clears the count.
			send(s, "POST /login", "", credentials(" Anna", "wrong")).want(t, 401)
		}

		// Nothing that happens to other logins clears it either.
		for n := range 10_500 {
			s.openSession(fmt.Sprint("user", n), "wrong", netip.Prefix{}) // This is much faster than send.
		}
		code := send(s, "POST /users/admin/reset-code", logInAdmin(t, s), "{}").want(t, 201).Code
		reset(s, "admin", code, password).want(t, 204)
		for range maxGuesses {
			send(s, "POST /login", "", credentials("admin", "wrong")).want(t, 401)
		}
		send(s, "POST /login", "", credentials("admin", password)).want(t, 429)

		send(s, "POST /signup", "", credentials("anna", password)).want(t, 202)
		time.Sleep(guessWindow - time.Second)
		send(s, "POST /login", "", credentials("anna", password)).want(t, 429)
		time.Sleep(2 * time.Second)
		logIn(t, s)
	})
}

func TestConcurrentGuesses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := open(t, t.TempDir())
		for _, login := range []string{"unknown", "anna"} {
			anna := logIn(t, s)
			var checked atomic.Int32
			var group sync.WaitGroup
			for range 10 * maxGuesses {
				group.Go(func() {
					if send(s, "POST /login", "", credentials(login, "wrong")).status != 429 {
						checked.Add(1)
					}
				})
			}
			group.Wait()
			if checked.Load() != maxGuesses {
				t.Errorf("%s: checked %d guesses, want %d", login, checked.Load(), maxGuesses)
			}
			send(s, "POST /login", "", credentials(login, password)).want(t, 429)
			refreshWith(s, anna).want(t, 200)
		}
	})
}

func TestHashingIsLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // The clock is virtual, so nothing waits.
		s := open(t, t.TempDir())
		anna := logIn(t, s)
		for range maxHashing {
			s.hashing <- struct{}{}
		}
		send(s, "POST /signup", "", credentials("bo", password)).want(t, 503)
		send(s, "POST /login", "", credentials("bo", password)).want(t, 503)
		reset(s, "bo", "wrong", password).want(t, 503)
		send(s, "POST /password", anna.Access, passwords(password, newPassword)).want(t, 503)
		refreshWith(s, anna).want(t, 200)
		send(s, "GET /userinfo", anna.Access, "").want(t, 200)
	})
}

func TestFailedWriteIsNotAcknowledged(t *testing.T) {
	s := open(t, t.TempDir())
	admin, anna, code := logInAdmin(t, s), logIn(t, s), issueCode(t, s)
	s.journal.Close()
	for range 2 { // A retry must not find the change in memory.
		send(s, "POST /signup", "", credentials("bo", password)).want(t, 503)
		send(s, "POST /login", "", credentials("anna", password)).want(t, 503)
		refreshWith(s, anna).want(t, 503)
		send(s, "POST /logout", anna.Access, "").want(t, 503)
		send(s, "POST /password", anna.Access, passwords(password, newPassword)).want(t, 503)
		reset(s, "anna", code, newPassword).want(t, 503)
		send(s, ban, admin, "").want(t, 503)
	}
}

func TestRun(t *testing.T) {
	t.Chdir(t.TempDir())
	env := map[string]string{"PORT": "0", "ADMIN": "root", "ADMIN_PASSWORD": password}
	getenv := func(name string) string { return env[name] }
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	must(t, run(ctx, getenv, testLog(t)))
	send(open(t, defaultDir), "POST /login", "", credentials("root", password)).want(t, 200)

	env["ADMIN"] = "anna"
	env["ADMIN_PASSWORD"] = newPassword
	if err := run(ctx, getenv, testLog(t)); err == nil || !strings.Contains(err.Error(), "ADMIN") {
		t.Errorf("run(another user's login) = %v, want an error about ADMIN", err)
	}

	var log strings.Builder
	env = map[string]string{"PORT": "0"}
	must(t, run(ctx, getenv, slog.New(slog.NewTextHandler(&log, nil))))
	if !strings.Contains(log.String(), "there is no administrator") {
		t.Errorf("a start that forgot ADMIN logged %s, want a warning", &log)
	}
	logIn(t, open(t, defaultDir))
}

func TestAdminNeedsProof(t *testing.T) {
	const needsProof = "is not recorded as the administrator"
	type start struct{ admin, password, wantError string }
	for name, test := range map[string]struct {
		oldUsers []string // from a release that stored no administrator
		starts   []start  // After each one, anna and bo sign up.
	}{
		"a user": {nil, []start{
			{"admin", "", ""}, {"anna", "", needsProof}, {"anna", newPassword, needsProof},
			{"anna", password, ""}, {"anna", "", ""}, {"anna", newPassword, ""},
		}},
		"a former administrator": {nil, []start{
			{"admin", password, ""}, {"boss", password, ""}, {"boss", "", ""},
			{"admin", "", needsProof}, {"boss", "", ""},
		}},
		"a start without ADMIN": {nil, []start{
			{"boss", password, ""}, {"admin", "", ""}, {"boss", "", ""},
		}},
		"a login that was only reserved": {nil, []start{
			{"anna", "", ""}, {"boss", "", ""}, {"anna", "", needsProof},
		}},
		"an upgrade": {[]string{"boss", "anna"}, []start{
			{"anna", "", needsProof}, {"boss", "", ""}, {"boss", "", ""},
		}},
		"an upgrade with the default": {[]string{"anna", "admin"}, []start{
			{"admin", "", ""}, {"anna", "", needsProof},
		}},
		"white space": {nil, []start{
			{"boss", password + "\n", "line break"}, {"boss", password + "\r", "line break"},
			{"boss", "short", "at least"}, {"boss", " " + password, ""},
		}},
	} {
		path := t.TempDir()
		for i, start := range test.starts {
			dir := openDir(t, path)
			s, err := openService(dir, start.admin)
			must(t, err)
			s.rounds = 1000
			for _, login := range test.oldUsers {
				must(t, s.addUser(login, password))
			}
			err = s.setUpAdmin(start.password)
			if (err == nil) != (start.wantError == "") || !strings.Contains(fmt.Sprint(err), start.wantError) {
				t.Errorf("%s: start %d with %+v = %v", name, i, start, err)
			}
			for _, login := range []string{"anna", "bo"} {
				running := testService{service: s, dir: dir}
				send(running, "POST /signup", "", credentials(login, password)).want(t, 202)
			}
			dir.Close()
		}
	}
}

func TestBannedUserCannotBecomeAdmin(t *testing.T) {
	s := open(t, t.TempDir())
	must(t, s.setUpAdmin(password))
	send(s, ban, logInAdmin(t, s), "").want(t, 204)
	s.admin = "anna"
	if err := s.setUpAdmin(password); err == nil || !strings.Contains(err.Error(), "banned") {
		t.Errorf("setUpAdmin() = %v, want an error about the ban", err)
	}
}

// A testService has the directory whose gate its responses pass.
type testService struct {
	*service
	dir      *journal.Dir
	listener net.Addr // a Unix socket if the gateway sends the requests

	forwardedFor string
}

// open returns a service with cheap hashes and the user anna.
func open(t *testing.T, path string) testService {
	t.Helper()
	dir := openDir(t, path)
	s, err := openService(dir, "admin")
	must(t, err)
	s.rounds = 1000
	must(t, s.addUser("anna", password))
	must(t, dir.Sync())
	return testService{service: s, dir: dir}
}

type response struct {
	status    int
	text      string // the headers and the body
	log       string // what the service printed
	Access    string `json:"access_token"`
	Refresh   string `json:"refresh_token"`
	Code      string
	User      string
	Login     string    `json:"preferred_username"`
	ExpiresIn float64   `json:"expires_in"`
	ExpiresAt time.Time `json:"expires_at"`
	Keys      []struct{ Alg, Kid, X string }
}

func send(s testService, route, token, body string) response {
	method, path, _ := strings.Cut(route, " ")
	r := httptest.NewRequest(method, path, strings.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	if path == "/oauth2/token" && !strings.HasPrefix(body, "{") {
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	r.Header.Set("X-Forwarded-For", s.forwardedFor)
	r.Header.Set("X-Request-Id", "1") // so that two responses can be equal
	r = r.WithContext(context.WithValue(r.Context(), http.LocalAddrContextKey, s.listener))
	if token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	w := httptest.NewRecorder()
	var out strings.Builder
	log := slog.New(slog.NewJSONHandler(&out, nil))
	serve.Wrap(log, s.dir, serve.Handler(openapi, maxBodyBytes, s.routes())).ServeHTTP(w, r)
	got := response{status: w.Code, text: fmt.Sprint(w.Header(), w.Body), log: out.String()}
	json.Unmarshal(w.Body.Bytes(), &got)
	return got
}

func (r response) want(t *testing.T, status int) response {
	t.Helper()
	if r.status != status {
		t.Fatalf("got %d %s, want %d; the log is\n%s", r.status, r.text, status, r.log)
	}
	return r
}

func logIn(t *testing.T, s testService) response {
	t.Helper()
	return send(s, "POST /login", "", credentials("anna", password)).want(t, 200)
}

func refreshWith(s testService, tokens response) response {
	return send(s, "POST /oauth2/token", "", grant+tokens.Refresh)
}

// checkSession checks that both tokens work for their user, or that neither does.
func checkSession(t *testing.T, s testService, tokens response, wantValid bool) {
	t.Helper()
	info := send(s, "GET /userinfo", tokens.Access, "")
	proxied := send(s, "GET /authz/auth-request", tokens.Access, "")
	refreshed := refreshWith(s, tokens)
	if !wantValid {
		info.want(t, 401)
		proxied.want(t, 401)
		refreshed.want(t, 400)
		return
	}
	info.want(t, 200)
	for _, got := range []response{proxied, refreshed} {
		if got.status != 200 || !strings.Contains(got.text, "User:["+tokens.User+"]") {
			t.Fatalf("got %d %s, want 200 for %s", got.status, got.text, tokens.User)
		}
	}
}

// concurrently runs as many requests as the throttle allows, and returns their responses.
func concurrently(request func(i int) response) []response {
	results := make([]response, maxGuesses)
	var group sync.WaitGroup
	for i := range results {
		group.Go(func() { results[i] = request(i) })
	}
	group.Wait()
	return results
}

// logInAdmin creates the administrator, and returns their access token.
func logInAdmin(t *testing.T, s testService) string {
	t.Helper()
	must(t, s.addUser("admin", password))
	return send(s, "POST /login", "", credentials("admin", password)).want(t, 200).Access
}

// issueCode returns a reset code for anna.
func issueCode(t *testing.T, s testService) string {
	t.Helper()
	return send(s, "POST /users/anna/reset-code", logInAdmin(t, s), "{}").want(t, 201).Code
}

func reset(s testService, login, code, password string) response {
	return send(s, "POST /password/reset", "", resetBody(login, code, password))
}

func resetBody(login, code, password string) string {
	return fmt.Sprintf(`{"login":%q,"code":%q,"new_password":%q}`, login, code, password)
}

func credentials(login, password string) string {
	return fmt.Sprintf(`{"login":%q,"password":%q}`, login, password)
}

func passwords(old, changed string) string {
	return fmt.Sprintf(`{"password":%q,"new_password":%q}`, old, changed)
}

func testLog(t *testing.T) *slog.Logger { return slog.New(slog.NewJSONHandler(t.Output(), nil)) }

// openDir takes no lock, so a test can open the directory again, as after a crash.
func openDir(t *testing.T, path string) *journal.Dir {
	dir := journal.NewDir(path, testLog(t))
	t.Cleanup(dir.Close)
	return dir
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
