package node

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"dongne/auth/realm"
	"dongne/internal/testsize"
)

var mailer = Client{ID: "mailer", Secret: strings.Repeat("m", 32), Scope: []string{"introspect", "mail"}}

func withMailer(c *Config) { c.Clients = []Client{mailer} }

// TestClients: a client's token has the scope that it asked for, at most its own, and no session; the refusals of strangers
// do not fill the log.
func TestClients(t *testing.T) {
	s := open(t, withMailer)
	p := must(s.ForClient(t.Context(), "mailer", mailer.Secret, "mail", at(1)))
	claims, err := s.Verify(t.Context(), p.Access)
	if err != nil || claims.Subject != "mailer" || claims.Client != "mailer" || claims.Session != "" || p.Refresh != "" || len(claims.Scope) != 1 || !claims.Has("mail") {
		t.Errorf("a client's token: %+v, %v", claims, err)
	}
	p, err = s.ForClient(t.Context(), "mailer", mailer.Secret, strings.Repeat("mail ", 1000), at(1))
	if err != nil || p.Scope != "mail" {
		t.Errorf("a scope that comes often: %q, %v", p.Scope, err)
	}
	_, err = s.ForClient(t.Context(), "mailer", mailer.Secret, "mail admin", at(1))
	wantError(t, "more than its scope", err, ErrScope)
	for _, wrong := range [][2]string{{"mailer", "x"}, {"mailer", ""}, {"", ""}, {"nobody", mailer.Secret}} {
		_, err = s.ForClient(t.Context(), wrong[0], wrong[1], "", at(1))
		wantError(t, fmt.Sprint(wrong), err, ErrClient)
	}
	before := s.slots()
	for range 1000 {
		_, err = s.Client(t.Context(), "mailer", "guess", at(1))
		wantError(t, "a guess", err, ErrClient)
	}
	if n := s.slots() - before; n > refusalsNotedMax {
		t.Errorf("1000 wrong secrets wrote %d slots", n)
	}
	s.revoke(p.Access)
	s.wantGood("revoked", p.Access, false)
}

// TestStrangersWriteNothing: what anybody can make up does not reach the log.
func TestStrangersWriteNothing(t *testing.T) {
	s := open(t, nil)
	p := s.logIn(ana)
	s.revoke(p.Refresh)
	before := s.slots()
	for _, text := range []string{"", "x", p.Refresh, p.Access, realm.MakeToken(realm.FamilyKey{1}, realm.SessionID{2}, 1, [16]byte{3}).String()} {
		wantError(t, "refresh "+text, s.tryRefresh(text), ErrGrant)
		_, err := s.Exchange(t.Context(), text, at(1))
		wantError(t, "exchange "+text, err, ErrGrant)
		s.revoke(text)
		got, err := s.Introspect(t.Context(), text)
		if err != nil || got.Active {
			t.Errorf("introspect %q: %+v, %v", text, got, err)
		}
	}
	if n := s.slots() - before; n != 0 {
		t.Errorf("it wrote %d slots", n)
	}
}

// TestIntrospection of an access token and a refresh token, as long as they count.
func TestIntrospection(t *testing.T) {
	s := open(t, withMailer)
	p := s.logIn("root")
	active := func(text string) Introspection { return must(s.Introspect(t.Context(), text)) }
	if i := active(p.Access); !i.Active || i.Username != "root" || i.Subject != "root" || i.Type != "Bearer" || i.Scope != "admin" || i.Session != p.Session ||
		i.Expires-i.Issued != 300 || i.Issuer != s.config.Issuer || i.ID == "" {
		t.Errorf("an access token: %+v", i)
	}
	if i := active(p.Refresh); !i.Active || i.Username != "root" || i.Type != "refresh_token" || i.Session != p.Session || i.Expires-i.Issued != 30*24*3600 {
		t.Errorf("a refresh token: %+v", i)
	}
	next := s.rotate(p.Refresh)
	if active(p.Refresh).Active || !active(next.Refresh).Active || !active(p.Access).Active {
		t.Error("after a refresh: want the old refresh token alone to be over")
	}
	s.revoke(p.Access)
	if active(p.Access).Active || !active(next.Access).Active || !active(next.Refresh).Active {
		t.Error("after one access token was revoked: want it alone to be over")
	}
	s.clock.advance(realm.AccessLife)
	if active(next.Access).Active || !active(next.Refresh).Active {
		t.Error("after five minutes: want the access token alone to be over")
	}
	s.revoke(p.Refresh)
	if active(next.Refresh).Active {
		t.Error("the session goes on")
	}
}

