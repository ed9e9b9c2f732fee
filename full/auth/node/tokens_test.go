package node

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"dongne/full/auth/realm"
	"dongne/full/internal/testsize"
)

var mailer = Client{ID: "mailer", Secret: strings.Repeat("m", 32), Scope: []string{"introspect", "mail"}}

func withMailer(c *Config) { c.Clients = []Client{mailer} }

// A service token has the requested scope, and belongs to no session. A client cannot request more
// than its own scope. Failed client authentications do not fill the log.
func TestServiceTokenScopeAndClientFailures(t *testing.T) {
	s := openTestNode(t, withMailer)
	p := must(s.IssueServiceToken(t.Context(), "mailer", mailer.Secret, "mail", fromIP(1)))
	claims, err := s.Verify(t.Context(), p.Access)
	isMailer := err == nil && claims.Subject == "mailer" && claims.Client == "mailer"
	if !isMailer || claims.Session != "" || p.Refresh != "" || len(claims.Scope) != 1 || !claims.Has("mail") {
		t.Errorf("Verify(service token) = %+v, %v; want client mailer, scope mail and no session", claims, err)
	}
	p, err = s.IssueServiceToken(t.Context(), "mailer", mailer.Secret, strings.Repeat("mail ", 1000), fromIP(1))
	if err != nil || p.Scope != "mail" {
		t.Errorf("a repeated scope gave %q, %v; want \"mail\", nil", p.Scope, err)
	}
	_, err = s.IssueServiceToken(t.Context(), "mailer", mailer.Secret, "mail admin", fromIP(1))
	wantError(t, "more than its scope", err, ErrScope)
	for _, wrong := range []struct{ id, secret string }{
		{"mailer", "x"}, {"mailer", ""}, {"", ""}, {"nobody", mailer.Secret},
	} {
		_, err = s.IssueServiceToken(t.Context(), wrong.id, wrong.secret, "", fromIP(1))
		wantError(t, fmt.Sprint(wrong), err, ErrClient)
	}
	before := s.slotCount()
	for range 1000 {
		_, err = s.AuthenticateClient(t.Context(), "mailer", "guess", fromIP(1))
		wantError(t, "a guess", err, ErrClient)
	}
	if n := s.slotCount() - before; n > maxAuditedClientFailures {
		t.Errorf("1000 wrong secrets wrote %d slots, want at most maxAuditedClientFailures", n)
	}
	s.revoke(p.Access)
	s.wantValid("revoked", p.Access, false)
}

func TestInvalidTokensWriteNothing(t *testing.T) {
	s := openTestNode(t, nil)
	p := s.logIn(ana)
	s.revoke(p.Refresh)
	before := s.slotCount()
	for _, text := range []string{
		"", "x", p.Refresh, p.Access,
		// This token is well-formed, but its session does not exist.
		realm.MakeToken(realm.FamilyKey{1}, realm.SessionID{2}, 1, [16]byte{3}).String(),
	} {
		wantError(t, "refresh "+text, s.tryRefresh(text), ErrGrant)
		_, err := s.Exchange(t.Context(), text, fromIP(1))
		wantError(t, "exchange "+text, err, ErrGrant)
		s.revoke(text)
		got, err := s.Introspect(t.Context(), text)
		if err != nil || got.Active {
			t.Errorf("Introspect(%q) = %+v, %v; want an inactive token", text, got, err)
		}
	}
	if n := s.slotCount() - before; n != 0 {
		t.Errorf("invalid tokens wrote %d slots, want 0", n)
	}
}

func TestIntrospection(t *testing.T) {
	s := openTestNode(t, withMailer)
	p := s.logIn("root")
	introspect := func(text string) Introspection { return must(s.Introspect(t.Context(), text)) }
	got := introspect(p.Access)
	isRoot := got.Username == "root" && got.Subject == "root" && got.Session == p.Session
	hasClaims := got.Scope == "admin" && got.Issuer == s.config.Issuer && got.ID != ""
	if !got.Active || got.Type != "Bearer" || !isRoot || !hasClaims || got.Expires-got.Issued != 300 {
		t.Errorf("Introspect(access token) = %+v, want root's active token with a life of 300 s", got)
	}
	got = introspect(p.Refresh)
	isRoot = got.Username == "root" && got.Session == p.Session
	const thirtyDays = 30 * 24 * 3600 // in seconds
	if !got.Active || got.Type != "refresh_token" || !isRoot || got.Expires-got.Issued != thirtyDays {
		t.Errorf("Introspect(refresh token) = %+v, want root's active token with a life of 30 days", got)
	}
	next := s.rotate(p.Refresh)
	if introspect(p.Refresh).Active || !introspect(next.Refresh).Active || !introspect(p.Access).Active {
		t.Error("after a refresh, want only the old refresh token to be inactive")
	}
	s.revoke(p.Access)
	if introspect(p.Access).Active || !introspect(next.Access).Active || !introspect(next.Refresh).Active {
		t.Error("after revoking an access token, want only that token to be inactive")
	}
	s.clock.advance(realm.AccessLife)
	if introspect(next.Access).Active || !introspect(next.Refresh).Active {
		t.Error("after five minutes, want only the access token to be inactive")
	}
	s.revoke(p.Refresh)
	if introspect(next.Refresh).Active {
		t.Error("the refresh token is active after its session was revoked")
	}
}

