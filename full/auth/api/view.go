package api

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"

	"dongne/full/auth/node"
	"dongne/full/auth/realm"
	"dongne/full/internal/serve"
)

// The bodies of responses.
type (
	// User is an account as it is shown to its owner or to an administrator. The standard JSON
	// names are from OpenID Connect Core, section 5.1.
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

		EmailVerified *bool  `json:"email_verified,omitempty"` // nil if there is no address
		TrustedEmail  string `json:"trusted_email,omitempty"`
		PendingEmail  string `json:"pending_email,omitempty"`
		Phone         string `json:"phone_number,omitempty"`
		PhoneVerified bool   `json:"phone_number_verified,omitempty"`
		NoPassword    bool   `json:"no_password,omitempty"`
	}
	// Session is an item of GET /sessions.
	Session struct {
		ID      string `json:"id"`
		Agent   string `json:"user_agent"`
		Address string `json:"address"`
		Created string `json:"created_at"`
		Used    string `json:"used_at"`
		Expires string `json:"expires_at"`
		Current bool   `json:"current"`
		APIKey  bool   `json:"api_key,omitempty"`
		Scope   string `json:"scope,omitempty"`   // only for an API key
		Limited bool   `json:"limited,omitempty"` // only for an API key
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

// formatTime formats Unix milliseconds in RFC 3339. It returns "" for 0, which means never.
func formatTime(ms int64) string {
	if ms == 0 {
		return ""
	}
	return time.UnixMilli(ms).UTC().Format("2006-01-02T15:04:05.000Z07:00")
}

// userOf returns the view of a user.
func userOf(u realm.User) User {
	contact := u.Methods.Contact()
	view := User{
		ID:            u.ID,
		Login:         u.Login,
		Name:          u.Name,
		Email:         contact.Email,
		Groups:        append([]string{}, u.Groups...),
		SecondFactor:  u.TOTP.Secret != nil,
		Recovery:      len(u.Recovery),
		Disabled:      u.Disabled,
		Created:       formatTime(u.Created),
		LoggedIn:      formatTime(u.LoggedIn),
		TrustedEmail:  contact.TrustedEmail,
		PendingEmail:  contact.PendingEmail,
		Phone:         contact.Phone,
		PhoneVerified: contact.Phone != "",
		NoPassword:    u.Password == "",
	}
	if contact.Email != "" {
		view.EmailVerified = &contact.EmailVerified
	}
	return view
}

// sessionOf returns the view of a session. It marks the session as current if its ID equals the
// second argument, which is the ID of the caller's session.
func sessionOf(sess realm.Session, current realm.SessionID) Session {
	s := Session{
		ID:      sess.ID.String(),
		Agent:   sess.Agent,
		Address: sess.Address,
		Current: sess.ID == current,
		Created: formatTime(sess.Created),
		Used:    formatTime(sess.Used),
		Expires: formatTime(sess.Expires),
	}
	if sess.IsApp() { // an app session's Agent also holds the login time, after a newline
		s.Agent, _, _ = strings.Cut(sess.Agent, "\n")
	}
	if sess.APIKey() {
		s.APIKey, s.Scope, s.Limited = true, sess.Scope, sess.LimitedKey()
	}
	return s
}

// revocationOf returns the view of a revocation.
func revocationOf(revocation realm.Revocation) Revocation {
	return Revocation{
		Seq:     revocation.Seq,
		Kind:    revocation.Kind.String(),
		ID:      revocation.Text(),
		Expires: formatTime(revocation.Expires),
	}
}

// eventOf returns the view of an entry of the audit trail.
func eventOf(e realm.Event) Event {
	session := ""
	if e.Session != (realm.SessionID{}) {
		session = e.Session.String()
	}
	return Event{
		Seq:     e.Seq,
		At:      formatTime(e.At),
		Kind:    e.Kind,
		User:    e.User,
		By:      e.By,
		Session: session,
		Address: e.Address,
		Detail:  e.Detail,
	}
}

// viewsOf returns the view of each item. The result is never nil, so it is an array in JSON.
func viewsOf[T, V any](items []T, view func(T) V) []V {
	views := make([]V, len(items))
	for i, item := range items {
		views[i] = view(item)
	}
	return views
}

// Keys handles GET /.well-known/jwks.json.
func Keys(n *node.Node, cache time.Duration) serve.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		body, err := n.KeySet()
		if err != nil {
			return err
		}
		w.Header().Set("Cache-Control", fmt.Sprintf("public, max-age=%d", cache/time.Second))
		return serve.JSON(w, http.StatusOK, json.RawMessage(body))
	}
}
