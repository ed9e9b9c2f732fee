package realm

import (
	"bytes"
	"encoding/hex"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

var shopEndpoint = LogoutEndpoint{URI: "https://shop.example/logout", Alg: "ES256", SessionRequired: true}

// shopWithEndpoint returns a scenario in which ana has a session with the shop, which was opened
// with the code "one" and is bound to her login. The shop sets its endpoint only after that session
// was opened.
func shopWithEndpoint(t *testing.T) scenario {
	sc := newShopScenario(t)
	sc.mustApply(0, &UseBoundGrant{*useGrantRequest("one", "shop", "a")}, Done)
	sc.mustApply(0, &SetLogoutEndpoint{"shop", shopEndpoint}, Done)
	return sc
}

// wantLogouts checks the endpoint and the pending logouts of the shop's queue. It reads them from a
// copy of the state that was restored from a snapshot.
func (sc scenario) wantLogouts(wantEndpoint LogoutEndpoint, want ...Logout) {
	sc.t.Helper()
	got, endpoint := restoreCopy(sc.t, sc.state).PendingLogouts("shop", MaxRows)
	if diff := cmp.Diff(want, got); diff != "" || endpoint != wantEndpoint {
		sc.t.Errorf("the endpoint is %+v, want %+v; logouts (-want +got):\n%s", endpoint, wantEndpoint, diff)
	}
}

// The test covers the ways in which a session ends although no one has asked to log out. The HTTP
// tests cover logouts that users and administrators request.
func TestLogoutIsQueuedWhenSessionDisappears(t *testing.T) {
	one := GrantSession("one")
	t.Run("expiry", func(t *testing.T) {
		sc := shopWithEndpoint(t)
		deletedAt := (IdleLife + ExpiredRetention).Milliseconds()
		sc.mustApply(deletedAt-1, &Note{Kind: "tick"}, Done)
		sc.wantLogouts(LogoutEndpoint{})
		sc.mustApply(deletedAt, &Note{Kind: "tick"}, Done)
		sc.wantLogouts(shopEndpoint, Logout{one, "ana", startTime + deletedAt})
	})
	t.Run("disabled after the expiry", func(t *testing.T) {
		sc := shopWithEndpoint(t)
		expired := IdleLife.Milliseconds() + minute
		sc.mustApply(expired, &SetDisabled{User: "ana", Disabled: true}, Done)
		sc.wantLogouts(shopEndpoint, Logout{one, "ana", startTime + expired})
	})
	t.Run("eviction", func(t *testing.T) {
		sc := shopWithEndpoint(t)
		sc.state.limits.perUser = 2
		sc.mustApply(1, &LogIn{User: "ana", Checked: 1, SessionParams: sessionNamed("phone")}, Done)
		sc.wantLogouts(shopEndpoint, Logout{one, "ana", startTime + 1})
	})
	t.Run("reused code", func(t *testing.T) {
		sc := shopWithEndpoint(t)
		sc.mustApply(1, useGrantRequest("one", "shop", "b"), Reuse)
		sc.mustApply(2, useGrantRequest("one", "shop", "b"), Reuse)
		sc.wantLogouts(shopEndpoint, Logout{one, "ana", startTime + 1})
	})
	t.Run("removed client", func(t *testing.T) {
		sc := shopWithEndpoint(t)
		sc.mustApply(1, &RevokeClient{RemoveClient{ID: "shop"}}, Done)
		sc.wantLogouts(shopEndpoint, Logout{one, "ana", startTime + 1})
		if got := sc.state.LogoutClients(); len(got) != 0 {
			t.Errorf("%q still have an endpoint", got)
		}
	})
}

func TestLogoutQueue(t *testing.T) {
	sc := shopWithEndpoint(t)
	sc.mustApply(0, useGrantRequest("two", "shop", "b"), Done)
	one, two := Logout{GrantSession("one"), "ana", startTime}, Logout{GrantSession("two"), "ana", startTime}
	sc.mustApply(0, &EndSession{Session: one.Session, By: "ana"}, Done)
	sc.mustApply(0, &RemoveUser{User: "ana"}, Done)
	sc.wantLogouts(shopEndpoint, one, two)

	corrected := LogoutEndpoint{URI: "https://shop.example/corrected"}
	sc.mustApply(day, &SetLogoutEndpoint{"shop", corrected}, Done)
	sc.mustApply(day, &SetLogoutEndpoint{"a b", corrected}, Invalid)
	sc.mustApply(day, &FinishLogouts{"other", []SessionID{one.Session}}, Done)
	sc.mustApply(day, &FinishLogouts{"shop", []SessionID{two.Session, {9}}}, Done)
	sc.wantLogouts(corrected, one)
	sc.mustApply(day, &FinishLogouts{"shop", []SessionID{one.Session}}, Done)
	if backlog := sc.state.LogoutBacklog(); len(backlog) != 0 {
		t.Errorf("the backlog is %v, want none", backlog)
	}
}

func TestNoLogoutWithoutEndpoint(t *testing.T) {
	sc := shopWithEndpoint(t)
	sc.mustApply(0, &SetLogoutEndpoint{Client: "shop"}, Done)
	sc.mustApply(0, &EndSessions{User: "ana"}, Done)
	sc.wantLogouts(LogoutEndpoint{})
}

// Auth retries a logout for three days. If an administrator removes a wrong URL, auth must stop
// sending user IDs to that URL immediately.
func TestRemovingEndpointCancelsLogouts(t *testing.T) {
	sc := shopWithEndpoint(t)
	sc.mustApply(0, &EndSessions{User: "ana"}, Done)
	sc.mustApply(0, &SetLogoutEndpoint{Client: "shop"}, Done)
	sc.wantLogouts(LogoutEndpoint{})
}

func TestFullLogoutQueueIsAudited(t *testing.T) {
	sc := shopWithEndpoint(t)
	sc.state.logoutQueues["shop"] = &logoutQueue{shopEndpoint, make([]Logout, MaxLogoutsPerClient)}
	sc.mustApply(0, &EndSessions{User: "ana"}, Done)
	events := sc.state.EventsBefore(0, Filter{Kind: EventLogoutDropped}, 10)
	if len(events) != 1 || events[0].Session != GrantSession("one") || events[0].Detail != "shop" {
		t.Errorf("the audit log has %+v, want one event for the shop's session", events)
	}
	if got := restoreCopy(t, sc.state).LogoutBacklog()["shop"]; got != MaxLogoutsPerClient {
		t.Errorf("%d logouts are pending, want %d", got, MaxLogoutsPerClient)
	}
}

// TestStoredLogouts checks that data in format 2 stays readable. The file has three lines in
// hexadecimal: a snapshot with two pending logouts, a FinishLogouts command for the first logout,
// and a SetLogoutEndpoint command.
func TestStoredLogouts(t *testing.T) {
	lines := strings.Fields(string(must(os.ReadFile("testdata/logouts.txt"))))
	sc := scenario{t, New()}
	snapshot := must(hex.DecodeString(lines[0]))
	if err := sc.state.Restore(snapshot); err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(sc.state.Snapshot(), snapshot) {
		t.Error("the restored state has another snapshot")
	}
	one, two := Logout{GrantSession("one"), "ana", startTime}, Logout{GrantSession("two"), "ana", startTime}
	sc.wantLogouts(shopEndpoint, one, two)
	for _, line := range lines[1:] {
		sc.mustApply(0, must(Decode(must(hex.DecodeString(line)))), Done)
	}
	sc.wantLogouts(LogoutEndpoint{URI: "https://shop.example/new", Alg: IDAlg, SessionRequired: true}, two)
}
