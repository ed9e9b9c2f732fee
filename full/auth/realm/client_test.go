package realm

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

// newShopScenario returns a scenario in which ana has logged in, and the client "shop" has two
// unused authorization codes for her, "one" and "two".
func newShopScenario(t *testing.T) scenario {
	sc := scenario{t, New()}
	sc.mustApply(0, &Seed{Users: []SeedUser{{User: "ana", Login: "ana"}, {User: "bo", Login: "bo"}}}, Done)
	sc.mustApply(0, &LogIn{User: "ana", Checked: 1, SessionParams: sessionNamed("browser")}, Done)
	sc.mustApply(0, &PutClient{Client: Client{ID: "shop", Redirects: []string{"https://shop.example/back"}}}, Done)
	sc.mustApply(0, addGrantRequest("one", "openid email"), Done)
	sc.mustApply(0, addGrantRequest("two", "openid email"), Done)
	return sc
}

// addGrantRequest returns a request that issues an authorization code to the client "shop", on
// behalf of ana.
func addGrantRequest(code, scope string) *AddGrant {
	grant := Grant{User: "ana", LogIn: sessionNamed("browser").Session, Client: "shop", Scope: scope}
	return &AddGrant{Session: GrantSession(code), Grant: grant}
}

// useGrantRequest returns a request that redeems a code. The new session's refresh token is derived
// from tokenName, so repeating the name makes the request a retry.
func useGrantRequest(code, client, tokenName string) *UseGrant {
	params := sessionNamed(tokenName)
	params.Session, params.Client = GrantSession(code), client
	return &UseGrant{params}
}

func TestGrantWorksOnce(t *testing.T) {
	sc := newShopScenario(t)
	sc.mustApply(0, useGrantRequest("another", "shop", "a"), Unknown)
	sc.mustApply(0, useGrantRequest("one", "other", "a"), Unknown)
	result := sc.mustApply(0, useGrantRequest("one", "shop", "a"), Done)
	want := Result{
		User: "ana", Session: GrantSession("one"), Generation: 1, Scope: "openid email", At: startTime,
	}
	if diff := cmp.Diff(want, result); diff != "" {
		t.Errorf("result mismatch (-want +got):\n%s", diff)
	}
	sc.mustApply(0, useGrantRequest("one", "shop", "a"), Same)
	// Another client cannot revoke the session.
	sc.mustApply(0, useGrantRequest("one", "other", "b"), Unknown)
	result = sc.mustApply(20*day, useGrantRequest("one", "shop", "b"), Reuse)
	if result.Ended != 1 || !sc.state.RevokedSession(GrantSession("one")) {
		t.Error("reusing a code did not revoke its session")
	}
	if result := sc.mustApply(20*day, useGrantRequest("one", "shop", "a"), Reuse); result.Ended != 0 {
		t.Error("reusing a code again revoked its session a second time")
	}
}

func TestGrantExpiresAndEndsWithLogin(t *testing.T) {
	sc := newShopScenario(t)
	sc.mustApply(minute-1, useGrantRequest("one", "shop", "a"), Done)
	sc.mustApply(minute, useGrantRequest("two", "shop", "b"), Unknown)
	for _, endLogin := range []Request{
		&EndSession{Session: sessionNamed("browser").Session, By: "ana"},
		&SetPassword{User: "ana", Password: "p"},
		&SetDisabled{User: "ana", Disabled: true},
	} {
		sc := newShopScenario(t)
		sc.mustApply(1, endLogin, Done)
		sc.mustApply(2, useGrantRequest("one", "shop", "a"), Unknown)
	}
}

func TestGrantNeedsSession(t *testing.T) {
	sc := newShopScenario(t)
	wrongUser, unknownLogin := addGrantRequest("three", ""), addGrantRequest("three", "")
	wrongUser.User, unknownLogin.LogIn = "bo", SessionID{2}
	sc.mustApply(0, wrongUser, Unknown)
	sc.mustApply(0, unknownLogin, Unknown)
	sc.mustApply(0, addGrantRequest("one", ""), Same)
}

func TestConsentAccumulatesAndCanBeWithdrawn(t *testing.T) {
	sc := newShopScenario(t)
	allow := func(code, scope string) {
		req := addGrantRequest(code, scope)
		req.Consented = true
		sc.mustApply(0, req, Done)
	}
	if sc.state.HasConsent("ana", "shop", "") {
		t.Error("HasConsent before any consent = true, want false")
	}
	allow("three", "openid profile")
	allow("four", "openid email")
	if diff := cmp.Diff([]Consent{{"shop", "email openid profile"}}, sc.state.Consents("ana")); diff != "" {
		t.Errorf("consents mismatch (-want +got):\n%s", diff)
	}
	if !sc.state.HasConsent("ana", "shop", "email profile") ||
		sc.state.HasConsent("ana", "shop", "openid groups") || sc.state.HasConsent("bo", "shop", "openid") {
		t.Error("HasConsent must be true for ana's granted scopes, and false for other scopes and users")
	}
	sc.mustApply(0, useGrantRequest("three", "shop", "a"), Done)
	result := sc.mustApply(0, &LeaveClient{User: "ana", Client: "shop"}, Done)
	if result.Ended != 1 || sc.state.Consents("ana") != nil {
		t.Errorf("LeaveClient ended %d sessions and left the consents %v, want 1 and none",
			result.Ended, sc.state.Consents("ana"))
	}
	sc.mustApply(0, &LeaveClient{User: "ana", Client: "shop"}, Unknown)
	// An empty client ID must not match the login session, whose Client is empty too.
	sc.mustApply(0, &LeaveClient{User: "ana"}, Unknown)
}

