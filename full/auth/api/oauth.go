package api

import (
	"errors"
	"maps"
	"mime"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"dongne/full/auth/node"
	"dongne/full/auth/realm"
	"dongne/full/internal/edge/identity"
	"dongne/full/internal/serve"
)

const maxFormBytes = 64 << 10

const (
	tokenPath      = "/oauth2/token"
	revocationPath = "/oauth2/revoke"
)

// LegacyTokenType is the subject_token_type for exchanging a legacy system's token (RFC 8693).
const LegacyTokenType = "urn:dongne:params:oauth:token-type:legacy-session"

// accessTokenType is the token type of an access token (RFC 8693, section 3).
const accessTokenType = "urn:ietf:params:oauth:token-type:access_token"

// exchangeGrant is the grant_type of RFC 8693.
const exchangeGrant = "urn:ietf:params:oauth:grant-type:token-exchange"

// An oauthError is an error response of RFC 6749 (sections 4.1.2.1 and 5.2) or OpenID Connect Core
// (section 3.1.2.6).
type oauthError struct {
	status      int
	Code        string `json:"error"`
	Description string `json:"error_description,omitempty"`
}

// Error returns the code and the description.
func (e *oauthError) Error() string { return e.Code + ": " + e.Description }

// newOAuthError returns an error with the status 400. It replaces the characters that RFC 6749,
// section 5.2, does not allow in a description.
func newOAuthError(code, description string) error {
	description = strings.Map(func(r rune) rune {
		if r == '"' {
			return '\''
		}
		if r < ' ' || r > '~' || r == '\\' {
			return '?'
		}
		return r
	}, description)
	return &oauthError{http.StatusBadRequest, code, description}
}

func invalidRequest(description string) error { return newOAuthError("invalid_request", description) }

func writeOAuthError(w http.ResponseWriter, e *oauthError) error {
	if e.status == http.StatusUnauthorized {
		w.Header().Set("WWW-Authenticate", `Basic realm="dongne"`)
	}
	return serve.JSON(w, e.status, e)
}

// OAuth returns a handler that reads a form and passes it to the given function. The handler sends
// that function's result or error as JSON, in the format of RFC 6749. For a nil result, the
// response has no body.
func OAuth(handle func(r *http.Request, form url.Values) (any, error)) serve.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		w.Header().Set("Pragma", "no-cache") // RFC 6749, section 5.1
		form, err := readForm(r)
		var result any
		if err == nil {
			result, err = handle(r, form)
		}
		if e, ok := errors.AsType[*oauthError](toOAuthError(err)); ok {
			return writeOAuthError(w, e)
		}
		if err != nil {
			return err
		}
		if result == nil {
			w.Header().Set("Cache-Control", "no-store")
			w.WriteHeader(http.StatusOK)
			return nil
		}
		return serve.JSON(w, http.StatusOK, result)
	}
}

// toOAuthError converts an error from package node to an *oauthError, if OAuth defines a code for
// that error. It returns any other error unchanged.
func toOAuthError(err error) error {
	switch {
	case errors.Is(err, node.ErrClient):
		return &oauthError{http.StatusUnauthorized, "invalid_client", node.ErrClient.Error()}
	case errors.Is(err, node.ErrNotService):
		return newOAuthError("unauthorized_client", node.ErrNotService.Error())
	case errors.Is(err, node.ErrScope):
		return newOAuthError("invalid_scope", err.Error())
	case errors.Is(err, node.ErrGrant):
		return newOAuthError("invalid_grant", node.ErrGrant.Error())
	case errors.Is(err, node.ErrOtherClient):
		return newOAuthError("invalid_grant", err.Error())
	case errors.Is(err, node.ErrUpstreamToken):
		return newOAuthError("unsupported_token_type", err.Error()) // RFC 7009, section 2.2.1
	}
	return err
}

func isForm(r *http.Request) bool {
	mediaType, _, err := mime.ParseMediaType(r.Header.Get("Content-Type"))
	return err == nil && mediaType == "application/x-www-form-urlencoded"
}

// readForm returns the form in the request body. It returns an *oauthError if the form is invalid.
func readForm(r *http.Request) (url.Values, error) {
	if !isForm(r) {
		return nil, invalidRequest("Content-Type must be application/x-www-form-urlencoded")
	}
	serve.LimitBody(r, maxFormBytes)
	if err := r.ParseForm(); err != nil {
		if _, tooLarge := errors.AsType[*http.MaxBytesError](err); tooLarge {
			return nil, err
		}
		return nil, invalidRequest("the body is not a valid form")
	}
	return r.PostForm, checkRepeated(r.PostForm)
}

// checkRepeated returns an *oauthError if a parameter is repeated (RFC 6749, section 3.1). It allows
// several values for resource (RFC 8707) and audience (RFC 8693), as those RFCs do.
func checkRepeated(params url.Values) error {
	for _, name := range slices.Sorted(maps.Keys(params)) {
		if len(params[name]) > 1 && name != "resource" && name != "audience" {
			return invalidRequest(name + " must not be repeated")
		}
	}
	return nil
}

// clientCredentials returns the client ID and secret from Basic authentication or from the form
// (RFC 6749, section 2.3.1).
func clientCredentials(r *http.Request, form url.Values) (id, secret string, err error) {
	user, password, basic := r.BasicAuth()
	switch {
	case basic && form.Get("client_secret") != "":
		return "", "", invalidRequest(
			"send the client secret in the Authorization header or in the form, not in both")
	case basic:
		id, idErr := url.QueryUnescape(user)
		secret, secretErr := url.QueryUnescape(password)
		if idErr != nil || secretErr != nil {
			return "", "", invalidRequest("the client ID and secret must be form-encoded")
		}
		return id, secret, nil
	}
	return form.Get("client_id"), form.Get("client_secret"), nil
}

