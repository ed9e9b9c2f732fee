package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

const (
	password    = "sunny day in seoul"
	newPassword = "rainy night in busan"
	grant       = "grant_type=refresh_token&refresh_token="
	ban         = "PUT /users/anna/disabled"
	unban       = "DELETE /users/anna/disabled"
)

var discard = slog.New(slog.DiscardHandler)

// TestAPI sends its requests in order, so later ones see what earlier ones stored.
func TestAPI(t *testing.T) {
	s := open(t, t.TempDir())
	anna := logIn(t, s)
	token, _ := s.verify(accessPrefix, anna.Access)
	stranger := open(t, t.TempDir()) // has another key
	forgedAccess := stranger.sign(accessPrefix, token)
	forgedRefresh := stranger.sign(refreshPrefix, token)
	token.Expires = time.Now().Unix()
	expired := s.sign(accessPrefix, token)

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
		{"POST /signup", "", credentials("cy", "short"), 400, "password-short"},
		{"POST /signup", "", `{"email":"cy@example.com"}`, 400, "json-unknown-field"},
		{"POST /oauth2/token", "", "grant_type=password", 400, "unsupported_grant_type"},
		{"POST /oauth2/token", "", grant + anna.Refresh + "&refresh_token=a", 400, "invalid_request"},
		{"POST /oauth2/token", "", grant + anna.Refresh + "&client_id=app", 200, "access_token"},
		{"POST /oauth2/token", "", grant + anna.Refresh, 200, "X-Auth-Request-User:[anna]"},
		{"POST /oauth2/token", "", grant + "dead&client_id=app", 400, "invalid_grant"},
		{"POST /oauth2/token", "", grant + anna.Access, 400, "invalid_grant"},
		{"POST /oauth2/token", "", grant + forgedRefresh, 400, "invalid_grant"},
		{"GET /.well-known/jwks.json", "", "", 200, "Ed25519"},
		{"GET /userinfo", "", "", 401, "unauthenticated"},
		{"GET /userinfo", "", "", 401, `[Bearer realm="auth"]`},
		{"GET /userinfo", expired, "", 401, `[Bearer error="invalid_token"]`},
		{"GET /userinfo", forgedAccess, "", 401, "token-invalid"},
		{"GET /userinfo", expired, "", 401, "token-invalid"},
		{"GET /userinfo", anna.Refresh, "", 401, "token-invalid"},
		{"GET /userinfo", anna.Access, "", 200, `"sub":"anna"`},
		{"GET /authz/auth-request", anna.Access, "", 200, "X-Auth-Request-User:[anna]"},
		{"GET /authz/auth-request?group=staff", anna.Access, "", 400, "query-invalid"},
		{"POST /password", anna.Access, passwords("wrong", newPassword), 401, "credentials-wrong"},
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
			s.journal.file.Close()
			s = open(t, dir)
		}
		send(s, "POST /oauth2/token", "", grant+issued[len(issued)-1]).want(t, 400)
		send(s, "GET /userinfo", first.Access, "").want(t, 401)
	}
}

func TestReservedLoginsLookTaken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // The clock is virtual, so nothing waits.
		s := open(t, t.TempDir())
		s.admin = "owner"
		compare := func(password string, status int) {
			t.Helper()
			want := send(s, "POST /signup", "", credentials("anna", password)).want(t, status)
			for _, login := range []string{"owner", "admin"} {
				if got := send(s, "POST /signup", "", credentials(login, password)); got != want {
					t.Errorf("the sign-up of %s = %v, want %v", login, got, want)
				}
				if s.users[login] != nil {
					t.Errorf("a sign-up has created %s", login)
				}
			}
		}
		compare(password, 202)
		compare("short", 400)
		fillUsers(s)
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
	fillUsers(s)
	send(s, "POST /signup", "", credentials("bo", password)).want(t, 507)
	s.admin = "owner"
	must(t, s.addUser("owner", password))
	for _, login := range []string{"owner", "admin"} {
		send(s, "POST /login", "", credentials(login, password)).want(t, 200)
	}
}

