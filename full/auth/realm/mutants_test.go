//go:build system

package realm

import (
	"maps"
	"testing"

	"dongne/full/internal/sharedlog"
)

// mutateAfter returns a mutant that calls mutate after every request.
func mutateAfter(mutate func(s *State, req Request, result Result)) applier {
	return func(s *State, at sharedlog.Position, req Request) Result {
		result := s.Apply(at, req)
		mutate(s, req, result)
		return result
	}
}

// mutateAfterSuccess returns a mutant that calls mutate after each successful request of type Q.
func mutateAfterSuccess[Q Request](mutate func(s *State, req Q, result *Result)) applier {
	return func(s *State, at sharedlog.Position, req Request) Result {
		result := s.Apply(at, req)
		if req, ok := req.(Q); ok && result.Code == Done {
			mutate(s, req, &result)
		}
		return result
	}
}

// mutateBefore returns a mutant that calls mutate before each request of type Q.
func mutateBefore[Q Request](mutate func(s *State, req Q)) applier {
	return func(s *State, at sharedlog.Position, req Request) Result {
		if req, ok := req.(Q); ok {
			s.advance(at)
			mutate(s, req)
		}
		return s.Apply(at, req)
	}
}

// undoIf returns a mutant that rolls back each request for which shouldUndo returns true. The
// mutant still returns the request's original result.
func undoIf(shouldUndo func(req Request, result Result) bool) applier {
	return func(s *State, at sharedlog.Position, req Request) Result {
		snapshot := s.Snapshot()
		result := s.Apply(at, req)
		if shouldUndo(req, result) {
			if err := s.Restore(snapshot); err != nil {
				panic(err)
			}
			s.advance(at)
		}
		return result
	}
}

// reopen makes a revoked session active again.
func reopen(s *State, sess *session) {
	if sess != nil && sess.Ended != 0 {
		sess.Ended = 0
		s.users[sess.User].alive = append(s.users[sess.User].alive, sess)
		s.sessionsDue.add(sess)
	}
}