// redeemCode returns the tokens for an authorization code (RFC 6749, section 4.1.3).
func (h Handlers) redeemCode(r *http.Request, form url.Values) (any, error) {
	id, secret, err := clientCredentials(r, form)
	if err != nil {
		return nil, err
	}
	app, err := h.Node.AuthenticateApp(r.Context(), id, secret, requesterOf(r))
	if err != nil {
		return nil, err
	}
	if form.Get("code") == "" {
		return nil, invalidRequest("code is missing")
	}
	redemption := node.Redemption{
		Code:     form.Get("code"),
		Redirect: form.Get("redirect_uri"),
		Verifier: form.Get("code_verifier"),
	}
	return h.Node.Redeem(r.Context(), app, redemption, requesterOf(r))
}

// appAudience matches the audiences that a client is allowed to add to an upstream token. Any other
// audience could make the upstream token valid at a service that rejects the original token.
var appAudience = regexp.MustCompile(`^` + identity.AppAudience + `[!-~]{1,256}$`)

// exchangeToken implements token exchange (RFC 8693, section 2). It exchanges a legacy token for
// the tokens of a new session, and an access token or API key for an upstream token.
func (h Handlers) exchangeToken(r *http.Request, form url.Values) (any, error) {
	subject, subjectType := form.Get("subject_token"), form.Get("subject_token_type")
	isKnownType := subjectType == accessTokenType || subjectType == LegacyTokenType
	if subject == "" || !isKnownType {
		return nil, invalidRequest("send a subject_token with the subject_token_type " +
			accessTokenType + " or " + LegacyTokenType)
	}
	// Ignore an empty parameter, which counts as omitted (RFC 6749, section 3.2). Also ignore the
	// audience of dongne's services, because it is the default.
	audience := slices.DeleteFunc(form["audience"], func(value string) bool {
		return value == "" || value == serve.Audience
	})
	isOneApp := len(audience) == 1 && appAudience.MatchString(audience[0])
	if len(audience) > 0 && (!isOneApp || subjectType == LegacyTokenType) {
		return nil, newOAuthError("invalid_target", // RFC 8693, section 2.2.2
			"audience must be dongne, or one dongne:app:NAME for an upstream token")
	}
	if subjectType == LegacyTokenType {
		return h.Node.Exchange(r.Context(), subject, requesterOf(r))
	}
	pair, err := h.Node.UpstreamToken(r.Context(), subject, strings.Fields(form.Get("scope")), audience)
	return struct {
		node.Pair
		IssuedType string `json:"issued_token_type"`
	}{pair, accessTokenType}, err
}

// Token handles POST /oauth2/token. It does not support the password grant, which RFC 9700, section 2.4,
// forbids.
func (h Handlers) Token(r *http.Request, form url.Values) (any, error) {
	switch form.Get("grant_type") {
	case "refresh_token":
		if form.Get("refresh_token") == "" {
			return nil, invalidRequest("refresh_token is missing")
		}
		id, secret, err := clientCredentials(r, form)
		if err != nil {
			return nil, err
		}
		request := node.RefreshRequest{
			Token:  form.Get("refresh_token"),
			Client: id,
			Secret: secret,
			Scope:  strings.Fields(form.Get("scope")),
		}
		return h.Node.RefreshForClient(r.Context(), request, requesterOf(r))
	case "authorization_code":
		return h.redeemCode(r, form)
	case "client_credentials":
		id, secret, err := clientCredentials(r, form)
		if err != nil {
			return nil, err
		}
		return h.Node.IssueServiceToken(r.Context(), id, secret, form.Get("scope"), requesterOf(r))
	case exchangeGrant:
		return h.exchangeToken(r, form)
	case "":
		return nil, invalidRequest("grant_type is missing")
	default:
		return nil, newOAuthError("unsupported_grant_type",
			"grant_type must be authorization_code, refresh_token, client_credentials or "+exchangeGrant)
	}
}

// Revoke handles POST /oauth2/revoke (RFC 7009).
func (h Handlers) Revoke(r *http.Request, form url.Values) (any, error) {
	if form.Get("token") == "" {
		return nil, invalidRequest("token is missing")
	}
	id, secret, err := clientCredentials(r, form)
	if err != nil {
		return nil, err
	}
	return nil, h.Node.RevokeForClient(r.Context(), form.Get("token"), id, secret, requesterOf(r))
}

// IntrospectScope is the scope that a caller without a client secret needs to introspect tokens.
const IntrospectScope = "introspect"

// Introspect handles POST /oauth2/introspect (RFC 7662). A third-party app can introspect only its own
// tokens (section 4).
func (h Handlers) Introspect(r *http.Request, form url.Values) (any, error) {
	// A caller that is not an app can introspect any token, as a first-party app can.
	app := realm.Client{FirstParty: true}
	if callerOf(r).kind == noCredential {
		id, secret, err := clientCredentials(r, form)
		if err != nil {
			return nil, err
		}
		c, err := h.Node.AuthenticateClient(r.Context(), id, secret, requesterOf(r))
		if err != nil {
			return nil, err
		}
		if c.App.Redirects != nil { // the client is an app, not a service
			app = c.App
		}
	}
	if form.Get("token") == "" {
		return nil, invalidRequest("token is missing")
	}
	result, err := h.Node.Introspect(r.Context(), form.Get("token"))
	if !app.FirstParty && result.Client != app.ID {
		result = node.Introspection{}
	}
	return result, err
}
