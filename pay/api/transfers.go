package api

import (
	"net/http"

	"dongne/internal/serve"
	"dongne/pay/ledger"
	"dongne/pay/node"
)

func (h handlers) transfer(w http.ResponseWriter, r *http.Request, caller serve.Identity) error {
	found, err := viewFor(h.node, caller).Transfer(r.Context(), r.PathValue("transfer"))
	if err != nil {
		return err
	}
	return serve.JSON(w, http.StatusOK, found)
}

func (h handlers) transfers(w http.ResponseWriter, r *http.Request, caller serve.Identity) error {
	query := newQuery(r)
	limit := query.limit()
	f := ledger.Filter{
		From:         node.Nanoseconds(query.time("from")),
		To:           node.Nanoseconds(query.time("to")),
		Status:       query.oneOf("status", ledger.Statuses()...),
		Counterparty: query.Get("counterparty"),
		Reference:    query.Get("reference"),
	}
	if query.err != nil {
		return query.err
	}
	if account := query.Get("account"); account != "" {
		f.Accounts = []string{account}
	}
	found, next, err := viewFor(h.node, caller).Transfers(r.Context(), query.Get("cursor"), f, limit)
	if err != nil {
		return err
	}
	return serve.List(w, found, next)
}