func fillUsers(s *service) {
	for n := 0; len(s.users) < maxUsers; n++ {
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
		send(s, "POST /oauth2/token", "", grant+revoked.Refresh).want(t, 400)
	}
	send(s, "POST /oauth2/token", "", grant+anna.Refresh).want(t, 200)
	send(s, "POST /login", "", credentials("anna", password)).want(t, 401)
	send(s, "POST /login", "", credentials("anna", newPassword)).want(t, 200)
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
	for _, wrong := range []string{"", forged, s.sign(accessPrefix, token), anna.Refresh} {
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

func TestResetCodeExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // The clock is virtual, so nothing waits.
		s := open(t, t.TempDir())
		for age, status := range map[time.Duration]int{time.Hour - time.Second: 204, time.Hour: 401} {
			code := issueCode(t, s)
			<-time.After(age)
			reset(s, "anna", code, password).want(t, status)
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
	reset(s, "a b", "wrong", password).want(t, 400)
	reset(s, "bo", "wrong", "short").want(t, 400)
	if len(s.guesses) != 1 {
		t.Errorf("guesses = %v, want no entry for a request that cost no hash", s.guesses)
	}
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
}

// TestCrashDuringReset tears the last record of a reset. The user must be able to repeat it.
func TestCrashDuringReset(t *testing.T) {
	dir := t.TempDir()
	s := open(t, dir)
	thief, code := logIn(t, s), issueCode(t, s)
	reset(s, "anna", code, newPassword).want(t, 204)
	info, err := s.journal.file.Stat()
	must(t, err)
	must(t, os.Truncate(s.journal.file.Name(), info.Size()-1))

	s = open(t, dir)
	send(s, "GET /userinfo", thief.Access, "").want(t, 401)
	reset(s, "anna", code, newPassword).want(t, 204)
}

func TestVerifiedTokenStillEnds(t *testing.T) {
	for name, end := range map[string]func(*testing.T, *service){
		"expiry": func(*testing.T, *service) { time.Sleep(accessLife) },
		"reset":  func(t *testing.T, s *service) { reset(s, "anna", issueCode(t, s), newPassword) },
		"ban": func(t *testing.T, s *service) {
			send(s, "PUT /users/anna/disabled", logInAdmin(t, s), "")
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := open(t, t.TempDir())
			token := logIn(t, s).Access
			for range 2 {
				send(s, "GET /userinfo", token, "").want(t, 200)
				send(s, "GET /userinfo", token+"A", "").want(t, 401)
			}
			end(t, s)
			if got := send(s, "GET /userinfo", token, ""); got.status != 401 {
				t.Errorf("after the %s, the token got %d, want 401", name, got.status)
			}
		})
	}
}

func TestSessionLimits(t *testing.T) {
	s := open(t, t.TempDir())
	active, idle := logIn(t, s), logIn(t, s)
	send(s, "POST /oauth2/token", "", grant+active.Refresh).want(t, 200)
	for range maxSessions - 1 {
		logIn(t, s)
	}
	send(s, "GET /userinfo", idle.Access, "").want(t, 401)
	send(s, "GET /userinfo", active.Access, "").want(t, 200)

	s.sessions["anna"][0].Expires = time.Now()
	send(s, "POST /oauth2/token", "", grant+active.Refresh).want(t, 400)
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
			send(s, "POST /oauth2/token", "", grant+anna.Refresh).want(t, 200)
		}

		s.windowEnd = time.Time{}
		logIn(t, s)
		if len(s.guesses) != 1 {
			t.Errorf("guesses in the next window = %v, want only anna", s.guesses)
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
		send(s, "GET /userinfo", anna.Access, "").want(t, 200)
	})
}

func TestTornRecordAndDamage(t *testing.T) {
	dir := t.TempDir()
	s := open(t, dir)
	s.journal.file.WriteString(`12345678 {"Sess`)
	anna := logIn(t, open(t, dir))
	send(open(t, dir), "GET /userinfo", anna.Access, "").want(t, 200)

	path := filepath.Join(dir, "journal")
	data, err := os.ReadFile(path)
	must(t, err)
	must(t, os.WriteFile(path, []byte(strings.Replace(string(data), "anna", "anne", 1)), 0o600))
	if _, err := openService(dir, "admin", discard); err == nil {
		t.Error("openService accepted a damaged journal")
	}
}

