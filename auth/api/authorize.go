package api

import (
	"cmp"
	"encoding/base64"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"dongne/auth/node"
	"dongne/auth/realm"
	"dongne/internal/serve"
)

// freshMax is how long after a log-in a request counts for which the user was to log in anew.
const freshMax = 10 * time.Minute

// afterLogIn is the parameter by which a request comes back from the log-in: with the session that there was before, if any.
const afterLogIn = "after_log_in"

// An asking is an authorization request: RFC 6749, section 4.1.1, and OpenID Connect Core, section 3.1.2.1.
type asking struct {
	url.Values
	app    realm.Client
	to     string // where the answer goes
	prompt []string
	maxAge time.Duration // since the log-in; -1: any

	user    realm.User
	session realm.Session // the user's own; zero: nobody has logged in
}

// Authorize is GET /authorize: a client's question for a code, which the browser takes back to it. On the way people log in, and say
// whether a client that is not ours may know who they are.
func (h Handlers) Authorize(w http.ResponseWriter, r *http.Request) error {
	return h.authorize(w, r, r.URL.RawQuery, "")
}

// AuthorizeForm is POST /authorize. The browser is to ask again with GET: from another site's form it brings no cookie.
func (h Handlers) AuthorizeForm(w http.ResponseWriter, r *http.Request) error {
	form, err := readForm(r)
	if err != nil {
		return formProblem(err)
	}
	return redirect(w, r, h.Node.Issuer()+"/authorize?"+form.Encode())
}

// Consent is POST /consent: what the user has answered.
func (h Handlers) Consent(w http.ResponseWriter, r *http.Request) error {
	form, err := readForm(r)
	if err != nil {
		return formProblem(err)
	}
	return h.authorize(w, r, form.Get("request"), form.Get("answer"))
}

// formProblem is an error of readForm for people.
func formProblem(err error) error {
	var e *oauthError
	if errors.As(err, &e) {
		return serve.Problem(e.status, "request-invalid", "%s", e.Description)
	}
	return err
}

func (h Handlers) authorize(w http.ResponseWriter, r *http.Request, query, answer string) error {
	q, err := h.ask(r, query)
	if err != nil {
		return err
	}
	code := ""
	h.whoAsks(r, q)
	err = q.check()
	if err == nil && q.mustLogIn(h.Node) {
		if !slices.Contains(q.prompt, "none") {
			return h.sendToLogIn(w, r, q)
		}
		err = invalid("login_required", "the user is not logged in, or must log in again")
	}
	scope := node.Granted(&q.app, &q.user, strings.Fields(q.Get("scope")))
	if err == nil && answer == "" && h.mustConsent(q, scope) {
		if !slices.Contains(q.prompt, "none") {
			return askConsent(w, r, q, scope, query)
		}
		err = invalid("consent_required", "the user has not given consent")
	}
	if err == nil && answer != "" && answer != "yes" {
		err = invalid("access_denied", "the user denied the request")
	}
	if err == nil {
		code, err = h.Node.Grant(r.Context(), q.grant(scope), answer != "" && !q.app.Own, From(r))
	}
	back, err := q.answer(h.Node.Issuer(), code, err)
	if err != nil {
		return err
	}
	if answer != "" {
		return redirectAfterForm(w, r, back)
	}
	return redirect(w, r, back)
}

// ask reads a question as far as it must be known whom to answer: what is wrong there is told to the user alone.
func (h Handlers) ask(r *http.Request, query string) (*asking, error) {
	form, err := url.ParseQuery(query)
	if err != nil {
		return nil, badRequest("query-invalid", "the app sent a malformed query string")
	}
	q := &asking{Values: form, to: form.Get("redirect_uri")}
	known := false
	if q.app, known, err = h.Node.App(r.Context(), form.Get("client_id")); err != nil {
		return nil, err
	}
	if !known {
		return nil, badRequest("client-unknown", "client_id: %q is not a registered app",
			form.Get("client_id"))
	}
	if q.to == "" && len(q.app.Redirects) == 1 {
		q.to = q.app.Redirects[0]
	}
	if !node.Redirects(&q.app, q.to) || len(form["redirect_uri"]) > 1 {
		return nil, badRequest("redirect-unknown", "redirect_uri: %q is not registered for %s", q.to, q.app.ID)
	}
	return q, nil
}

// check says what is wrong with the rest. What is not known is not looked at.
func (q *asking) check() error {
	for _, name := range slices.Sorted(maps.Keys(q.Values)) {
		if len(q.Values[name]) > 1 {
			return invalidRequest(name + " must not be repeated")
		}
	}
	challenge, method := q.Get("code_challenge"), q.Get("code_challenge_method")
	hash, err := base64.RawURLEncoding.Strict().DecodeString(challenge)
	q.prompt, q.maxAge = strings.Fields(q.Get("prompt")), -1
	seconds, notNumber := strconv.ParseUint(q.Get("max_age"), 10, 31)
	if notNumber == nil {
		q.maxAge = time.Duration(seconds) * time.Second
	}
	switch {
	case q.Get("request") != "":
		return invalid("request_not_supported", "request objects are not supported; use query parameters")
	case q.Get("request_uri") != "":
		return invalid("request_uri_not_supported",
			"request objects are not supported; use query parameters")
	case q.Get("response_type") != "code":
		return invalid("unsupported_response_type", "response_type: must be code")
	case q.Get("response_mode") != "" && q.Get("response_mode") != "query":
		return invalidRequest("response_mode: must be query")
	case challenge == "" && (q.app.Public() || method != ""):
		return invalidRequest("code_challenge is missing")
	case challenge != "" && (method != "S256" || err != nil || len(hash) != len(realm.Hash{})):
		return invalidRequest(
			"code_challenge: must be a base64url SHA-256 hash, with code_challenge_method S256")
	case len(q.Get("nonce")) > realm.NonceBytesMax:
		return invalidRequest("nonce: must have at most " + strconv.Itoa(realm.NonceBytesMax) + " bytes")
	case q.Get("max_age") != "" && notNumber != nil:
		return invalidRequest("max_age: must be a number of seconds")
	case len(q.prompt) > 1 && slices.Contains(q.prompt, "none"):
		return invalidRequest("prompt: none cannot be combined with other values")
	}
	return nil
}

