package realm

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"dongne/full/internal/sharedlog"
)

// An identityFixture is a state with two users, and helpers for verifying addresses.
type identityFixture struct {
	t         *testing.T
	state     *State
	now       int64 // Unix milliseconds
	idCounter byte
}

func newIdentityFixture(t *testing.T) *identityFixture {
	fx := &identityFixture{t: t, state: newTestState(), now: startTime}
	fx.mustApply(&Seed{
		Users: []SeedUser{{User: "ana", Login: "ana", Password: "p"}, {User: "bo", Login: "bo", Password: "p"}},
	}, Done)
	return fx
}

// mustApply applies a request, and checks the result's code, the invariants and a snapshot round
// trip.
func (fx *identityFixture) mustApply(req Request, want Code) Result {
	fx.t.Helper()
	result := fx.state.Apply(sharedlog.Position{
		Slot: fx.state.position.Slot + 1, Time: fx.now * int64(time.Millisecond),
	}, req)
	if result.Code != want {
		fx.t.Errorf("Apply(%T%+v) = %v, want %v", req, req, result.Code, want)
	}
	if err := fx.state.Check(); err != nil {
		fx.t.Fatalf("after %T: %v", req, err)
	}
	if !bytes.Equal(restoreCopy(fx.t, fx.state).Snapshot(), fx.state.Snapshot()) {
		fx.t.Fatalf("after %T: the restored state has a different snapshot", req)
	}
	return result
}

// sendCode stores a login code for an identity, and returns its proof.
func (fx *identityFixture) sendCode(i Identity) Proof {
	fx.t.Helper()
	fx.idCounter++
	p := Proof{ID: Hash{fx.idCounter}, Code: Hash{fx.idCounter, 1}}
	fx.mustApply(&AddCode{ID: p.ID, Identity: i, Code: p.Code}, Done)
	return p
}

// logInRequest returns a login request with the proof p. The request creates the user newUserID if
// no user has the identity. If newUserID is "", it creates no user.
func (fx *identityFixture) logInRequest(p Proof, newUserID string) *LogInByCode {
	fx.idCounter++
	params := SessionParams{Session: SessionID{fx.idCounter}, Token: Hash{fx.idCounter, 2}}
	return &LogInByCode{Proof: p, User: newUserID, Checked: 1, SessionParams: params}
}

const minji = Identity("mailto:minji@example.com")

// A revoked session outlives its deleted user, so a repeated request can still find the session.
func TestRepeatedLogInByCodeAfterUserIsDeleted(t *testing.T) {
	fx := newIdentityFixture(t)
	login := fx.logInRequest(fx.sendCode(minji), "minji")
	fx.mustApply(login, Done)
	fx.mustApply(&RemoveUser{User: "minji"}, Done)
	fx.mustApply(login, Invalid)
}

func TestLogInByCode(t *testing.T) {
	fx := newIdentityFixture(t)
	p := fx.sendCode(minji)
	fx.mustApply(fx.logInRequest(p, ""), UserUnknown) // sign-up is not allowed; the code stays valid
	first := fx.logInRequest(p, "u_1")
	if r := fx.mustApply(first, Done); r.User != "u_1" || r.Session != first.Session {
		t.Errorf("sign-up by code = %+v, want user u_1 and the requested session", r)
	}
	fx.mustApply(first, Same)
	fx.mustApply(fx.logInRequest(p, "u_2"), CodeUnknown) // already used
	if r := fx.mustApply(fx.logInRequest(fx.sendCode(minji), "u_2"), Done); r.User != "u_1" {
		t.Errorf("the second login by code has user %q, want u_1", r.User)
	}

	p = fx.sendCode(minji)
	wrong := Proof{p.ID, Hash{9}}
	for range MaxCodeTries {
		fx.mustApply(fx.logInRequest(wrong, ""), CodeWrong)
	}
	fx.mustApply(fx.logInRequest(p, ""), CodeUnknown) // deleted after too many wrong attempts
	p = fx.sendCode(minji)
	// This request has the right code, but another client's secret.
	fx.mustApply(fx.logInRequest(Proof{Hash{8}, p.Code}, ""), CodeUnknown)
	fx.now += CodeLife.Milliseconds()
	fx.mustApply(fx.logInRequest(p, ""), CodeUnknown)
	if n := len(fx.state.codes); n != 0 {
		t.Errorf("%d codes are stored after all were used or expired, want 0", n)
	}

	fx.mustApply(&SetDisabled{User: "u_1", Disabled: true}, Done)
	fx.mustApply(fx.logInRequest(fx.sendCode(minji), "u_3"), UserDisabled)
}

func TestLogInByCodeRequiresSecondFactor(t *testing.T) {
	fx := newIdentityFixture(t)
	fx.mustApply(&AddIdentity{User: "ana", Proof: fx.sendCode(minji)}, Done)
	fx.mustApply(&AddTOTP{User: "ana", Secret: []byte{1}}, Done)
	fx.mustApply(&ConfirmTOTP{User: "ana", Secret: []byte{1}, Step: 5, Recovery: []Hash{{1}}}, Done)
	req := fx.logInRequest(fx.sendCode(minji), "")
	fx.mustApply(req, Stale)
	req.Checked = 2
	fx.mustApply(req, FactorNeeded)
	req.Step = 5
	fx.mustApply(req, StepUsed)
	req.Step = 6
	fx.mustApply(req, Done)
	req = fx.logInRequest(fx.sendCode(minji), "")
	req.Checked, req.Step = 2, 6
	fx.mustApply(req, StepUsed)
	req.Recovery = Hash{1}
	fx.mustApply(req, Done)
}

