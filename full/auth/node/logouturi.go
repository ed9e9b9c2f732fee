package node

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"dongne/full/auth/realm"
	"dongne/full/internal/webhook"
)

// logoutEndpoint validates and returns a registration's endpoint for back-channel logout (OpenID
// Connect Back-Channel Logout 1.0, section 2.2). It returns the zero value if there is none.
func (r *Registration) logoutEndpoint() (realm.LogoutEndpoint, error) {
	if r.LogoutURI == "" {
		return realm.LogoutEndpoint{}, nil
	}
	if err := r.checkLogoutURI(); err != nil {
		return realm.LogoutEndpoint{}, fmt.Errorf("backchannel_logout_uri: %w", err)
	}
	return realm.LogoutEndpoint{URI: r.LogoutURI, Alg: r.Alg, SessionRequired: r.LogoutNeedsSID}, nil
}

// checkLogoutURI returns an error if the registration's logout URI is invalid. The error does not
// quote the URI, because the URI may contain a secret.
func (r *Registration) checkLogoutURI() error {
	isHTTPS := strings.HasPrefix(r.LogoutURI, "https://")
	switch {
	case len(r.Redirects) == 0:
		return errors.New("only an app with redirect_uris can have one")
	case len(r.LogoutURI) > realm.MaxURLBytes:
		return fmt.Errorf("has %d bytes; must have at most %d", len(r.LogoutURI), realm.MaxURLBytes)
	case !isHTTPS && r.AuthMethod == publicMethod:
		return errors.New("must start with https:// for a public client")
	case !isHTTPS && !strings.HasPrefix(r.LogoutURI, "http://"):
		return errors.New("must start with https:// or http://")
	}
	const allowPrivate = true // apps often have private addresses
	return webhook.CheckURL(r.LogoutURI, allowPrivate)
}

// LogoutEndpoint returns the endpoint that receives an app's logouts, or the zero value.
func (n *Node) LogoutEndpoint(client string) (endpoint realm.LogoutEndpoint) {
	n.Read(func(s *realm.State) { endpoint = s.LogoutEndpoint(client) })
	return endpoint
}

// setLogoutEndpoint writes an app's endpoint to the log, unless the endpoint is unchanged. This
// kind of log entry needs storage format 2. For a new app without an endpoint, nothing changes and
// nothing is written. Such an app can therefore be registered before the operator has confirmed
// format 2.
func (n *Node) setLogoutEndpoint(ctx context.Context, client string, endpoint realm.LogoutEndpoint) error {
	if n.LogoutEndpoint(client) == endpoint {
		return nil
	}
	_, err := n.Do(ctx, &realm.SetLogoutEndpoint{Client: client, LogoutEndpoint: endpoint})
	if err != nil {
		return err
	}
	n.config.Logger.Info("back-channel logout configured", "client", client, "enabled", endpoint.URI != "")
	return nil
}

// storeLogoutEndpoints writes the endpoints in CLIENTS to the log, because the realm queues logouts
// only for apps whose endpoint it has. It also removes the endpoints of apps that no longer exist.
func (n *Node) storeLogoutEndpoints(ctx context.Context) error {
	var clients []string
	n.Read(func(s *realm.State) {
		for _, id := range s.LogoutClients() {
			if _, registered := s.Client(id); !registered {
				clients = append(clients, id)
			}
		}
	})
	for _, c := range n.config.Clients {
		clients = append(clients, c.ID)
	}
	// For an app that no longer exists, n.clients yields the zero endpoint, which removes the
	// stored one.
	for _, id := range clients {
		if err := n.setLogoutEndpoint(ctx, id, n.clients[id].Logout); err != nil {
			return fmt.Errorf("CLIENTS: backchannel_logout_uri of %q: %w", id, err)
		}
	}
	return nil
}
