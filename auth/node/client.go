package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"dongne/auth/realm"
	"dongne/internal/serve"
)

// A Client is a program that auth knows: a service with tokens of its own, an app that people log in to, or both.
type Client struct {
	ID     string
	Secret string
	Scope  []string     // of a service's own tokens
	App    realm.Client // without Redirects nobody logs in to it

	Logout realm.LogoutEndpoint // only for a client in CLIENTS
}

// secretBytesMin is the least that a client's secret has: nobody is slowed who guesses.
const secretBytesMin = 32

// A Registration is an app as administrators and CLIENTS describe it, by the names of RFC 7591, section 2, and OpenID Connect Dynamic Client
// Registration, section 2.
type Registration struct {
	ID        string   `json:"client_id"`
	Name      string   `json:"client_name"`
	Secret    string   `json:"client_secret,omitempty"`
	Public    string   `json:"token_endpoint_auth_method,omitempty"` // "none" of a public one
	Redirects []string `json:"redirect_uris"`
	Leaves    []string `json:"post_logout_redirect_uris,omitempty"`
	Alg       string   `json:"id_token_signed_response_alg,omitempty"`
	Scope     string   `json:"scope,omitempty"` // of tokens of its own; in CLIENTS alone
	Own       bool     `json:"first_party"`

	LogoutURI      string `json:"backchannel_logout_uri,omitempty"`
	LogoutNeedsSID bool   `json:"backchannel_logout_session_required,omitempty"`
}

// ReadClients reads CLIENTS: id:secret:scope scope,… of services, or a JSON array of registrations. The errors do not repeat secrets.
func ReadClients(text string) (all []Client, err error) {
	if text == "" {
		return nil, nil
	}
	if strings.HasPrefix(strings.TrimSpace(text), "[") {
		all, err = readRegistrations(text)
	} else {
		all, err = readServices(text)
	}
	if err != nil {
		return nil, err
	}
	for i, c := range all {
		if slices.ContainsFunc(all[:i], func(other Client) bool { return other.ID == c.ID }) {
			return nil, fmt.Errorf("item %d has a duplicate client ID", i+1)
		}
		if err := CheckGroups(c.Scope); err != nil {
			return nil, fmt.Errorf("item %d: %w", i+1, err)
		}
	}
	return all, nil
}

func readServices(text string) (all []Client, err error) {
	for i, item := range strings.Split(text, ",") {
		parts := strings.SplitN(item, ":", 3)
		if len(parts) != 3 || realm.ValidUser(parts[0]) != nil || len(parts[1]) < secretBytesMin {
			return nil, fmt.Errorf(
				"item %d must have the form id:secret:scopes, with a secret of at least %d bytes",
				i+1, secretBytesMin)
		}
		all = append(all, Client{ID: parts[0], Secret: parts[1], Scope: strings.Fields(parts[2])})
	}
	return all, nil
}

func readRegistrations(text string) (all []Client, err error) {
	var rows []Registration
	if err := serve.Unmarshal([]byte(text), &rows); err != nil {
		return nil, errors.New(serve.Detail(err))
	}
	for i, row := range rows {
		c := Client{ID: row.ID, Secret: row.Secret, Scope: strings.Fields(row.Scope)}
		service := len(row.Redirects) == 0 && row.Public != publicMethod
		if service {
			err = realm.ValidClient(row.ID)
		} else {
			c.App, err = row.app()
		}
		if err == nil {
			c.Logout, err = row.logoutEndpoint()
		}
		if err == nil && row.Public != publicMethod && len(row.Secret) < secretBytesMin {
			err = fmt.Errorf("client_secret: must have at least %d bytes", secretBytesMin)
		}
		if err != nil {
			return nil, fmt.Errorf("item %d, %q: %w", i+1, row.ID, err)
		}
		all = append(all, c)
	}
	return all, nil
}

const publicMethod = "none"

// app checks what a registration says, and returns the client without its secret.
func (r *Registration) app() (realm.Client, error) {
	c := realm.Client{ID: r.ID, Name: r.Name, Redirects: r.Redirects, Leaves: r.Leaves, Own: r.Own, Alg: r.Alg}
	public := r.Public == publicMethod
	switch {
	case realm.ValidClient(r.ID) != nil || r.ID == serve.Audience:
		return c, errors.New(
			"client_id: must have 1 to 64 characters from A-Z, a-z, 0-9, '.', '_' and '-', " +
				"and must not be " + serve.Audience)
	case checkName(r.Name) != nil:
		return c, checkName(r.Name)
	case !slices.Contains([]string{"", publicMethod, "client_secret_basic", "client_secret_post"}, r.Public):
		return c, errors.New(
			"token_endpoint_auth_method: must be client_secret_basic, client_secret_post or none")
	case public && r.Secret != "":
		return c, errors.New("client_secret: a public client cannot have a secret")
	case len(r.Redirects) == 0:
		return c, errors.New("redirect_uris: at least one URI is required")
	case len(r.Redirects) > realm.URLsMax || len(r.Leaves) > realm.URLsMax:
		return c, fmt.Errorf("redirect_uris and post_logout_redirect_uris can each have at most %d URIs",
			realm.URLsMax)
	}
	for _, to := range slices.Concat(r.Redirects, r.Leaves) {
		if err := checkRedirect(to, public); err != nil {
			return c, fmt.Errorf("%q: %w", to, err)
		}
	}
	return c, nil
}

