package node

// A token, an invitation or a reset code can still exist after its creator has lost the right to
// create it. The functions in this file check that right against the current state.

import (
	"context"
	"errors"
	"slices"

	"dongne/full/auth/realm"
)

const (
	// AdminScope is the scope and the group of administrators.
	AdminScope = "admin"
	// ResetScope lets a service create reset codes, so that it can send them to users.
	ResetScope = "auth:reset"
)

// ErrRightsLost is the error for a write whose sender lost their session or scope after the request
// arrived.
var ErrRightsLost = errors.New("your session or permission was revoked during this request")

// rights returns the current groups of the user with the given ID, or nil if that user is disabled.
// If the ID belongs to a service, it returns the service's scope.
func (n *Node) rights(s *realm.State, id string) []string {
	user, isUser := s.User(id)
	switch {
	case !isUser:
		return n.clients[id].Scope
	case user.Disabled:
		return nil
	}
	return user.Groups
}

// CurrentScope returns the entries of a token's scope that its user or service still has.
func (n *Node) CurrentScope(id string, scope []string) (current []string) {
	n.Read(func(s *realm.State) { current = intersect(scope, n.rights(s, id)) })
	return current
}

type guardKey struct{}

// Guard returns a context that makes writes conditional. A write with that context fails with
// ErrRightsLost if the given session has been revoked, or if the user or service with the given ID
// no longer has any of the given scopes. A zero session skips the first check, and an empty list of
// scopes skips the second.
func (n *Node) Guard(
	ctx context.Context, id string, session realm.SessionID, scopes []string,
) context.Context {
	allows := func(s *realm.State) bool {
		sess, known := s.Session(session)
		sessionOK := session == (realm.SessionID{}) || (known && sess.Ended == 0)
		scopeOK := len(scopes) == 0 || len(intersect(scopes, n.rights(s, id))) > 0
		return sessionOK && scopeOK
	}
	return context.WithValue(ctx, guardKey{}, &realm.Guard{User: id, Allows: allows})
}

// MayReset reports whether a caller with the given scope is allowed to create a reset code for a
// user. An administrator always is. A caller with ResetScope is allowed only if its scope includes
// all of the user's groups, the user is not disabled, and the reset keeps the second factor.
func MayReset(scope []string, user realm.User, removeFactor bool) bool {
	hasAllGroups := len(intersect(user.Groups, scope)) == len(user.Groups)
	isOrdinary := hasAllGroups && !user.Disabled && !removeFactor
	return slices.Contains(scope, AdminScope) || slices.Contains(scope, ResetScope) && isOrdinary
}

// isValidReset reports whether a code is the user's current reset code. If an administrator or a
// service created the code, that creator must still have the right to create it, and must not have
// changed their password or second factor since.
func (n *Node) isValidReset(s *realm.State, user realm.User, code realm.Hash) bool {
	recovery, removesFactor := s.Recovery(user.ID)
	creator, _ := s.User(recovery.By)
	creatorStillAllowed := creator.Version == recovery.Checked &&
		MayReset(n.rights(s, recovery.By), user, removesFactor)
	return s.IsValidReset(user.ID, code) && (recovery.By == "" || creatorStillAllowed)
}

// isValidInvitation reports whether an invitation can still be used, and its creator is still an
// administrator.
func (n *Node) isValidInvitation(s *realm.State, code realm.Hash) bool {
	return slices.Contains(n.rights(s, s.Inviter(code)), AdminScope)
}

// Invitations returns the valid invitations, ordered by expiry.
func (n *Node) Invitations() (valid []realm.Invitation) {
	n.Read(func(s *realm.State) {
		valid = slices.DeleteFunc(s.Invitations(), func(i realm.Invitation) bool {
			return !n.isValidInvitation(s, i.Code)
		})
	})
	return valid
}

// ChangeRights applies a request that sets a user's groups, or disables or enables the user. It
// first deletes the user's invitations that are invalid because the user is currently not an
// administrator. Otherwise, restoring the user's rights would make those invitations valid again.
func (n *Node) ChangeRights(ctx context.Context, user string, req realm.Request) error {
	var invalid []realm.Invitation
	n.Read(func(s *realm.State) {
		invalid = slices.DeleteFunc(s.Invitations(), func(i realm.Invitation) bool {
			return i.By != user || n.isValidInvitation(s, i.Code)
		})
	})
	for _, i := range invalid {
		_, err := n.Do(ctx, &realm.Uninvite{Code: i.Code})
		if err := IgnoreRejection(err, realm.InviteUnknown); err != nil {
			return err
		}
	}
	_, err := n.Do(ctx, req)
	return err
}
