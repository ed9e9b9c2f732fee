package token

import (
	"encoding/base64"
	"encoding/json"
	"strings"
)

// Unverified returns the issuer and the audience of a JWT without checking its signature, or zero
// Claims if raw is not a JWT. Anyone can forge these values, so use them only to find out which
// issuer and audience the token claims to belong to.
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
