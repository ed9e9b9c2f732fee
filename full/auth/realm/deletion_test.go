package realm

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// newUsersScenario returns a scenario with three users, in which ana has logged in.
func newUsersScenario(t *testing.T) scenario {
	sc := scenario{t, New()}
	sc.mustApply(0, &Seed{Users: []SeedUser{
		{User: "ana", Login: "ana", Name: "Ana Kim", Email: "ana@example.com"},
		{User: "bo", Login: "bo"},
		{User: "u_1", Login: "cho@example.com", Name: "초"},
	}}, Done)
	params := SessionParams{Session: SessionID{1}, Token: Hash{1}, Agent: "ana's phone", Address: "192.0.2.7"}
	sc.mustApply(0, &LogIn{User: "ana", Checked: 1, SessionParams: params}, Done)
	return sc
}

func TestRemoveUserErasesRevokedSessions(t *testing.T) {
	sc := newUsersScenario(t)
	sc.mustApply(1, &EndSessions{User: "ana"}, Done)
	sc.mustApply(2, &RemoveUser{User: "ana"}, Done)
	if bytes.Contains(sc.state.Snapshot(), []byte("ana's phone")) {
		t.Error("the snapshot still contains the user agent of a revoked session")
	}
}

// RemoveUser revokes sessions and erases personal data. The login becomes available after a while,
// but the ID never does.
func TestRemoveUserErasesDataAndRetiresID(t *testing.T) {
	sc := newUsersScenario(t)
	sc.mustApply(0, &Note{Kind: "sign-up-refused", Address: "192.0.2.8", Detail: "ana: login-taken"}, Done)
	proof := Proof{ID: Hash{7}, Code: Hash{8}}
	sc.mustApply(0, &AddCode{ID: proof.ID, Identity: Mail + ":proven@example.com", Code: proof.Code}, Done)
	sc.mustApply(0, &AddIdentity{User: "ana", Proof: proof}, Done)
	sc.mustApply(1, &RemoveUser{User: "ana", Checked: 9, Reserved: day}, Stale)
	result := sc.mustApply(1, &RemoveUser{
		User: "ana", Checked: 1, Reserved: day, By: "ana", Address: "192.0.2.7",
	}, Done)
	if result.Ended != 1 || !sc.state.RevokedSession(SessionID{1}) {
		t.Errorf("RemoveUser ended %d sessions, want 1 revoked session", result.Ended)
	}
	sc.mustApply(2, &Refresh{Session: SessionID{1}, Generation: 1, Token: Hash{1}, Next: Hash{2}}, SessionEnded)
	snapshot := sc.state.Snapshot()
	for _, personal := range []string{
		"Ana Kim", "ana@example.com", "ana's phone", "192.0.2.7", "ana: login-taken", "proven@example.com",
	} {
		if bytes.Contains(snapshot, []byte(personal)) {
			t.Errorf("the snapshot still contains %q", personal)
		}
	}
	deletions, seq, reset := sc.state.Deletions(0)
	if diff := cmp.Diff([]Deletion{{1, "ana", startTime + 1}}, deletions); diff != "" || seq != 1 || reset {
		t.Errorf("Deletions(0) has seq %d and reset %v, want 1 and false; items (-want +got):\n%s",
			seq, reset, diff)
	}
	sc.mustApply(day, &SignUp{User: "u_2", Login: "ana"}, LoginTaken)
	restored := New()
	if restored.Restore(snapshot) != nil || restored.IsLoginAvailable("ana") || !restored.Retired("ana") {
		t.Error("after a restore, ana's login must be reserved and her ID retired")
	}
	// The login is free now, but the ID is not: a new user with that ID would inherit the old
	// user's data in other services.
	sc.mustApply(day+1, &SignUp{User: "ana", Login: "ana"}, LoginTaken)
	sc.mustApply(day+1, &SignUp{User: "u_2", Login: "ana"}, Done)
	sc.mustApply(day+1, &RemoveUser{User: "ana"}, UserUnknown)
	sc.mustApply(31*day, &Note{Kind: "later"}, Done)
	if deletions, seq, reset := sc.state.Deletions(0); len(deletions) != 0 || seq != 1 || !reset {
		t.Errorf("Deletions(0) a month later = %v, %d, %v; want none, 1, true", deletions, seq, reset)
	}
}

