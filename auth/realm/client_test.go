package realm

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

// shop is a story in which ana has logged in, and two codes wait that she gave the client shop.
func shop(t *testing.T) story {
	y := story{t, New()}
	y.do(0, &Seed{Users: []SeedUser{{User: "ana", Login: "ana"}, {User: "bo", Login: "bo"}}}, Done)
	y.do(0, &LogIn{User: "ana", Checked: 1, Opening: opens("browser")}, Done)
	y.do(0, &PutClient{Client: Client{ID: "shop", Redirects: []string{"https://shop.example/back"}}}, Done)
	y.do(0, allows("one", "openid email"), Done)
	y.do(0, allows("two", "openid email"), Done)
	return y
}

// allows is a request by which ana gives the shop a code.
func allows(code, scope string) *AddGrant {
	return &AddGrant{Session: GrantSession(code), Grant: Grant{User: "ana", LogIn: opens("browser").Session, Client: "shop", Scope: scope}}
}

// uses is a request that brings a code; token is that of the session that it asks for.
func uses(code, client, token string) *UseGrant {
	o := opens(token)
	o.Session, o.Client = GrantSession(code), client
	return &UseGrant{o}
}

func TestGrantWorksOnce(t *testing.T) {
	y := shop(t)
	y.do(0, uses("another", "shop", "a"), Unknown)
	y.do(0, uses("one", "other", "a"), Unknown)
	result := y.do(0, uses("one", "shop", "a"), Done)
	if diff := cmp.Diff(Result{User: "ana", Session: GrantSession("one"), Generation: 1, Scope: "openid email", At: startTime}, result); diff != "" {
		t.Errorf("result mismatch (-want +got):\n%s", diff)
	}
	y.do(0, uses("one", "shop", "a"), Same)
	y.do(0, uses("one", "other", "b"), Unknown) // which cannot end it
	if result := y.do(20*day, uses("one", "shop", "b"), Reuse); result.Ended != 1 || !y.s.RevokedSession(GrantSession("one")) {
		t.Error("a code that came again did not end its session")
	}
	if result := y.do(20*day, uses("one", "shop", "a"), Reuse); result.Ended != 0 {
		t.Error("a session ended twice")
	}
}

func TestGrantEnds(t *testing.T) {
	y := shop(t)
	y.do(minute-1, uses("one", "shop", "a"), Done)
	y.do(minute, uses("two", "shop", "b"), Unknown)
	for _, end := range []Request{&EndSession{Session: opens("browser").Session, By: "ana"}, &SetPassword{User: "ana", Password: "p"},
		&SetDisabled{User: "ana", Disabled: true}} {
		y := shop(t)
		y.do(1, end, Done)
		y.do(2, uses("one", "shop", "a"), Unknown)
	}
}

func TestGrantNeedsSession(t *testing.T) {
	y := shop(t)
	bo, nobody := allows("three", ""), allows("three", "")
	bo.User, nobody.LogIn = "bo", SessionID{2}
	y.do(0, bo, Unknown)
	y.do(0, nobody, Unknown)
	y.do(0, allows("one", ""), Same)
}

func TestConsent(t *testing.T) {
	y := shop(t)
	allow := func(code, scope string) {
		q := allows(code, scope)
		q.Consented = true
		y.do(0, q, Done)
	}
	if y.s.Allowed("ana", "shop", "") {
		t.Error("allowed without consent")
	}
	allow("three", "openid profile")
	allow("four", "openid email")
	if diff := cmp.Diff([]Consent{{"shop", "email openid profile"}}, y.s.Consents("ana")); diff != "" {
		t.Errorf("consents mismatch (-want +got):\n%s", diff)
	}
	if !y.s.Allowed("ana", "shop", "email profile") || y.s.Allowed("ana", "shop", "openid groups") || y.s.Allowed("bo", "shop", "openid") {
		t.Error("another scope is allowed than was")
	}
	y.do(0, uses("three", "shop", "a"), Done)
	if result := y.do(0, &LeaveClient{User: "ana", Client: "shop"}, Done); result.Ended != 1 || y.s.Consents("ana") != nil {
		t.Errorf("left a client: %d sessions ended, still allowed: %v", result.Ended, y.s.Consents("ana"))
	}
	y.do(0, &LeaveClient{User: "ana", Client: "shop"}, Unknown)
	y.do(0, &LeaveClient{User: "ana"}, Unknown) // which is her own session
}

