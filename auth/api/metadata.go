package api

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"dongne/auth/node"
	"dongne/auth/realm"
	"dongne/internal/serve"
	"dongne/internal/token"
)

// scopes are those that dongne's services know.
var scopes = []string{adminScope, ResetScope, "chat:system", "geo:write", IntrospectScope, "logs:read", "logs:write", "pay:read", "pay:write", "search:write"}

// Metadata is the document of OpenID Connect Discovery, section 3, and RFC 8414, section 2. The issuer is the base of all URLs.
func Metadata(issuer string, alg token.Alg) serve.Handler {
	secrets := []string{"client_secret_basic", "client_secret_post"}
	return func(w http.ResponseWriter, r *http.Request) error {
		w.Header().Set("Cache-Control", "public, max-age=300")
		return serve.JSON(w, http.StatusOK, map[string]any{
			"issuer":                                issuer,
			"authorization_endpoint":                issuer + "/authorize",
			"token_endpoint":                        issuer + "/oauth2/token",
			"userinfo_endpoint":                     issuer + node.UserInfoPath,
			"end_session_endpoint":                  issuer + "/logout",
			"revocation_endpoint":                   issuer + "/oauth2/revoke",
			"introspection_endpoint":                issuer + "/oauth2/introspect",
			"jwks_uri":                              issuer + "/.well-known/jwks.json",
			"grant_types_supported":                 []string{"authorization_code", "refresh_token", "client_credentials", exchangeGrant},
			"response_types_supported":              []string{"code"},
			"response_modes_supported":              []string{"query"},
			"code_challenge_methods_supported":      []string{"S256"},
			"prompt_values_supported":               []string{"none", "login", "consent", "select_account"},
			"subject_types_supported":               []string{"public"},
			"id_token_signing_alg_values_supported": []string{realm.IDAlg, string(alg)},
			"claims_supported": []string{"sub", "iss", "aud", "exp", "iat", "auth_time", "nonce", "sid", "name", "preferred_username", "email", "email_verified",
				"phone_number", "phone_number_verified", "groups"},
			"scopes_supported":                               slices.Concat(node.IdentityScopes, scopes),
			"token_endpoint_auth_methods_supported":          append(secrets, "none"),
			"revocation_endpoint_auth_methods_supported":     append(secrets, "none"),
			"introspection_endpoint_auth_methods_supported":  secrets,
			"authorization_response_iss_parameter_supported": true,
			"backchannel_logout_supported":                   true,
			"backchannel_logout_session_supported":           true,
			"request_uri_parameter_supported":                false, // which is true where it is not said
		})
	}
}

// MetadataWithPath serves the same document for an issuer that has a path. Clients append that path
// to the well-known URL (RFC 8414, section 3.1).
func MetadataWithPath(issuer string, alg token.Alg) serve.Handler {
	document, at := Metadata(issuer, alg), ""
	if u, err := url.Parse(issuer); err == nil {
		at = strings.Trim(u.Path, "/")
	}
	return func(w http.ResponseWriter, r *http.Request) error {
		if r.PathValue("path") != at {
			return serve.Problem(http.StatusNotFound, "issuer-unknown",
				"the path does not match this server's issuer, %s", issuer)
		}
		return document(w, r)
	}
}
