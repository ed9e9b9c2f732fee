package api

import (
	"net/http"

	"dongne/internal/serve"
	"dongne/pay/ledger"
)

// listAccounts responds with a page of accounts. Listing another owner's accounts requires
// ScopeRead or ScopeWrite.
func (h handlers) listAccounts(w http.ResponseWriter, r *http.Request, caller serve.Identity) error {
	limit, err := serve.Limit(r, defaultPageSize, maxPageSize)
	if err != nil {
		return err
	}
	params := r.URL.Query()
	owner := params.Get("owner")
	if owner != "" && owner != caller.User && !mayReadAll(caller) {
		return serve.ScopeMissing(ScopeRead)
	}
	accounts, next, err := h.view(caller).Accounts(r.Context(), params.Get("cursor"), owner, limit)
	if err != nil {
		return err
	}
	return serve.List(w, accounts, next)
}

// getAccount responds with an account, or with 304 if the client already has the current version.
func (h handlers) getAccount(w http.ResponseWriter, r *http.Request, caller serve.Identity) error {
	account, err := h.view(caller).Account(r.Context(), r.PathValue("account"))
	if err != nil {
		return err
	}
	etag := accountETag(&account)
	w.Header().Set("ETag", etag)
	if clientHasETag(r.Header, etag) {
		w.WriteHeader(http.StatusNotModified)
		return nil
	}
	return serve.JSON(w, http.StatusOK, account)
}

// payee is the public information about a user that a caller needs in order to pay them.
type payee struct {
	User     string                   `json:"user"`
	Name     string                   `json:"name"` // the user ID, as auth keeps names private
	Accounts []ledger.UserAccountView `json:"accounts"`
}

// getPayee responds with the accounts in which a user can be paid. Any caller may look these up.
func (h handlers) getPayee(w http.ResponseWriter, r *http.Request, _ serve.Identity) error {
	user := r.PathValue("user")
	accounts, err := h.node.UserAccounts(r.Context(), user)
	if err != nil {
		return err
	}
	if len(accounts) == 0 {
		return serve.Problem(http.StatusNotFound, ledger.AccountUnknown.String(),
			"user %q has no account yet; set recipient to send a transfer that they can claim later",
			user)
	}
	return serve.JSON(w, http.StatusOK, payee{User: user, Name: user, Accounts: accounts})
}
