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

// shopWithEndpoint returns a story in which ana has the shop's session "one", which is bound to
// their login. The shop sets its endpoint only after that session was opened.
func shopWithEndpoint(t *testing.T) story {
	y := shop(t)
	y.do(0, &UseBoundGrant{*uses("one", "shop", "a")}, Done)
	y.do(0, &SetLogoutEndpoint{"shop", shopEndpoint}, Done)
	return y
}

// wantLogouts checks the shop's queue in a state that was restored from a snapshot.
func (y story) wantLogouts(wantEndpoint LogoutEndpoint, want ...Logout) {
	y.t.Helper()
	got, endpoint := restored(y.t, y.s).PendingLogouts("shop", RowsMax)
	if diff := cmp.Diff(want, got); diff != "" || endpoint != wantEndpoint {
		y.t.Errorf("the endpoint is %+v, want %+v; logouts (-want +got):\n%s", endpoint, wantEndpoint, diff)
	}
}

// The HTTP tests cover the requests of users and administrators.
func TestLogoutIsQueuedWhenSessionDisappears(t *testing.T) {
	one := GrantSession("one")
	t.Run("expiry", func(t *testing.T) {
		y := shopWithEndpoint(t)
		forgotten := (IdleLife + ExpiredKept).Milliseconds()
		y.do(forgotten-1, &Note{Kind: "tick"}, Done)
		y.wantLogouts(LogoutEndpoint{})
		y.do(forgotten, &Note{Kind: "tick"}, Done)
		y.wantLogouts(shopEndpoint, Logout{one, "ana", startTime + forgotten})
	})
	t.Run("disabled after the expiry", func(t *testing.T) {
		y := shopWithEndpoint(t)
		expired := IdleLife.Milliseconds() + minute
		y.do(expired, &SetDisabled{User: "ana", Disabled: true}, Done)
		y.wantLogouts(shopEndpoint, Logout{one, "ana", startTime + expired})
	})
	t.Run("eviction", func(t *testing.T) {
		y := shopWithEndpoint(t)
		y.s.limits.perUser = 2
		y.do(1, &LogIn{User: "ana", Checked: 1, Opening: opens("phone")}, Done)
		y.wantLogouts(shopEndpoint, Logout{one, "ana", startTime + 1})
	})
	t.Run("reused code", func(t *testing.T) {
		y := shopWithEndpoint(t)
		y.do(1, uses("one", "shop", "b"), Reuse)
		y.do(2, uses("one", "shop", "b"), Reuse)
		y.wantLogouts(shopEndpoint, Logout{one, "ana", startTime + 1})
	})
	t.Run("removed client", func(t *testing.T) {
		y := shopWithEndpoint(t)
		y.do(1, &RevokeClient{RemoveClient{ID: "shop"}}, Done)
		y.wantLogouts(shopEndpoint, Logout{one, "ana", startTime + 1})
		if got := y.s.LogoutClients(); len(got) != 0 {
			t.Errorf("%q still have an endpoint", got)
		}
	})
}

func TestLogoutQueue(t *testing.T) {
	y := shopWithEndpoint(t)
	y.do(0, uses("two", "shop", "b"), Done)
	one, two := Logout{GrantSession("one"), "ana", startTime}, Logout{GrantSession("two"), "ana", startTime}
	y.do(0, &EndSession{Session: one.Session, By: "ana"}, Done)
	y.do(0, &RemoveUser{User: "ana"}, Done)
	y.wantLogouts(shopEndpoint, one, two)

	corrected := LogoutEndpoint{URI: "https://shop.example/corrected"}
	y.do(day, &SetLogoutEndpoint{"shop", corrected}, Done)
	y.do(day, &SetLogoutEndpoint{"a b", corrected}, Invalid)
	y.do(day, &FinishLogouts{"other", []SessionID{one.Session}}, Done)
	y.do(day, &FinishLogouts{"shop", []SessionID{two.Session, {9}}}, Done)
	y.wantLogouts(corrected, one)
	y.do(day, &FinishLogouts{"shop", []SessionID{one.Session}}, Done)
	if backlog := y.s.LogoutBacklog(); len(backlog) != 0 {
		t.Errorf("the backlog is %v, want none", backlog)
	}
}

func TestNoLogoutWithoutEndpoint(t *testing.T) {
	y := shopWithEndpoint(t)
	y.do(0, &SetLogoutEndpoint{Client: "shop"}, Done)
	y.do(0, &EndSessions{User: "ana"}, Done)
	y.wantLogouts(LogoutEndpoint{})
}

// An administrator who removes a wrong URL must not have user IDs sent there for three more days.
func TestRemovingEndpointCancelsLogouts(t *testing.T) {
	y := shopWithEndpoint(t)
	y.do(0, &EndSessions{User: "ana"}, Done)
	y.do(0, &SetLogoutEndpoint{Client: "shop"}, Done)
	y.wantLogouts(LogoutEndpoint{})
}

func TestFullLogoutQueueIsAudited(t *testing.T) {
	y := shopWithEndpoint(t)
	y.s.logoutQueues["shop"] = &logoutQueue{shopEndpoint, make([]Logout, LogoutsPerClientMax)}
	y.do(0, &EndSessions{User: "ana"}, Done)
	events := y.s.EventsBefore(0, Filter{Kind: EventLogoutDropped}, 10)
	if len(events) != 1 || events[0].Session != GrantSession("one") || events[0].Detail != "shop" {
		t.Errorf("the audit log has %+v, want one event for the shop's session", events)
	}
	if got := restored(t, y.s).LogoutBacklog()["shop"]; got != LogoutsPerClientMax {
		t.Errorf("%d logouts are pending, want %d", got, LogoutsPerClientMax)
	}
}

// TestStoredLogouts reads a snapshot with two pending logouts, a FinishLogouts for the first, and a
// SetLogoutEndpoint, as format 2 stores them. The file has one of them per line, in hexadecimal.
func TestStoredLogouts(t *testing.T) {
	lines := strings.Fields(string(must(os.ReadFile("testdata/logouts.txt"))))
	y := story{t, New()}
	snapshot := must(hex.DecodeString(lines[0]))
	if err := y.s.Restore(snapshot); err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(y.s.SnapshotIn(1), snapshot) || y.s.format != 2 {
		t.Errorf("the restored state has another snapshot, or the format %d instead of 2", y.s.format)
	}
	one, two := Logout{GrantSession("one"), "ana", startTime}, Logout{GrantSession("two"), "ana", startTime}
	y.wantLogouts(shopEndpoint, one, two)
	for _, line := range lines[1:] {
		y.do(0, must(Decode(must(hex.DecodeString(line)))), Done)
	}
	y.wantLogouts(LogoutEndpoint{URI: "https://shop.example/new", Alg: IDAlg, SessionRequired: true}, two)
}
