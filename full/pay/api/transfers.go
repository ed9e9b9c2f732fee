package api

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"dongne/full/internal/serve"
	"dongne/full/pay/ledger"
	"dongne/full/pay/node"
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
	if params.Has("ids") {
		return h.listTransfersByID(w, r, caller)
	}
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

// maxIDs is the most transfer IDs that the ids parameter of GET /transfers can list.
const maxIDs = 100

// listTransfersByID responds with the transfers in the ids parameter, in that order and without
// duplicates. It leaves out transfers that do not exist or that the caller may not see.
func (h handlers) listTransfersByID(
	w http.ResponseWriter, r *http.Request, caller serve.Identity,
) error {
	params := r.URL.Query()
	if len(params) > 1 {
		return serve.Invalid("ids", "cannot be combined with other parameters")
	}
	ids := strings.Split(params.Get("ids"), ",")
	if len(ids) > maxIDs || slices.Contains(ids, "") {
		return serve.Invalid("ids", "must be 1 to %d transfer IDs, separated by commas", maxIDs)
	}
	var transfers []ledger.Transfer
	for i, id := range ids {
		if slices.Contains(ids[:i], id) {
			continue
		}
		transfer, err := h.view(caller).Transfer(r.Context(), id)
		if errors.Is(err, node.ErrTransferUnknown) {
			continue
		}
		if err != nil {
			return err
		}
		transfers = append(transfers, transfer)
	}
	return serve.List(w, transfers, "")
}