// mutants returns variants of State.Apply with one deliberate bug each.
func mutants() map[string]applier {
	all := map[string]applier{
		"reuse does not revoke the session": undoIf(func(_ Request, result Result) bool {
			return result.Code == Reuse
		}),
		"reuse of an old generation is merely unknown": mutateBefore(func(s *State, req *Refresh) {
			if sess := s.sessions[req.Session]; sess != nil && req.Generation+1 < sess.Generation {
				req.Generation = sess.Generation + 1
			}
		}),
		"an unknown token revokes the session": mutateBefore(func(s *State, req *Refresh) {
			if sess := s.sessions[req.Session]; sess != nil && req.Token != sess.Current &&
				req.Token != sess.Previous {
				req.Generation = 1
			}
		}),
		"grace without limit": func() applier {
			successors := map[Hash][]byte{}
			return mutateBefore(func(s *State, req *Refresh) {
				successors[req.Next] = req.Sealed
				if sess := s.sessions[req.Session]; sess != nil && sess.Ended == 0 && req.Token == sess.Previous {
					sess.Sealed, sess.Rotated, sess.Used = successors[sess.Current], s.now, s.now
				}
			})
		}(),
		"no grace": mutateBefore(func(s *State, req *Refresh) {
			if sess := s.sessions[req.Session]; sess != nil {
				sess.Sealed = nil
			}
		}),
		"a retry replaces the successor": func(s *State, at sharedlog.Position, req Request) Result {
			result := s.Apply(at, req)
			if req, ok := req.(*Refresh); ok && result.Code == Same {
				s.sessions[req.Session].Current, result.Sealed = req.Next, req.Sealed
			}
			return result
		},
		"an encrypted successor is never dropped": mutateAfter(func(s *State, _ Request, _ Result) {
			s.grace = nil
		}),
		"revocation lost when a user is disabled": mutateAfterSuccess(func(s *State, _ *SetDisabled, r *Result) {
			for range r.Ended {
				s.revocations[len(s.revocations)-1].ID = [16]byte{}
			}
		}),
		"disabled users keep sessions": mutateAfterSuccess(func(s *State, req *SetDisabled, result *Result) {
			for _, r := range s.revocations[len(s.revocations)-result.Ended:] {
				reopen(s, s.sessions[r.ID])
			}
		}),
		"disabled users log in": mutateBefore(func(s *State, req *LogIn) {
			if u := s.users[req.User]; u != nil {
				u.Disabled = false
			}
		}),
		"a TOTP step can be reused": mutateBefore(func(s *State, req *LogIn) {
			if u := s.users[req.User]; u != nil {
				u.TOTP.Step = 0
			}
		}),
		"the confirmed step can be reused": mutateAfterSuccess(
			func(s *State, req *ConfirmTOTP, _ *Result) { s.users[req.User].TOTP.Step-- }),
		"a recovery code can be reused": func(s *State, at sharedlog.Position, req Request) Result {
			var codes []Hash
			if req, ok := req.(*LogIn); ok && s.users[req.User] != nil {
				codes = s.users[req.User].Recovery
			}
			result := s.Apply(at, req)
			if codes != nil {
				s.users[req.(*LogIn).User].Recovery = codes
			}
			return result
		},
		"no second factor": mutateBefore(func(s *State, req *LogIn) {
			if u := s.users[req.User]; u != nil && req.Step == 0 && (req.Recovery == Hash{}) {
				req.Step = u.TOTP.Step + 1
			}
		}),
		"a login ignores a password change": mutateBefore(func(s *State, req *LogIn) {
			if u := s.users[req.User]; u != nil {
				req.Checked = u.Version
			}
		}),
		"a rehash makes a login stale": mutateAfterSuccess(func(s *State, req *Rehash, _ *Result) {
			s.users[req.User].Version++
		}),
		"a legacy token exchanged twice": mutateBefore(func(s *State, req *ExchangeLegacy) {
			if l := s.legacy[req.Hash]; l != nil {
				l.Exchanged, l.Session = 0, SessionID{}
			}
		}),
		"a revoked legacy token exchanged": mutateBefore(func(s *State, req *ExchangeLegacy) {
			if l := s.legacy[req.Hash]; l != nil {
				l.Revoked = false
			}
		}),
		"a legacy token revived by an import": mutateBefore(func(s *State, req *ImportLegacy) {
			for _, row := range req.Tokens {
				if l := s.legacy[row.Hash]; l != nil {
					l.Revoked = row.Revoked
				}
			}
		}),
		"a used legacy token forgotten": mutateBefore(func(s *State, req *ImportLegacy) {
			for _, row := range req.Tokens {
				if l := s.legacy[row.Hash]; l != nil && l.Exchanged != 0 && l.Expires < s.now {
					s.legacyDue.remove(l)
					delete(s.legacy, row.Hash)
				}
			}
		}),
		"legacy tokens survive a password change": mutateBefore(func(s *State, req *SetPassword) {
			for _, l := range s.legacy {
				if l.User == req.User {
					l.importRequest = s.requestCount + 1
				}
			}
		}),
		"password change keeps sessions": mutateAfterSuccess(func(s *State, _ *SetPassword, result *Result) {
			for _, r := range s.revocations[len(s.revocations)-result.Ended:] {
				reopen(s, s.sessions[r.ID])
			}
		}),
		"a password change revokes the caller's session": mutateBefore(func(s *State, req *SetPassword) {
			req.Keep = SessionID{}
		}),
		"a short password without a second factor": mutateBefore(func(s *State, req *SetPassword) {
			req.Short = false
		}),
		"a short password loses its second factor": mutateBefore(func(s *State, req *RemoveTOTP) {
			if u := s.users[req.User]; u != nil {
				u.Short = false
			}
		}),
		"revocation forgotten too early": mutateAfter(func(s *State, _ Request, _ Result) {
			for len(s.revocations) > 0 && s.revocations[0].Expires-second < s.now {
				delete(s.sessions, s.revocations[0].ID)
				delete(s.revokedTokens, s.revocations[0].ID)
				s.revocations = s.revocations[1:]
			}
		}),
		"revocation kept shorter than its token": mutateBefore(func(s *State, req *RevokeToken) {
			req.Expires = min(req.Expires, s.now+AccessLife.Milliseconds())
		}),
		"a gap in the feed": mutateAfter(func(s *State, req Request, result Result) {
			if result.Code == Reuse {
				s.revocationSeq++
			}
		}),
		"any user can revoke a session": mutateBefore(func(s *State, req *EndSession) { req.Any = true }),
		"an ended session is refreshed": mutateBefore(func(s *State, req *Refresh) {
			reopen(s, s.sessions[req.Session])
		}),
		"a session has no maximum lifetime": mutateAfterSuccess(func(s *State, req *Refresh, _ *Result) {
			sess := s.sessions[req.Session]
			sess.MaxExpires += IdleLife.Milliseconds()
			sess.Expires = s.now + IdleLife.Milliseconds()
		}),
		"the newest session is evicted": mutateBefore(func(s *State, req *LogIn) {
			if u := s.users[req.User]; u != nil && len(u.alive) >= s.limits.perUser {
				sess := u.alive[len(u.alive)-1]
				sess.Used = sess.Rotated - 1
			}
		}),
		"a key retired too early": mutateAfterSuccess(func(s *State, req *AddKey, _ *Result) {
			if n := len(s.keys); n > 1 {
				s.keys[n-2].Retires -= minute
			}
		}),
		"a key signs before verifiers have it": mutateBefore(func(s *State, req *AddKey) { req.Cache = 0 }),
		"a stage change is lost": undoIf(func(req Request, result Result) bool {
			setStage, ok := req.(*SetStage)
			return ok && setStage.Stage == StageLegacy && result.Code == Done
		}),
		"a note is lost": undoIf(func(req Request, _ Result) bool { _, ok := req.(*Note); return ok }),
	}
	maps.Copy(all, resetMutants())
	return all
}

