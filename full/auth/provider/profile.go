package provider

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
)

// A Profile is a provider's description of a user. Any field may be empty. It is stored as JSON.
type Profile struct {
	Name          string
	Username      string `json:",omitempty"` // preferred_username, which need not be unique
	Email         string
	EmailVerified bool `json:"Proven"`     // false unless Config.TrustEmail is set
	EmailStale    bool `json:",omitempty"` // Email was verified once, but may have a new owner
}

// CompleteProfile returns the user's profile. If the ID token lacked a part of the profile,
// CompleteProfile fills it in from the userinfo endpoint (OpenID Connect Core, section 5.4). If
// that fails, it returns the ID token's profile together with the error.
func (p *Provider) CompleteProfile(ctx context.Context, login Login) (Profile, error) {
	profile := login.Profile
	hasEmail := profile.Email != "" && (profile.EmailVerified || !p.TrustEmail)
	isComplete := profile.Name != "" && profile.Username != "" && hasEmail
	if isComplete || login.accessToken == "" {
		return profile, nil
	}
	meta, err := p.discover(ctx)
	if err != nil || meta.UserInfoURL == "" {
		return profile, err
	}
	user, err := p.fetchUserInfo(ctx, meta, login.accessToken)
	if err != nil {
		return profile, err
	}
	if user.get("sub") != login.idTokenSub { // OpenID Connect Core, section 5.3.2
		return profile, fmt.Errorf("userinfo describes the user %.100q, but the ID token is for %q",
			user.get("sub"), login.idTokenSub)
	}

	info := p.readProfile(user)
	profile.Name = cmp.Or(info.Name, profile.Name)
	profile.Username = cmp.Or(info.Username, profile.Username)
	// An e-mail address and its email_verified claim must come from the same source.
	if profile.Email == "" || info.EmailVerified && !profile.EmailVerified {
		profile.Email = info.Email
		profile.EmailVerified = info.EmailVerified
		profile.EmailStale = info.EmailStale
	}
	return profile, nil
}

// fetchUserInfo returns the claims from the userinfo endpoint. The response may be JSON or, from an
// OpenID Connect provider, a signed JWT.
func (p *Provider) fetchUserInfo(ctx context.Context, meta metadata, accessToken string) (claims, error) {
	if err := checkHTTPS(meta.UserInfoURL); err != nil {
		return nil, fmt.Errorf("userinfo_endpoint: %w", err)
	}
	body, err := p.get(ctx, meta.UserInfoURL, accessToken)
	if err != nil {
		return nil, err
	}
	body = bytes.TrimSpace(body)
	if p.Issuer == "" || bytes.HasPrefix(body, []byte("{")) {
		return parseClaims(body)
	}
	user, err := p.verifyJWT(ctx, meta, string(body))
	if err != nil {
		return nil, fmt.Errorf("userinfo is neither a JSON object nor a valid signed JWT: %w", err)
	}
	return user, nil
}

// readProfile returns the profile in the claims of one ID token or userinfo response.
func (p *Provider) readProfile(c claims) Profile {
	fullName := joinName(p.claim(c, "given_name"), p.claim(c, "family_name"))
	email := p.claim(c, "email")
	verified := p.TrustEmail && email != "" && p.claim(c, "email_verified") == "true"
	// Google knows the current owner only of Gmail and Workspace (hd) addresses:
	// https://developers.google.com/identity/gsi/web/guides/verify-google-id-token
	isGoogle := p.ID == "google" || p.Issuer == googleIssuer
	stale := isGoogle && c.get("hd") == "" && !strings.HasSuffix(strings.ToLower(email), "@gmail.com")
	return Profile{
		Name:          cmp.Or(p.claim(c, "name"), fullName, p.claim(c, "nickname")),
		Username:      p.claim(c, "preferred_username"),
		Email:         email,
		EmailVerified: verified && !stale,
		EmailStale:    verified && stale,
	}
}

var eastAsianName = regexp.MustCompile(`^[\p{Hangul}\p{Han}\p{Hiragana}\p{Katakana}]+$`)

// joinName returns a full name. Korean, Chinese and Japanese names start with the family name.
func joinName(given, family string) string {
	if eastAsianName.MatchString(family + given) {
		return family + given
	}
	return strings.TrimSpace(given + " " + family)
}

// claim returns the value of a standard claim. If Config.Claims maps the claim to another path, the
// value is read from there.
func (p *Provider) claim(c claims, name string) string {
	return c.get(cmp.Or(p.Claims[name], name))
}

// claims is a decoded ID token or userinfo response.
type claims map[string]any

// parseClaims decodes a JSON object. It keeps numbers as text, because a user ID may have more
// digits than a float64 holds.
func parseClaims(data []byte) (claims, error) {
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	var c claims
	if err := decoder.Decode(&c); err != nil {
		return nil, fmt.Errorf("decode the claims: %w", err)
	}
	return c, nil
}

// get returns the string, number or boolean at a dot-separated path as text. It returns "" for a
// missing value or any other type.
func (c claims) get(path string) string {
	var value any = map[string]any(c)
	for name := range strings.SplitSeq(path, ".") {
		object, _ := value.(map[string]any)
		value = object[name]
	}
	switch value.(type) {
	case string, bool, json.Number:
		return fmt.Sprint(value)
	}
	return ""
}
