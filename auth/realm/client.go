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
	MaxClients     = 10_000
	MaxURLBytes    = 1024 // of each address of a client
	MaxURLs        = 32   // of each kind, of a client
	MaxConsents    = 100  // of a user
	minClientBytes = 32 + 7
)

// Client is a program to which people log in with their account here (RFC 6749, section 2).
type Client struct {
	ID                  string
	Name                string   // for people
	Secret              Hash     // zero: a public one, such as an app on a telephone, which can keep none
	Redirects           []string // where codes may be sent
	PostLogoutRedirects []string // where browsers may be sent after a log-out
	FirstParty          bool     // one of ours: it may speak for its users everywhere, and nobody is asked whether it may
	Alg                 string   // of its ID tokens
	Created             int64    // Unix milliseconds
}

// IsApp says whether a session was opened by a client, with a code.
func (sess *Session) IsApp() bool { return sess.Client != "" && !sess.APIKey() }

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

func (client *Client) fields(c *coder) {
	c.text(&client.ID, "client", MaxClientBytes)
	c.text(&client.Name, "name", MaxNameBytes)
	c.fixed(client.Secret[:])
	c.urls(&client.Redirects)
	c.urls(&client.PostLogoutRedirects)
	c.flag(&client.FirstParty)
	c.text(&client.Alg, "alg", MaxAlgBytes)
}

func (c *coder) urls(p *[]string) {
	codeList(c, p, "addresses", MaxURLs, 1, func(c *coder, u *string) { c.text(u, "address", MaxURLBytes) })
}

func (req *PutClient) fields(c *coder) {
	req.Client.fields(c)
	codeNumber(c, &req.Created)
	c.byAndAddress(&req.By, &req.Address)
}

func (req *RemoveClient) fields(c *coder) {
	c.text(&req.ID, "client", MaxClientBytes)
	c.byAndAddress(&req.By, &req.Address)
}

func (req *LeaveClient) fields(c *coder) {
	c.user(&req.User)
	c.text(&req.Client, "client", MaxClientBytes)
	c.address(&req.Address)
}

func (req *PutClient) apply(s *State) Result {
	before, known := s.clients[req.ID]
	switch {
	case ValidClient(req.ID) != nil:
		return resultOf(Invalid)
	case !known && len(s.clients) >= MaxClients:
		return resultOf(Full)
	}
	client := req.Client
	client.Created = s.now
	if known {
		client.Created = before.Created
	}
	s.clients[req.ID] = client
	s.addEvent(Event{Kind: EventClient, By: req.By, Address: req.Address, Detail: req.ID})
	return Result{}
}

func (req *RemoveClient) apply(s *State) Result {
	if _, known := s.clients[req.ID]; !known {
		return resultOf(Unknown)
	}
	delete(s.clients, req.ID)
	s.addEvent(Event{Kind: EventClientRemoved, By: req.By, Address: req.Address, Detail: req.ID})
	return Result{}
}

func (req *LeaveClient) apply(s *State) Result {
	u := s.users[req.User]
	if u == nil {
		return resultOf(UserUnknown)
	}
	_, allowed := s.consents[u.ID][req.Client]
	s.deleteConsent(u.ID, req.Client)
	result := Result{User: u.ID}
	for _, sess := range u.sessions() {
		if sess.IsApp() && sess.Client == req.Client {
			s.revokeSession(sess, endedByLogOut, u.ID, req.Address)
			result.Ended++
		}
	}
	if !allowed && result.Ended == 0 {
		return resultOf(Unknown)
	}
	s.addEvent(Event{Kind: EventConsentEnded, User: u.ID, Address: req.Address, Detail: req.Client})
	return result
}

func (s *State) deleteConsent(user, client string) {
	delete(s.consents[user], client)
	if len(s.consents[user]) == 0 {
		delete(s.consents, user)
	}
}

// addConsent remembers that a user allows a client a scope, beside what he has allowed it before. Of one who has allowed very many
// clients it is not remembered, and he is asked again.
func (s *State) addConsent(user, client, scope string) {
	scopes := strings.Fields(s.consents[user][client] + " " + scope)
	slices.Sort(scopes)
	merged := strings.Join(slices.Compact(scopes), " ")
	if _, known := s.consents[user][client]; !known && len(s.consents[user]) >= MaxConsents || len(merged) > MaxScopeBytes {
		return
	}
	if s.consents[user] == nil {
		s.consents[user] = consents{}
	}
	s.consents[user][client] = merged
}

// Client returns a registered client; false: there is none of this id.
func (s *State) Client(id string) (Client, bool) {
	c, known := s.clients[id]
	return c, known
}

// Clients returns the registered clients by their ids.
func (s *State) Clients() []Client {
	return sortedValues(s.clients, func(a, b Client) int { return cmp.Compare(a.ID, b.ID) })
}

// Consent is what a user has allowed a client.
type Consent struct {
	Client string
	Scope  string
}

// ClientUsers returns the sorted IDs of the users who have a consent for a client or a session with it.
func (s *State) ClientUsers(client string) []string {
	users := map[string]bool{}
	for user, consents := range s.consents {
		if _, allowed := consents[client]; allowed {
			users[user] = true
		}
	}
	for _, sess := range s.sessions {
		if sess.Client == client && sess.Ended == 0 {
			users[sess.User] = true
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

// HasConsent says whether a user has allowed a client all of a scope.
func (s *State) HasConsent(user, client, scope string) bool {
	granted, known := s.consents[user][client]
	scopes := strings.Fields(granted)
	return known && !slices.ContainsFunc(strings.Fields(scope), func(name string) bool { return !slices.Contains(scopes, name) })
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
	codeList(c, &rows, "clients", MaxClients, minClientBytes, func(c *coder, client *Client) {
		client.fields(c)
		codeNumber(c, &client.Created)
		if c.reading {
			s.clients[client.ID] = *client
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
	codeList(c, &rows, "consents", math.MaxInt32, 3, func(c *coder, r *row) {
		c.user(&r.user)
		c.text(&r.client, "client", MaxClientBytes)
		c.text(&r.scope, "scope", MaxScopeBytes)
		if c.decoded() {
			if s.consents[r.user] == nil {
				s.consents[r.user] = consents{}
			}
			s.consents[r.user][r.client] = r.scope
		}
	})
}
