package gateway

import (
	"context"
	"encoding/json"
	"io"
	"mime"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"dongne/full/internal/edge/identity"
	"dongne/full/internal/edge/session"
	"dongne/full/internal/gateway/control"
	"dongne/full/internal/serve"
)

const (
	// loginPageName is the path of the login page, relative to the start page.
	loginPageName = "login"

	// loginAPIPrefix is the path prefix under which the login page calls auth's endpoints. The
	// gateway serves this prefix on every host, because an app's host has no route to auth.
	loginAPIPrefix = ownPrefix + "/auth/"
)

// loginEndpoints lists the endpoints of auth that exist under loginAPIPrefix. They are all public.
// Auth's other endpoints are left out, so that an app's scripts cannot call them with the visitor's
// session.
var loginEndpoints = []string{
	"GET login/ways", "POST login", "POST login/code", "POST login/by-code", "POST login/providers/*",
	"POST signup", "POST invitations/accept", "POST password/forgotten", "POST password/reset",
}

// redirectToLogin handles a request that was rejected with authErr. If a browser has opened a page
// without a session, it is redirected to the login page, and returns to the original page after the
// login. For all other requests, redirectToLogin returns authErr.
func (s *Sessions) redirectToLogin(w http.ResponseWriter, r *http.Request, authErr error) error {
	if s.Transport == nil || !identity.NeedsLogin(r.Header) {
		return authErr
	}
	query := url.Values{"next": {r.URL.RequestURI()}}
	w.Header().Del("WWW-Authenticate")
	w.Header().Set("Cache-Control", "no-store")
	http.Redirect(w, r, ownPrefix+"/"+loginPageName+"?"+query.Encode(), http.StatusSeeOther)
	return nil
}

// serveLoginAPI handles the requests of the login page. It handles "POST session", which sets the
// session cookies, without forwarding it, because the cookies depend on the host. It forwards the
// requests in loginEndpoints to auth, without cookies or an Authorization header. The requests for
// a password login skip checkAuthRoute, so that operators can log in while auth's route is switched
// off.
func (rt *Router) serveLoginAPI(w http.ResponseWriter, r *http.Request) error {
	s := rt.Sessions
	endpoint := r.PathValue("endpoint")
	pattern := r.Method + " " + endpoint
	providerID, isProvider := strings.CutPrefix(endpoint, "login/providers/")
	if isProvider && !strings.Contains(providerID, "/") {
		pattern = r.Method + " login/providers/*"
	}
	switch {
	case s.Transport == nil:
		return errNoPath
	case pattern == "POST session":
		return s.HandleStart(w, r)
	case !slices.Contains(loginEndpoints, pattern):
		return errNoPath
	case pattern != "GET login/ways" && pattern != "POST login":
		if err := rt.checkAuthRoute(w, r); err != nil {
			return err
		}
	}
	serve.LimitBody(r, maxAuthBodyBytes)
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return err
	}
	header := browserHeader(r)
	header["Content-Type"] = r.Header["Content-Type"]
	header["Accept-Language"] = r.Header["Accept-Language"]
	ctx, cancel := context.WithTimeout(r.Context(), responseTimeout)
	defer cancel()
	path := url.URL{Path: "/" + endpoint}
	target := authURL + path.EscapedPath()
	response, body, err := send(ctx, s.Transport, r.Method, target, header, body, maxAuthBodyBytes)
	if err != nil {
		return authUnavailable("log in", err)
	}
	for _, name := range []string{"Content-Type", "Retry-After", "WWW-Authenticate"} {
		w.Header()[http.CanonicalHeaderKey(name)] = response.Header.Values(name)
	}
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(response.StatusCode)
	_, err = w.Write(body)
	return err
}

// checkAuthRoute applies the access rules, rate limits and kill switch of auth's route to an
// anonymous request. Operators rely on them to prevent sign-ups, or to stop a flood of SMS messages
// with login codes.
func (rt *Router) checkAuthRoute(w http.ResponseWriter, r *http.Request) error {
	route := rt.Proxy(authName)
	if route == nil {
		return errNoPath
	}
	if route.Auth == AuthRequired {
		return serve.Problem(http.StatusForbidden, "unauthenticated",
			"only a password login is available, because auth's route requires a login")
	}
	now := time.Now()
	if err := route.checkRates(w, r, "", now); err != nil {
		return err
	}
	mode := rt.Control().Route(authName).Decide(now, clientAddress(r)).Mode
	if mode == control.Off || mode == control.Static {
		return route.switchedOff(r)
	}
	return nil
}

