package realm

import (
	"cmp"
	"errors"
	"maps"
	"math"
	"slices"
	"strings"
)

// Limits of clients.
const (
	ClientsMax     = 10_000
	URLBytesMax    = 1024 // of each address of a client
	URLsMax        = 32   // of each kind, of a client
	ConsentsMax    = 100  // of a user
	clientBytesMin = 32 + 7
)

// Client is a program to which people log in with their account here (RFC 6749, section 2).
type Client struct {
	ID        string
	Name      string   // for people
	Secret    Hash     // zero: a public one, such as an app on a telephone, which can keep none
	Redirects []string // where codes may be sent
	Leaves    []string // where browsers may be sent after a log-out
	Own       bool     // one of ours: it may speak for its users everywhere, and nobody is asked whether it may
	Alg       string   // of its ID tokens
	Created   int64    // Unix milliseconds
}

// App says whether a session was opened by a client, with a code.
func (x *Session) App() bool { return x.Client != "" && !x.APIKey() }

// Public says whether the client has no secret.
func (c *Client) Public() bool { return c.Secret == Hash{} }

// PutClient adds a client, or changes the one of its id, whose Created stays. Refused: Full, Invalid.
type PutClient struct {
	Client  // but for Created
	By      string
	Address string
}

// RemoveClient forgets a client, but leaves its sessions. Format 2 has RevokeClient instead. Refused: Unknown.
type RemoveClient struct {
	ID      string
	By      string
	Address string
}

// LeaveClient takes back what a user has allowed a client, and ends his sessions with it. Refused: UserUnknown, Unknown if there is
// neither. Result: User, Ended.
type LeaveClient struct {
	User    string
	Client  string
	Address string
}

// consents are the scopes, separated by spaces, that a user has allowed clients.
type consents map[string]string

func (x *Client) fields(c *coder) {
	c.text(&x.ID, "client", ClientBytesMax)
	c.text(&x.Name, "name", NameBytesMax)
	c.fixed(x.Secret[:])
	c.urls(&x.Redirects)
	c.urls(&x.Leaves)
	c.flag(&x.Own)
	c.text(&x.Alg, "alg", AlgBytesMax)
}

func (c *coder) urls(p *[]string) {
	list(c, p, "addresses", URLsMax, 1, func(c *coder, u *string) { c.text(u, "address", URLBytesMax) })
}

func (q *PutClient) fields(c *coder) {
	q.Client.fields(c)
	number(c, &q.Created)
	c.origin(&q.By, &q.Address)
}

func (q *RemoveClient) fields(c *coder) {
	c.text(&q.ID, "client", ClientBytesMax)
	c.origin(&q.By, &q.Address)
}

func (q *LeaveClient) fields(c *coder) {
	c.user(&q.User)
	c.text(&q.Client, "client", ClientBytesMax)
	c.address(&q.Address)
}

func (q *PutClient) apply(s *State) Result {
	before, known := s.clients[q.ID]
	switch {
	case ValidClient(q.ID) != nil:
		return refuse(Invalid)
	case !known && len(s.clients) >= ClientsMax:
		return refuse(Full)
	}
	x := q.Client
	x.Created = s.now
	if known {
		x.Created = before.Created
	}
	s.clients[q.ID] = x
	s.event(Event{Kind: EventClient, By: q.By, Address: q.Address, Detail: q.ID})
	return Result{}
}

func (q *RemoveClient) apply(s *State) Result {
	if _, known := s.clients[q.ID]; !known {
		return refuse(Unknown)
	}
	delete(s.clients, q.ID)
	s.event(Event{Kind: EventClientRemoved, By: q.By, Address: q.Address, Detail: q.ID})
	return Result{}
}

