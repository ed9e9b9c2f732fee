// Package servicetoken lets a service call other services under its own identity, instead of on
// behalf of a user. It gets tokens from the auth service with the client credentials grant (RFC
// 6749, section 4.4).
//
//	credentials := servicetoken.Read(env, "reviews")
//	client := credentials.Client("search:write")
//
// The gateway sets CLIENT_ID and CLIENT_SECRET for each service that it starts, if the service's
// OpenAPI spec lists the scopes that it needs under x-scope. Any other process needs an entry in
// the auth service's CLIENTS setting.
package servicetoken

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"dongne/full/internal/serve"
	"dongne/full/internal/token/tokencache"
)

const (
	requestTimeout   = 8 * time.Second
	maxResponseBytes = 64 << 10
)

// Vars declares the variables that Read uses in addition to AUTH_URL.
var Vars = []serve.Var{
	{Name: "CLIENT_ID", Help: "OAuth client ID with which this service gets its own tokens from auth"},
	{Name: "CLIENT_SECRET", Secret: true, Help: "OAuth client secret for CLIENT_ID"},
}

// ErrRejected means that auth does not accept the credentials or does not grant the scope.
var ErrRejected = errors.New("auth rejected the request for a service token; " +
	"check CLIENT_ID, CLIENT_SECRET, and the client's scopes in auth's CLIENTS")

// Credentials identify a service to auth.
type Credentials struct {
	Service    string   // the service's name, which is sent as X-User in open mode
	AuthURL    *url.URL // nil in open mode
	ID, Secret string
	Transport  http.RoundTripper // sends all requests; nil means http.DefaultTransport
}

// Read returns the credentials of a service from AUTH_URL, CLIENT_ID and CLIENT_SECRET.
func Read(env *serve.Settings, service string) Credentials {
	return Credentials{
		Service: service,
		AuthURL: env.URL("AUTH_URL"),
		ID:      env.String("CLIENT_ID"),
		Secret:  env.String("CLIENT_SECRET"),
	}
}

// Configured reports whether there is an auth service, and a client ID and secret for it.
func (c Credentials) Configured() bool { return c.AuthURL != nil && c.ID != "" && c.Secret != "" }

// Client returns an HTTP client that adds a token with the given scopes to each request, and reuses
// the token until shortly before it expires. The client has no timeout and follows no redirects.
func (c Credentials) Client(scope string) *http.Client {
	return &http.Client{
		Transport:     &transport{credentials: c, scope: scope, next: serve.Transport(c.Transport)},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

type transport struct {
	credentials Credentials
	scope       string
	next        http.RoundTripper
	cached      atomic.Pointer[token]
}

type token struct {
	value   string
	renewAt time.Time
}

// RoundTrip implements http.RoundTripper.
func (t *transport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context()) // a RoundTripper must not modify its request
	if t.credentials.AuthURL == nil {
		r.Header.Set("X-User", t.credentials.Service)
		return t.next.RoundTrip(r)
	}
	current := t.cached.Load()
	if current == nil || time.Now().After(current.renewAt) {
		var err error
		current, err = t.requestToken(r.Context())
		if err != nil {
			if r.Body != nil {
				r.Body.Close()
			}
			return nil, fmt.Errorf("get a token for %s: %w", t.scope, err)
		}
		t.cached.Store(current)
	}
	r.Header.Set("Authorization", "Bearer "+current.value)
	response, err := t.next.RoundTrip(r)
	if err == nil && response.StatusCode == http.StatusUnauthorized {
		// The token might have been revoked, so get a new one next time.
		t.cached.CompareAndSwap(current, nil)
	}
	return response, err
}

// requestToken gets a new token from auth.
func (t *transport) requestToken(ctx context.Context) (*token, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	form := url.Values{
		"grant_type":    {"client_credentials"},
		"scope":         {t.scope},
		"client_id":     {t.credentials.ID},
		"client_secret": {t.credentials.Secret},
	}
	endpoint := t.credentials.AuthURL.JoinPath("oauth2/token").String()
	body := strings.NewReader(form.Encode())
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, endpoint, body)
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	response, err := t.next.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()

	var grant struct {
		AccessToken string `json:"access_token"`
		ExpiresIn   int    `json:"expires_in"`
		Error       string `json:"error"`
	}
	err = json.NewDecoder(io.LimitReader(response.Body, maxResponseBytes)).Decode(&grant)
	switch {
	case response.StatusCode == http.StatusBadRequest || response.StatusCode == http.StatusUnauthorized:
		return nil, fmt.Errorf("%w (%s)", ErrRejected, grant.Error) // RFC 6749, section 5.2
	case err != nil || grant.AccessToken == "":
		return nil, fmt.Errorf("auth responded with %s and no token", response.Status)
	}
	renewAt := time.Now().Add(tokencache.ReuseFor(grant.ExpiresIn))
	return &token{value: grant.AccessToken, renewAt: renewAt}, nil
}
