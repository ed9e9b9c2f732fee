package realm

import (
	"cmp"
	"slices"
	"strings"
)

// maxScannedUsers limits the work of one call of Users, because writes are blocked during the call.
const maxScannedUsers = 100_000

// A UserCursor is the position after a page of users. The zero value is the start.
type UserCursor struct {
	Created int64
	ID      string
}

// Users returns a page of up to limit matching users, newest first, starting after the given
// cursor. A user matches in either of two cases:
//
//   - Their ID, login, name or one of their addresses contains the given text, ignoring case.
//   - They have the given normalized address.
//
// The returned cursor is zero after the last page. Even a page that is not the last can have fewer
// users than the limit.
func (s *State) Users(
	after UserCursor, text string, address Identity, limit int,
) (found []User, next UserCursor) {
	end := len(s.usersByCreation)
	if after != (UserCursor{}) {
		end, _ = slices.BinarySearchFunc(s.usersByCreation, after, func(u *user, cursor UserCursor) int {
			return cmp.Or(cmp.Compare(u.Created, cursor.Created), cmp.Compare(u.ID, cursor.ID))
		})
	}
	text = strings.ToLower(text)
	hasAddress := func(m Method) bool {
		return m.Identity == address || m.IsAddress() && strings.Contains(m.Value(), text)
	}
	for i := end - 1; i >= 0; i-- {
		u := s.usersByCreation[i]
		if len(found) == limit || end-i > maxScannedUsers {
			last := s.usersByCreation[i+1]
			return found, UserCursor{last.Created, last.ID}
		}
		if u.matchesText(text) || slices.ContainsFunc(u.Methods, hasAddress) {
			found = append(found, u.User)
		}
	}
	return found, UserCursor{}
}

// matchesText reports whether the user's ID, login or name contains lowerText, which must be in
// lower case.
func (u *user) matchesText(lowerText string) bool {
	return strings.Contains(u.Login, lowerText) || strings.Contains(strings.ToLower(u.Name), lowerText) ||
		strings.Contains(strings.ToLower(u.ID), lowerText)
}

// UsersWithTOTP returns the users who have an active or a pending TOTP secret, oldest first.
func (s *State) UsersWithTOTP() (users []User) {
	for _, u := range s.usersByCreation {
		if u.TOTP.Secret != nil || u.TOTP.Pending != nil {
			users = append(users, u.User)
		}
	}
	return users
}
