package api

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"dongne/full/chat/room"
	"dongne/full/internal/people"
	"dongne/full/internal/people/naming"
	"dongne/full/internal/serve"
)

const (
	maxLoginsPerRequest = 20  // each login costs a request to auth
	maxRetryableNames   = 500 // more names can exceed a user's entire budget for lookups in auth
)

// resolver returns the resolver for the names in a request. With ?exact=true, it treats every name
// without "@" as an ID.
func (h handlers) resolver(r *http.Request) (naming.Resolver, error) {
	exact, err := parseOptionalBool(r.URL.Query(), "exact")
	hasActed := func(id string) bool { return exact != nil && *exact || h.node.HasActed(id) }
	return naming.Resolver{People: h.people, HasActed: hasActed}, err
}

// userInPath returns the ID of the user that a path parameter names.
func (h handlers) userInPath(r *http.Request, parameter string) (string, error) {
	name := r.PathValue(parameter)
	if err := room.CheckReference(parameter, name); err != nil {
		return "", err
	}
	resolver, err := h.resolver(r)
	if err != nil {
		return "", err
	}
	return resolver.ID(r, name)
}

// targetUser returns the user whose data a request exports or deletes, which is the caller if name is
// empty. Any other user requires the admin scope. Neither request can be undone, and the name might
// be the ID of a user whom auth has lost, so a login needs its "@".
func (h handlers) targetUser(r *http.Request, name string) (string, error) {
	serve.AllowScopes(r, serve.AdminScope)
	caller, err := serve.User(r)
	if err != nil || name == "" || name == caller {
		return caller, err
	}
	resolver, err := h.resolver(r)
	if err != nil {
		return "", err
	}
	id, err := resolver.StrictID(r, name)
	if err != nil || id == caller {
		return id, err
	}
	if _, err := serve.Scope(r, serve.AdminScope); err != nil {
		return "", err
	}
	return id, room.CheckUser("user", id)
}

// writeResolved replaces the logins in an event with user IDs, and writes the event.
//
// It first checks whether the request is a retry. That check uses the hash of the request with its
// original logins, so it needs no lookup. A retry therefore gets the first attempt's result even if
// a login has changed, a user is gone or the auth service is down.
func (h handlers) writeResolved(r *http.Request, e room.Event, key string) (room.Result, error) {
	e.SetKey(key)
	result, replayed, err := h.node.EarlierResult(&e)
	if replayed || err != nil {
		return result, err
	}
	resolver, err := h.resolver(r)
	if err != nil {
		return room.Result{}, err
	}
	addsMembers := e.Kind == room.Created || e.Kind == room.Joined
	names := slices.DeleteFunc(e.References(), func(name string) bool {
		// A new member needs a lookup even by ID, because their account might be gone.
		return name == e.By || !addsMembers && resolver.IsID(name)
	})
	if err := checkLoginCount(names); err != nil {
		return room.Result{}, err
	}
	users, err := resolver.Find(r, names...)
	if errors.Is(err, people.ErrThrottled) && len(names) > maxRetryableNames {
		err = serve.Problem(http.StatusBadRequest, "request-invalid",
			"%d members are too many to look up; send only IDs, with ?exact=true", len(names))
	}
	if err != nil {
		return room.Result{}, err
	}
	ids := make(map[string]string)
	for _, name := range names {
		person, found := users[name]
		if found && name != person.ID {
			if h.isAmbiguous(r.Context(), &e, name, person.ID) {
				return room.Result{}, serve.Problem(http.StatusBadRequest, "request-invalid",
					"%q is both a stored ID and the login of the user %q; "+
						"add ?exact=true for the stored ID, or send %q for the user", name, person.ID, "@"+name)
			}
			if h.removes(r.Context(), &e, name) {
				continue // the name was stored before anyone had that login, and must stay removable
			}
		}
		ids[name] = person.ID
		if person.Gone {
			e.Gone = append(e.Gone, person.ID)
		}
	}
	if err := e.ReplaceReferences(ids); err != nil {
		return room.Result{}, err
	}
	return h.node.Write(r.Context(), e, key)
}

func checkLoginCount(names []string) error {
	count := 0
	for _, name := range names {
		if naming.IsLogin(name) {
			count++
		}
	}
	if count > maxLoginsPerRequest {
		return serve.Invalid("members", "has %d logins, but the limit is %d; use user IDs",
			count, maxLoginsPerRequest)
	}
	return nil
}

// isAmbiguous reports whether the caller could mean a stored ID by a name that is also the login of
// the user with the given ID. Anyone can add the caller and such an ID to a room, and so make the
// name fail. That is better than a private message to the wrong user, but it must not stop a block.
func (h handlers) isAmbiguous(ctx context.Context, e *room.Event, name, id string) bool {
	if e.Kind == room.Left || e.Kind == room.Unblocked {
		return h.removes(ctx, e, name) && h.removes(ctx, e, id)
	}
	return e.Kind != room.Blocked && h.node.SharesRoom(name, e.By)
}

// removes reports whether an event would expel a member or remove a block if its target were
// the given ID.
func (h handlers) removes(ctx context.Context, e *room.Event, id string) bool {
	switch e.Kind {
	case room.Left:
		_ = h.node.Refresh(ctx, e.Room) // the write reports an unreachable store
		view, err := h.node.Room(e.Room, id)
		return err == nil && view.Kind != room.Direct && (e.Admin || view.Owner == e.By)
	case room.Unblocked:
		blocked, _ := h.node.IsBlocking(ctx, e.By, id)
		return blocked
	}
	return false
}
