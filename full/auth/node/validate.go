package node

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"dongne/full/auth/password"
	"dongne/full/auth/realm"
)

// checkClients fails if a client in CLIENTS has the ID of a user, because services would mistake
// that client's tokens for the user's.
func (n *Node) checkClients() (err error) {
	n.Read(func(s *realm.State) {
		for _, c := range n.config.Clients {
			if _, taken := s.User(c.ID); taken {
				err = fmt.Errorf(
					"CLIENTS: %q is already the ID of a user; choose another client ID", c.ID)
			}
		}
	})
	return err
}

// checkName returns an error if a user's display name is invalid. The name may be empty.
func checkName(name string) error {
	hasControl := strings.ContainsFunc(name, unicode.IsControl)
	if len(name) > realm.MaxNameBytes || !utf8.ValidString(name) || hasControl {
		return &password.FieldError{Field: "name", Code: "name-invalid",
			Detail: fmt.Sprintf("must be at most %d bytes of UTF-8 without control characters",
				realm.MaxNameBytes)}
	}
	return nil
}

// checkEmail returns an error if an e-mail address is invalid. The address may be empty. Otherwise
// it must have the form local@domain, and consist of visible ASCII characters that need no quoting.
// An address that receives a code must also pass realm.ParseAddress.
func checkEmail(email string) error {
	local, domain, hasAt := strings.Cut(email, "@")
	isForbidden := func(c rune) bool {
		return c <= ' ' || c >= 0x7f || strings.ContainsRune(`"(),:;<>@[\]`, c)
	}
	const maxLocalBytes = 64 // RFC 5321, section 4.5.3.1.1
	localOK := local != "" && len(local) <= maxLocalBytes && !strings.ContainsFunc(local, isForbidden)
	domainOK := domain != "" && strings.Trim(domain, ".-") == domain &&
		!strings.ContainsFunc(domain, isForbidden)
	switch {
	case email == "":
		return nil
	case !hasAt || !localOK || !domainOK || len(email) > realm.MaxEmailBytes:
		return &password.FieldError{Field: "email", Code: "email-invalid",
			Detail: "must be an ASCII e-mail address, such as minji@example.com"}
	}
	return nil
}

// CheckGroups returns an error if a user's groups are invalid. Groups become the scope of tokens,
// so each must be a scope-token as in RFC 6749, and the space-separated list must fit in
// realm.MaxScopeBytes.
func CheckGroups(groups []string) error {
	isForbidden := func(c rune) bool { return c <= ' ' || c >= 0x7f || c == '"' || c == '\\' }
	for _, g := range groups {
		if g == "" || len(g) > realm.MaxGroupBytes || strings.ContainsFunc(g, isForbidden) {
			return &password.FieldError{Field: "groups", Code: "groups-invalid",
				Detail: fmt.Sprintf(
					"%q must have 1 to %d visible ASCII characters, without quotes or backslashes",
					g, realm.MaxGroupBytes)}
		}
	}
	if len(groups) > realm.MaxGroups || len(strings.Join(groups, " ")) > realm.MaxScopeBytes {
		return &password.FieldError{Field: "groups", Code: "groups-invalid",
			Detail: fmt.Sprintf("a user can have at most %d groups, with at most %d bytes in total",
				realm.MaxGroups, realm.MaxScopeBytes)}
	}
	return nil
}
