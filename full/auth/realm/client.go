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
	MaxURLBytes    = 1024   // per URL
	MaxURLs        = 32     // per client, in each of Redirects and PostLogoutRedirects
	MaxConsents    = 100    // per user
	minClientBytes = 32 + 7 // the smallest snapshot row: the secret's hash and 7 one-byte fields
)

// A Client is an app whose users log in through auth (RFC 6749, section 2).
type Client struct {
	ID                  string
	Name                string   // display name
	Secret              Hash     // zero for a public client, such as a mobile app
	Redirects           []string // allowed redirect URIs
	PostLogoutRedirects []string // allowed post-logout redirect URIs
	FirstParty          bool     // if set, its tokens work for all services, and users need not consent
	Alg                 string   // signing algorithm of its ID tokens
	Created             int64    // Unix milliseconds
}

// IsApp reports whether a client opened the session with an authorization code.
func (sess *Session) IsApp() bool { return sess.Client != "" && !sess.APIKey() }

// Public reports whether the client has no secret.
func (c *Client) Public() bool { return c.Secret == Hash{} }

// PutClient adds a client. If a client with the same ID exists, PutClient replaces everything
// except its Created time. Errors: Full, Invalid.
type PutClient struct {
	Client  // Created is ignored
	By      string
	Address string
}

// RemoveClient deletes a client, but does not revoke its sessions. From storage format 2 on, auth
// writes RevokeClient instead. Errors: Unknown.
type RemoveClient struct {
	ID      string
	By      string
	Address string
}

// LeaveClient withdraws a user's consent for a client, and revokes the user's sessions with that
// client. Errors: UserUnknown, or Unknown if there is no consent and no session. Result: User,
// Ended.
type LeaveClient struct {
	User    string
	Client  string
	Address string
}

// consents maps client IDs to the space-separated scopes that a user has granted.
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
	_, hadConsent := s.consents[u.ID][req.Client]
	s.deleteConsent(u.ID, req.Client)
	result := Result{User: u.ID}
	for _, sess := range u.sessions() {
		if sess.IsApp() && sess.Client == req.Client {
			s.revokeSession(sess, endedByLogOut, u.ID, req.Address)
			result.Ended++
		}
	}
	if !hadConsent && result.Ended == 0 {
		return resultOf(Unknown)
	}
	s.addEvent(Event{Kind: EventConsentEnded, User: u.ID, Address: req.Address, Detail: req.Client})
	return result
}

func (s *State) deleteConsent(user, client string) {
	if _, known := s.consents[user][client]; !known {
		return
	}
	s.consents[user] = maps.Clone(s.consents[user]) // a Copy may share the old map
	delete(s.consents[user], client)
	if len(s.consents[user]) == 0 {
		delete(s.consents, user)
	}
}

// addConsent adds the given scopes to a user's consent for a client. If that would exceed
// MaxConsents or MaxScopeBytes, it stores nothing, so the next login asks the user for consent
// again.
func (s *State) addConsent(user, client, scope string) {
	scopes := strings.Fields(s.consents[user][client] + " " + scope)
	slices.Sort(scopes)
	merged := strings.Join(slices.Compact(scopes), " ")
	_, known := s.consents[user][client]
	tooMany := !known && len(s.consents[user]) >= MaxConsents
	if tooMany || len(merged) > MaxScopeBytes {
		return
	}
	changed := consents{} // a Copy may share the old map
	maps.Copy(changed, s.consents[user])
	changed[client] = merged
	s.consents[user] = changed
}

// Client returns a registered client, or false if the ID is unknown.
func (s *State) Client(id string) (Client, bool) {
	c, known := s.clients[id]
	return c, known
}

// Clients returns the registered clients, sorted by ID.
func (s *State) Clients() []Client {
	return sortedValues(s.clients, func(a, b Client) int { return cmp.Compare(a.ID, b.ID) })
}

// A Consent is the scope that a user has granted to a client.
type Consent struct {
	Client string
	Scope  string
}

// Consents returns a user's consents, sorted by client ID.
func (s *State) Consents(user string) []Consent {
	var all []Consent
	for _, client := range slices.Sorted(maps.Keys(s.consents[user])) {
		all = append(all, Consent{client, s.consents[user][client]})
	}
	return all
}

// HasConsent reports whether a user has granted all of the given space-separated scopes to a
// client.
func (s *State) HasConsent(user, client, scope string) bool {
	granted, known := s.consents[user][client]
	scopes := strings.Fields(granted)
	return known && !slices.ContainsFunc(strings.Fields(scope), func(name string) bool {
		return !slices.Contains(scopes, name)
	})
}

// ValidClient returns an error if id is not a valid client ID. The rules are the same as for
// [ValidUser], except that ':' is not allowed.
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
