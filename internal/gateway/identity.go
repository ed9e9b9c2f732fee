package gateway

import (
	"fmt"
	"net/http"
	"slices"

	"dongne/internal/edge"
	"dongne/internal/serve"
)

// A Fact is something that an upstream can be told of the caller.
type Fact string

// The facts are told under the names that oauth2-proxy has for them (--set-xauthrequest), which many apps can read.
const (
	FactUser   Fact = "user"   // the id, which never changes
	FactName   Fact = "name"   // the login; see edge.Username
	FactEmail  Fact = "email"  // only if it is verified, or an operator entered it
	FactGroups Fact = "groups" // with commas between
)

// factHeaders are the headers of the facts; edge.Strip takes what a client sends under such names out.
var factHeaders = map[Fact]string{
	FactUser: "X-Auth-Request-User", FactName: "X-Auth-Request-Preferred-Username", FactEmail: "X-Auth-Request-Email", FactGroups: "X-Auth-Request-Groups",
}

// checkCallers says what is wrong with whom a route asks for, and what it tells of them.
func (r *Route) checkCallers() error {
	if r.Auth == None && len(r.Groups) > 0 {
		return fmt.Errorf(`groups: with "auth": "none" nobody is known; want []`)
	}
	for i, fact := range r.Identity {
		if factHeaders[fact] == "" {
			return fmt.Errorf("identity[%d]: %q, want %s, %s, %s or %s", i, fact, FactUser, FactName, FactEmail, FactGroups)
		}
	}
	return nil
}

// introduce writes into a request what the route tells its upstream of the caller.
func (l *Lane) introduce(r *http.Request, caller serve.Identity) error {
	var p profile
	hasProfile := caller.Claims != nil && caller.Claims.Session != "" && !caller.Limited()
	if hasProfile && (slices.Contains(l.Identity, FactName) || slices.Contains(l.Identity, FactEmail)) {
		var err error
		if p, err = l.front.Sessions.profile(r.Context(), r.Header.Get("Authorization")); err != nil {
			return err
		}
	}
	for _, fact := range l.Identity {
		value := caller.User
		switch {
		case fact == FactName:
			value = edge.Visible(edge.Username(p.Login, p.TrustedEmail))
		case fact == FactEmail:
			value = edge.Visible(p.TrustedEmail)
		case fact == FactGroups && caller.Claims != nil:
			value = edge.VisibleList(caller.Claims.Groups)
		case fact == FactGroups:
			value = ""
		}
		if value != "" {
			r.Header[factHeaders[fact]] = []string{value}
		}
	}
	return nil
}
