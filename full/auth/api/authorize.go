package api

import (
	"errors"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"time"

	"dongne/full/auth/node"
	"dongne/full/auth/realm"
)

// loginPromptParam is the query parameter that auth adds to an authorization request before it
// sends the browser to the login page. Its value comes from [node.Node.LoginPrompt].
const loginPromptParam = "after_log_in"

// maxNewLoginAge is how long a new login counts as fresh for the authorization request that
// demanded the login. The period is long enough for the user to give consent.
const maxNewLoginAge = 10 * time.Minute

// Authorize handles GET /authorize, the authorization endpoint. If necessary, it asks the user to log in
// and to give consent. It then sends the browser back to the app with a code.
func (h Handlers) Authorize(w http.ResponseWriter, r *http.Request) error {
	return h.authorize(w, r, r.URL.RawQuery, "")
}

// AuthorizeForm handles POST /authorize. It redirects to GET /authorize, because browsers do not send the
// session cookies with a form from another site.
func (h Handlers) AuthorizeForm(w http.ResponseWriter, r *http.Request) error {
	form, err := readForm(r)
	if err != nil {
		return formProblem(err)
	}
	return redirect(w, r, h.Node.Issuer()+"/authorize?"+form.Encode())
}

// Consent handles POST /consent, which receives the user's answer on the consent page.
func (h Handlers) Consent(w http.ResponseWriter, r *http.Request) error {
	form, err := readForm(r)
	if err != nil {
		return formProblem(err)
	}
	return h.authorize(w, r, form.Get("request"), form.Get("answer"))
}

// authorize handles the authorization request in the given query string. The parameter answer is
// the value of the button that the user chose on the consent page, or "" if they have not seen that
// page.
func (h Handlers) authorize(w http.ResponseWriter, r *http.Request, query, answer string) error {
	req, err := h.parseAuthRequest(r, query)
	if err != nil {
		return err
	}
	reject := func(err error) error { return h.respondWithError(w, r, req, err) }
	if err := req.validate(h.Node); err != nil {
		return reject(err)
	}

	user, session := h.loggedInUser(r)
	isOtherUser := user.ID != "" && req.expectedUser != "" && user.ID != req.expectedUser
	// If loginPrompt is set, the user has just returned from the login page, where they logged in
	// as someone other than the expected user (OpenID Connect Core, section 3.1.2.2).
	if isOtherUser && req.loginPrompt != "" {
		return reject(newOAuthError("login_required", "the user is not the one in id_token_hint"))
	}
	if isOtherUser || h.needsLogin(req, session) {
		if req.hasPrompt("none") {
			return reject(newOAuthError("login_required", "the user is not logged in, or must log in again"))
		}
		return h.redirectToLogin(w, r, req, session.ID)
	}

	scope := node.GrantableScope(&req.app, &user, strings.Fields(req.params.Get("scope")))
	if answer == "" && h.needsConsent(req, user.ID, scope) {
		if req.hasPrompt("none") {
			return reject(newOAuthError("consent_required", "the user has not given consent"))
		}
		return showConsentPage(w, r, req, h.displayName(user), scope, query)
	}
	if answer != "" && answer != "yes" {
		return reject(newOAuthError("access_denied", "the user denied the request"))
	}

	grant := realm.Grant{
		User:      user.ID,
		LogIn:     session.ID,
		Client:    req.app.ID,
		Redirect:  req.params.Get("redirect_uri"),
		Scope:     strings.Join(scope, " "),
		Nonce:     req.params.Get("nonce"),
		Challenge: req.challenge,
	}
	storeConsent := answer == "yes" && !req.app.FirstParty
	code, err := h.Node.Grant(r.Context(), grant, storeConsent, requesterOf(r))
	if _, ok := errors.AsType[*node.RejectedError](err); ok {
		return reject(newOAuthError("temporarily_unavailable", "auth could not issue a code; try again"))
	}
	if err != nil {
		return err
	}
	return h.respond(w, r, req, url.Values{"code": {code}})
}