// An old login is reserved for its previous owner. If the login equals that user's ID, the
// reservation lasts until the user is deleted.
func TestOldLoginStaysReserved(t *testing.T) {
	sc := newUsersScenario(t)
	change := func(user, login string) *ChangeUser { return &ChangeUser{User: user, Login: login, Reserved: day} }
	sc.mustApply(0, change("ana", "bo"), LoginTaken)
	sc.mustApply(0, change("ana", "a b"), Invalid)
	sc.mustApply(0, change("ana", "anna"), Done)
	sc.mustApply(0, change("u_1", "cho"), Done)
	if u, _ := sc.state.UserByLogin("anna"); u.ID != "ana" {
		t.Errorf("UserByLogin(anna) has ID %q, want ana", u.ID)
	}
	sc.mustApply(1, change("bo", "ana"), LoginTaken)
	sc.mustApply(1, change("bo", "cho@example.com"), LoginTaken)
	sc.mustApply(1, change("u_1", "cho@example.com"), Done)
	sc.mustApply(1, change("u_1", "cho"), Done)
	sc.mustApply(400*day, change("bo", "ana"), LoginTaken)
	sc.mustApply(400*day, change("bo", "cho@example.com"), Done)
	sc.mustApply(400*day, &RemoveUser{User: "ana", Reserved: day}, Done)
	sc.mustApply(400*day, &SignUp{User: "u_3", Login: "ana"}, LoginTaken)
	sc.mustApply(401*day, &SignUp{User: "u_3", Login: "ana"}, Done)
	sc.mustApply(401*day, &SignUp{User: "u_4", Login: "anna"}, Done)
}

func TestInvitationWorksOnceUntilExpiry(t *testing.T) {
	sc := newUsersScenario(t)
	invite := func(code byte, lifetime int64) *Invite {
		return &Invite{
			Invitation: Invitation{
				Code: Hash{code}, Groups: []string{"pay:read"}, By: "bo", Expires: startTime + lifetime,
			},
		}
	}
	accept := func(code byte, login string) *AcceptInvite {
		return &AcceptInvite{Hash{code}, SignUp{User: login, Login: login, Password: "p"}}
	}
	sc.mustApply(0, invite(1, 91*day), Invalid)
	sc.mustApply(0, invite(1, day), Done)
	sc.mustApply(0, invite(1, day), Same)
	sc.mustApply(0, invite(2, day), Done)
	sc.mustApply(0, invite(3, day), Done)
	sc.mustApply(0, accept(9, "dee"), InviteUnknown)
	sc.mustApply(0, accept(1, "bo"), UserExists)
	sc.mustApply(0, accept(1, "dee"), Done)
	sc.mustApply(0, accept(1, "dee"), Same)
	sc.mustApply(0, accept(1, "eve"), InviteUnknown)
	if u, _ := sc.state.User("dee"); !cmp.Equal(u.Groups, []string{"pay:read"}) {
		t.Errorf("dee's groups = %v, want [pay:read]", u.Groups)
	}
	sc.mustApply(0, &Uninvite{Code: Hash{2}}, Done)
	sc.mustApply(0, accept(2, "eve"), InviteUnknown)
	if n := len(sc.state.Invitations()); n != 1 {
		t.Errorf("%d invitations, want 1", n)
	}
	sc.mustApply(day, accept(3, "eve"), InviteUnknown)
}

// Pagination returns each user once, even if users are added and removed between pages.
func TestUsersSearchAndStablePagination(t *testing.T) {
	sc := scenario{t, New()}
	const users = 30
	for i := range users {
		id := fmt.Sprint("user", i)
		sc.mustApply(int64(i/3), &SignUp{
			User: id, Login: id, Name: fmt.Sprint("Name ", i%2), Email: "x@example.com",
		}, Done)
	}
	for text, want := range map[string]int{"name 1": users / 2, "USER29": 1, "example.com": users, "nobody": 0} {
		found, next := sc.state.Users(UserCursor{}, text, "", users)
		if len(found) != want || next != (UserCursor{}) {
			t.Errorf("found %d users for %q, want %d", len(found), text, want)
		}
	}
	seen, cursor := map[string]bool{}, UserCursor{}
	for page := 0; page == 0 || cursor != (UserCursor{}); page++ {
		var found []User
		found, cursor = sc.state.Users(cursor, "", "", 4)
		for _, u := range found {
			if seen[u.ID] {
				t.Errorf("%s appears on two pages", u.ID)
			}
			seen[u.ID] = true
		}
		sc.mustApply(40, &SignUp{User: fmt.Sprintf("new%d", page), Login: fmt.Sprintf("new%d", page)}, Done)
		sc.mustApply(40, &RemoveUser{User: found[len(found)-1].ID}, Done) // the user at the cursor
	}
	if len(seen) != users {
		t.Errorf("%d users on all pages, want %d", len(seen), users)
	}
}
