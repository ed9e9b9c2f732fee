// Package naming decides which user a request means. A name in a path, a query or a body has the
// first of these meanings that applies:
//
//  1. "@sujin" is a login. If the lookup fails, so does the request.
//  2. "sujin" is an ID if auth has or had that ID, or if someone has acted under it in this service,
//     such as a user whom auth has lost. It is also an ID while auth is down.
//  3. It is a login if a user has that login.
//  4. Otherwise it is an ID that auth does not know.
//
// A new user's login therefore never changes the meaning of an ID. Most routes call [Resolver.ID].
// A route that must not guess calls [Resolver.StrictID], which rejects the third case.
package naming

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"dongne/full/internal/people"
	"dongne/full/internal/serve"
)

const (
	idLookupTimeout    = 2 * time.Second // after that, auth counts as down
	maxParallelLookups = 16
)

// A Resolver looks up names with the token of a request. Its errors are error responses.
type Resolver struct {
	// People is nil if there are no logins, as in open mode. "@sujin" is then the ID "sujin".
	People *people.Client
	// HasActed reports whether the service has seen someone act under an ID. It must be false for a
	// name that others have only mentioned. It may be nil.
	HasActed func(id string) bool
	// WaitForAuth keeps a slow auth from counting as down. A lookup then gets the client's entire
	// timeout, and fails after it.
	WaitForAuth bool
}

// IsLogin reports whether a name is marked as a login.
func IsLogin(name string) bool { return strings.HasPrefix(name, "@") }

// IsID reports whether a name is an ID whatever auth would respond, so that it needs no lookup.
func (n Resolver) IsID(name string) bool {
	if IsLogin(name) {
		return false
	}
	if n.People == nil || name == "" || strings.HasPrefix(name, people.GeneratedIDPrefix) {
		return true
	}
	return n.HasActed != nil && n.HasActed(name)
}

// ID returns the ID of the user that a name means.
func (n Resolver) ID(r *http.Request, name string) (string, error) {
	if n.IsID(name) {
		return name, nil
	}
	found, err := n.Find(r, name)
	return cmp.Or(found[name].ID, name), err
}

// StrictID is like ID, but rejects a login without "@".
func (n Resolver) StrictID(r *http.Request, name string) (string, error) {
	id, err := n.ID(r, name)
	if err == nil && id != name && !IsLogin(name) {
		return "", NotAnID(name, id)
	}
	return id, err
}

// NotAnID returns the error for a login in place of an ID. The user with that login has the given ID.
func NotAnID(login, id string) *serve.Error {
	return serve.Problem(http.StatusBadRequest, "request-invalid",
		"%q is a login and not a user ID; if you mean the user with that login, send their ID %q",
		login, id)
}

// Find returns the users that the names mean, by name, even if they are disabled or deleted. A name
// that is missing from the result is an ID for which auth has no profile.
func (n Resolver) Find(r *http.Request, names ...string) (map[string]people.Person, error) {
	found := make(map[string]people.Person)
	if n.People == nil {
		for _, name := range names {
			found[name] = people.Person{ID: cmp.Or(strings.TrimPrefix(name, "@"), name)}
		}
		return found, nil
	}
	ctx, cancel := context.WithTimeout(r.Context(), idLookupTimeout)
	defer cancel()
	if n.WaitForAuth {
		ctx = r.Context()
	}
	bare := slices.DeleteFunc(slices.Clone(names), IsLogin)
	users, err := n.People.ByIDs(ctx, r.Header.Get("Authorization"), bare)
	for _, person := range users {
		found[person.ID] = person
	}
	timedOut := n.WaitForAuth && errors.Is(err, context.DeadlineExceeded)
	var logins []string
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		switch {
		case found[name].ID != "" || n.IsID(name):
		case IsLogin(name) || err == nil:
			logins = append(logins, name)
		case timedOut || errors.Is(err, people.ErrThrottled): // auth is not down, so do not guess
			return nil, lookupProblem(name, err)
		}
	}
	for chunk := range slices.Chunk(logins, maxParallelLookups) {
		if err := n.findLogins(r, chunk, found); err != nil {
			return nil, err
		}
	}
	return found, nil
}

// findLogins looks up names as logins, concurrently, and adds their users to found.
func (n Resolver) findLogins(r *http.Request, names []string, found map[string]people.Person) error {
	users := make([]people.Person, len(names))
	errs := make([]error, len(names))
	var lookups sync.WaitGroup
	for i, name := range names {
		login := "@" + strings.TrimPrefix(name, "@")
		lookups.Go(func() {
			users[i], errs[i] = n.People.Resolve(r.Context(), r.Header.Get("Authorization"), login)
		})
	}
	lookups.Wait()
	for i, name := range names {
		if errs[i] == nil {
			found[name] = users[i]
		} else if IsLogin(name) || !errors.Is(errs[i], people.ErrUnknown) {
			return lookupProblem(name, errs[i])
		}
	}
	return nil
}

// lookupProblem returns the error response for a name that could not be looked up.
func lookupProblem(name string, err error) error {
	switch {
	case errors.Is(err, people.ErrUnknown):
		return serve.Problem(http.StatusNotFound, "user-unknown",
			"no user has the public login %.80q; check it, or use the user's ID", name)
	case errors.Is(err, people.ErrUnsupported):
		return serve.Problem(http.StatusBadRequest, "request-invalid",
			"cannot resolve %.80q: %v; use the user's ID", name, err)
	case errors.Is(err, people.ErrThrottled):
		problem := serve.Problem(http.StatusTooManyRequests, "too-many-lookups", "%v", err)
		return problem.RetryAfter(10 * time.Second).Because(err)
	}
	problem := serve.Problem(http.StatusServiceUnavailable, "auth-away",
		"auth could not look up %.80q; try again, or use the user's ID", name)
	return problem.RetryAfter(time.Second).Because(err)
}
