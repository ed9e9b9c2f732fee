package provider

import (
	"bytes"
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
	answerMax      = 10 * time.Second // that an answer takes
	answerBytesMax = 1 << 20
	readEvery      = time.Hour       // that endpoints are kept
	failedMin      = 5 * time.Second // until who did not answer is asked again
	keysReadMin    = time.Minute     // between two looks for a key that is not known
)

// endpoints is what is used of a discovery document (OpenID Connect Discovery, section 3).
type endpoints struct {
	Issuer    string   `json:"issuer"`
	Authorize string   `json:"authorization_endpoint"`
	Token     string   `json:"token_endpoint"`
	UserInfo  string   `json:"userinfo_endpoint"`
	Keys      string   `json:"jwks_uri"`
	Clients   []string `json:"token_endpoint_auth_methods_supported"`
}

// discover returns the endpoints. While the provider does not answer, those of before hold.
func (p *Provider) discover(ctx context.Context) (endpoints, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	age := p.now().Sub(p.read)
	switch {
	case p.Issuer == "", p.endpoints.Token != "" && age < readEvery:
		return p.endpoints, nil
	case p.failed != nil && age < failedMin:
		return endpoints{}, p.failed
	}
	var fresh endpoints
	err := p.get(context.WithoutCancel(ctx), p.Issuer+"/.well-known/openid-configuration", "", &fresh)
	if err == nil && !p.Is(fresh.Issuer) { // section 4.3
		err = fmt.Errorf("the discovery document of %s has a different issuer, %q", p.Issuer, fresh.Issuer)
	}
	for _, text := range []string{fresh.Authorize, fresh.Token, fresh.Keys} {
		if err == nil {
			err = safe(text)
		}
	}
	p.read = p.now()
	if err == nil {
		p.endpoints = fresh
	}
	p.failed = err
	if p.endpoints.Token != "" {
		p.failed = nil
	}
	return p.endpoints, p.failed
}

// get reads JSON, with an access token if there is one.
func (p *Provider) get(ctx context.Context, from, access string, into any) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, from, nil)
	if err != nil {
		return err
	}
	if access != "" {
		r.Header.Set("Authorization", "Bearer "+access)
	}
	return p.do(r, into)
}

func (p *Provider) do(r *http.Request, into any) error {
	r.Header.Set("Accept", "application/json")
	answer, err := p.client.Do(r)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	data, err := io.ReadAll(io.LimitReader(answer.Body, answerBytesMax))
	if err != nil {
		return err
	}
	var problem struct{ Error string } // RFC 6749, section 5.2; Naver sends it with 200
	_ = json.Unmarshal(data, &problem)
	if answer.StatusCode != http.StatusOK || problem.Error != "" {
		return fmt.Errorf("%s responded with %d %s", r.URL.Host, answer.StatusCode, problem.Error)
	}
	return unmarshal(data, into)
}

// unmarshal reads numbers as json.Number, because ids may have more digits than a float64.
func unmarshal(data []byte, into any) error {
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	return decoder.Decode(into)
}

type tokens struct {
	Access string `json:"access_token"`
	ID     string `json:"id_token"`
}

// exchange gives the code for tokens. The client's secret goes into the form where the provider takes it there, as Google, Kakao and Apple
// do; otherwise by Basic, which is what a discovery document means that says nothing (section 3).
func (p *Provider) exchange(ctx context.Context, e endpoints, f Flow, code string) (t tokens, err error) {
	form := url.Values{"grant_type": {"authorization_code"}, "code": {code}, "redirect_uri": {f.Redirect}, "code_verifier": {f.Verifier}, "client_id": {p.ClientID}}
	if p.Issuer == "" {
		form.Set("state", f.State) // Naver wants it
	}
	secret := p.Secret
	if p.secret != nil {
		if secret, err = p.secret(p.now()); err != nil {
			return t, err
		}
	}
	inForm := p.Issuer == "" || slices.Contains(e.Clients, "client_secret_post")
	if inForm && secret != "" {
		form.Set("client_secret", secret)
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, e.Token, strings.NewReader(form.Encode()))
	if err != nil {
		return t, err
	}
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if !inForm && secret != "" {
		r.SetBasicAuth(url.QueryEscape(p.ClientID), url.QueryEscape(secret))
	}
	if err = p.do(r, &t); err == nil && t.Access == "" && t.ID == "" {
		err = errors.New("the provider's response has no tokens")
	}
	return t, err
}