func TestAddAndRemoveIdentity(t *testing.T) {
	fx := newIdentityFixture(t)
	fx.mustApply(&AddIdentity{User: "ana", Proof: fx.sendCode(minji), By: "ana"}, Done)
	fx.mustApply(&AddIdentity{User: "ana", Proof: fx.sendCode(minji)}, Same)
	fx.mustApply(&AddIdentity{User: "bo", Proof: fx.sendCode(minji)}, IdentityTaken)
	fx.mustApply(&AddIdentity{User: "nobody", Proof: fx.sendCode(minji)}, UserUnknown)
	fx.mustApply(&AddIdentity{User: "ana", Proof: Proof{Hash{99}, Hash{99}}}, CodeUnknown)
	fx.mustApply(&AddIdentity{User: "ana", Proof: fx.sendCode("tel:+821012345678")}, Done)
	fx.wantContact("ana", verifiedContact("minji@example.com", "", "+821012345678"))
	fx.mustApply(&SignUp{User: "u_2", Login: "minji@example.com"}, LoginTaken)
	fx.mustApply(&SignUp{User: "u_2", Login: "+821012345678"}, LoginTaken)
	fx.mustApply(&AddReset{User: "ana", Code: Hash{1}}, Done)
	fx.mustApply(&RemoveIdentity{User: "bo", Identity: minji}, Unknown)
	fx.mustApply(&RemoveIdentity{User: "ana", Identity: minji}, Done)
	if fx.state.IsValidReset("ana", Hash{1}) {
		t.Error("the reset code is still valid after an address was removed")
	}
	fx.mustApply(fx.logInRequest(fx.sendCode(minji), "u_1"), Done)
	fx.mustApply(&RemoveIdentity{User: "u_1", Identity: minji}, IdentityLast)
	// Ana can still log in with a password.
	fx.mustApply(&RemoveIdentity{User: "ana", Identity: "tel:+821012345678"}, Done)
	if remaining := fx.user("ana").Methods; remaining != nil {
		t.Errorf("ana's methods = %v, want none", remaining)
	}
	for n := range byte(MaxIdentities) {
		fx.mustApply(&AddIdentity{User: "bo", Proof: fx.sendCode(Identity([]byte{'x', ':', 'a' + n}))}, Done)
	}
	fx.mustApply(&AddIdentity{User: "bo", Proof: fx.sendCode("x:more")}, Full)
}

func TestSocialLoginCompletesPlaceholderOnce(t *testing.T) {
	fx := newIdentityFixture(t)
	id := Hash{70}
	callback := AddCode{ID: id, Identity: "google:1", Code: Hash{71}, Sealed: []byte{2}, MustExist: true}
	fx.mustApply(&callback, CodeUnknown)
	fx.mustApply(&AddCode{ID: id, Sealed: []byte{1}}, Done)
	if sealed, ok := fx.state.PendingCode(id); !ok || !slices.Equal(sealed, []byte{1}) {
		t.Errorf("PendingCode = %v, %v; want [1], true", sealed, ok)
	}
	fx.mustApply(fx.logInRequest(Proof{ID: id}, "u_1"), CodeUnknown)
	fx.now += CodeLife.Milliseconds() // a placeholder outlives CodeLife
	fx.mustApply(&callback, Done)
	fx.mustApply(&callback, Same)
	if _, ok := fx.state.PendingCode(id); ok {
		t.Error("PendingCode = true after the callback, want false")
	}
	other := callback
	other.Identity = "google:2"
	fx.mustApply(&other, CodeUnknown)
	fx.mustApply(&AddCode{ID: id, MustExist: true}, Invalid)
	i, sealed, ok := fx.state.IdentityForProof(Proof{id, callback.Code})
	if !ok || i != callback.Identity || !slices.Equal(sealed, callback.Sealed) {
		t.Errorf("IdentityForProof = %v, %v, %v; want the callback's identity and data", i, sealed, ok)
	}
	req := fx.logInRequest(Proof{id, callback.Code}, "u_1")
	req.ExtraIdentity = minji
	fx.mustApply(req, Done)
	if u, _ := fx.state.UserByIdentity(minji); u.ID != "u_1" {
		t.Errorf("the address that the provider verified belongs to %q, want u_1", u.ID)
	}
	fx.mustApply(&AddIdentity{User: "ana", Proof: fx.sendCode("tel:+821012345678")}, Done)
	req = fx.logInRequest(fx.sendCode("google:2"), "u_2")
	req.ExtraIdentity = "tel:+821012345678"
	fx.mustApply(req, Done)
	if u, _ := fx.state.UserByIdentity(req.ExtraIdentity); u.ID != "ana" || len(fx.user("u_2").Methods) != 1 {
		t.Errorf("ana's phone number belongs to %q, want ana, and only one method for the new user", u.ID)
	}
}

func TestRewindClockLimitsIdentitiesAndCodes(t *testing.T) {
	fx := newIdentityFixture(t)
	correctTime := fx.now
	fx.now += 30 * day
	fx.mustApply(&AddIdentity{User: "ana", Proof: fx.sendCode(minji)}, Done)
	fx.sendCode("tel:+821012345678")
	fx.state.rewindClock(correctTime)
	if err := fx.state.Check(); err != nil {
		t.Error(err)
	}
	if at := fx.user("ana").Methods[0].At; at != correctTime {
		t.Errorf("the identity was verified at %d, want %d", at, correctTime)
	}
	fx.state.advance(sharedlog.Position{
		Slot: fx.state.position.Slot, Time: (correctTime + ProviderLife.Milliseconds()) * int64(time.Millisecond),
	})
	if n := len(fx.state.codes); n != 0 {
		t.Errorf("%d codes remain after ProviderLife, want 0", n)
	}
}
