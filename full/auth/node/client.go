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

	"dongne/full/auth/realm"
	"dongne/full/internal/serve"
)

// A Client is an OAuth client. It is a service that gets its own tokens, an app that users log in
// to, or both.
type Client struct {
	ID     string
	Secret string
	Scope  []string     // the scope of a service's own tokens
	App    realm.Client // has no Redirects if the client is only a service

	Logout realm.LogoutEndpoint // set only for a client in the setting CLIENTS
}

// minSecretBytes is the minimum length of a client secret. Secrets must be too long to guess,
// because failed client authentications are not throttled.
const minSecretBytes = 32

// A Registration describes a client, both in the API and in the setting CLIENTS. The JSON names are
// from RFC 7591, section 2, and from the OpenID Connect specifications.
type Registration struct {
	ID                  string   `json:"client_id"`
	Name                string   `json:"client_name"`
	Secret              string   `json:"client_secret,omitempty"`
	AuthMethod          string   `json:"token_endpoint_auth_method,omitempty"` // "none" for a public client
	Redirects           []string `json:"redirect_uris"`
	PostLogoutRedirects []string `json:"post_logout_redirect_uris,omitempty"`
	Alg                 string   `json:"id_token_signed_response_alg,omitempty"`
	Scope               string   `json:"scope,omitempty"` // for service tokens; only in CLIENTS
	FirstParty          bool     `json:"first_party"`

	LogoutURI      string `json:"backchannel_logout_uri,omitempty"`
	LogoutNeedsSID bool   `json:"backchannel_logout_session_required,omitempty"`
}

