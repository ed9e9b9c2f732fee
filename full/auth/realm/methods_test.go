package realm

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/testsize"
)

func (fx *identityFixture) user(id string) User {
	u, _ := fx.state.User(id)
	return u
}

func (fx *identityFixture) verifyIdentities(user string, identities ...Identity) {
	fx.t.Helper()
	for _, i := range identities {
		fx.now++
		fx.mustApply(&AddIdentity{User: user, Proof: fx.sendCode(i)}, Done)
	}
}

func (fx *identityFixture) enterEmail(user, email string) {
	fx.t.Helper()
	fx.mustApply(&ChangeUser{User: user, Login: user, Email: email}, Done)
}

func (fx *identityFixture) wantContact(user string, want Contact) {
	fx.t.Helper()
	if diff := cmp.Diff(want, fx.user(user).Methods.Contact()); diff != "" {
		fx.t.Errorf("Contact of %s mismatch (-want +got):\n%s", user, diff)
	}
}

func (fx *identityFixture) wantMethods(user string, want ...Identity) {
	fx.t.Helper()
	var got []Identity
	for _, m := range fx.user(user).Methods {
		got = append(got, m.Identity)
	}
	if !slices.Equal(got, want) {
		fx.t.Errorf("%s has the methods %q, want %q", user, got, want)
	}
}

// verifiedContact returns the Contact of a user whose primary e-mail address is verified. pending
// is a newer address that is not verified yet, or "".
func verifiedContact(email, pending, phone string) Contact {
	return Contact{Email: email, EmailVerified: true, TrustedEmail: email, PendingEmail: pending, Phone: phone}
}

func TestPrimaryAddress(t *testing.T) {
	fx := newIdentityFixture(t)
	fx.enterEmail("ana", "A@x")
	fx.wantContact("ana", Contact{Email: "A@x"})
	fx.verifyIdentities("ana", "tel:+1", "mailto:a@x", "mailto:b@x", "tel:+2", "work:7")
	fx.wantContact("ana", verifiedContact("a@x", "", "+1"))

	fx.enterEmail("ana", "b@x")
	fx.enterEmail("ana", "c@x")
	fx.wantContact("ana", verifiedContact("b@x", "c@x", "+1"))
	fx.mustApply(&SetPrimary{User: "ana", Identity: "mailto:c@x"}, Unknown)
	fx.verifyIdentities("ana", "mailto:c@x")
	fx.wantContact("ana", verifiedContact("c@x", "", "+1"))

	fx.mustApply(&SetPrimary{User: "ana", Identity: "tel:+2"}, Done)
	fx.mustApply(&SetPrimary{User: "ana", Identity: "mailto:a@x"}, Done)
	fx.mustApply(&SetPrimary{User: "ana", Identity: "mailto:a@x"}, Same)
	fx.mustApply(&SetPrimary{User: "ana", Identity: "work:7"}, Unknown)
	fx.mustApply(&SetPrimary{User: "bo", Identity: "mailto:b@x"}, Unknown)
	fx.wantContact("ana", verifiedContact("a@x", "", "+2"))
}

func TestUnverifiedAddressBlocksNoOne(t *testing.T) {
	fx := newIdentityFixture(t)
	fx.enterEmail("ana", "Minji@example.com")
	fx.enterEmail("bo", "minji@example.com")
	fx.mustApply(fx.logInRequest(fx.sendCode(minji), ""), UserUnknown)
	fx.verifyIdentities("bo", minji)
	if !fx.state.HasUnverified(minji) || !restoreCopy(t, fx.state).HasUnverified(minji) {
		t.Error("ana's unverified address is not indexed")
	}
	fx.mustApply(&RemoveUser{User: "ana"}, Done)
	if len(fx.state.unverified) != 0 {
		t.Errorf("the index of unverified addresses = %v, want it empty", fx.state.unverified)
	}
}

func TestRecoveryRemovesRecentMethods(t *testing.T) {
	fx := newIdentityFixture(t)
	fx.mustApply(fx.logInRequest(fx.sendCode("work:1"), "cho"), Done)
	// These two methods of ana will be at least RecentMethodAge old at the time of the resets.
	fx.verifyIdentities("ana", "tel:+1", "work:2")
	fx.now += RecentMethodAge.Milliseconds() - 2
	// Dan's account is recent, but the method with which it was created must survive a reset.
	fx.mustApply(fx.logInRequest(fx.sendCode("work:3"), "dan"), Done)
	fx.now += 2
	fx.verifyIdentities("ana", "mailto:owner@x", "mailto:intruder@x", "tel:+2", "work:4")
	fx.verifyIdentities("dan", "work:5")
	fx.enterEmail("ana", "intruder@x")
	reset := func(user string, add Request) {
		t.Helper()
		fx.mustApply(add, Done)
		fx.state = restoreCopy(t, fx.state)
		fx.mustApply(&ResetPassword{User: user, Code: Hash{2}, Password: "new"}, ResetUnknown)
		fx.mustApply(&ResetPassword{User: user, Code: Hash{1}, Password: "new"}, Done)
	}

	// AddReset, which older logs contain, must still remove no methods.
	reset("ana", &AddReset{User: "ana", Code: Hash{1}})
	fx.wantMethods("ana", "mailto:intruder@x", "tel:+1", "work:2", "mailto:owner@x", "tel:+2", "work:4")

	reset("ana", &AddRecovery{AddReset{User: "ana", Code: Hash{1}}, "mailto:owner@x"})
	fx.wantMethods("ana", "tel:+1", "work:2", "mailto:owner@x")
	reset("dan", &AddRecovery{AddReset: AddReset{User: "dan", Code: Hash{1}}})
	fx.wantMethods("dan", "work:3")
}

