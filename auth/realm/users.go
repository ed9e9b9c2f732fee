package realm

import (
	"cmp"
	"slices"
	"strings"
)

// maxScannedUsers limits the work of one call of Users, which blocks writes.
const maxScannedUsers = 100_000

// A UserCursor is the position after a page of users. The zero value is the start.
type UserCursor struct {
	Created int64
	ID      string
}

// Users returns up to limit users after a cursor, newest first. A user matches if their ID, login,
// name or one of their addresses contains text in any case, or if they have the normalized address.
// The result next is zero after the last page. An earlier page may have fewer users than limit.
func (s *State) Users(
	after UserCursor, text string, address Identity, limit int,
) (found []User, next UserCursor) {
	end := len(s.order)
	if after != (UserCursor{}) {
		end, _ = slices.BinarySearchFunc(s.order, after, func(u *user, cursor UserCursor) int {
			return cmp.Or(cmp.Compare(u.Created, cursor.Created), cmp.Compare(u.ID, cursor.ID))
		})
	}
	text = strings.ToLower(text)
	hasAddress := func(m Method) bool {
		return m.Identity == address || m.Address() && strings.Contains(m.Value(), text)
	}
	for i := end - 1; i >= 0; i-- {
		u := s.order[i]
		if len(found) == limit || end-i > maxScannedUsers {
			last := s.order[i+1]
			return found, UserCursor{last.Created, last.ID}
		}
		if u.isNamed(text) || slices.ContainsFunc(u.Methods, hasAddress) {
			found = append(found, u.User)
		}
	}
	return found, UserCursor{}
}

// isNamed reports whether the user's ID, login or name contains a text in lower case.
func (u *user) isNamed(text string) bool {
	return strings.Contains(u.Login, text) || strings.Contains(strings.ToLower(u.Name), text) ||
		strings.Contains(strings.ToLower(u.ID), text)
}