// ParseClients parses CLIENTS, which is either a comma-separated list of id:secret:scopes or a JSON
// array of registrations. Its errors never contain a secret.
func ParseClients(text string) (all []Client, err error) {
	if text == "" {
		return nil, nil
	}
	if strings.HasPrefix(strings.TrimSpace(text), "[") {
		all, err = parseRegistrations(text)
	} else {
		all, err = parseServices(text)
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

func parseServices(text string) (all []Client, err error) {
	for i, item := range strings.Split(text, ",") {
		parts := strings.SplitN(item, ":", 3)
		if len(parts) != 3 || realm.ValidUser(parts[0]) != nil || len(parts[1]) < minSecretBytes {
			return nil, fmt.Errorf(
				"item %d must have the form id:secret:scopes, with a secret of at least %d bytes",
				i+1, minSecretBytes)
		}
		all = append(all, Client{ID: parts[0], Secret: parts[1], Scope: strings.Fields(parts[2])})
	}
	return all, nil
}

func parseRegistrations(text string) (all []Client, err error) {
	var rows []Registration
	if err := serve.Unmarshal([]byte(text), &rows); err != nil {
		return nil, errors.New(serve.Detail(err))
	}
	for i, row := range rows {
		c := Client{ID: row.ID, Secret: row.Secret, Scope: strings.Fields(row.Scope)}
		isService := len(row.Redirects) == 0 && row.AuthMethod != publicMethod
		if isService {
			err = realm.ValidClient(row.ID)
		} else {
			c.App, err = row.toClient()
		}
		if err == nil {
			c.Logout, err = row.logoutEndpoint()
		}
		if err == nil && row.AuthMethod != publicMethod && len(row.Secret) < minSecretBytes {
			err = fmt.Errorf("client_secret: must have at least %d bytes", minSecretBytes)
		}
		if err != nil {
			return nil, fmt.Errorf("item %d, %q: %w", i+1, row.ID, err)
		}
		all = append(all, c)
	}
	return all, nil
}

// publicMethod is the token_endpoint_auth_method of a public client.
const publicMethod = "none"

// toClient validates a registration, and returns the app without its secret.
func (r *Registration) toClient() (realm.Client, error) {
	c := realm.Client{
		ID:                  r.ID,
		Name:                r.Name,
		Redirects:           r.Redirects,
		PostLogoutRedirects: r.PostLogoutRedirects,
		FirstParty:          r.FirstParty,
		Alg:                 r.Alg,
	}
	public := r.AuthMethod == publicMethod
	methods := []string{"", publicMethod, "client_secret_basic", "client_secret_post"}
	switch {
	case realm.ValidClient(r.ID) != nil || r.ID == serve.Audience:
		return c, errors.New(
			"client_id: must have 1 to 64 characters from A-Z, a-z, 0-9, '.', '_' and '-', " +
				"and must not be " + serve.Audience)
	case checkName(r.Name) != nil:
		return c, checkName(r.Name)
	case !slices.Contains(methods, r.AuthMethod):
		return c, errors.New(
			"token_endpoint_auth_method: must be client_secret_basic, client_secret_post or none")
	case public && r.Secret != "":
		return c, errors.New("client_secret: a public client cannot have a secret")
	case len(r.Redirects) == 0:
		return c, errors.New("redirect_uris: at least one URI is required")
	case len(r.Redirects) > realm.MaxURLs || len(r.PostLogoutRedirects) > realm.MaxURLs:
		return c, fmt.Errorf("redirect_uris and post_logout_redirect_uris can each have at most %d URIs",
			realm.MaxURLs)
	}
	for _, uri := range slices.Concat(r.Redirects, r.PostLogoutRedirects) {
		if err := checkRedirect(uri, public); err != nil {
			return c, fmt.Errorf("%q: %w", uri, err)
		}
	}
	return c, nil
}

// checkRedirect returns an error unless a URI is safe to redirect browsers to. Plain http is
// allowed on loopback addresses. A confidential client can use http anywhere, because an
// intercepted code is useless without the client's secret. A private-use scheme must be a reversed
// domain name (RFC 8252, section 7.1).
func checkRedirect(uri string, public bool) error {
	u, err := url.Parse(uri)
	switch {
	case err != nil || len(uri) > realm.MaxURLBytes:
		return errors.New("the URI is malformed or too long")
	case strings.Contains(uri, "#"):
		return errors.New("the URI must not have a fragment")
	case u.Scheme == "https" && u.Host != "",
		u.Scheme == "http" && (isLoopback(u) || !public && u.Host != ""),
		strings.Contains(u.Scheme, "."): // a private-use scheme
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

// AllowsRedirect reports whether a client has registered a redirect URI. The match is exact, except that
// a public client can use any port on a loopback address (RFC 8252, section 7.3).
func AllowsRedirect(c *realm.Client, uri string) bool {
	if slices.Contains(c.Redirects, uri) {
		return true
	}
	loopback := loopbackWithoutPort(uri)
	if !c.Public() || loopback == "" {
		return false
	}
	return slices.ContainsFunc(c.Redirects, func(registered string) bool {
		return loopbackWithoutPort(registered) == loopback
	})
}

// loopbackWithoutPort returns the host name of an http loopback URI, a space, and everything after
// the port. Two such URIs that differ only in their ports therefore give the same result. It
// returns "" for any other URI.
func loopbackWithoutPort(text string) string {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" || u.User != nil || !isLoopback(u) {
		return ""
	}
	_, rest, _ := strings.Cut(text, u.Host)
	return u.Hostname() + " " + rest
}

// findClient returns the client with the given ID. It looks in CLIENTS first, and then among the
// apps that administrators have registered. If the client is unknown, only the ID field of the
// result is set.
func (n *Node) findClient(s *realm.State, id string) Client {
	if c, known := n.clients[id]; known {
		return c
	}
	app, _ := s.Client(id)
	return Client{ID: id, App: app}
}

// App returns the client with the given ID, and reports whether it exists and is an app that users
// can log in to.
func (n *Node) App(ctx context.Context, id string) (realm.Client, bool, error) {
	var c Client
	err := n.readOrCatchUp(ctx, func(s *realm.State) bool {
		c = n.findClient(s, id)
		return c.App.Redirects != nil
	})
	return c.App, c.App.Redirects != nil, err
}

// Apps returns the clients that users can log in to, starting with those in CLIENTS.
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

// AuthenticateApp authenticates an app that redeems a code or refreshes its tokens. A public client
// sends no secret. It fails with ErrClient or a storage error.
func (n *Node) AuthenticateApp(ctx context.Context, id, secret string, from Requester) (realm.Client, error) {
	app, known, err := n.App(ctx, id)
	if err != nil || known && app.Public() && secret == "" {
		return app, err
	}
	c, err := n.AuthenticateClient(ctx, id, secret, from)
	if err == nil && c.App.Redirects == nil {
		err = ErrClient
	}
	return c.App, err
}

// RegistrationError is the error for an invalid Registration.
type RegistrationError struct{ error }

// Register adds or replaces an app. If a confidential app has no secret yet, or if replaceSecret is
// set, Register creates and returns a new secret. Only the secret's hash is stored.
//
// Register returns a RegistrationError if the registration is invalid. After any other error, the
// registration may be partly applied, and the call can be repeated.
func (n *Node) Register(ctx context.Context, r Registration, replaceSecret bool, by string,
	from Requester) (secret string, err error) {
	app, endpoint, err := n.checkRegistration(&r)
	if err != nil {
		return "", RegistrationError{err}
	}
	err = n.ReadFresh(ctx, func(s *realm.State) {
		before, _ := s.Client(r.ID)
		app.Secret = before.Secret
	})
	if err != nil {
		return "", err
	}
	if r.AuthMethod == publicMethod {
		app.Secret = realm.Hash{}
	} else if replaceSecret || app.Public() { // Public is true if the app has no secret yet
		secret = n.newSecret()
		app.Secret = realm.HashOf(secret)
	}
	if err := n.ensureIDKey(ctx); err != nil {
		return "", err
	}
	_, err = n.Do(ctx, &realm.PutClient{Client: app, By: by, Address: from.IP()})
	if err != nil {
		return "", err
	}
	return secret, n.setLogoutEndpoint(ctx, r.ID, endpoint)
}

// checkRegistration validates a registration that an administrator has sent. It returns the app and
// the app's back-channel logout endpoint.
func (n *Node) checkRegistration(r *Registration) (realm.Client, realm.LogoutEndpoint, error) {
	app, appErr := r.toClient()
	endpoint, endpointErr := r.logoutEndpoint()
	_, inClients := n.clients[r.ID]
	var err error
	switch {
	case r.Scope != "":
		err = errors.New("scope: only clients that are defined in CLIENTS can get service tokens")
	case inClients:
		err = errors.New("client_id: this client is defined in CLIENTS; change it there")
	case app.Alg != "" && app.Alg != realm.IDAlg && app.Alg != string(n.config.Alg):
		err = fmt.Errorf("id_token_signed_response_alg: must be %s or %s", realm.IDAlg, n.config.Alg)
	}
	return app, endpoint, cmp.Or(appErr, err, endpointErr)
}

func (n *Node) newSecret() string {
	var secret [32]byte
	n.random(secret[:])
	return encodeBase64(secret[:])
}

// AppName returns an app's display name, or its ID if it has none.
func (n *Node) AppName(id string) (name string) {
	n.Read(func(s *realm.State) { name = cmp.Or(n.findClient(s, id).App.Name, id) })
	return name
}

// RemoveClient removes a registered client, and revokes its sessions and the users' consents. It
// returns a *RejectedError if the client is not registered.
func (n *Node) RemoveClient(ctx context.Context, remove realm.RemoveClient) error {
	registered := false
	err := n.ReadFresh(ctx, func(s *realm.State) { _, registered = s.Client(remove.ID) })
	if err != nil {
		return err
	}
	if !registered {
		return &RejectedError{realm.Unknown}
	}
	if err := n.record(ctx, settingFor("client", remove.ID), remove.ID); err != nil {
		return err
	}
	_, err = n.Do(ctx, &realm.RevokeClient{RemoveClient: remove})
	return err
}
