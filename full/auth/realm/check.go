package realm

import (
	"cmp"
	"fmt"
	"slices"
)

// Check returns an error if the state violates an invariant. It runs in linear time. These
// invariants hold after every slot:
//
//   - The login index points to the right users. A user with a short password has a second factor.
//   - An active session has a deadline and is in its user's list, and that user is not disabled. A
//     revoked session has a revocation and no deadline.
//   - Revocations and events are numbered without gaps. No revocation expires before an earlier
//     one.
//   - Every key except the last retires after its successor starts to sign.
//   - Encrypted successors are retained only within Grace.
//   - Authorization codes expire within GrantLife and are in the expiry queue. Consents belong to
//     existing users.
//   - Each identity belongs to one user. Login codes expire within ProviderLife.
func (s *State) Check() error {
	checks := []func() error{
		s.checkUsers, s.checkSessions, s.checkRevocations, s.checkKeys,
		s.checkLegacy, s.checkClients, s.checkIdentities, s.checkEvents,
	}
	for _, check := range checks {
		if err := check(); err != nil {
			return fmt.Errorf("realm: %w", err)
		}
	}
	return nil
}

func (s *State) checkUsers() error {
	if len(s.byLogin) != len(s.users) || len(s.usersByCreation) != len(s.users) ||
		!slices.IsSortedFunc(s.usersByCreation, compareUsers) {
		return fmt.Errorf(
			"the user indexes are inconsistent or unsorted: %d logins, %d ordered entries, %d users",
			len(s.byLogin), len(s.usersByCreation), len(s.users))
	}
	if len(s.names.reserved) != len(s.names.reservedDue.heap) {
		return fmt.Errorf("there are %d reserved logins, but %d deadlines for them",
			len(s.names.reserved), len(s.names.reservedDue.heap))
	}
	alive := 0
	for id, u := range s.users {
		alive += len(u.alive)
		switch {
		case u.ID != id || s.byLogin[u.Login] != u:
			return fmt.Errorf("user %q with login %q is indexed incorrectly", u.ID, u.Login)
		case u.Short && u.TOTP.Secret == nil:
			return fmt.Errorf("user %q has a short password and no second factor", id)
		case u.Version == 0:
			return fmt.Errorf("user %q has version 0", id)
		case u.Disabled && len(u.alive) > 0:
			return fmt.Errorf("user %q is disabled and has %d sessions", id, len(u.alive))
		case len(u.alive) > s.limits.perUser:
			return fmt.Errorf("user %q has %d sessions; the maximum is %d",
				id, len(u.alive), s.limits.perUser)
		// No reset code may stay valid for longer than ResetLife.
		case u.reset.isValid(s.now + ResetLife.Milliseconds()):
			return fmt.Errorf("user %q has a reset code with the invalid expiry %d", id, u.reset.expires)
		case u.legacyCutoff > s.requestCount:
			return fmt.Errorf(
				"user %q has a revocation cutoff at request %d, but there were only %d requests",
				id, u.legacyCutoff, s.requestCount)
		}
		for i, sess := range u.alive {
			if sess.User != id || sess.Ended != 0 || s.sessions[sess.ID] != sess ||
				slices.Contains(u.alive[:i], sess) {
				return fmt.Errorf("user %q has a duplicate or stale entry for session %v", id, sess.ID)
			}
		}
	}
	if alive != len(s.sessionsDue.heap) {
		return fmt.Errorf("users have %d sessions, but %d sessions have a deadline",
			alive, len(s.sessionsDue.heap))
	}
	return nil
}

func (s *State) checkSessions() error {
	// hasGraceEntry contains the sessions whose latest rotation has an entry in s.grace.
	alive, hasGraceEntry := 0, map[*session]bool{}
	for _, g := range s.grace {
		hasGraceEntry[g.session] = hasGraceEntry[g.session] || g.session.Rotated == g.rotated
	}
	for id, sess := range s.sessions {
		if sess.Ended == 0 {
			alive++
		}
		switch {
		case sess.ID != id:
			return fmt.Errorf("session %v is indexed as %v", sess.ID, id)
		case s.users[sess.User] == nil && sess.Ended == 0:
			return fmt.Errorf("session %v belongs to the unknown user %q", id, sess.User)
		case (sess.Ended == 0) != s.sessionsDue.has(sess):
			return fmt.Errorf("session %v has the end time %d, which contradicts has-deadline=%v",
				id, sess.Ended, s.sessionsDue.has(sess))
		case sess.Generation == 0 || sess.Expires > sess.MaxExpires || sess.Rotated < sess.Created ||
			sess.Used < sess.Rotated || sess.Used > s.now:
			return fmt.Errorf("session %v has inconsistent times", id)
		case (sess.Generation == 1) != (sess.Previous == Hash{}):
			return fmt.Errorf("session %v has a previous token that does not match its generation %d",
				id, sess.Generation)
		case sess.Sealed != nil && (!hasGraceEntry[sess] || sess.Ended != 0 || !s.inGrace(sess)):
			return fmt.Errorf("session %v retains its successor too long", id)
		}
	}
	if alive != len(s.sessionsDue.heap) {
		return fmt.Errorf("there are %d active sessions, but %d deadlines for them",
			alive, len(s.sessionsDue.heap))
	}
	return nil
}