// TestClockSteps: when the clock is set, ahead and back, tokens that are given out from then on count by it, sessions go on,
// and nothing that was revoked counts again.
func TestClockSteps(t *testing.T) {
	s := open(t, nil)
	p, other, out, one := s.logIn(ana), s.logIn("bo"), s.logIn("bo"), s.logIn("bo")
	s.revoke(out.Refresh)
	s.revoke(one.Access)
	step := func(by time.Duration) {
		s.clock.advance(by)
		p = s.rotate(p.Refresh)
		s.wantGood("of a session that ended", out.Access, false)
		s.wantGood("revoked", one.Access, false)
		fresh := s.logIn(ana)
		s.wantGood("after a log-in", fresh.Access, true)
		s.revoke(fresh.Access)
		s.wantGood("revoked at once", fresh.Access, false)
		fresh = s.logIn(ana)
		s.revoke(fresh.Refresh)
		s.wantGood("logged out", fresh.Access, false)
	}
	for _, by := range []time.Duration{5 * time.Minute, -5 * time.Minute, -5 * time.Minute, 5 * time.Minute} {
		step(by)
	}
	s.wantGood("of before, as the clock is what it was", other.Access, true)
	s.restart()
	s.wantGood("of before, after a restart", other.Access, true)
	s.wantGood("of a session that ended, after a restart", out.Access, false)
	s.wantGood("revoked, after a restart", one.Access, false)
	step(time.Hour)
	step(-time.Hour)
}

// importLegacy makes a token of the older system known.
func (s *setting) importLegacy(text, user string, expires time.Time) {
	s.t.Helper()
	s.apply(&realm.ImportLegacy{Tokens: []realm.LegacyToken{{Hash: realm.HashOf(text), User: user,
		Expires: expires.UnixMilli()}}, By: "root"})
}

// TestExchange: a token of the older system is exchanged once, though a retry gets the same; one that was revoked never is.
func TestExchange(t *testing.T) {
	s := open(t, nil)
	const old = "0123456789abcdef"
	s.importLegacy(old, ana, start.Add(24*time.Hour))
	first := must(s.Exchange(t.Context(), old, at(1)))
	again, err := s.Exchange(t.Context(), old, at(1))
	if err != nil || again.Refresh != first.Refresh {
		t.Errorf("a retry: %v, or another refresh token", err)
	}
	s.clock.advance(20 * time.Hour)
	again, err = s.Exchange(t.Context(), old, at(1))
	if err != nil || again.Refresh != first.Refresh {
		t.Errorf("a retry hours later: %v, or another refresh token", err)
	}
	next := s.rotate(first.Refresh)
	_, err = s.Exchange(t.Context(), old, at(1))
	wantRefused(t, "again, after a refresh", err, realm.LegacyExchanged)
	s.wantGood("what it was exchanged for", next.Access, true)
	s.apply(&realm.RevokeLegacy{Hash: realm.HashOf("dead"), Expires: start.Add(48 * time.Hour).UnixMilli(), By: "root"})
	s.importLegacy("dead", ana, start.Add(24*time.Hour))
	_, err = s.Exchange(t.Context(), "dead", at(1))
	wantRefused(t, "one that was revoked before it was imported", err, realm.LegacyRevoked)

	s.importLegacy("raced", ana, start.Add(24*time.Hour))
	var group sync.WaitGroup
	pairs := make([]Pair, 8)
	for i := range pairs {
		group.Go(func() { pairs[i] = must(s.Exchange(t.Context(), "raced", at(1))) })
	}
	group.Wait()
	for _, p := range pairs {
		if p.Refresh != pairs[0].Refresh {
			t.Error("two sessions for one token")
		}
	}
}

