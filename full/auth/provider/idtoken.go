package provider

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"dongne/full/internal/token"
)

// maxClockSkew is how far the provider's clock may differ from ours.
const maxClockSkew = time.Minute

// verifyIDToken returns the claims of an ID token that passes the checks of OpenID Connect Core,
// section 3.1.3.7.
func (p *Provider) verifyIDToken(ctx context.Context, meta metadata, raw, nonce string) (claims, error) {
	if raw == "" {
		return nil, errors.New("the provider returned no ID token; check that the scope includes openid")
	}
	c, err := p.verifyJWT(ctx, meta, raw)
	if err != nil {
		return nil, fmt.Errorf("verify the ID token: %w", err)
	}
	now := p.now()
	switch {
	case len(c.audiences()) > 1 && c.get("azp") != p.ClientID:
		return nil, fmt.Errorf("the ID token was issued to another client, %q", c.get("azp"))
	case c.get("nonce") != nonce:
		return nil, errors.New("the ID token's nonce does not match this login")
	case !now.Before(c.time("exp").Add(maxClockSkew)), c.time("iat").After(now.Add(maxClockSkew)):
		return nil, errors.New("the ID token has expired or is not valid yet")
	}
	return c, nil
}

// verifyJWT returns the claims of a JWT that this provider has signed for this client.
func (p *Provider) verifyJWT(ctx context.Context, meta metadata, raw string) (claims, error) {
	payload, err := p.verifySignature(ctx, meta, raw)
	if err != nil {
		return nil, err
	}
	c, err := parseClaims(payload)
	switch {
	case err != nil:
		return nil, err
	case !p.isIssuer(c.get("iss")):
		return nil, fmt.Errorf("the issuer is %q, not %q", c.get("iss"), p.Issuer)
	case !slices.Contains(c.audiences(), any(p.ClientID)):
		return nil, fmt.Errorf("the audience is %v, not %q", c["aud"], p.ClientID)
	}
	return c, nil
}

// verifySignature returns the payload of a JWT. If the cached keys do not verify the JWT, the
// provider might have rotated its keys, so they are fetched again. The fetch needs no rate limit,
// because the JWT comes directly from the provider. An attacker therefore cannot trigger fetches
// with forged JWTs.
func (p *Provider) verifySignature(ctx context.Context, meta metadata, raw string) ([]byte, error) {
	if cached := p.keys.Load(); cached != nil {
		if payload, err := cached.VerifyJWS(raw); err == nil {
			return payload, nil
		}
	}
	body, err := p.get(ctx, meta.KeysURL, "")
	if err != nil {
		return nil, err
	}
	keys, err := token.ParseForeignSet(body)
	if err != nil {
		return nil, err
	}
	p.keys.Store(&keys)
	return keys.VerifyJWS(raw)
}

// audiences returns the claim aud, which is a single value or an array.
func (c claims) audiences() []any {
	if list, ok := c["aud"].([]any); ok {
		return list
	}
	return []any{c["aud"]}
}

// time returns a claim that is in Unix seconds. For a missing or invalid claim, it returns the Unix
// epoch.
func (c claims) time(name string) time.Time {
	number, _ := c[name].(json.Number)
	seconds, _ := number.Float64()
	return time.Unix(int64(seconds), 0)
}