// After the clock jumps in either direction, new tokens are valid, sessions continue, and revoked
// tokens stay revoked.
func TestClockJumpsKeepSessionsAndRevocations(t *testing.T) {
	s := openTestNode(t, nil)
	p, untouched, loggedOut, revoked := s.logIn(ana), s.logIn("bo"), s.logIn("bo"), s.logIn("bo")
	s.revoke(loggedOut.Refresh)
	s.revoke(revoked.Access)
	step := func(delta time.Duration) {
		s.clock.advance(delta)
		p = s.rotate(p.Refresh)
		s.wantValid("a token of a revoked session", loggedOut.Access, false)
		s.wantValid("revoked", revoked.Access, false)
		fresh := s.logIn(ana)
		s.wantValid("after a log-in", fresh.Access, true)
		s.revoke(fresh.Access)
		s.wantValid("a token that was just revoked", fresh.Access, false)
		fresh = s.logIn(ana)
		s.revoke(fresh.Refresh)
		s.wantValid("logged out", fresh.Access, false)
	}
	for _, delta := range []time.Duration{5 * time.Minute, -5 * time.Minute, -5 * time.Minute, 5 * time.Minute} {
		step(delta)
	}
	s.wantValid("an earlier token, with the clock back at its start", untouched.Access, true)
	s.restart()
	s.wantValid("an earlier token, after a restart", untouched.Access, true)
	s.wantValid("a token of a revoked session, after a restart", loggedOut.Access, false)
	s.wantValid("revoked, after a restart", revoked.Access, false)
	step(time.Hour)
	step(-time.Hour)
}

// importLegacy imports one legacy token.
func (s *testNode) importLegacy(text, user string, expires time.Time) {
	s.t.Helper()
	row := realm.LegacyToken{Hash: realm.HashOf(text), User: user, Expires: expires.UnixMilli()}
	s.apply(&realm.ImportLegacy{Tokens: []realm.LegacyToken{row}, By: "root"})
}

// A retried exchange gets the same refresh token, until that refresh token has been used. A revoked
// legacy token can never be exchanged.
func TestLegacyTokenIsExchangedOnce(t *testing.T) {
	s := openTestNode(t, nil)
	const old = "0123456789abcdef"
	s.importLegacy(old, ana, testStart.Add(24*time.Hour))
	first := must(s.Exchange(t.Context(), old, fromIP(1)))
	retry, err := s.Exchange(t.Context(), old, fromIP(1))
	if err != nil || retry.Refresh != first.Refresh {
		t.Errorf("a retry returned %v, want nil and the same refresh token", err)
	}
	s.clock.advance(20 * time.Hour)
	retry, err = s.Exchange(t.Context(), old, fromIP(1))
	if err != nil || retry.Refresh != first.Refresh {
		t.Errorf("a retry hours later returned %v, want nil and the same refresh token", err)
	}
	next := s.rotate(first.Refresh)
	_, err = s.Exchange(t.Context(), old, fromIP(1))
	wantRejected(t, "again, after a refresh", err, realm.LegacyExchanged)
	s.wantValid("a token of the exchanged session", next.Access, true)
	s.apply(&realm.RevokeLegacy{
		Hash: realm.HashOf("dead"), Expires: testStart.Add(48 * time.Hour).UnixMilli(), By: "root",
	})
	s.importLegacy("dead", ana, testStart.Add(24*time.Hour))
	_, err = s.Exchange(t.Context(), "dead", fromIP(1))
	wantRejected(t, "one that was revoked before it was imported", err, realm.LegacyRevoked)

	s.importLegacy("raced", ana, testStart.Add(24*time.Hour))
	var group sync.WaitGroup
	pairs := make([]Pair, 8)
	for i := range pairs {
		group.Go(func() { pairs[i] = must(s.Exchange(t.Context(), "raced", fromIP(1))) })
	}
	group.Wait()
	for _, p := range pairs {
		if p.Refresh != pairs[0].Refresh {
			t.Error("concurrent exchanges returned different refresh tokens, want the same")
		}
	}
}

