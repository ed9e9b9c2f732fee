package api

import (
	"net/http"

	"dongne/internal/serve"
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