func TestRun(t *testing.T) {
	t.Chdir(t.TempDir())
	env := map[string]string{"PORT": "0", "ADMIN": "root", "ADMIN_PASSWORD": password}
	getenv := func(name string) string { return env[name] }
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	must(t, run(ctx, getenv, discard))
	send(open(t, defaultDir), "POST /login", "", credentials("root", password)).want(t, 200)

	unlock, err := lockDir(defaultDir, discard)
	must(t, err)
	defer unlock()
	if err := run(ctx, getenv, discard); !strings.Contains(fmt.Sprint(err), "another process") {
		t.Errorf("run in a locked directory = %v, want an error about another process", err)
	}
}

func TestRoutesMatchSpec(t *testing.T) {
	served := []string{"GET /health", "GET /openapi.yaml"}
	for _, route := range new(service).routes() {
		served = append(served, route.pattern)
	}
	var documented []string
	var path string
	for line := range strings.Lines(string(openapi)) {
		key := strings.TrimSuffix(strings.TrimSpace(line), ":")
		if strings.HasPrefix(key, "/") {
			path = key
		} else if slices.Contains([]string{"get", "post", "put", "patch", "delete"}, key) {
			documented = append(documented, strings.ToUpper(key)+" "+path)
		}
	}
	slices.Sort(served)
	slices.Sort(documented)
	if !slices.Equal(served, documented) {
		t.Errorf("the routes differ:\nmain.go:      %q\nopenapi.yaml: %q", served, documented)
	}
}

// open returns a service with cheap hashes and the user anna.
func open(t *testing.T, dir string) *service {
	t.Helper()
	s, err := openService(dir, "admin", discard)
	must(t, err)
	t.Cleanup(func() { s.journal.file.Close() })
	s.rounds = 1000
	must(t, s.addUser("anna", password))
	return s
}

type response struct {
	status  int
	text    string // the headers and the body
	Access  string `json:"access_token"`
	Refresh string `json:"refresh_token"`
	Code    string
}

func send(s *service, route, token, body string) response {
	method, path, _ := strings.Cut(route, " ")
	r := httptest.NewRequest(method, path, strings.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	if path == "/oauth2/token" {
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	if token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	w := httptest.NewRecorder()
	newMux(discard, s.routes()).ServeHTTP(w, r)
	got := response{status: w.Code, text: fmt.Sprint(w.Header(), w.Body)}
	json.Unmarshal(w.Body.Bytes(), &got)
	return got
}

func (r response) want(t *testing.T, status int) response {
	t.Helper()
	if r.status != status {
		t.Fatalf("got %d %s, want %d", r.status, r.text, status)
	}
	return r
}

func logIn(t *testing.T, s *service) response {
	t.Helper()
	return send(s, "POST /login", "", credentials("anna", password)).want(t, 200)
}

// logInAdmin creates the administrator, and returns their access token.
func logInAdmin(t *testing.T, s *service) string {
	t.Helper()
	must(t, s.addUser("admin", password))
	return send(s, "POST /login", "", credentials("admin", password)).want(t, 200).Access
}

// issueCode returns a reset code for anna.
func issueCode(t *testing.T, s *service) string {
	t.Helper()
	return send(s, "POST /users/anna/reset-code", logInAdmin(t, s), "{}").want(t, 201).Code
}

func reset(s *service, login, code, password string) response {
	body := fmt.Sprintf(`{"login":%q,"code":%q,"new_password":%q}`, login, code, password)
	return send(s, "POST /password/reset", "", body)
}

func credentials(login, password string) string {
	return fmt.Sprintf(`{"login":%q,"password":%q}`, login, password)
}

func passwords(old, changed string) string {
	return fmt.Sprintf(`{"password":%q,"new_password":%q}`, old, changed)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
