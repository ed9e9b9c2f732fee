package provider

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strings"
	"time"

	"dongne/full/internal/serve"
)

// Config is one item of the setting PROVIDERS.
type Config struct {
	ID           string `json:"id"`
	Name         string `json:"name"` // shown on the login button
	Issuer       string `json:"issuer"`
	FormerIssuer string `json:"former_issuer"` // confirms that the same users have moved to Issuer
	ClientID     string `json:"client_id"`
	Secret       string `json:"client_secret"`
	Scope        string `json:"scope"`
	ResponseMode string `json:"response_mode"` // "query", "form_post", or "" for the default
	TrustEmail   bool   `json:"email_proven"`  // whether to trust the provider's email_verified claim

	// Claims maps the name of a standard claim to its path in the provider's JSON. For example,
	// Naver needs a mapping from "sub" to "response.id".
	Claims map[string]string `json:"claims"`

	// Apple needs these instead of Secret. Key is PEM text or the path of a PEM file.
	TeamID string `json:"team_id"`
	KeyID  string `json:"key_id"`
	Key    string `json:"key"`

	// A plain OAuth 2 provider needs these instead of Issuer.
	AuthorizationURL string `json:"authorization_endpoint"`
	TokenURL         string `json:"token_endpoint"`
	UserInfoURL      string `json:"userinfo_endpoint"`
}

const (
	googleIssuer = "https://accounts.google.com"
	defaultScope = "openid email profile"
)

// presets are the defaults of well-known providers, by ID.
var presets = map[string]Config{
	"google": {Name: "Google", Issuer: googleIssuer, Scope: defaultScope, TrustEmail: true},
	"kakao": {
		Name:   "카카오",
		Issuer: "https://kauth.kakao.com",
		Scope:  "openid",
		Claims: map[string]string{"name": "nickname"},
	},
	"apple": {
		Name:         "Apple",
		Issuer:       "https://appleid.apple.com",
		Scope:        "name email",
		ResponseMode: "form_post", // Apple requires it for these scopes
	},
	"naver": {
		Name:             "네이버",
		AuthorizationURL: "https://nid.naver.com/oauth2.0/authorize",
		TokenURL:         "https://nid.naver.com/oauth2.0/token",
		UserInfoURL:      "https://openapi.naver.com/v1/nid/me",
		Claims: map[string]string{
			"sub": "response.id", "name": "response.name", "email": "response.email",
			"nickname": "response.nickname",
		},
	},
}

var idPattern = regexp.MustCompile(`^[a-z][a-z0-9-]{0,30}$`)

// Parse parses PROVIDERS, which is a JSON array of [Config] values or the path of a file that
// contains one. Its errors never include a secret.
func Parse(text string, now func() time.Time) ([]*Provider, error) {
	if text == "" {
		return nil, nil
	}
	data := []byte(text)
	if !strings.HasPrefix(strings.TrimSpace(text), "[") {
		var err error
		data, err = os.ReadFile(text)
		if err != nil {
			return nil, errors.New("must be a JSON array or the path of a readable file")
		}
	}
	var configs []Config
	if err := serve.Unmarshal(data, &configs); err != nil {
		return nil, errors.New(serve.Detail(err))
	}
	var providers []*Provider
	// A user's identity has the form PROVIDER_ID:SUBJECT. The prefixes "mailto" and "tel" are
	// reserved for addresses, so no provider can use them as its ID.
	seen := map[string]bool{"mailto": true, "tel": true}
	for i, config := range configs {
		p, err := New(config, now)
		if err == nil && seen[config.ID] {
			err = errors.New("the id is a duplicate or is reserved")
		}
		if err != nil {
			return nil, fmt.Errorf("item %d, %q: %w", i+1, config.ID, err)
		}
		seen[config.ID] = true
		providers = append(providers, p)
	}
	return providers, nil
}

// New validates config and returns its provider. It sends no requests.
func New(config Config, now func() time.Time) (*Provider, error) {
	config.applyDefaults()
	if err := config.validate(); err != nil {
		return nil, err
	}
	p := &Provider{Config: config, now: now, client: http.Client{Timeout: requestTimeout}}
	if config.Key == "" {
		return p, nil
	}
	var err error
	p.signingKey, err = readAppleKey(config)
	return p, err
}

// applyDefaults fills in the fields that are not set, from the preset for c.ID if there is one.
func (c *Config) applyDefaults() {
	preset, isPreset := presets[c.ID]
	if !isPreset && c.Issuer != "" {
		preset.Scope = defaultScope
	}
	c.Name = cmp.Or(c.Name, preset.Name, c.ID)
	c.Issuer = strings.TrimSuffix(cmp.Or(c.Issuer, preset.Issuer), "/")
	c.Scope = cmp.Or(c.Scope, preset.Scope)
	c.ResponseMode = cmp.Or(c.ResponseMode, preset.ResponseMode)
	c.TrustEmail = c.TrustEmail || preset.TrustEmail
	c.AuthorizationURL = cmp.Or(c.AuthorizationURL, preset.AuthorizationURL)
	c.TokenURL = cmp.Or(c.TokenURL, preset.TokenURL)
	c.UserInfoURL = cmp.Or(c.UserInfoURL, preset.UserInfoURL)
	if c.Claims == nil {
		c.Claims = preset.Claims
	}
}

func (c *Config) validate() error {
	switch {
	case !idPattern.MatchString(c.ID) || c.ClientID == "":
		return errors.New("id and client_id are required, and id may contain only a-z, 0-9 and '-'")
	case c.ResponseMode != "" && c.ResponseMode != "query" && c.ResponseMode != "form_post":
		return fmt.Errorf("response_mode is %q; must be query or form_post", c.ResponseMode)
	case c.Issuer != "":
		return checkHTTPS(c.Issuer)
	case c.Claims["sub"] == "":
		return errors.New("set issuer or, for a plain OAuth 2 provider, set its endpoints and " +
			"claims.sub, the path of the user ID in its userinfo response")
	}
	return checkHTTPS(c.AuthorizationURL, c.TokenURL, c.UserInfoURL)
}

// checkHTTPS fails unless every URL uses https. A URL with a loopback host can also use http.
func checkHTTPS(urls ...string) error {
	for _, text := range urls {
		u, err := serve.ParseAnyURL(text)
		if err == nil && u.Scheme == "http" && serve.IsLoopback(u.Hostname()) {
			continue
		}
		if err != nil || u.Scheme != "https" || u.Host == "" {
			return fmt.Errorf("%q is not an https URL", serve.Redact(text))
		}
	}
	return nil
}
