package api

// This file parses authorization requests and sends their responses. The code in authorize.go
// decides whether to grant them.

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"html/template"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"dongne/full/auth/node"
	"dongne/full/auth/realm"
)

// An authRequest is an authorization request (RFC 6749, section 4.1.1, and OpenID Connect Core,
// section 3.1.2.1).
type authRequest struct {
	params      url.Values // without loginPromptParam
	loginPrompt string     // the value of loginPromptParam
	app         realm.Client
	redirectURI string
	formPost    bool // the response is posted to redirectURI, instead of added to its query

	// These fields are set by validate.
	prompts      []string
	maxAge       time.Duration // -1 if the request has no max_age
	challenge    realm.Hash    // zero without PKCE
	expectedUser string        // the subject of id_token_hint, if any
}

// parseAuthRequest parses a request, and checks its client and redirect URI. If either is invalid,
// auth must not redirect to the app (RFC 6749, section 4.1.2.1). The errors are therefore
// serve.Problem values, which the browser shows, and their text is written for the user.
func (h Handlers) parseAuthRequest(r *http.Request, query string) (*authRequest, error) {
	params, err := url.ParseQuery(query)
	if err != nil {
		return nil, errMalformedLink
	}
	app, known, err := h.Node.App(r.Context(), params.Get("client_id"))
	if err != nil {
		return nil, err
	}
	if !known {
		return nil, badRequest("client-unknown",
			"you cannot log in to this app because it is not registered here; "+
				"tell its administrator that the client_id %q is unknown", params.Get("client_id"))
	}
	req := &authRequest{
		params:      params,
		loginPrompt: params.Get(loginPromptParam),
		app:         app,
		redirectURI: params.Get("redirect_uri"),
	}
	params.Del(loginPromptParam)
	if req.redirectURI == "" && len(app.Redirects) == 1 {
		req.redirectURI = app.Redirects[0]
	}
	if !node.AllowsRedirect(&app, req.redirectURI) || len(params["redirect_uri"]) > 1 {
		return nil, badRequest("redirect-unknown",
			"you cannot log in to %s because it asked to send you to an unknown address; "+
				"tell its administrator that the redirect_uri %q is not registered",
			req.appName(), strings.Join(params["redirect_uri"], " "))
	}
	// A browser cannot post to a private-use scheme, such as com.example.app:/callback.
	req.formPost = params.Get("response_mode") == "form_post" && isWebURI(req.redirectURI)
	return req, nil
}

// isWebURI reports whether a registered URI uses http or https.
func isWebURI(uri string) bool {
	scheme, _, _ := strings.Cut(strings.ToLower(uri), ":")
	return scheme == "http" || scheme == "https"
}

// validate checks and parses the parameters that parseAuthRequest has not checked. It ignores
// unknown parameters. Its error is an *oauthError, which the caller sends to the app.
func (req *authRequest) validate(n *node.Node) error {
	if err := checkRepeated(req.params); err != nil {
		return err
	}
	get := req.params.Get
	req.prompts = strings.Fields(get("prompt"))
	const noRequestObjects = "request objects are not supported; use query parameters"
	switch {
	case get("request") != "":
		return newOAuthError("request_not_supported", noRequestObjects)
	case get("request_uri") != "":
		return newOAuthError("request_uri_not_supported", noRequestObjects)
	case get("response_type") == "":
		return invalidRequest("response_type is missing")
	case get("response_type") != "code":
		return newOAuthError("unsupported_response_type", "response_type: must be code")
	case get("response_mode") != "" && get("response_mode") != "query" && !req.formPost:
		return invalidRequest(
			"response_mode: must be query, or form_post with an http or https redirect_uri")
	case len(get("nonce")) > realm.MaxNonceBytes:
		return invalidRequest(fmt.Sprintf("nonce: must have at most %d bytes", realm.MaxNonceBytes))
	case len(req.prompts) > 1 && req.hasPrompt("none"):
		return invalidRequest("prompt: none cannot be combined with other values")
	}

	req.maxAge = -1
	if get("max_age") != "" {
		// A limit of 31 bits keeps the conversion to a time.Duration from overflowing.
		seconds, err := strconv.ParseUint(get("max_age"), 10, 31)
		if err != nil {
			return invalidRequest("max_age: must be a number of seconds")
		}
		req.maxAge = time.Duration(seconds) * time.Second
	}
	if get("id_token_hint") != "" {
		hint, ok := n.ParseHint(get("id_token_hint"))
		if !ok {
			return invalidRequest("id_token_hint: must be an ID token from this issuer")
		}
		req.expectedUser = hint.User
	}
	return req.parseChallenge()
}

// parseChallenge parses the PKCE challenge (RFC 7636, section 4.3), which public clients must send.
func (req *authRequest) parseChallenge() error {
	challenge, method := req.params.Get("code_challenge"), req.params.Get("code_challenge_method")
	if challenge == "" {
		if req.app.Public() || method != "" {
			return invalidRequest("code_challenge is missing")
		}
		return nil
	}
	hash, err := base64.RawURLEncoding.Strict().DecodeString(challenge)
	if method != "S256" || err != nil || len(hash) != len(req.challenge) {
		return invalidRequest(
			"code_challenge: must be a base64url SHA-256 hash, with code_challenge_method S256")
	}
	req.challenge = realm.Hash(hash)
	return nil
}

func (req *authRequest) hasPrompt(value string) bool { return slices.Contains(req.prompts, value) }

func (req *authRequest) appName() string { return cmp.Or(req.app.Name, req.app.ID) }

// respond sends the browser to the app's redirect URI with the given response, which holds a code
// or an error. It adds the parameters "state" and "iss" (RFC 9207).
func (h Handlers) respond(
	w http.ResponseWriter, r *http.Request, req *authRequest, response url.Values,
) error {
	response.Set("iss", h.Node.Issuer())
	if state := req.params.Get("state"); state != "" {
		response.Set("state", state)
	}
	if req.formPost { // OAuth 2.0 Form Post Response Mode, section 2
		title := languageOf(r).Say("Redirecting…")
		return dialog{Title: title, PostTo: template.URL(req.redirectURI), Fields: response}.write(w, r)
	}
	return redirectFromDialog(w, r, withQuery(req.redirectURI, response))
}

// respondWithError sends the browser to the app's redirect URI with err as the response, if err is
// an *oauthError. It returns any other error unchanged.
func (h Handlers) respondWithError(
	w http.ResponseWriter, r *http.Request, req *authRequest, err error,
) error {
	e, ok := errors.AsType[*oauthError](err)
	if !ok {
		return err
	}
	return h.respond(w, r, req, url.Values{"error": {e.Code}, "error_description": {e.Description}})
}
