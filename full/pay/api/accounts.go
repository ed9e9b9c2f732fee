package api

import (
	"context"
	"errors"
	"net/http"

	"dongne/full/internal/people"
	"dongne/full/internal/serve"
	"dongne/full/pay/ledger"
)

// listAccounts responds with a page of accounts. Listing another owner's accounts requires
// ScopeRead or ScopeWrite.
func (h handlers) listAccounts(w http.ResponseWriter, r *http.Request, caller serve.Identity) error {
	limit, err := serve.Limit(r, defaultPageSize, maxPageSize)
	if err != nil {
		return err
	}
	params := r.URL.Query()
	owner, err := h.findOwner(r, caller, params.Get("owner"))
	if err != nil {
		return err
	}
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

// resolveWalletOwner checks the field "user". A privileged caller can open any user's wallet and might
// send the stored ID of a user whom auth has lost, so it must use IDs.
func (h handlers) resolveWalletOwner(r *http.Request, req *ledger.Request, body OpenAccountBody) error {
	if body.User == "" || body.User == req.By || h.People == nil {
		return nil
	}
	if !req.Privileged {
		return h.resolveOwnLogin(r, req, body)
	}
	_, nameErr := h.resolver().StrictID(r, body.User)
	if nameErr == nil {
		return nil
	}
	if errors.Is(nameErr, context.DeadlineExceeded) {
		wallets, err := h.node.UserAccounts(r.Context(), body.User)
		if err != nil || len(wallets) > 0 {
			return err
		}
	}
	isRetry, err := h.node.KeyUsed(r.Context(), req)
	if err != nil || isRetry {
		return err
	}
	return nameErr
}

// resolveOwnLogin makes req open the caller's wallet if the field "user" is the caller's login, and
// not also another user's ID.
func (h handlers) resolveOwnLogin(r *http.Request, req *ledger.Request, body OpenAccountBody) error {
	found, err := h.People.ByIDs(r.Context(), r.Header.Get("Authorization"), []string{req.By, body.User})
	if err != nil && !errors.Is(err, people.ErrUnsupported) {
		problem := serve.Problem(http.StatusServiceUnavailable, "auth-away",
			"cannot look up your login; try again later, or use your ID %q", req.By)
		return problem.RetryAfter(retryAfter).Because(err)
	}
	if len(found) != 1 || found[0].ID != req.By || found[0].Login != body.User {
		return nil
	}
	// Do not set req.Original. The wallet's ID selects the shard, and requests with the same
	// fingerprint must go to the same shard.
	body.User = req.By
	req.Action, err = body.Action(Target{}, "")
	return err
}
