package api

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"dongne/full/auth/node"
	"dongne/full/auth/realm"
	"dongne/full/internal/serve"
	"dongne/full/internal/token"
)

// serviceScopes are the scopes that dongne's services check.
var serviceScopes = []string{
	node.AdminScope, node.ResetScope, "chat:system", "geo:write", IntrospectScope,
	"logs:read", "logs:write", "pay:read", "pay:write", "search:write",
}

// Metadata returns a handler that serves the discovery document (OpenID Connect Discovery, section 3,
// and RFC 8414, section 2).
func Metadata(issuer string, alg token.Alg) serve.Handler {
	withSecret := []string{"client_secret_basic", "client_secret_post"}
	withOrWithoutSecret := slices.Concat(withSecret, []string{"none"})
	grantTypes := []string{"authorization_code", "refresh_token", "client_credentials", exchangeGrant}
	claims := []string{
		"sub", "iss", "aud", "exp", "iat", "auth_time", "nonce", "sid", "name", "preferred_username",
		"email", "email_verified", "phone_number", "phone_number_verified", "groups",
	}
	document := map[string]any{
		"issuer":                 issuer,
		"authorization_endpoint": issuer + "/authorize",
		"token_endpoint":         issuer + tokenPath,
		"userinfo_endpoint":      issuer + node.UserInfoPath,
		"end_session_endpoint":   issuer + "/logout",
		"revocation_endpoint":    issuer + revocationPath,
		"introspection_endpoint": issuer + "/oauth2/introspect",
		"jwks_uri":               issuer + "/.well-known/jwks.json",

		"grant_types_supported":                 grantTypes,
		"response_types_supported":              []string{"code"},
		"response_modes_supported":              []string{"query", "form_post"},
		"code_challenge_methods_supported":      []string{"S256"},
		"prompt_values_supported":               []string{"none", "login", "consent", "select_account"},
		"subject_types_supported":               []string{"public"},
		"id_token_signing_alg_values_supported": []string{realm.IDAlg, string(alg)},
		"claims_supported":                      claims,
		"scopes_supported":                      slices.Concat(node.IdentityScopes, serviceScopes),

		"token_endpoint_auth_methods_supported":          withOrWithoutSecret,
		"revocation_endpoint_auth_methods_supported":     withOrWithoutSecret,
		"introspection_endpoint_auth_methods_supported":  withSecret,
		"authorization_response_iss_parameter_supported": true,
		"request_uri_parameter_supported":                false, // the default is true
		"backchannel_logout_supported":                   true,
		"backchannel_logout_session_supported":           true,
	}
	return func(w http.ResponseWriter, _ *http.Request) error {
		w.Header().Set("Cache-Control", "public, max-age=300")
		return serve.JSON(w, http.StatusOK, document)
	}
}

// MetadataWithPath returns a handler that serves the discovery document if the issuer's URL has a
// path, such as /auth. Clients append that path to the well-known URL (RFC 8414, section 3.1).
func MetadataWithPath(issuer string, alg token.Alg) serve.Handler {
	serveDocument := Metadata(issuer, alg)
	issuerPath := ""
	if u, err := url.Parse(issuer); err == nil {
		issuerPath = strings.Trim(u.Path, "/")
	}
	return func(w http.ResponseWriter, r *http.Request) error {
		if r.PathValue("path") != issuerPath {
			return serve.Problem(http.StatusNotFound, "issuer-unknown",
				"the path does not match this server's issuer, %s", issuer)
		}
		return serveDocument(w, r)
	}
}
