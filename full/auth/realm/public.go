package realm

// This file decides what users can see of each other. It affects only reads, never the state.

import (
	"regexp"
	"strings"

	"dongne/full/internal/unicode15"
)

// GeneratedIDPrefix is the prefix of a generated user ID. A user gets such an ID if their login
// cannot serve as their ID.
const GeneratedIDPrefix = "u_"

var (
	// onlyPhone matches a text without letters that has at least minPhoneDigits digits.
	onlyPhone = regexp.MustCompile(`^[^\pL\d]*(\d[^\pL\d]*){7,}$`)
	// innerPhone matches a phone number inside a longer text: a leading 0 or a plus sign, followed
	// by at least nine digits. Requiring the 0 or the plus sign avoids matching a timestamp, or the
	// date in minji19900101.
	innerPhone = regexp.MustCompile(`((^|\D)0|\+)[1-9]([^\pL\d]{0,3}\d){8}`)
	innerEmail = regexp.MustCompile(`\S@[^\s.]+\.\S`)
)

// HasPhoneNumber reports whether a name, a login or an ID looks like a phone number, or contains one.
func HasPhoneNumber(text string) bool {
	text = normalizeWidth(text)
	return onlyPhone.MatchString(text) || innerPhone.MatchString(text)
}

// IsPublicLogin reports whether other users may see a login, and find its user by it. E-mail
// addresses, phone numbers and generated IDs are not public.
func IsPublicLogin(login string) bool {
	isGenerated := strings.HasPrefix(login, GeneratedIDPrefix)
	return !isGenerated && !strings.Contains(login, "@") && !HasPhoneNumber(login)
}

// PublicLogin returns the user's login, or "" if it is not public.
func (u *User) PublicLogin() string {
	if !IsPublicLogin(u.Login) {
		return ""
	}
	return u.Login
}

// PublicName returns the name that other users see. It falls back to PublicLogin if the name is
// blank, or contains an e-mail address or a phone number, as names from some providers do.
func (u *User) PublicName() string {
	hasAddress := innerEmail.MatchString(normalizeWidth(u.Name)) || HasPhoneNumber(u.Name)
	if hasAddress || !strings.ContainsFunc(u.Name, isVisible) {
		return u.PublicLogin()
	}
	return strings.TrimSpace(u.Name)
}

// isVisible reports whether a character is visible when it stands alone. The blank Braille pattern
// looks empty, although Unicode classifies it as a symbol.
func isVisible(r rune) bool {
	const blankBraille = '\u2800'
	return r != blankBraille && unicode15.IsVisible(r)
}
