package api

import (
	"encoding/json"
	"net/http"
	"strconv"
	"time"

	"dongne/auth/node"
	"dongne/auth/realm"
	"dongne/internal/serve"
)

// The bodies of answers.
type (
	// User is what a user, or an administrator, is told of him.
	User struct {
		ID           string   `json:"sub"`
		Login        string   `json:"preferred_username"`
		Name         string   `json:"name,omitempty"`
		Email        string   `json:"email,omitempty"`
		Groups       []string `json:"groups"`
		SecondFactor bool     `json:"second_factor"`
		Recovery     int      `json:"recovery_codes_left"`
		Disabled     bool     `json:"disabled"`
		Created      string   `json:"created_at"`
		LoggedIn     string   `json:"logged_in_at,omitempty"`
	}
	// Session is what a user is told of one of his sessions.
	Session struct {
		ID      string `json:"id"`
		Agent   string `json:"user_agent"`
		Address string `json:"address"`
		Created string `json:"created_at"`
		Used    string `json:"used_at"`
		Expires string `json:"expires_at"`
		Current bool   `json:"current"`
		APIKey  bool   `json:"api_key,omitempty"`
		Scope   string `json:"scope,omitempty"`   // of an API key
		Limited bool   `json:"limited,omitempty"` // of an API key
	}
	// Revocation is an item of GET /revocations.
	Revocation struct {
		Seq     uint64 `json:"seq"`
		Kind    string `json:"kind"`
		ID      string `json:"id"`
		Expires string `json:"expires_at"`
	}
	// Event is an item of GET /events.
	Event struct {
		Seq     uint64 `json:"seq"`
		At      string `json:"at"`
		Kind    string `json:"kind"`
		User    string `json:"user,omitempty"`
		By      string `json:"by,omitempty"`
		Session string `json:"session,omitempty"`
		Address string `json:"address,omitempty"`
		Detail  string `json:"detail,omitempty"`
	}
)

// at is a time of the realm, RFC 3339; "" for never.
func at(ms int64) string {
	if ms == 0 {
		return ""
	}
	return time.UnixMilli(ms).UTC().Format("2006-01-02T15:04:05.000Z07:00")
}

// UserOf tells of a user.
func UserOf(u realm.User) User {
	return User{u.ID, u.Login, u.Name, u.Email, append([]string{}, u.Groups...), u.TOTP.Secret != nil, len(u.Recovery), u.Disabled, at(u.Created), at(u.LoggedIn)}
}

// SessionsOf tells of sessions; current is that of the request.
func SessionsOf(sessions []realm.Session, current string) []Session {
	all := make([]Session, len(sessions))
	for i, x := range sessions {
		all[i] = sessionOf(x, current)
	}
	return all
}

func sessionOf(x realm.Session, current string) Session {
	id := x.ID.String()
	s := Session{ID: id, Agent: x.Agent, Address: x.Address, Created: at(x.Created), Used: at(x.Used), Expires: at(x.Expires), Current: id == current}
	if x.APIKey() {
		s.APIKey, s.Scope, s.Limited = true, x.Scope, x.LimitedKey()
	}
	return s
}

// RevocationsOf tells of revocations.
func RevocationsOf(items []realm.Revocation) []Revocation {
	all := make([]Revocation, len(items))
	for i, x := range items {
		all[i] = Revocation{x.Seq, x.Kind.String(), x.Text(), at(x.Expires)}
	}
	return all
}

// EventsOf tells of the audit trail.
func EventsOf(events []realm.Event) []Event {
	all := make([]Event, len(events))
	for i, e := range events {
		session := ""
		if e.Session != (realm.SessionID{}) {
			session = e.Session.String()
		}
		all[i] = Event{e.Seq, at(e.At), e.Kind, e.User, e.By, session, e.Address, e.Detail}
	}
	return all
}

// Keys is GET /.well-known/jwks.json.
func Keys(n *node.Node, cache time.Duration) serve.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		body, err := n.KeySet()
		if err != nil {
			return err
		}
		w.Header().Set("Cache-Control", "public, max-age="+seconds(cache))
		return serve.JSON(w, http.StatusOK, json.RawMessage(body))
	}
}

func seconds(d time.Duration) string { return strconv.Itoa(int(d / time.Second)) }
