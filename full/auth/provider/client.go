package provider

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
)

const (
	requestTimeout      = 10 * time.Second
	maxResponseBytes    = 1 << 20
	metadataLifetime    = time.Hour
	discoveryRetryDelay = 5 * time.Second
)

// metadata holds the fields of a discovery document that this package uses (OpenID Connect
// Discovery, section 3).
type metadata struct {
	Issuer           string       `json:"issuer"`
	AuthorizationURL string       `json:"authorization_endpoint"`
	TokenURL         string       `json:"token_endpoint"`
	UserInfoURL      string       `json:"userinfo_endpoint"`
	KeysURL          string       `json:"jwks_uri"`
	AuthMethods      []authMethod `json:"token_endpoint_auth_methods_supported"`
}

// An authMethod is a way to send the client secret to the token endpoint.
type authMethod string

const (
	secretBasic authMethod = "client_secret_basic"
	secretPost  authMethod = "client_secret_post"
)

// discover returns the provider's metadata. If the cached metadata has expired and the provider is
// unavailable, it keeps using the cached metadata.
func (p *Provider) discover(ctx context.Context) (metadata, error) {
	if p.Issuer == "" { // a plain OAuth 2 provider has no discovery document
		return metadata{
			AuthorizationURL: p.AuthorizationURL,
			TokenURL:         p.TokenURL,
			UserInfoURL:      p.UserInfoURL,
			AuthMethods:      []authMethod{secretPost},
		}, nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	lifetime := metadataLifetime
	if p.discoveryErr != nil {
		lifetime = discoveryRetryDelay
	}
	if p.now().Sub(p.discoveredAt) >= lifetime {
		// The result is shared, so one caller's cancellation must not fail it.
		meta, err := p.fetchMetadata(context.WithoutCancel(ctx))
		p.discoveredAt = p.now()
		// After an error, keep the earlier metadata, if there is any.
		if err == nil || p.metadata.Issuer == "" {
			p.metadata = meta
			p.discoveryErr = err
		}
	}
	return p.metadata, p.discoveryErr
}

// fetchMetadata requests and validates the discovery document.
func (p *Provider) fetchMetadata(ctx context.Context) (metadata, error) {
	body, err := p.get(ctx, p.Issuer+"/.well-known/openid-configuration", "")
	if err != nil {
		return metadata{}, err
	}
	var meta metadata
	if err := json.Unmarshal(body, &meta); err != nil {
		return metadata{}, fmt.Errorf("decode the discovery document: %w", err)
	}
	if !p.isIssuer(meta.Issuer) { // OpenID Connect Discovery, section 4.3
		return metadata{}, fmt.Errorf("the discovery document of %s has a different issuer, %q",
			p.Issuer, meta.Issuer)
	}
	if err := checkHTTPS(meta.AuthorizationURL, meta.TokenURL, meta.KeysURL); err != nil {
		return metadata{}, fmt.Errorf("the discovery document has an invalid endpoint: %w", err)
	}
	return meta, nil
}

// tokens is a response of the token endpoint.
type tokens struct {
	Access string `json:"access_token"`
	ID     string `json:"id_token"`
}

// redeemCode exchanges an authorization code for tokens.
//
// The metadata lists the authentication methods that the provider supports, but not the one that
// this client is registered with. If the provider rejects the client's credentials, redeemCode
// therefore tries the other method, and uses the accepted one from then on. A provider normally
// authenticates the client before it looks up the code, so the code is still valid for the second
// attempt. If a provider does invalidate the code, only this one login fails.
func (p *Provider) redeemCode(ctx context.Context, meta metadata, flow Flow, code string) (tokens, error) {
	method := secretBasic // the default of OpenID Connect Discovery, section 3
	if accepted := p.authMethod.Load(); accepted != nil {
		method = *accepted
	} else if slices.Contains(meta.AuthMethods, secretPost) {
		method = secretPost
	}
	body, err := p.requestTokens(ctx, meta, flow, code, method)
	if isClientRejected(err) && p.Secret != "" {
		if method == secretBasic {
			method = secretPost
		} else {
			method = secretBasic
		}
		body, err = p.requestTokens(ctx, meta, flow, code, method)
	}
	if isClientRejected(err) {
		return tokens{}, fmt.Errorf("%w; check the client's ID and secret in PROVIDERS", err)
	}
	p.authMethod.Store(&method)
	if err != nil {
		return tokens{}, err
	}
	var result tokens
	err = json.Unmarshal(body, &result)
	return result, err
}

// requestTokens sends one token request, and returns the body of the response.
func (p *Provider) requestTokens(
	ctx context.Context, meta metadata, flow Flow, code string, method authMethod,
) ([]byte, error) {
	secret, err := p.clientSecret()
	if err != nil {
		return nil, err
	}
	form := url.Values{
		"grant_type":    {"authorization_code"},
		"code":          {code},
		"redirect_uri":  {flow.Redirect},
		"code_verifier": {flow.Verifier},
		"client_id":     {p.ClientID},
	}
	if p.Issuer == "" {
		form.Set("state", flow.State) // Naver requires the state here too
	}
	if secret != "" && method == secretPost {
		form.Set("client_secret", secret)
	}
	body := strings.NewReader(form.Encode())
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, meta.TokenURL, body)
	if err != nil {
		return nil, err
	}
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if secret != "" && method == secretBasic {
		// Both parts are form-encoded first (RFC 6749, section 2.3.1).
		r.SetBasicAuth(url.QueryEscape(p.ClientID), url.QueryEscape(secret))
	}
	return p.send(r)
}

// get requests the given URL and returns the response body. It sends accessToken as a bearer token
// unless that is empty.
func (p *Provider) get(ctx context.Context, target, accessToken string) ([]byte, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, target, nil)
	if err != nil {
		return nil, err
	}
	if accessToken != "" {
		r.Header.Set("Authorization", "Bearer "+accessToken)
	}
	return p.send(r)
}

// send returns the body of a successful response. An error response is a *responseError.
func (p *Provider) send(r *http.Request) ([]byte, error) {
	r.Header.Set("Accept", "application/json")
	response, err := p.client.Do(r)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxResponseBytes))
	if err != nil {
		return nil, err
	}
	var failure struct{ Error string }
	_ = json.Unmarshal(body, &failure) // the body need not be JSON
	// Naver sends errors with status 200.
	if response.StatusCode != http.StatusOK || failure.Error != "" {
		return nil, &responseError{url: r.URL.String(), status: response.StatusCode, code: failure.Error}
	}
	return body, nil
}

// A responseError is an error response from a provider.
type responseError struct {
	url    string
	status int
	code   string // RFC 6749, section 5.2; may be empty
}

func (e *responseError) Error() string {
	return strings.TrimSpace(fmt.Sprintf("%s responded with %d %.100s", e.url, e.status, e.code))
}

// isClientRejected reports whether err means that client authentication failed.
func isClientRejected(err error) bool {
	e, ok := errors.AsType[*responseError](err)
	if !ok {
		return false
	}
	return e.status == http.StatusUnauthorized ||
		e.code == "invalid_client" || e.code == "unauthorized_client"
}