// LogIn handles a login form on an app's own page, which has these fields:
//
//	login, password  the credentials
//	code             the second factor, if the user has one
//	next             the URL to open after the login
//
// On success, it sets the session cookies and redirects to next. Otherwise it redirects to the login
// page with an error code. It returns a problem if the body is not a valid form.
func (s *Sessions) LogIn(w http.ResponseWriter, r *http.Request) error {
	form, err := readForm(r)
	if err != nil {
		return err
	}
	next := s.CheckNext(r, form.Get("next"))
	if next == "" {
		next = "/"
	}
	tokens, errorCode := s.checkPassword(r, form)
	if errorCode == "" {
		if err := s.Start(w, r, tokens); err != nil {
			errorCode = codeAuthUnavailable
		}
	}
	if errorCode != "" {
		query := url.Values{"refused": {errorCode}, "next": {next}}
		next = homePath(r) + loginPageName + "?" + query.Encode()
	}
	http.Redirect(w, r, next, http.StatusSeeOther)
	return nil
}

// readForm parses a URL-encoded request body. It returns a 415 problem for another content type,
// and a 400 problem for a malformed body.
func readForm(r *http.Request) (url.Values, error) {
	mediaType, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	if mediaType != formType {
		return nil, serve.Problem(http.StatusUnsupportedMediaType, "content-type",
			"this endpoint accepts only a form (%s); send JSON to /auth/login instead", formType)
	}
	serve.LimitBody(r, maxAuthBodyBytes)
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return nil, err
	}
	form, err := url.ParseQuery(string(body))
	if err != nil {
		return nil, serve.Problem(http.StatusBadRequest, "form-invalid",
			"the form is not correctly percent-encoded")
	}
	return form, nil
}

// checkPassword sends a form's credentials to auth, and returns the tokens of the new session. If
// the login fails, it returns a problem code instead, which the login page turns into a message.
func (s *Sessions) checkPassword(r *http.Request, form url.Values) (_ session.Tokens, errorCode string) {
	credentials := map[string]string{}
	for _, field := range []string{"login", "password", "code"} {
		credentials[field] = form.Get(field)
	}
	ctx, cancel := context.WithTimeout(r.Context(), responseTimeout)
	defer cancel()
	credentialsJSON := string(encode(credentials))
	status, body, err := s.post(ctx, "/login", browserHeader(r), "application/json", credentialsJSON)
	var response tokenResponse
	if err == nil {
		err = json.Unmarshal(body, &response)
	}
	tokens, complete := response.tokens()
	// The code "busy" means that auth is running but overloaded, so it is passed to the login page.
	authFailed := status >= 500 && response.Code != "busy"
	switch {
	case err == nil && status == http.StatusOK && complete:
		return tokens, ""
	case err != nil || response.Code == "" || authFailed:
		return session.Tokens{}, codeAuthUnavailable
	}
	return session.Tokens{}, response.Code
}

// LogOut revokes the request's session at auth, clears the cookies, and redirects to the start
// page. It returns a problem and keeps the cookies if auth is down or the token does not belong to
// a login session.
func (s *Sessions) LogOut(w http.ResponseWriter, r *http.Request) error {
	if authorization := r.Header["Authorization"]; len(authorization) > 0 {
		ctx, cancel := context.WithTimeout(r.Context(), authTimeout)
		defer cancel()
		header := browserHeader(r)
		header["Authorization"] = authorization
		status, _, err := s.post(ctx, "/logout", header, "application/json", "")
		if status == http.StatusForbidden {
			return serve.Problem(status, "not-a-session",
				"only a login session can log out; send its cookies or its token")
		}
		if err != nil || status >= 500 {
			return authUnavailable("log out", err)
		}
	}
	s.Clear(w, r)
	http.Redirect(w, r, homePath(r), http.StatusSeeOther)
	return nil
}
