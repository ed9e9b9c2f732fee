package room

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// A request that creates a room, or changes a member, a block or a silence, identifies each user
// with a reference. A reference is either a user ID, or "@" followed by a login name. The caller
// must replace the login names with IDs before it calls State.Accept.

// CheckReference returns ErrInvalid if text is not a valid reference. The field argument is the
// name of the request field that the error message refers to.
func CheckReference(field, text string) error {
	login, isLogin := strings.CutPrefix(text, "@")
	if !isLogin {
		return CheckUser(field, text)
	}
	if login == "" || len(login) > maxUserBytes || strings.Trim(login, userAlphabet+"+") != "" {
		return invalidf("%s must be a user ID, or a login such as @sujin, not %.80q", field, text)
	}
	return nil
}

// HasReferences reports whether a request of this kind names users by reference.
func (k Kind) HasReferences() bool {
	return k == Created || k == Joined || k == Left || k == Blocked || k == Unblocked || k == Silenced
}

// References returns a copy of the event's user references. Call it only if e.Kind.HasReferences
// returns true.
func (e *Event) References() []string {
	if e.Kind == Created {
		return slices.Clone(e.Members)
	}
	return []string{e.Target}
}

// ReplaceReferences replaces the event's references with user IDs, and drops repeated members. The
// ids argument maps a reference to its ID. A reference that is not in the map stays as it is.
// ReplaceReferences returns ErrInvalid if any of the results is not a valid user ID.
func (e *Event) ReplaceReferences(ids map[string]string) error {
	if e.Kind != Created {
		e.Target = cmp.Or(ids[e.Target], e.Target)
		return CheckUser("user", e.Target)
	}
	var members []string
	added := make(map[string]bool)
	for _, reference := range e.Members {
		id := cmp.Or(ids[reference], reference)
		if err := CheckUser("a member's ID", id); err != nil {
			return err
		}
		if !added[id] {
			added[id] = true
			members = append(members, id)
		}
	}
	e.Members = members
	return nil
}

// checkNotGone returns ErrUserGone if a user whom the event adds to a room is in e.Gone.
func (e *Event) checkNotGone(name string) error {
	if slices.Contains(e.Gone, name) {
		return fmt.Errorf("%w: %q", ErrUserGone, name)
	}
	return nil
}

// HasActed reports whether a user has ever posted or blocked someone, or has created or read one of
// their rooms. It is false for a name that only other users' events mention.
func (s *State) HasActed(name string) bool {
	u := s.users[name]
	if u == nil {
		return false
	}
	return u.hasPosted || len(u.blocks) > 0 || slices.ContainsFunc(u.rooms, func(r *room) bool {
		return r.creator == name || r.reads.has(u.number)
	})
}

// SharesRoom reports whether two users are members of the same room.
func (s *State) SharesRoom(name, other string) bool {
	u := s.users[name]
	return u != nil && slices.ContainsFunc(u.rooms, func(r *room) bool { return s.isMember(r, other) })
}