// releasedUser models how release 0.3.0 stored a user's addresses.
type releasedUser struct {
	email      string
	byOperator bool
	verified   []Identity
	hasReset   bool
}

func (u *releasedUser) enter(email string, byOperator bool) {
	changed := email != u.email
	u.hasReset = u.hasReset && !changed
	u.byOperator = email != "" && (byOperator || u.byOperator && !changed)
	u.email = email
}

// A replay of a log from release 0.3.0 must lead to the same decisions as that release's fields.
func TestMethodsAgreeWithRelease(t *testing.T) {
	emails := []string{"", "a@x", "A@x", "b@x", "c@x"}
	identities := []Identity{"mailto:a@x", "mailto:b@x", "tel:+1", "work:1"}
	for seed := range uint64(testsize.Fewer(100)) {
		rng := rand.New(rand.NewPCG(seed, 0))
		fx, want := newIdentityFixture(t), releasedUser{}
		for range 30 {
			email, identity := emails[rng.IntN(len(emails))], identities[rng.IntN(len(identities))]
			switch step := rng.IntN(5); {
			case step == 0:
				fx.enterEmail("ana", email)
				want.enter(email, false)
			case step == 1:
				fx.mustApply(&SetEmail{User: "ana", Email: email}, Done)
				want.enter(email, true)
			case step == 2:
				fx.mustApply(&AddReset{User: "ana", Code: Hash{1}}, Done)
				want.hasReset = true
			case slices.Contains(want.verified, identity):
				fx.mustApply(&RemoveIdentity{User: "ana", Identity: identity}, Done)
				want.verified = slices.DeleteFunc(want.verified, func(i Identity) bool { return i == identity })
				want.hasReset = false
			default:
				fx.verifyIdentities("ana", identity)
				want.verified = append(want.verified, identity)
			}
			methods := fx.user("ana").Methods
			got := releasedUser{email: methods.EnteredEmail(), byOperator: methods.entered().byOperator,
				hasReset: fx.state.IsValidReset("ana", Hash{1})}
			for _, m := range methods.Verified() {
				got.verified = append(got.verified, m.Identity)
			}
			slices.Sort(got.verified)
			slices.Sort(want.verified)
			if fmt.Sprint(got) != fmt.Sprint(want) {
				t.Fatalf("seed %d: the list has %+v, want %+v", seed, got, want)
			}
			entered := strings.ToLower(want.email)
			if slices.Contains(want.verified, Identity("mailto:"+entered)) && methods.Contact().Email != entered {
				t.Fatalf("seed %d: the primary address is %q, want %q", seed, methods.Contact().Email, entered)
			}
		}
	}
}

// A guard must take into account an earlier call in the same batch that revokes the sender's
// rights.
func TestGuardWaitsForRevocation(t *testing.T) {
	fx := newIdentityFixture(t)
	fx.mustApply(&SetGroups{User: "ana", Groups: []string{"admin"}}, Done)
	demote := &SetGroups{User: "ana"}
	demotion, _ := NewCall(demote)
	guarded, _ := NewCall(&SetGroups{User: "ana", Groups: []string{"admin"}})
	guarded.Guard = &Guard{User: "ana", Allows: func(s *State) bool { return s.users["ana"].Groups != nil }}
	machine := Machine{fx.state}
	p := machine.Prepare(sharedlog.Position{}, []*Call{guarded, demotion})
	if p[0].Commands == nil || p[1].Commands == nil {
		t.Errorf("before the demotion: %+v, want two commands", p)
	}
	if p := machine.Prepare(sharedlog.Position{}, []*Call{demotion, guarded}); !p[1].Later {
		t.Errorf("in the demotion's batch: %+v, want Later", p[1])
	}
	fx.mustApply(demote, Done)
	if p := machine.Prepare(sharedlog.Position{}, []*Call{guarded}); !p[0].Done || p[0].Result.Code != RightsLost {
		t.Errorf("after the demotion: %+v, want RightsLost", p[0])
	}
}
