package api

import (
	"net/http"
	"time"

	"dongne/full/internal/serve"
	"dongne/full/pay/ledger"
	"dongne/full/pay/node"
)

// Statement is a page of an account's entries.
type Statement struct {
	Account  string         `json:"account"`
	Currency string         `json:"currency"`
	AsOf     string         `json:"as_of"`
	Opening  string         `json:"opening"`
	Closing  string         `json:"closing"`
	Items    []ledger.Entry `json:"items"`
	Next     string         `json:"next,omitempty"`
	Range    ledger.Range   `json:"range"`
}

// getStatement responds with a page of an account's entries as JSON, or with all entries in the
// time range as CSV.
func (h handlers) getStatement(w http.ResponseWriter, r *http.Request, caller serve.Identity) error {
	params := newQueryParser(r)
	query := node.StatementQuery{
		Cursor:      params.Get("cursor"),
		Limit:       params.limit(),
		From:        params.time("from", time.UTC),
		To:          params.time("to", time.UTC),
		NewestFirst: params.oneOf("order", "oldest", "newest") == "newest",
	}
	format := params.oneOf("format", "json", "csv", "spreadsheet")
	if params.err != nil {
		return params.err
	}
	view := h.view(caller)
	id := r.PathValue("account")
	if params.isDate("from") || params.isDate("to") { // days start in the account's time zone
		account, err := view.Account(r.Context(), id)
		if err != nil {
			return err
		}
		query.From = params.time("from", accountZone(&account))
		query.To = params.time("to", accountZone(&account))
	}
	if format == "" && prefers(r.Header, "text/csv") {
		format = "csv"
	}
	if format == "csv" || format == "spreadsheet" {
		if params.Has("limit") || params.Has("cursor") {
			return serve.Invalid("format",
				"CSV statements are not paginated; use from and to instead of limit and cursor")
		}
		return writeCSVStatement(w, r, view, id, query, format == "spreadsheet")
	}
	account, page, next, asOf, err := view.Statement(r.Context(), id, query)
	if err != nil {
		return err
	}
	return serve.JSON(w, http.StatusOK, Statement{
		Account:  account.ID,
		Currency: account.Currency,
		AsOf:     asOf,
		Opening:  page.Opening,
		Closing:  page.Closing,
		Items:    append([]ledger.Entry{}, page.Items...), // encodes as [] rather than null
		Next:     next,
		Range:    page.Range,
	})
}

func (h handlers) getTrialBalance(w http.ResponseWriter, r *http.Request, _ serve.Identity) error {
	params := newQueryParser(r)
	at := params.time("at", time.UTC)
	if params.err != nil {
		return params.err
	}
	lines, err := h.node.TrialBalance(r.Context(), at)
	if err != nil {
		return err
	}
	return serve.List(w, lines, "")
}
