package api

import (
	"net/http"
	"net/url"
	"slices"

	"dongne/auth/node"
	"dongne/auth/realm"
	"dongne/internal/serve"
)

// LogOutFromApp is GET /logout, to which an app redirects the browser to log the user out (OpenID
// Connect RP-Initiated Logout 1.0).
func (h Handlers) LogOutFromApp(w http.ResponseWriter, r *http.Request) error {
	return h.leave(w, r, r.URL.RawQuery, "")
}

// logOutByForm is the same as a form, or the answer to the question whether to log out.
func (h Handlers) logOutByForm(w http.ResponseWriter, r *http.Request) error {
	form, err := readForm(r)
	if err != nil {
		return formProblem(err)
	}
	if form.Get("answer") == "" { // from another site's form a browser brings no cookie
		return redirect(w, r, h.Node.Issuer()+"/logout?"+form.Encode())
	}
	if err := serve.CrossOrigin(r); err != nil {
		return err
	}
	return h.leave(w, r, form.Get("request"), form.Get("answer"))
}

// leave logs out at once who comes with an ID token of his own; all others are asked, or any page could log people out (section 6).
func (h Handlers) leave(w http.ResponseWriter, r *http.Request, query, answer string) error {
	form, err := url.ParseQuery(query)
	if err != nil {
		return badRequest("query-invalid", "the app sent a malformed query string")
	}
	to, err := h.afterLeaving(r, form)
	if err != nil {
		return err
	}
	hint, ours := h.Node.Hint(form.Get("id_token_hint"))
	q := &asking{}
	h.whoAsks(r, q)
	say := languageOf(r).Say
	if q.session.User != "" && answer == "" && (!ours || hint.User != q.user.ID) {
		return dialog{Title: say("Log out?"), Text: say("You are logged in as %s.", q.user.Login),
			Yes: say("Log out"), No: say("Cancel"), Action: "logout", Request: query}.write(w, r)
	}
	if answer == "" || answer == "yes" {
		if err := h.endBoth(r, q, hint); err != nil {
			return err
		}
		h.Browser.Clear(w, r)
	}
	switch {
	case to != "" && answer != "":
		return redirectAfterForm(w, r, to)
	case to != "":
		return redirect(w, r, to)
	case answer == "no":
		return dialog{Title: say("You are still logged in")}.write(w, r)
	}
	return dialog{Title: say("You are logged out")}.write(w, r)
}

// endBoth ends the browser's own session, and that of the client which sent it, if it said so.
func (h Handlers) endBoth(r *http.Request, q *asking, hint node.Hint) error {
	ends := []realm.Session{q.session}
	if id, ok := realm.ParseSession(hint.Session); ok {
		ends = append(ends, realm.Session{ID: id, User: hint.User})
	}
	for _, x := range ends {
		if x.User == "" {
			continue
		}
		if err := node.IgnoreRefusal(h.end(r, x.ID, x.User), realm.Unknown); err != nil {
			return err
		}
	}
	return nil
}

// afterLeaving is where the browser goes then, which the client must have registered; "" if it stays.
func (h Handlers) afterLeaving(r *http.Request, form url.Values) (string, error) {
	to := form.Get("post_logout_redirect_uri")
	if to == "" {
		return "", nil
	}
	client := form.Get("client_id")
	if hint, ours := h.Node.Hint(form.Get("id_token_hint")); ours && client == "" {
		client = hint.Client
	}
	app, _, err := h.Node.App(r.Context(), client)
	if err != nil {
		return "", err
	}
	if !slices.Contains(app.Leaves, to) {
		return "", badRequest("redirect-unknown", "post_logout_redirect_uri: %q is not registered for %q", to, client)
	}
	if form.Has("state") {
		to = withQuery(to, url.Values{"state": {form.Get("state")}})
	}
	return to, nil
}
