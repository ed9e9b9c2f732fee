package api

import (
	"html/template"
	"net/http"

	"dongne/full/internal/serve"
)

// StartSocialLogin handles POST /login/providers/{provider}.
func (h Handlers) StartSocialLogin(w http.ResponseWriter, r *http.Request) error {
	var body struct {
		Return string `json:"return"`
	}
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	page, err := h.Node.ParseReturnPage(body.Return)
	if err != nil {
		return badRequest("return-invalid", "return: %v", err)
	}
	login, err := h.Node.StartSocialLogin(r.Context(), r.PathValue("provider"), page, requesterOf(r))
	if err != nil {
		return err
	}
	return serve.JSON(w, http.StatusCreated, login)
}

// SocialLoginCallback handles GET and POST /login/callback, the redirect URI that is registered with
// providers. It sends the browser to the page that started the login.
func (h Handlers) SocialLoginCallback(w http.ResponseWriter, r *http.Request) error {
	params := r.URL.Query()
	if r.Method == http.MethodPost { // response_mode=form_post
		var err error
		params, err = readForm(r)
		if err != nil {
			return formProblem(err)
		}
	}
	result, err := h.Node.FinishSocialLogin(r.Context(), params)
	if err != nil {
		return err
	}
	if result.ConfirmHost == "" {
		return redirect(w, r, result.URL)
	}
	language := languageOf(r)
	page := dialog{
		Title: language.Say("Continue to %s?", result.ConfirmHost),
		Text:  language.Say("Continue only if you started this login there."),
		Link:  template.URL(result.URL), // ParseReturnPage has validated it
	}
	return page.write(w, r)
}
