package api

import (
	"context"
	"net/http"

	"dongne/full/internal/serve"
	"dongne/full/pay/ledger"
)

// maxPlayMoney is the largest amount that one request can add, in minor units.
const maxPlayMoney = 1_000_000

// playMoneyAccount returns the ID of the asset account that pays all play money in a currency.
func playMoneyAccount(c ledger.Currency) string { return "play-money:" + c.String() }

// getPlayMoney reports whether the caller can add play money.
func (h handlers) getPlayMoney(w http.ResponseWriter, r *http.Request, _ serve.Identity) error {
	return serve.JSON(w, http.StatusOK, map[string]bool{"enabled": serve.IsDemo(r)})
}

// addPlayMoney transfers play money to the caller's account, which it opens if necessary.
func (h handlers) addPlayMoney(
	w http.ResponseWriter, r *http.Request, caller serve.Identity, key string,
) error {
	if !serve.IsDemo(r) {
		return serve.Problem(http.StatusForbidden, "play-money-off",
			"play money is available only if pay was started with -demo")
	}
	var body struct {
		Amount *money `json:"amount"`
	}
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	if err := body.Amount.checkPositive("amount"); err != nil {
		return err
	}
	if body.Amount.Amount > maxPlayMoney {
		return invalidField("amount.amount", "must be at most %d", maxPlayMoney)
	}
	maxWait, err := parseWait(r)
	if err != nil {
		return err
	}

	amount, cur := int64(body.Amount.Amount), body.Amount.Currency.Currency
	if err := h.openPlayMoneyAccounts(r.Context(), caller.User, cur); err != nil {
		return err
	}
	req := ledger.Request{
		Key:        ledger.NewKey(caller.User, key),
		By:         caller.User,
		Privileged: true, // the caller does not own the paying account
		Action: &ledger.Move{Currency: cur, Legs: []ledger.Leg{
			{Account: playMoneyAccount(cur), Amount: -amount},
			{Account: ledger.UserAccount(caller.User, cur), Amount: amount},
		}},
	}
	response, err := h.do(r.Context(), caller, req, maxWait)
	if err != nil {
		return err
	}
	return writeResponse(w, &req, response)
}

// openPlayMoneyAccounts opens the source account for play money and the user's wallet, unless they
// exist. It fails if an account with the source account's ID already belongs to a user, because
// that account might contain real money.
func (h handlers) openPlayMoneyAccounts(ctx context.Context, user string, cur ledger.Currency) error {
	// The empty string opens the source account without an owner.
	source, err := h.node.EnsureAccount(ctx, "", &ledger.OpenAccount{
		Account:  playMoneyAccount(cur),
		Currency: cur,
		Settings: ledger.Settings{Asset: true},
	})
	if err != nil {
		return err
	}
	if source.Owner != "" {
		return serve.Problem(http.StatusConflict, ledger.AccountExists.String(),
			"play money needs the account ID %q, but a user has taken it", source.ID)
	}
	_, err = h.node.EnsureAccount(ctx, user, &ledger.OpenAccount{
		Account:  ledger.UserAccount(user, cur),
		User:     user,
		Currency: cur,
	})
	return err
}
