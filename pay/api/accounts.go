package api

import (
	"net/http"

	"dongne/internal/serve"
	"dongne/pay/ledger"
)

func (h handlers) accounts(w http.ResponseWriter, r *http.Request, caller serve.Identity) error {
	limit, err := serve.Limit(r, pageSize, pageSizeMax)
	if err != nil {
		return err
	}
	owner := r.URL.Query().Get("owner")
	if owner != "" && owner != caller.User && !caller.May(Write) {
		if _, err := serve.Scope(r, Read); err != nil {
			return err
		}
	}
	found, next, err := viewFor(h.node, caller).Accounts(r.Context(), r.URL.Query().Get("cursor"), owner, limit)
	if err != nil {
		return err
	}
	return serve.List(w, found, next)
}

func (h handlers) account(w http.ResponseWriter, r *http.Request, caller serve.Identity) error {
	found, err := viewFor(h.node, caller).Account(r.Context(), r.PathValue("account"))
	if err != nil {
		return err
	}
	tag := entityTag(&found)
	w.Header().Set("ETag", tag)
	if noneMatch(r.Header, tag) {
		w.WriteHeader(http.StatusNotModified)
		return nil
	}
	return serve.JSON(w, http.StatusOK, found)
}

// person is what others may know of a user before they pay him.
type person struct {
	User     string                   `json:"user"`
	Name     string                   `json:"name"` // auth tells nobody else's
	Accounts []ledger.UserAccountView `json:"accounts"`
}

func (h handlers) person(w http.ResponseWriter, r *http.Request, _ serve.Identity) error {
	name := r.PathValue("user")
	accounts, err := h.node.UserAccounts(r.Context(), name)
	if err != nil {
		return err
	}
	if len(accounts) == 0 {
		return serve.Problem(http.StatusNotFound, ledger.AccountUnknown.String(),
			"user %q has no account yet; sent with recipient, money is kept until it is claimed", name)
	}
	return serve.JSON(w, http.StatusOK, person{name, name, accounts})
}