func TestClients(t *testing.T) {
	y := shop(t)
	y.do(day, &PutClient{Client: Client{ID: "a b"}}, Invalid)
	y.do(day, &PutClient{Client: Client{ID: "shop", Name: "Shop", Own: true}}, Done)
	y.do(day, &PutClient{Client: Client{ID: "app"}}, Done)
	if diff := cmp.Diff([]Client{{ID: "app", Created: startTime + day}, {ID: "shop", Name: "Shop", Own: true, Created: startTime}}, y.s.Clients()); diff != "" {
		t.Errorf("clients mismatch (-want +got):\n%s", diff)
	}
	y.do(day, &RemoveClient{ID: "app"}, Done)
	y.do(day, &RemoveClient{ID: "app"}, Unknown)
}

// TestKeysForID: keys of both kinds have their own order, and do not retire each other.
func TestKeysForID(t *testing.T) {
	y := shop(t)
	for _, alg := range []string{"ES256", IDAlg} {
		y.do(0, &AddKey{ID: alg + "1", Alg: alg}, Done)
		y.do(0, &AddKey{ID: alg + "2", Alg: alg, Cache: minute}, Done)
	}
	for at, want := range map[int64]string{startTime: "1", startTime + minute: "2"} {
		access, _ := y.s.Signing(at)
		id, _ := y.s.SigningID(at)
		if access.ID != "ES256"+want || id.ID != IDAlg+want {
			t.Errorf("at %d sign %s and %s, want the keys %s", at, access.ID, id.ID, want)
		}
	}
	if n := len(y.s.Keys(startTime)) + len(y.s.IDKeys(startTime+7*minute)); n != 3 {
		t.Errorf("%d keys are published, want 2 now and 1 later", n)
	}
}

// TestBoundGrant: a bound session ends with its login, however that ends. UseGrant, which older logs
// contain, binds nothing.
func TestBoundGrant(t *testing.T) {
	for _, test := range []struct {
		end          Request
		unboundEnded bool
	}{
		{&EndSession{Session: opens("browser").Session, By: "ana"}, false},
		{&EndSessions{User: "ana"}, true},
		{&RemoveUser{User: "ana"}, true},
	} {
		y := shop(t)
		y.do(1, &UseBoundGrant{*uses("one", "shop", "a")}, Done)
		y.do(1, uses("two", "shop", "b"), Done)
		y.s = restored(t, y.s)
		y.do(2, test.end, Done)
		if !y.s.RevokedSession(GrantSession("one")) || y.s.RevokedSession(GrantSession("two")) != test.unboundEnded {
			t.Errorf("%T ended the wrong sessions: %v", test.end, y.s.revocations)
		}
	}
}

// TestRevokeClient: nothing of a removed client is left for another one with the same id.
// RemoveClient, which older logs contain, still leaves the sessions.
func TestRevokeClient(t *testing.T) {
	y := shop(t)
	consented := allows("three", "openid")
	consented.Consented = true
	y.do(0, consented, Done)
	y.do(0, uses("one", "shop", "a"), Done)
	y.do(0, &RemoveClient{ID: "shop"}, Done)
	y.do(0, &RevokeClient{RemoveClient{ID: "shop"}}, Unknown)
	y.do(0, &PutClient{Client: Client{ID: "shop"}}, Done)
	result := y.do(1, &RevokeClient{RemoveClient{ID: "shop"}}, Done)
	if result.Ended != 1 || !y.s.RevokedSession(GrantSession("one")) || y.s.Consents("ana") != nil {
		t.Errorf("%d sessions ended, consents %v", result.Ended, y.s.Consents("ana"))
	}
	y.do(1, uses("two", "shop", "b"), Unknown)
}