func TestPutAndRemoveClient(t *testing.T) {
	sc := newShopScenario(t)
	sc.mustApply(day, &PutClient{Client: Client{ID: "a b"}}, Invalid)
	sc.mustApply(day, &PutClient{Client: Client{ID: "shop", Name: "Shop", FirstParty: true}}, Done)
	sc.mustApply(day, &PutClient{Client: Client{ID: "app"}}, Done)
	want := []Client{
		{ID: "app", Created: startTime + day},
		{ID: "shop", Name: "Shop", FirstParty: true, Created: startTime},
	}
	if diff := cmp.Diff(want, sc.state.Clients()); diff != "" {
		t.Errorf("clients mismatch (-want +got):\n%s", diff)
	}
	sc.mustApply(day, &RemoveClient{ID: "app"}, Done)
	sc.mustApply(day, &RemoveClient{ID: "app"}, Unknown)
}

// The keys for access tokens and for ID tokens have separate schedules.
func TestIDKeysRotateIndependently(t *testing.T) {
	sc := newShopScenario(t)
	for _, alg := range []string{"ES256", IDAlg} {
		sc.mustApply(0, &AddKey{ID: alg + "1", Alg: alg}, Done)
		sc.mustApply(0, &AddKey{ID: alg + "2", Alg: alg, Cache: minute}, Done)
	}
	for at, want := range map[int64]string{startTime: "1", startTime + minute: "2"} {
		access, _ := sc.state.SigningKey(at)
		id, _ := sc.state.SigningIDKey(at)
		if access.ID != "ES256"+want || id.ID != IDAlg+want {
			t.Errorf("at %d, the signing keys are %s and %s, want key %s of each kind", at, access.ID, id.ID, want)
		}
	}
	// At the start, both keys for access tokens are published. After 7 minutes, the first key for
	// ID tokens has retired, so only one of those is left.
	if n := len(sc.state.Keys(startTime)) + len(sc.state.IDKeys(startTime+7*minute)); n != 3 {
		t.Errorf("%d keys are published, want 2 now and 1 later", n)
	}
}

// A bound session ends with its login session, no matter how the login session is revoked.
// UseGrant, which older logs contain, does not bind the session.
func TestBoundSessionEndsWithLogin(t *testing.T) {
	for _, test := range []struct {
		endLogin     Request
		unboundEnded bool
	}{
		{endLogin: &EndSession{Session: sessionNamed("browser").Session, By: "ana"}},
		{endLogin: &EndSessions{User: "ana"}, unboundEnded: true},
		{endLogin: &RemoveUser{User: "ana"}, unboundEnded: true},
	} {
		sc := newShopScenario(t)
		sc.mustApply(1, &UseBoundGrant{*useGrantRequest("one", "shop", "a")}, Done)
		sc.mustApply(1, useGrantRequest("two", "shop", "b"), Done)
		sc.state = restoreCopy(t, sc.state)
		sc.mustApply(2, test.endLogin, Done)
		if !sc.state.RevokedSession(GrantSession("one")) ||
			sc.state.RevokedSession(GrantSession("two")) != test.unboundEnded {
			t.Errorf("after %T, the revocations are %v; want the bound session, "+
				"and the unbound one only if all sessions end", test.endLogin, sc.state.revocations)
		}
	}
}

// RevokeClient leaves nothing that a new client with the same ID could inherit. RemoveClient, which
// older logs contain, must still leave the client's sessions active.
func TestRevokeClientRemovesSessionsAndConsents(t *testing.T) {
	sc := newShopScenario(t)
	consented := addGrantRequest("three", "openid")
	consented.Consented = true
	sc.mustApply(0, consented, Done)
	sc.mustApply(0, useGrantRequest("one", "shop", "a"), Done)
	sc.mustApply(0, &RemoveClient{ID: "shop"}, Done)
	sc.mustApply(0, &RevokeClient{RemoveClient{ID: "shop"}}, Unknown)
	sc.mustApply(0, &PutClient{Client: Client{ID: "shop"}}, Done)
	result := sc.mustApply(1, &RevokeClient{RemoveClient{ID: "shop"}}, Done)
	if result.Ended != 1 || !sc.state.RevokedSession(GrantSession("one")) || sc.state.Consents("ana") != nil {
		t.Errorf("RevokeClient ended %d sessions and left the consents %v, want 1 and none",
			result.Ended, sc.state.Consents("ana"))
	}
	sc.mustApply(1, useGrantRequest("two", "shop", "b"), Unknown)
}
