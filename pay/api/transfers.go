package api

import (
	"net/http"
	"time"

	"dongne/internal/serve"
	"dongne/pay/ledger"
	"dongne/pay/node"
)

func (h handlers) getTransfer(w http.ResponseWriter, r *http.Request, caller serve.Identity) error {
	transfer, err := h.view(caller).Transfer(r.Context(), r.PathValue("transfer"))
	if err != nil {
		return err
	}
	return serve.JSON(w, http.StatusOK, transfer)
}

func (h handlers) listTransfers(w http.ResponseWriter, r *http.Request, caller serve.Identity) error {
	params := newQueryParser(r)
	limit := params.limit()
	filter := ledger.Filter{
		From:         node.Nanoseconds(params.time("from", time.UTC)),
		To:           node.Nanoseconds(params.time("to", time.UTC)),
		Status:       params.oneOf("status", ledger.Statuses()...),
		Counterparty: params.Get("counterparty"),
		Reference:    params.Get("reference"),
	}
	if params.err != nil {
		return params.err
	}
	if account := params.Get("account"); account != "" {
		filter.Accounts = []string{account}
	}
	transfers, next, err := h.view(caller).Transfers(r.Context(), params.Get("cursor"), filter, limit)
	if err != nil {
		return err
	}
	return serve.List(w, transfers, next)
}
