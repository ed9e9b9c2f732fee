package identity

import (
	"fmt"
	"strings"
)

// An Attribute is a part of the caller's identity that an app can receive in a header.
type Attribute string

// These are the attributes. A gateway route selects attributes by listing these values in its
// "identity" field.
const (
	User   Attribute = "user"   // the user ID, which never changes
	Name   Attribute = "name"   // the login name
	Email  Attribute = "email"  // the address, if it is verified or an operator entered it
	Groups Attribute = "groups" // the user's groups, separated by commas
)

// Attributes lists all attributes.
var Attributes = [...]Attribute{User, Name, Email, Groups}

// Header returns the name of the attribute's header, or "" for an unknown attribute. Many apps
// support these names, because oauth2-proxy sends the same headers when it runs with
// --set-xauthrequest.
func (a Attribute) Header() string {
	switch a {
	case User:
		return "X-Auth-Request-User"
	case Name:
		return "X-Auth-Request-Preferred-Username"
	case Email:
		return "X-Auth-Request-Email"
	case Groups:
		return "X-Auth-Request-Groups"
	}
	return ""
}

// Value returns the value of an attribute's header, or "" if the caller does not have the
// attribute.
func (c Caller) Value(a Attribute) string {
	switch a {
	case User:
		return escape(c.User)
	case Name:
		// Anyone can choose a login that looks like someone else's e-mail address, so a login with
		// an '@' is sent only if it equals the user's own trusted address.
		if !strings.Contains(c.Login, "@") || strings.EqualFold(c.Login, c.TrustedEmail) {
			return escape(c.Login)
		}
	case Email:
		return escape(c.TrustedEmail)
	case Groups:
		groups := make([]string, len(c.Groups))
		for i, group := range c.Groups {
			groups[i] = strings.ReplaceAll(escape(group), ",", "%2C")
		}
		return strings.Join(groups, ",")
	}
	return ""
}

// escape percent-encodes '%' and all bytes that are not visible ASCII.
func escape(text string) string {
	var b strings.Builder
	b.Grow(len(text))
	for _, c := range []byte(text) {
		if '!' <= c && c <= '~' && c != '%' {
			b.WriteByte(c)
		} else {
			fmt.Fprintf(&b, "%%%02X", c)
		}
	}
	return b.String()
}