// whoAsks fills in the user who is logged in in this browser, if there is one.
func (h Handlers) whoAsks(r *http.Request, q *asking) {
	c := callerOf(r)
	q.user = h.Node.User(c.user)
	q.session, _ = h.Node.Session(c.session)
}

// mustLogIn says whether the user has to log in first, or again.
func (q *asking) mustLogIn(n *node.Node) bool {
	if q.session.User == "" {
		return true
	}
	age := n.Now().Sub(time.UnixMilli(q.session.Created))
	if q.Has(afterLogIn) && q.Get(afterLogIn) != q.session.ID.String() && age < freshMax {
		return false
	}
	hint, ours := n.Hint(q.Get("id_token_hint"))
	return slices.Contains(q.prompt, "login") || slices.Contains(q.prompt, "select_account") || q.maxAge >= 0 && age > q.maxAge ||
		ours && hint.User != q.user.ID
}

// sendToLogIn sends the browser to the log-in page, from where it comes back with the same question.
func (h Handlers) sendToLogIn(w http.ResponseWriter, r *http.Request, q *asking) error {
	q.Set(afterLogIn, "none")
	if q.session.User != "" {
		q.Set(afterLogIn, q.session.ID.String())
	}
	issuer, err := url.Parse(h.Node.Issuer())
	if err != nil {
		return err
	}
	page := url.Values{"next": {issuer.Path + "/authorize?" + q.Encode()}, "app": {q.name()}}
	if hint := q.Get("login_hint"); hint != "" {
		page.Set("login", hint)
	}
	return redirect(w, r, issuer.String()+"/?"+page.Encode())
}

func (q *asking) name() string { return cmp.Or(q.app.Name, q.app.ID) }

// mustConsent says whether the user is to be asked what the client may know. Any program on his machine can say that it is a public client
// there; so he is asked each time, and sees that one wants to come in (RFC 8252, section 8.6).
func (h Handlers) mustConsent(q *asking, scope []string) (must bool) {
	switch {
	case q.app.Public() && !strings.HasPrefix(q.to, "https://"):
		return true
	case q.app.Own:
		return false
	}
	h.Node.Read(func(s *realm.State) { must = !s.Allowed(q.user.ID, q.app.ID, strings.Join(scope, " ")) })
	return must || slices.Contains(q.prompt, "consent")
}

// scopeTexts say what a client learns by a scope.
var scopeTexts = map[string]string{
	node.ScopeOpenID:  "Identify you by your user ID",
	node.ScopeProfile: "See your username and name",
	node.ScopeEmail:   "See your e-mail address",
	node.ScopePhone:   "See your phone number",
	node.ScopeGroups:  "See your groups",
	node.ScopeOffline: "Keep this access after you log out",
}

func askConsent(w http.ResponseWriter, r *http.Request, q *asking, scope []string, query string) error {
	say := languageOf(r).Say
	page := dialog{Title: say("%s wants to access your account", q.name()),
		Text: say("You are logged in as %s. This app will be able to:", q.user.Login),
		Yes:  say("Allow"), No: say("Deny"), Action: "consent", Request: query}
	if u, err := url.Parse(q.to); err == nil && u.Host != "" {
		page.Text = say("You are logged in as %s. This app (%s) will be able to:", q.user.Login, u.Host)
	}
	for _, s := range scope {
		if text := scopeTexts[s]; text != "" {
			page.Items = append(page.Items, say(text))
		}
	}
	if q.app.Own {
		page.Items = append(page.Items, say("Act on your behalf"))
	}
	return page.write(w, r)
}

// grant is what the code will stand for.
func (q *asking) grant(scope []string) realm.Grant {
	g := realm.Grant{User: q.user.ID, LogIn: q.session.ID, Client: q.app.ID, Redirect: q.Get("redirect_uri"), Scope: strings.Join(scope, " "), Nonce: q.Get("nonce")}
	hash, _ := base64.RawURLEncoding.DecodeString(q.Get("code_challenge")) // looked at before
	copy(g.Challenge[:], hash)
	return g
}

// answer returns where the browser goes with the code, or with the error that there is for the client. Any other error stays.
func (q *asking) answer(issuer, code string, err error) (string, error) {
	out := url.Values{"iss": {issuer}} // RFC 9207
	var no *oauthError
	var refused *node.Refused
	switch {
	case err == nil:
		out.Set("code", code)
	case errors.As(err, &no):
		out.Set("error", no.Code)
		out.Set("error_description", no.Description)
	case errors.As(err, &refused):
		out.Set("error", "temporarily_unavailable")
	default:
		return "", err
	}
	if q.Has("state") {
		out.Set("state", q.Get("state"))
	}
	return withQuery(q.to, out), nil
}