// snapshotMutants returns functions that damage a restored state, as a bug in Restore would.
func snapshotMutants() map[string]func(s *State) {
	return map[string]func(s *State){
		"forgets encrypted successors": func(s *State) { s.grace = nil },
		"forgets deadlines":            func(s *State) { s.sessionsDue = deadlines[*session]{} },
		"forgets legacy cutoffs": func(s *State) {
			for _, u := range s.users {
				u.legacyCutoff = 0
			}
		},
		"forgets reset codes": func(s *State) {
			for _, u := range s.users {
				u.reset = nil
			}
		},
		"forgets revoked tokens":    func(s *State) { clear(s.revokedTokens) },
		"forgets events":            func(s *State) { s.eventSeq, s.events = 0, nil },
		"forgets the request count": func(s *State) { s.requestCount = 0 },
		"forgets legacy deadlines":  func(s *State) { s.legacyDue = deadlines[*legacy]{} },
		"forgets logins":            func(s *State) { clear(s.byLogin) },
	}
}

const maxMutantSeeds = 300

// firstSeeds returns the seed at which to start for each mutant that only a few seeds catch.
// Skipping the earlier seeds saves time. Other mutants start at seed 0.
func firstSeeds() map[string]uint64 {
	return map[string]uint64{
		"a reset always removes the second factor":     4,
		"a reset code outlives new groups":             4,
		"a short password loses its second factor":     5,
		"a reset code never expires":                   6,
		"no second factor":                             6,
		"a reset code does not use up a second factor": 8,
		"forgets revoked tokens":                       16,
		"a reset keeps the second factor":              18,
		"a reset code survives disabling the user":     42,
	}
}

// TestMutants runs the model's random histories against every mutant. At least one seed must catch
// each mutant.
func TestMutants(t *testing.T) {
	for name := range ordered(mutants()) {
		t.Run(name, func(t *testing.T) {
			wantCaught(t, firstSeeds()[name], func(seed uint64) error {
				return newHistory(seededChooser(seed), mutants()[name]).run(250)
			})
		})
	}
	for name, damage := range ordered(snapshotMutants()) {
		t.Run("snapshot "+name, func(t *testing.T) {
			wantCaught(t, firstSeeds()[name], func(seed uint64) error {
				h := newHistory(seededChooser(seed), applyCorrectly)
				h.restore = func(s *State, snapshot []byte) error {
					err := s.Restore(snapshot)
					damage(s)
					return err
				}
				return h.run(250)
			})
		})
	}
}

// wantCaught tries up to maxMutantSeeds seeds, starting at firstSeed. It fails the test unless one
// of them gives an error or a panic.
func wantCaught(t *testing.T, firstSeed uint64, run func(seed uint64) error) {
	t.Helper()
	for seed := firstSeed; seed < firstSeed+maxMutantSeeds; seed++ {
		var err error
		panicked := func() (p any) {
			defer func() { p = recover() }()
			err = run(seed)
			return nil
		}()
		if err != nil || panicked != nil {
			text := "panic"
			if err != nil {
				text = err.Error()
			}
			t.Logf("caught with seed %d: %.300s", seed, text)
			return
		}
	}
	t.Errorf("not caught by %d seeds", maxMutantSeeds)
}

// A wrapper that mutates nothing must pass. Otherwise, the wrappers themselves would make every
// mutant fail.
func TestMutantWrappersAloneAreNotCaught(t *testing.T) {
	for name, wrap := range ordered(map[string]applier{
		"after":  mutateAfter(func(*State, Request, Result) {}),
		"done":   mutateAfterSuccess(func(*State, *LogIn, *Result) {}),
		"before": mutateBefore(func(*State, *Refresh) {}),
		"undo":   undoIf(func(Request, Result) bool { return false }),
		"same":   func(s *State, at sharedlog.Position, req Request) Result { return applyCorrectly(s, at, req) },
	}) {
		if err := newHistory(seededChooser(7), wrap).run(150); err != nil {
			t.Errorf("wrapper %s without a mutation failed: %v", name, err)
		}
	}
}

