package token

import (
	"encoding/base64"
	"encoding/json"
	"strings"
)

// Unverified returns the issuer and the audience that a JWT claims to have, or zero Claims for any
// other text. Anyone can forge them, so they only show whose token it is meant to be.
func Unverified(raw string) Claims {
	parts := strings.SplitN(raw, ".", 3)
	if len(parts) != 3 {
		return Claims{}
	}
	payload, err := base64.RawURLEncoding.DecodeString(parts[1])
	if err != nil {
		return Claims{}
	}
	var fields struct {
		Issuer   string `json:"iss"`
		Audience any    `json:"aud"` // a string or an array (RFC 7519, section 4.1.3)
	}
	if err := json.Unmarshal(payload, &fields); err != nil {
		return Claims{}
	}
	audiences, isArray := fields.Audience.([]any)
	if !isArray {
		audiences = []any{fields.Audience}
	}
	claims := Claims{Issuer: fields.Issuer}
	for _, audience := range audiences {
		if text, ok := audience.(string); ok {
			claims.Audience = append(claims.Audience, text)
		}
	}
	return claims
}
