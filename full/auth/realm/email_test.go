package realm

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

// newAddressScenario returns a scenario with one user for each way in which an e-mail address can
// get into a profile.
func newAddressScenario(t *testing.T) scenario {
	sc := scenario{t, New()}
	seed := &Seed{}
	for _, id := range []string{"seeded", "renamed", "changed", "changed-back"} {
		seed.Users = append(seed.Users, SeedUser{User: id, Login: id, Email: id + "@x"})
	}
	sc.mustApply(0, &SignUp{User: "typed", Login: "typed", Email: "typed@x"}, Done)
	sc.mustApply(0, seed, Done)
	sc.mustApply(1, &Invite{Invitation: Invitation{Code: Hash{1}, Expires: startTime + day}}, Done)
	sc.mustApply(1, &AcceptInvite{Hash{1}, SignUp{User: "invited", Login: "invited", Email: "invited@x"}}, Done)
	sc.mustApply(2, &ChangeUser{User: "renamed", Login: "other", Name: "Other", Email: "renamed@x"}, Done)
	sc.mustApply(2, &ChangeUser{User: "changed", Login: "changed", Email: "boss@x"}, Done)
	sc.mustApply(2, &ChangeUser{User: "changed-back", Login: "changed-back", Email: "boss@x"}, Done)
	sc.mustApply(2, &ChangeUser{User: "changed-back", Login: "changed-back", Email: "changed-back@x"}, Done)
	sc.mustApply(3, &SignUp{User: "verified", Login: "verified", Email: "boss@x"}, Done)
	sc.mustApply(3, &AddCode{ID: Hash{2}, Identity: "mailto:verified@x", Code: Hash{3}}, Done)
	sc.mustApply(3, &AddIdentity{User: "verified", Proof: Proof{Hash{2}, Hash{3}}}, Done)
	sc.mustApply(3, &AddCode{ID: Hash{4}, Identity: "work:7", Code: Hash{5}}, Done)
	sc.mustApply(3, &LogInByCode{
		Proof: Proof{Hash{4}, Hash{5}}, User: "social", Email: "social@x", SessionParams: sessionNamed("a"),
	}, Done)
	return sc
}

// wantTrusted checks the trusted e-mail addresses of all users. The map's keys are user IDs, and it
// omits users who have no trusted address.
func wantTrusted(t *testing.T, s *State, want map[string]string) {
	t.Helper()
	got := map[string]string{}
	for id := range s.users {
		if email := s.users[id].Methods.Contact().TrustedEmail; email != "" {
			got[id] = email
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("TrustedEmail mismatch (-want +got):\n%s", diff)
	}
}

// restoreCopy returns a new state that was restored from a snapshot of s.
func restoreCopy(t *testing.T, s *State) *State {
	t.Helper()
	copied := New()
	if err := copied.Restore(s.Snapshot()); err != nil {
		t.Fatal(err)
	}
	return copied
}

func TestTrustedEmail(t *testing.T) {
	sc := newAddressScenario(t)
	wantTrusted(t, sc.state, map[string]string{
		"seeded": "seeded@x", "renamed": "renamed@x", "verified": "verified@x",
	})

	sc.mustApply(4, &SetEmail{User: "typed", Email: "typed@x"}, Done)
	sc.mustApply(4, &SetEmail{User: "invited", Email: "invited@x"}, Done)
	sc.mustApply(4, &SetEmail{User: "nobody", Email: "nobody@x"}, UserUnknown)
	sc.mustApply(4, &SetEmail{User: "renamed"}, Done)
	sc.mustApply(5, &ChangeUser{User: "invited", Login: "invited", Email: "boss@x"}, Done)
	sc.mustApply(5, &RemoveUser{User: "seeded"}, Done)
	want := map[string]string{"typed": "typed@x", "verified": "verified@x"}
	wantTrusted(t, sc.state, want)
	wantTrusted(t, restoreCopy(t, sc.state), want)
}

// An old snapshot does not list the addresses that an operator entered. Restore infers them if the
// audit log is complete. If the audit log is truncated, Restore must not trust any additional
// address.
func TestTrustedEmailFromOldSnapshot(t *testing.T) {
	s := newAddressScenario(t).state
	// Clear the operator's marks, so that the snapshot looks like an old one.
	for _, u := range s.users {
		s.enterEmail(u, u.Methods.EnteredEmail(), false)
	}
	wantTrusted(t, restoreCopy(t, s), map[string]string{
		"seeded": "seeded@x", "renamed": "renamed@x", "verified": "verified@x",
	})
	for len(s.events) > 0 {
		s.events = s.events[1:]
		wantTrusted(t, restoreCopy(t, s), map[string]string{"verified": "verified@x"})
	}
}
