// Package provider implements social login. It supports any OpenID Connect provider, using the
// authorization code flow with state, nonce and PKCE. It also supports plain OAuth 2 providers that
// return the user in their own JSON format.
//
// [Parse] turns the setting PROVIDERS into a list of [Provider] values. A login has three steps:
// [Provider.LoginURL] sends the user to the provider, [Provider.HandleCallback] identifies them when
// they return, and [Provider.CompleteProfile] fetches the details that a new account needs.
package provider

import (
	"context"
	"crypto/ecdsa"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dongne/full/internal/token"
)

const maxSubjectBytes = 255 // OpenID Connect Core, section 2

// A Provider is a client of one upstream identity provider. It is safe for concurrent use.
type Provider struct {
	Config
	signingKey *ecdsa.PrivateKey // signs the client secret for Apple; nil if Config.Secret is used
	client     http.Client
	now        func() time.Time

	keys       atomic.Pointer[token.Set]  // nil until the first token is verified
	authMethod atomic.Pointer[authMethod] // the last method that the provider accepted, or nil

	mu           sync.Mutex // guards the fields below
	metadata     metadata
	discoveredAt time.Time // when discovery was last attempted
	discoveryErr error     // nil once discovery has succeeded
}

// A Flow holds the values of one login. Nonce and Verifier must be random. It is stored as JSON.
type Flow struct {
	State    string
	Nonce    string
	Verifier string // RFC 7636, section 4.1
	Redirect string // the redirect URI
}

// A Login is a user whom the provider has authenticated.
type Login struct {
	Subject string // the provider's permanent ID for the user
	Profile Profile

	// These are set for OpenID Connect providers, and are used to request userinfo.
	accessToken string
	idTokenSub  string // differs from Subject if Config.Claims maps sub to another claim
}

// LoginURL returns the URL of the provider's login page. It fails if the provider's endpoints cannot
// be discovered.
func (p *Provider) LoginURL(ctx context.Context, flow Flow) (string, error) {
	meta, err := p.discover(ctx)
	if err != nil {
		return "", err
	}
	u, err := url.Parse(meta.AuthorizationURL)
	if err != nil {
		return "", err
	}
	challenge := sha256.Sum256([]byte(flow.Verifier))
	query := u.Query()
	for name, value := range map[string]string{
		"response_type":         "code",
		"response_mode":         p.ResponseMode,
		"client_id":             p.ClientID,
		"redirect_uri":          flow.Redirect,
		"scope":                 p.Scope,
		"state":                 flow.State,
		"nonce":                 flow.Nonce,
		"code_challenge":        base64.RawURLEncoding.EncodeToString(challenge[:]),
		"code_challenge_method": "S256",
	} {
		if value != "" {
			query.Set(name, value)
		}
	}
	// Encode spaces as %20 instead of "+". Apple expects that between scopes, and every provider
	// accepts it.
	u.RawQuery = strings.ReplaceAll(query.Encode(), "+", "%20")
	return u.String(), nil
}

// HandleCallback redeems the code in the parameters of a callback, and returns the user. It fails if
// the provider reports an error, is unavailable, or does not prove who logged in.
func (p *Provider) HandleCallback(ctx context.Context, flow Flow, params url.Values) (Login, error) {
	if issuer := params.Get("iss"); issuer != "" && !p.isCallbackIssuer(issuer) {
		return Login{}, fmt.Errorf("the callback is from another issuer, %.100q", issuer)
	}
	if params.Get("code") == "" {
		return Login{}, fmt.Errorf("the callback has no code; its error is %.100q", params.Get("error"))
	}
	meta, err := p.discover(ctx)
	if err != nil {
		return Login{}, err
	}
	tokens, err := p.redeemCode(ctx, meta, flow, params.Get("code"))
	if err != nil {
		return Login{}, fmt.Errorf("redeem the code: %w", err)
	}

	var login Login
	var user claims
	if p.Issuer == "" { // a plain OAuth 2 provider sends no ID token
		user, err = p.fetchUserInfo(ctx, meta, tokens.Access)
	} else {
		user, err = p.verifyIDToken(ctx, meta, tokens.ID, flow.Nonce)
		login = Login{accessToken: tokens.Access, idTokenSub: user.get("sub")}
	}
	if err != nil {
		return Login{}, err
	}
	login.Subject = p.claim(user, "sub")
	if login.Subject == "" || len(login.Subject) > maxSubjectBytes {
		return Login{}, errors.New("the provider did not return a valid user ID")
	}
	login.Profile = p.readProfile(user)
	if login.Profile.Name == "" {
		login.Profile.Name = readAppleName(params.Get("user"))
	}
	return login, nil
}

// isCallbackIssuer reports whether the iss parameter of a callback (RFC 9207) names this provider.
// A plain OAuth 2 provider has no configured issuer, so the parameter must instead have the same
// host as the provider's authorization endpoint.
func (p *Provider) isCallbackIssuer(issuer string) bool {
	if p.Issuer != "" {
		return p.isIssuer(issuer)
	}
	got, err := url.Parse(issuer)
	if err != nil {
		return false
	}
	want, err := url.Parse(p.AuthorizationURL)
	return err == nil && got.Host == want.Host
}

// isIssuer reports whether issuer is this provider's issuer, with or without a trailing slash.
func (p *Provider) isIssuer(issuer string) bool {
	if p.Issuer == googleIssuer && issuer == "accounts.google.com" {
		return true // Google's guide to OpenID Connect allows this form in ID tokens
	}
	return strings.TrimSuffix(issuer, "/") == p.Issuer
}