// The test moves legacy sessions through all migration stages and back. The number of sessions is
// ten times the variable DONGNE_SEEDS, which defaults to 40.
func TestMigrationKeepsUsersLoggedIn(t *testing.T) {
	count := min(10*testsize.Number(t, "DONGNE_SEEDS", 40), 100_000)
	s := openTestNode(t, nil)
	// Every second legacy token has three parts, like a JWT.
	legacyToken := func(i int) string { return fmt.Sprintf("%s-%08x", []string{"legacy", "a.j.wt"}[i%2], i) }
	// Each user has two legacy tokens.
	user := func(i int) string { return fmt.Sprint("m", i/2) }
	for i := 0; i < count; i += realm.MaxRows {
		req, users := &realm.ImportLegacy{By: "root"}, &realm.Seed{By: "root"}
		for j := i; j < min(count, i+realm.MaxRows); j++ {
			users.Users = append(users.Users, realm.SeedUser{User: user(j), Login: user(j)})
			req.Tokens = append(req.Tokens, realm.LegacyToken{
				Hash: realm.HashOf(legacyToken(j)), User: user(j),
				Expires: testStart.Add(30 * 24 * time.Hour).UnixMilli(),
			})
		}
		s.apply(users)
		if result := s.apply(req); result.Added != len(req.Tokens) {
			t.Fatalf("ImportLegacy = %+v, want all tokens added", result)
		}
	}
	pairs := make([]Pair, count)
	// checkStage sets the stage, and then checks that the credentials identify the right user. It
	// checks every session if stride is 1, and every tenth if stride is 10.
	checkStage := func(stage realm.Stage, stride int, credentials func(i int) Credentials) {
		t.Helper()
		s.apply(&realm.SetStage{Route: "chat", Stage: stage, By: "root"})

		for i := 0; i < count; i += stride {
			caller, err := s.Identify(t.Context(), "chat", credentials(i))
			if err != nil || caller.User != user(i) {
				t.Fatalf("stage %v, session %d: Identify = %+v, %v; want the session's user", stage, i, caller, err)
			}
		}
	}
	legacy := func(i int) Credentials { return Credentials{Legacy: legacyToken(i)} }
	both := func(i int) Credentials { return Credentials{Legacy: legacyToken(i), Bearer: pairs[i].Access} }
	half := func(i int) Credentials { // every second client has exchanged its token
		if i%2 == 0 {
			return both(i)
		}
		return legacy(i)
	}
	checkStage(realm.StageLegacy, 1, legacy)
	checkStage(realm.StageShadow, 1, legacy)
	if c := s.Shadow(); c != (ShadowCounts{OnlyLegacy: uint64(count)}) {
		t.Errorf("Shadow() = %+v before any exchange, want only OnlyLegacy", c)
	}
	// exchange concurrently exchanges a subset of the legacy tokens: the one at the index first,
	// and then those at intervals of stride.
	exchange := func(first, stride int) {
		t.Helper()

		var group sync.WaitGroup
		for w := range 64 {
			group.Go(func() {
				for i := first + w*stride; i < count; i += 64 * stride {
					pairs[i] = must(s.Exchange(t.Context(), legacyToken(i), fromIP(1)))
				}
			})
		}
		group.Wait()
	}
	exchange(0, 2) // the tokens with even indexes
	checkStage(realm.StageShadow, 1, both)
	if c := s.Shadow(); c.OtherUser != 0 || c.OnlyNew != 0 || c.Same != uint64(count+1)/2 {
		t.Errorf("Shadow() = %+v, want Same = %d and no mismatches", c, (count+1)/2)
	}
	checkStage(realm.StageDual, 1, half)
	exchange(1, 2) // the tokens with odd indexes
	checkStage(realm.StageNew, 1, both)
	checkStage(realm.StageDual, 1, legacy) // roll back
	checkStage(realm.StageLegacy, 1, legacy)
	s.restart()
	checkStage(realm.StageNew, 10, both)
	_, err := s.Identify(t.Context(), "chat", legacy(0))
	wantError(t, "only a legacy token, at the last stage", err, ErrUnidentified)
	s.checkInvariants()
}