func (s *State) checkRevocations() error {
	if uint64(len(s.revocations)) > s.revocationSeq {
		return fmt.Errorf("there are %d revocations, but the latest sequence number is %d",
			len(s.revocations), s.revocationSeq)
	}
	revokedSessions, revokedTokens := 0, 0
	for i, r := range s.revocations {
		switch {
		// Sequence numbers are consecutive, and the last one is s.revocationSeq.
		case r.Seq != s.revocationSeq-uint64(len(s.revocations)-1-i):
			return fmt.Errorf("revocation %d of %d has the sequence number %d, but the latest is %d",
				i, len(s.revocations), r.Seq, s.revocationSeq)
		case i > 0 && r.Expires < s.revocations[i-1].Expires, r.Expires < s.now:
			return fmt.Errorf("revocation %d has the invalid expiry %d", r.Seq, r.Expires)
		case r.Kind == RevokedToken && s.revokedTokens[r.ID]:
			revokedTokens++
		case r.Kind == RevokedSession && s.RevokedSession(r.ID):
			revokedSessions++
		default:
			return fmt.Errorf("revocation %d refers to %v, which is not revoked", r.Seq, r.Text())
		}
	}
	if revokedTokens != len(s.revokedTokens) || revokedSessions != len(s.sessions)-len(s.sessionsDue.heap) {
		return fmt.Errorf("%d tokens and %d sessions are revoked, want %d and %d", len(s.revokedTokens),
			len(s.sessions)-len(s.sessionsDue.heap), revokedTokens, revokedSessions)
	}
	return nil
}

func (s *State) checkKeys() error {
	return cmp.Or(checkKeys(s.keys), checkKeys(s.idKeys))
}

func checkKeys(keys []Key) error {
	for i, k := range keys {
		last := i == len(keys)-1
		badRetirement := last != (k.Retires == 0) // only the last key has no retirement time
		badHandover := !last &&
			(k.Signs > keys[i+1].Signs || k.Retires != keys[i+1].predecessorRetirement())
		if badRetirement || badHandover {
			return fmt.Errorf("key %q has an invalid schedule: it signs from %d and retires at %d",
				k.ID, k.Signs, k.Retires)
		}
	}
	return nil
}

func (s *State) checkLegacy() error {
	if len(s.legacy) != len(s.legacyDue.heap) {
		return fmt.Errorf("there are %d legacy tokens, but %d deadlines for them",
			len(s.legacy), len(s.legacyDue.heap))
	}
	for hash, l := range s.legacy {
		switch {
		case l.hash != hash || !s.legacyDue.has(l):
			return fmt.Errorf("legacy token %x is indexed incorrectly or has no deadline", hash[:4])
		case (l.Exchanged != 0) != (l.Session != SessionID{}) || l.importRequest > s.requestCount:
			return fmt.Errorf("legacy token %x has an inconsistent exchange: time %d, session %v",
				hash[:4], l.Exchanged, l.Session)
		}
	}
	return nil
}

func (s *State) checkClients() error {
	for user, consents := range s.consents {
		if s.users[user] == nil || len(consents) == 0 || len(consents) > MaxConsents {
			return fmt.Errorf("invalid list of %d consents for user %q", len(consents), user)
		}
	}
	for id := range s.boundTo {
		if sess := s.sessions[id]; sess == nil || sess.Ended != 0 || !sess.IsApp() {
			return fmt.Errorf("session %v is bound to a login, but is not an app's open session", id)
		}
	}
	queuedGrants := 0
	for i, id := range s.grantsDue {
		if code := s.grants[id]; code != nil {
			queuedGrants++
			if code.Expires <= s.now || code.Expires > s.now+GrantLife.Milliseconds() {
				return fmt.Errorf("authorization code %d has the invalid expiry %d", i, code.Expires)
			}
		}
	}
	if queuedGrants != len(s.grants) {
		return fmt.Errorf("there are %d authorization codes, but %d deadlines for them",
			len(s.grants), queuedGrants)
	}
	return nil
}

func (s *State) checkIdentities() error {
	verifiedCount := 0
	for id, u := range s.users {
		verified := u.Methods.Verified()
		verifiedCount += len(verified)
		if len(verified) > MaxIdentities {
			return fmt.Errorf("user %q has %d identities", id, len(verified))
		}
		for _, m := range verified {
			if s.byIdentity[m.Identity] != u || !m.valid() || m.At > s.now {
				return fmt.Errorf("an identity of user %q is indexed incorrectly", id)
			}
		}
	}
	if verifiedCount != len(s.byIdentity) || len(s.codes) != len(s.codesDue.heap) {
		return fmt.Errorf(
			"users have %d identities, but %d are indexed; or there are %d codes, but %d deadlines",
			verifiedCount, len(s.byIdentity), len(s.codes), len(s.codesDue.heap))
	}
	for id, pending := range s.codes {
		isIndexed := pending.id == id && s.codesDue.has(pending)
		// A placeholder has neither an identity nor a hash, and any other code has both.
		isConsistent := pending.identity.valid() == (pending.hash != Hash{})
		expiresLate := pending.expires > s.now+ProviderLife.Milliseconds()
		if !isIndexed || !isConsistent || pending.tries >= MaxCodeTries || expiresLate {
			return fmt.Errorf("code %x is indexed incorrectly or expires too late", id[:4])
		}
	}
	return nil
}

func (s *State) checkEvents() error {
	n := uint64(len(s.events))
	if len(s.events) > s.limits.events || n > s.eventSeq {
		return fmt.Errorf("there are %d events in memory, but the latest sequence number is %d",
			n, s.eventSeq)
	}
	for i, e := range s.events {
		wantSeq := s.eventSeq - n + 1 + uint64(i)
		goesBackInTime := i > 0 && e.At < s.events[i-1].At
		if e.Seq != wantSeq || goesBackInTime || e.At > s.now {
			return fmt.Errorf("event %d of %d is out of order: sequence number %d, time %d",
				i, n, e.Seq, e.At)
		}
	}
	return nil
}