// loggedInUser returns the browser's user and login session. Both are zero values if the browser is
// not logged in.
func (h Handlers) loggedInUser(r *http.Request) (realm.User, realm.Session) {
	session, _ := h.Node.Session(callerOf(r).session)
	return h.Node.User(session.User), session
}

// needsLogin reports whether the browser has no session, or the request demands a more recent
// login.
func (h Handlers) needsLogin(req *authRequest, session realm.Session) bool {
	if session.User == "" {
		return true
	}
	age := h.Node.Now().Sub(time.UnixMilli(session.Created))
	if age < maxNewLoginAge && h.Node.LoggedInAfter(req.loginPrompt, req.params.Encode(), session) {
		return false
	}
	tooOld := req.maxAge >= 0 && age > req.maxAge
	return tooOld || req.hasPrompt("login") || req.hasPrompt("select_account")
}

// redirectToLogin sends the browser to the login page. After the login, that page repeats the
// authorization request.
func (h Handlers) redirectToLogin(
	w http.ResponseWriter, r *http.Request, req *authRequest, current realm.SessionID,
) error {
	prompt, err := h.Node.LoginPrompt(req.params.Encode(), current)
	if err != nil {
		return err
	}
	issuer, err := url.Parse(h.Node.Issuer())
	if err != nil {
		return err
	}
	next := maps.Clone(req.params)
	next.Set(loginPromptParam, prompt)
	query := url.Values{"next": {issuer.Path + "/authorize?" + next.Encode()}, "app": {req.appName()}}
	if hint := req.params.Get("login_hint"); hint != "" {
		query.Set("login", hint)
	}
	return redirectFromDialog(w, r, h.Node.Issuer()+"/login?"+query.Encode())
}

// needsConsent reports whether the user must see the consent page.
func (h Handlers) needsConsent(req *authRequest, user string, scope []string) bool {
	// Always ask if the client is public and has no https redirect URI, because any program on the
	// user's device can impersonate such a client (RFC 8252, section 8.6).
	if req.app.Public() && !strings.HasPrefix(req.redirectURI, "https://") {
		return true
	}
	if req.app.FirstParty {
		return false
	}
	allowed := false
	h.Node.Read(func(s *realm.State) { allowed = s.HasConsent(user, req.app.ID, strings.Join(scope, " ")) })
	return !allowed || req.hasPrompt("consent")
}

// scopeDescriptions describe the scopes on the consent page.
var scopeDescriptions = map[string]string{
	node.ScopeOpenID:  "Identify you by your user ID",
	node.ScopeProfile: "See your username and name",
	node.ScopeEmail:   "See your e-mail address",
	node.ScopePhone:   "See your phone number",
	node.ScopeGroups:  "See your groups",
	node.ScopeOffline: "Keep this access after you log out",
}

// showConsentPage asks the user whether to grant the given scope to the app. The page's form posts
// the original query to /consent.
func showConsentPage(
	w http.ResponseWriter, r *http.Request, req *authRequest, userName string, scope []string, query string,
) error {
	translate := languageOf(r).Say
	page := dialog{
		Title:   translate("%s wants to access your account", req.appName()),
		Text:    translate("You are logged in as %s. This app will be able to:", userName),
		Yes:     translate("Allow"),
		No:      translate("Deny"),
		Action:  "consent",
		Request: query,
	}
	if u, err := url.Parse(req.redirectURI); err == nil && u.Host != "" {
		page.Text = translate("You are logged in as %s. This app (%s) will be able to:", userName, u.Host)
	}
	for _, s := range scope {
		if description := scopeDescriptions[s]; description != "" {
			page.Items = append(page.Items, translate(description))
		}
	}
	if req.app.FirstParty {
		page.Items = append(page.Items, translate("Act on your behalf"))
	}
	return page.write(w, r)
}