// keepsReset returns a mutant in which a user's reset code survives requests of type Q.
func keepsReset[Q Request](user func(req Q) string) applier {
	return func(s *State, at sharedlog.Position, req Request) Result {
		typed, ok := req.(Q)
		if !ok || s.users[user(typed)] == nil {
			return s.Apply(at, req)
		}
		u := s.users[user(typed)]
		before := u.reset
		result := s.Apply(at, req)
		u.reset = before
		return result
	}
}

// resetMutants returns mutants with bugs in the handling of reset codes.
func resetMutants() map[string]applier {
	// beforeReset returns a mutant that calls f before ResetPassword, for a user who has a reset
	// code.
	beforeReset := func(f func(s *State, u *user, req *ResetPassword)) applier {
		return mutateBefore(func(s *State, req *ResetPassword) {
			if u := s.users[req.User]; u != nil && u.reset != nil {
				copied := *u.reset
				u.reset = &copied
				f(s, u, req)
			}
		})
	}
	return map[string]applier{
		"a reset code can be reused":               keepsReset(func(req *ResetPassword) string { return req.User }),
		"a reset code outlives other changes":      keepsReset(func(req Request) string { return userOf(req) }),
		"a reset code outlives new groups":         keepsReset(func(req *SetGroups) string { return req.User }),
		"a reset code survives disabling the user": keepsReset(func(req *SetDisabled) string { return req.User }),
		"a reset code never expires": beforeReset(func(s *State, u *user, _ *ResetPassword) {
			u.reset.expires = s.now + 1
		}),
		"any reset code is accepted": beforeReset(func(_ *State, u *user, req *ResetPassword) {
			u.reset.code = req.Code
		}),
		"a reset always removes the second factor": beforeReset(func(_ *State, u *user, _ *ResetPassword) {
			u.reset.removeTOTP = true
		}),
		"a reset keeps the second factor": beforeReset(func(_ *State, u *user, _ *ResetPassword) {
			u.reset.removeTOTP = false
		}),
		"a reset keeps a pending second factor": func(s *State, at sharedlog.Position, req Request) Result {
			reset, ok := req.(*ResetPassword)
			if !ok || s.users[reset.User] == nil {
				return s.Apply(at, req)
			}
			u := s.users[reset.User]
			pending := u.TOTP.Pending
			result := s.Apply(at, req)
			u.TOTP.Pending = pending
			return result
		},
		"a reset keeps sessions": mutateAfterSuccess(func(s *State, _ *ResetPassword, result *Result) {
			for _, r := range s.revocations[len(s.revocations)-result.Ended:] {
				reopen(s, s.sessions[r.ID])
			}
		}),
		"AddReset accepts any second factor": mutateBefore(func(s *State, req *AddReset) {
			if by := s.users[req.By]; by != nil {
				req.Step, req.Recovery = by.TOTP.Step+1, Hash{}
			}
		}),
		"a reset code does not use up a second factor": func(s *State, at sharedlog.Position, req Request) Result {
			add, ok := req.(*AddReset)
			if !ok || s.users[add.By] == nil {
				return s.Apply(at, req)
			}
			by := s.users[add.By]
			step, codes := by.TOTP.Step, by.Recovery
			result := s.Apply(at, req)
			by.TOTP.Step, by.Recovery = step, codes
			return result
		},
	}
}

func TestRacesCatchMutants(t *testing.T) {
	for _, name := range []string{
		"reuse does not revoke the session",
		"grace without limit",
		"no grace",
		"a retry replaces the successor",
		"disabled users log in",
		"a login ignores a password change",
		"an ended session is refreshed",
		"password change keeps sessions",
		"disabled users keep sessions",
	} {
		t.Run(name, func(t *testing.T) {
			wantCaught(t, 0, func(seed uint64) error { return newRace(seed, mutants()[name]).run() })
		})
	}
}

func TestAppMutants(t *testing.T) {
	for name, mutant := range ordered(map[string]applier{
		"an operator's address is not trusted": mutateAfterSuccess(func(s *State, req *SetEmail, _ *Result) {
			s.enterEmail(s.users[req.User], req.Email, false)
		}),
		"a limited key is unlimited": mutateAfterSuccess(func(s *State, req *AddLimitedKey, _ *Result) {
			s.sessions[req.Session].Client = APIKeyClient
		}),
		"an app session outlives its login": mutateAfterSuccess(func(s *State, req *UseBoundGrant, _ *Result) {
			delete(s.boundTo, req.Session)
		}),
		"a removed app keeps its sessions": func(s *State, at sharedlog.Position, req Request) Result {
			if revoke, ok := req.(*RevokeClient); ok {
				req = &revoke.RemoveClient
			}
			return s.Apply(at, req)
		},
	}) {
		t.Run(name, func(t *testing.T) {
			wantCaught(t, 0, func(seed uint64) error { return runWithApps(seed, mutant) })
		})
	}
}