// TestMigration moves sessions of the older system through all stages and back: nobody has to log in again. DONGNE_SEEDS says how many, in tens (40).
func TestMigration(t *testing.T) {
	count := min(10*testsize.Number(t, "DONGNE_SEEDS", 40), 100_000)
	s := open(t, nil)
	old := func(i int) string { return fmt.Sprintf("%s-%08x", []string{"legacy", "a.j.wt"}[i%2], i) } // some have the form of a JWT
	user := func(i int) string { return fmt.Sprint("m", i/2) }                                        // each has two
	for i := 0; i < count; i += realm.MaxRows {
		q, users := &realm.ImportLegacy{By: "root"}, &realm.Seed{By: "root"}
		for j := i; j < min(count, i+realm.MaxRows); j++ {
			users.Users = append(users.Users, realm.SeedUser{User: user(j), Login: user(j)})
			q.Tokens = append(q.Tokens, realm.LegacyToken{Hash: realm.HashOf(old(j)), User: user(j), Expires: start.Add(30 * 24 * time.Hour).UnixMilli()})
		}
		s.apply(users)
		if result := s.apply(q); result.Added != len(q.Tokens) {
			t.Fatalf("import: %+v", result)
		}
	}
	pairs := make([]Pair, count)
	replay := func(stage realm.Stage, step int, ask func(i int) Credentials) {
		t.Helper()
		s.apply(&realm.SetStage{Route: "chat", Stage: stage, By: "root"})

		for i := 0; i < count; i += step {
			v, err := s.Identify(t.Context(), "chat", ask(i))
			if err != nil || v.User != user(i) {
				t.Fatalf("stage %v, session %d: %+v, %v", stage, i, v, err)
			}
		}
	}
	legacy := func(i int) Credentials { return Credentials{Legacy: old(i)} }
	both := func(i int) Credentials { return Credentials{Legacy: old(i), Bearer: pairs[i].Access} }
	half := func(i int) Credentials { // those who came back have a new token
		if i%2 == 0 {
			return both(i)
		}
		return legacy(i)
	}
	replay(realm.StageLegacy, 1, legacy)
	replay(realm.StageShadow, 1, legacy)
	if c := s.Shadow(); c != (ShadowCounts{OnlyLegacy: uint64(count)}) {
		t.Errorf("shadow counts %+v before anybody has a new token", c)
	}
	exchange := func(from, step int) {
		t.Helper()

		var group sync.WaitGroup
		for w := range 64 {
			group.Go(func() {
				for i := from + w*step; i < count; i += 64 * step {
					pairs[i] = must(s.Exchange(t.Context(), old(i), at(1)))
				}
			})
		}
		group.Wait()
	}
	exchange(0, 2)
	replay(realm.StageShadow, 1, both)
	if c := s.Shadow(); c.OtherUser != 0 || c.OnlyNew != 0 || c.Same != uint64(count+1)/2 {
		t.Errorf("shadow counts %+v, want %d the same", c, (count+1)/2)
	}
	replay(realm.StageDual, 1, half)
	exchange(1, 2)
	replay(realm.StageNew, 1, both)
	replay(realm.StageDual, 1, legacy) // back, at once
	replay(realm.StageLegacy, 1, legacy)
	s.restart()
	replay(realm.StageNew, 10, both)
	_, err := s.Identify(t.Context(), "chat", legacy(0))
	wantError(t, "an old token alone, at the last stage", err, ErrUnidentified)
	s.check()
}
