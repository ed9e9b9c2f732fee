package node

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"dongne/full/auth/realm"
	"dongne/full/internal/limit"
	"dongne/full/internal/people"
)

// Each user has a budget for looking up profiles, which refills by 1 every lookupInterval. A
// request costs 1, plus 1 for each user that it finds. An unknown ID or login costs much more, to
// slow down anyone who tries to enumerate users by guessing. The budget allows 600 wrong guesses in
// a burst, and then one per second.
const (
	lookupInterval    = 10 * time.Millisecond
	unknownLookupCost = 100
	lookupBurst       = 600 * unknownLookupCost
	maxPaidNames      = 20_000 // of all callers together
)

type lookupLimit struct {
	mu    sync.Mutex // guards the other fields
	users limit.Keyed
	paid  map[string]bool // by caller and name
}

// charge counts a lookup against its caller's budget. Services try an unknown ID as a login next, so
// the charge for the ID also pays for one such lookup.
func (l *lookupLimit) charge(req Lookup, found []people.Person) {
	if l.paid == nil || len(l.paid) >= maxPaidNames {
		l.paid = make(map[string]bool)
	}
	for _, id := range req.IDs {
		isKnown := slices.ContainsFunc(found, func(p people.Person) bool { return p.ID == id })
		if !isKnown && len(id) <= realm.MaxLoginBytes {
			l.paid[req.Caller+" "+id] = true
		}
	}
	unknown := max(len(req.IDs), 1) - len(found) // a lookup by login asks for one user
	if key := req.Caller + " " + req.Login; l.paid[key] {
		delete(l.paid, key)
		unknown = 0
	}
	l.users.Charge(req.Caller, len(found)+unknown*unknownLookupCost)
}

// A Lookup is a query for public profiles. It has either IDs or a login.
type Lookup struct {
	IDs   []string
	Login string

	Caller     string
	Unlimited  bool // the caller has no rate limit
	WithStatus bool // the caller is allowed to see the status of every account
}

// People returns the public profiles that a lookup finds. It fails with *ThrottledError if the caller has
// exceeded the rate limit.
func (n *Node) People(ctx context.Context, req Lookup) ([]people.Person, error) {
	if err := n.CatchUp(ctx); err != nil {
		return nil, err
	}
	if req.Unlimited {
		return n.findPeople(req), nil
	}
	// The lock is held until the cost is known, so that concurrent requests cannot exceed the limit.
	n.lookups.mu.Lock()
	defer n.lookups.mu.Unlock()
	now := n.config.Now()
	if !n.lookups.users.Take(req.Caller, now) {
		return nil, &ThrottledError{Wait: n.lookups.users.Wait(req.Caller, now)}
	}
	found := n.findPeople(req)
	n.lookups.charge(req, found)
	return found, nil
}

func (n *Node) findPeople(req Lookup) []people.Person {
	ids := req.IDs
	if login, err := normalizeLogin(req.Login); err == nil && realm.IsPublicLogin(login) {
		n.Read(func(s *realm.State) {
			if user, exists := s.UserByLogin(login); exists {
				ids = []string{user.ID}
			}
		})
	}
	var found []people.Person
	for _, id := range ids {
		if !req.WithStatus && id != req.Caller && isPrivateID(id) {
			continue
		}
		person, known := n.publicProfile(id)
		if !req.WithStatus {
			person.Status = ""
		}
		if known {
			found = append(found, person)
		}
	}
	return found
}

// isPrivateID reports whether an ID contains a phone number. Earlier releases used a login such as
// 01012345678 as the ID. A lookup by such an ID would reveal who has that number, and a lookup by
// the user's login would return the ID and so reveal the number. A generated ID is never private,
// even if its digits look like a phone number.
func isPrivateID(id string) bool {
	return !strings.HasPrefix(id, realm.GeneratedIDPrefix) && realm.HasPhoneNumber(id)
}

// publicProfile returns the profile of a user, or false if no user has ever had the ID.
//
// A service gets an empty profile once a user has its ID as their login. Otherwise other services
// would take that ID for the login.
func (n *Node) publicProfile(id string) (people.Person, bool) {
	var user realm.User
	var exists, deleted, isLogin bool
	n.Read(func(s *realm.State) {
		user, exists = s.User(id)
		deleted = !exists && s.Retired(id)
		_, isLogin = s.UserByLogin(strings.ToLower(id))
	})
	_, isClient := n.clients[id]
	switch {
	case !exists && !deleted && isClient:
		return people.Person{ID: id, Status: people.Active}, isLogin
	case !exists:
		return people.Person{ID: id, Gone: true, Status: people.Deleted}, deleted
	case user.Disabled:
		return people.Person{ID: id, Gone: true, Status: people.Disabled}, true
	}
	return people.Person{
		ID:     id,
		Name:   user.PublicName(),
		Login:  user.PublicLogin(),
		Status: people.Active,
	}, true
}
