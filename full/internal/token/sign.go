package token

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Sign returns an access token with the claims c. It fails if Verify would reject one of the
// strings in c, if the token exceeds 8 KiB, or if c.Expires is not later than c.Issued. Times are
// rounded to whole seconds. exp is rounded down and nbf is rounded up, so that rounding never
// extends either limit.
func (p *Private) Sign(c Claims) (string, error) {
	payload, err := c.encode()
	if err != nil {
		return "", fmt.Errorf("token: sign: %w", err)
	}
	token, err := p.SignAs("at+jwt", payload)
	if err != nil {
		return "", err
	}
	if len(token) > maxTokenBytes {
		return "", fmt.Errorf("token: sign: the token has %d bytes, want at most %d",
			len(token), maxTokenBytes)
	}
	return token, nil
}

// SignAs returns a JWT with the given typ and JSON claims. The same claims always produce the same
// token. Use Sign to create a token that Verify accepts.
func (p *Private) SignAs(typ string, claims []byte) (string, error) {
	// The kid needs no JSON escaping, because it is base64url.
	header := fmt.Sprintf(`{"alg":"%s","kid":"%s","typ":"%s"}`, p.key.Alg, p.key.ID, typ)
	text := base64url.EncodeToString([]byte(header)) + "." + base64url.EncodeToString(claims)
	signature, err := p.sign(text)
	if err != nil {
		return "", err
	}
	return text + "." + base64url.EncodeToString(signature), nil
}

// encode writes the claims as JSON.
func (c *Claims) encode() ([]byte, error) {
	type actor struct {
		Sub string `json:"sub"`
	}
	out := struct {
		Iss    string   `json:"iss"`
		Aud    any      `json:"aud"` // a string if there is only one audience
		Sub    string   `json:"sub"`
		Client string   `json:"client_id,omitempty"`
		Sid    string   `json:"sid,omitempty"`
		Jti    string   `json:"jti"`
		Iat    int64    `json:"iat"`
		Nbf    *int64   `json:"nbf,omitempty"`
		Exp    int64    `json:"exp"`
		Scope  string   `json:"scope,omitempty"`
		Groups []string `json:"groups,omitempty"`
		Act    actor    `json:"act,omitzero"`
	}{
		Iss: c.Issuer, Aud: c.Audience, Sub: c.Subject, Client: c.Client, Sid: c.Session, Jti: c.ID,
		Iat: c.Issued.Unix(), Exp: c.Expires.Unix(), Scope: strings.Join(c.Scope, " "), Groups: c.Groups,
		Act: actor{c.Actor},
	}
	if err := c.checkFormat(); err != nil {
		return nil, err
	}
	if len(c.Audience) == 1 {
		out.Aud = c.Audience[0]
	}
	times := []int64{out.Iat, out.Exp}
	if !c.NotBefore.IsZero() {
		nbf := c.NotBefore.Add(time.Second - time.Nanosecond).Unix()
		out.Nbf = &nbf
		times = append(times, nbf)
	}
	if slices.Min(times) < 0 || slices.Max(times) > maxUnixSeconds {
		return nil, errDateRange
	}
	if out.Exp <= out.Iat {
		return nil, errors.New("exp is not after iat")
	}
	return json.Marshal(out)
}
