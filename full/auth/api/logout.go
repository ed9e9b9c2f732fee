package api

// This file implements OpenID Connect RP-Initiated Logout 1.0. The section numbers in the comments
// refer to that specification. A "hint" is the ID token that an app sends in the parameter
// id_token_hint.

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"

	"dongne/full/auth/node"
	"dongne/full/auth/realm"
	"dongne/full/internal/serve"
)

// LogOutFromApp handles GET /logout, to which an app redirects the browser to log the user out.
func (h Handlers) LogOutFromApp(w http.ResponseWriter, r *http.Request) error {
	return h.logOutBrowser(w, r, r.URL.RawQuery, "")
}

// logOutByForm handles POST /logout with a form, which is either an app's request or the user's
// answer on the confirmation page.
func (h Handlers) logOutByForm(w http.ResponseWriter, r *http.Request) error {
	form, err := readForm(r)
	if err != nil {
		return formProblem(err)
	}
	if form.Get("answer") == "" {
		// This is an app's request. Redirect to GET, because browsers do not send the session
		// cookies with a form from another site.
		return redirect(w, r, h.Node.Issuer()+"/logout?"+form.Encode())
	}
	if err := serve.CrossOrigin(r); err != nil {
		return err
	}
	return h.logOutBrowser(w, r, form.Get("request"), form.Get("answer"))
}

// logOutBrowser handles the logout request in the given query string. The parameter answer is the
// value of the button that the user chose on the confirmation page, or "" if they have not seen
// that page. The user must confirm unless the request has a verified ID token for that user.
// Without that rule, any site could log them out (section 6).
func (h Handlers) logOutBrowser(w http.ResponseWriter, r *http.Request, query, answer string) error {
	params, err := url.ParseQuery(query)
	if err != nil {
		return errMalformedLink
	}
	hint, _ := h.Node.ParseHint(params.Get("id_token_hint")) // an invalid hint is ignored
	target, err := h.postLogoutURL(r, params, hint)
	if err != nil {
		return err
	}
	user, session := h.loggedInUser(r)
	translate := languageOf(r).Say
	isOwnHint := hint.Verified && hint.User == user.ID
	if user.ID != "" && answer == "" && !isOwnHint {
		return dialog{
			Title:   translate("Log out?"),
			Text:    translate("You are logged in as %s.", h.displayName(user)),
			Yes:     translate("Log out"),
			No:      translate("Cancel"),
			Action:  "logout",
			Request: query,
		}.write(w, r)
	}

	result := translate("You are still logged in")
	if answer == "" || answer == "yes" {
		if err := h.revokeSessions(r, session, hint); err != nil {
			return err
		}
		h.Browser.Clear(w, r)
		result = translate("You are logged out")
	}
	if target != "" {
		return redirectFromDialog(w, r, target)
	}
	return dialog{Title: result}.write(w, r)
}

// revokeSessions revokes the browser's login session, and the app session that the hint names.
// Anyone can forge an unverified hint. The session in such a hint is therefore revoked only if it
// belongs to the user who has just confirmed the logout.
func (h Handlers) revokeSessions(r *http.Request, login realm.Session, hint node.Hint) error {
	sessions := []realm.Session{login}
	if id, ok := realm.ParseSession(hint.Session); ok {
		app, _ := h.Node.Session(id)
		if app.IsApp() && (hint.Verified || app.User == login.User) {
			sessions = append(sessions, app)
		}
	}
	for _, session := range sessions {
		if session.User == "" {
			continue
		}
		err := h.revokeSession(r, session.ID, session.User)
		if err := node.IgnoreRejection(err, realm.Unknown); err != nil {
			return err
		}
	}
	return nil
}

// postLogoutURL returns the URL to redirect to after the logout, or "" if the request has none. It
// fails if client_id contradicts the hint (section 2), or if the app has not registered the URL
// (section 3). Without client_id, the app is taken from the hint, even from an unverified one. That
// adds no risk, because client_id is not authenticated either.
func (h Handlers) postLogoutURL(r *http.Request, params url.Values, hint node.Hint) (string, error) {
	clientID := cmp.Or(params.Get("client_id"), hint.Client)
	if hint.Client != "" && hint.Client != clientID {
		return "", logoutProblem("request-invalid",
			"id_token_hint was not issued to the client_id %q", clientID)
	}
	target := params.Get("post_logout_redirect_uri")
	if target == "" {
		return "", nil
	}
	if clientID == "" {
		return "", logoutProblem("redirect-unknown",
			"post_logout_redirect_uri needs a client_id or a valid id_token_hint")
	}
	app, _, err := h.Node.App(r.Context(), clientID)
	if err != nil {
		return "", err
	}
	if !slices.Contains(app.PostLogoutRedirects, target) {
		return "", logoutProblem("redirect-unknown",
			"the post_logout_redirect_uri %q is not registered for %q", target, clientID)
	}
	if state := params.Get("state"); state != "" {
		target = withQuery(target, url.Values{"state": {state}})
	}
	return target, nil
}

// logoutProblem returns a 400 error whose text tells the user what to do, and then gives the
// technical reason.
func logoutProblem(code, reason string, args ...any) error {
	return badRequest(code, "you were not logged out because the app's request is invalid; "+
		"log out on your account page, and tell the app's administrator that "+reason, args...)
}