func (q *LeaveClient) apply(s *State) Result {
	u := s.users[q.User]
	if u == nil {
		return refuse(UserUnknown)
	}
	_, allowed := s.consents[u.ID][q.Client]
	s.forgetConsent(u.ID, q.Client)
	result := Result{User: u.ID}
	for _, x := range u.sessions() {
		if x.App() && x.Client == q.Client {
			s.end(x, endedByLogOut, u.ID, q.Address)
			result.Ended++
		}
	}
	if !allowed && result.Ended == 0 {
		return refuse(Unknown)
	}
	s.event(Event{Kind: EventConsentEnded, User: u.ID, Address: q.Address, Detail: q.Client})
	return result
}

func (s *State) forgetConsent(user, client string) {
	delete(s.consents[user], client)
	if len(s.consents[user]) == 0 {
		delete(s.consents, user)
	}
}

// consent remembers that a user allows a client a scope, beside what he has allowed it before. Of one who has allowed very many
// clients it is not remembered, and he is asked again.
func (s *State) consent(user, client, scope string) {
	scopes := strings.Fields(s.consents[user][client] + " " + scope)
	slices.Sort(scopes)
	all := strings.Join(slices.Compact(scopes), " ")
	if _, known := s.consents[user][client]; !known && len(s.consents[user]) >= ConsentsMax || len(all) > ScopeBytesMax {
		return
	}
	if s.consents[user] == nil {
		s.consents[user] = consents{}
	}
	s.consents[user][client] = all
}

// Client returns a registered client; false: there is none of this id.
func (s *State) Client(id string) (Client, bool) {
	c, known := s.clients[id]
	return c, known
}

// Clients returns the registered clients by their ids.
func (s *State) Clients() []Client {
	return sorted(s.clients, func(a, b Client) int { return cmp.Compare(a.ID, b.ID) })
}

// Consent is what a user has allowed a client.
type Consent struct {
	Client string
	Scope  string
}

// ClientUsers returns the sorted IDs of the users who have a consent for a client or a session with it.
func (s *State) ClientUsers(client string) []string {
	users := map[string]bool{}
	for user, all := range s.consents {
		if _, allowed := all[client]; allowed {
			users[user] = true
		}
	}
	for _, x := range s.sessions {
		if x.Client == client && x.Ended == 0 {
			users[x.User] = true
		}
	}
	return slices.Sorted(maps.Keys(users))
}

// Consents returns what a user has allowed clients, by their ids.
func (s *State) Consents(user string) []Consent {
	var all []Consent
	for _, client := range slices.Sorted(maps.Keys(s.consents[user])) {
		all = append(all, Consent{client, s.consents[user][client]})
	}
	return all
}

// Allowed says whether a user has allowed a client all of a scope.
func (s *State) Allowed(user, client, scope string) bool {
	had, known := s.consents[user][client]
	scopes := strings.Fields(had)
	return known && !slices.ContainsFunc(strings.Fields(scope), func(one string) bool { return !slices.Contains(scopes, one) })
}

// ValidClient says what is wrong with a client's id: it is as a user's, without ':'.
func ValidClient(id string) error {
	if strings.Contains(id, ":") {
		return errors.New("must not contain ':'")
	}
	return ValidUser(id)
}

func (s *State) clientRows(c *coder) {
	rows := s.Clients()
	list(c, &rows, "clients", ClientsMax, clientBytesMin, func(c *coder, x *Client) {
		x.fields(c)
		number(c, &x.Created)
		if c.reading {
			s.clients[x.ID] = *x
		}
	})
	if len(s.clients) != len(rows) {
		c.Failf("duplicate client")
	}
}

func (s *State) consentRows(c *coder) {
	type row struct{ user, client, scope string }
	var rows []row
	for _, user := range slices.Sorted(maps.Keys(s.consents)) {
		for _, consent := range s.Consents(user) {
			rows = append(rows, row{user, consent.Client, consent.Scope})
		}
	}
	list(c, &rows, "consents", math.MaxInt32, 3, func(c *coder, r *row) {
		c.user(&r.user)
		c.text(&r.client, "client", ClientBytesMax)
		c.text(&r.scope, "scope", ScopeBytesMax)
		if c.decoded() {
			if s.consents[r.user] == nil {
				s.consents[r.user] = consents{}
			}
			s.consents[r.user][r.client] = r.scope
		}
	})
}