// checkRedirect says whether browsers may be sent to an address. One of http is for this machine, or for a client whose secret makes
// a code useless to who reads it on the way; one of an app's own scheme has a domain's name for it (RFC 8252, section 7.1).
func checkRedirect(to string, public bool) error {
	u, err := url.Parse(to)
	switch {
	case err != nil || len(to) > realm.URLBytesMax:
		return errors.New("the URI is malformed or too long")
	case strings.Contains(to, "#"):
		return errors.New("the URI must not have a fragment")
	case u.Scheme == "https" && u.Host != "", u.Scheme == "http" && (isLoopback(u) || !public && u.Host != ""), strings.Contains(u.Scheme, "."):
		return nil
	}
	return errors.New(
		"the URI must use https, http on a loopback address, or a private-use scheme " +
			"such as com.example.app:/callback")
}

func isLoopback(u *url.URL) bool {
	address, err := netip.ParseAddr(u.Hostname())
	return u.Hostname() == "localhost" || err == nil && address.IsLoopback()
}

// Redirects says whether a client registered an address to which a code is to go: this very text, or of a public client, which is an
// app on somebody's machine, the same with any port there (RFC 8252, section 7.3).
func Redirects(c *realm.Client, to string) bool {
	return slices.ContainsFunc(c.Redirects, func(registered string) bool {
		return registered == to || c.Public() && withoutPort(registered) != "" && withoutPort(registered) == withoutPort(to)
	})
}

// withoutPort returns an address of http on this machine without its port; "" of any other.
func withoutPort(text string) string {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" || u.User != nil || !isLoopback(u) {
		return ""
	}
	_, rest, _ := strings.Cut(text, u.Host)
	return u.Hostname() + " " + rest
}

// client returns a client from CLIENTS, or one that an administrator has registered. An unknown
// one has nothing but its id.
func (n *Node) client(s *realm.State, id string) Client {
	if c, known := n.clients[id]; known {
		return c
	}
	app, _ := s.Client(id)
	return Client{ID: id, App: app}
}

// App returns a client that people can log in to.
func (n *Node) App(ctx context.Context, id string) (realm.Client, bool, error) {
	var c Client
	err := n.find(ctx, func(s *realm.State) bool {
		c = n.client(s, id)
		return c.App.Redirects != nil
	})
	return c.App, c.App.Redirects != nil, err
}

// Apps returns the clients that people can log in to: first those of CLIENTS.
func (n *Node) Apps(ctx context.Context) ([]realm.Client, error) {
	var all []realm.Client
	for _, c := range n.config.Clients {
		if c.App.Redirects != nil {
			all = append(all, n.clients[c.ID].App)
		}
	}
	err := n.ReadFresh(ctx, func(s *realm.State) { all = append(all, s.Clients()...) })
	return all, err
}

// Party returns the client that asks for a code's tokens, or for the next ones: it knows its secret, or is a public one. The error is
// ErrClient, or that of the log.
func (n *Node) Party(ctx context.Context, id, secret string, from From) (realm.Client, error) {
	app, known, err := n.App(ctx, id)
	if err != nil || known && app.Public() && secret == "" {
		return app, err
	}
	c, err := n.Client(ctx, id, secret, from)
	if err == nil && c.App.Redirects == nil {
		err = ErrClient
	}
	return c.App, err
}

// ErrRegistration is what is wrong with a Registration.
type ErrRegistration struct{ error }

// Register adds or changes a client. A confidential one gets a secret if it has none, or is to have a new one: nobody can tell it later.
func (n *Node) Register(ctx context.Context, r Registration, fresh bool, by string, from From) (secret string, err error) {
	app, err := r.app()
	if err == nil && r.Scope != "" {
		err = errors.New("scope: only clients that are defined in CLIENTS can get service tokens")
	}
	if _, taken := n.clients[r.ID]; err == nil && taken {
		err = errors.New("client_id: this client is defined in CLIENTS; change it there")
	}
	if err == nil && app.Alg != "" && app.Alg != realm.IDAlg && app.Alg != string(n.config.Alg) {
		err = fmt.Errorf("id_token_signed_response_alg: must be %s or %s", realm.IDAlg, n.config.Alg)
	}
	if err != nil {
		return "", ErrRegistration{err}
	}
	endpoint, err := r.logoutEndpoint()
	if err != nil {
		return "", ErrRegistration{err}
	}
	if endpoint.URI != "" { // checked first, so that a rejected request changes nothing
		if err := n.checkFormat(ctx, &realm.SetLogoutEndpoint{}); err != nil {
			return "", err
		}
	}
	if err := n.Fresh(ctx); err != nil {
		return "", err
	}
	n.Read(func(s *realm.State) {
		before, _ := s.Client(r.ID)
		app.Secret = before.Secret
	})
	if r.Public == publicMethod {
		app.Secret = realm.Hash{}
	} else if fresh || app.Public() {
		secret = n.newSecret()
		app.Secret = realm.HashOf(secret)
	}
	if err := n.makeIDKey(ctx); err != nil {
		return "", err
	}
	_, err = n.Do(ctx, &realm.PutClient{Client: app, By: by, Address: from.IP()})
	if err != nil {
		return "", err
	}
	return secret, n.setLogoutEndpoint(ctx, r.ID, endpoint)
}

func (n *Node) newSecret() string {
	var luck [32]byte
	n.random(luck[:])
	return encodeBase64(luck[:])
}

// AppName is what people call a client.
func (n *Node) AppName(id string) (name string) {
	n.Read(func(s *realm.State) { name = cmp.Or(n.client(s, id).App.Name, id) })
	return name
}
