package services

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"dongne/full/internal/units"
	"dongne/full/internal/wait"
	"dongne/full/maelstrom/rawjson"
	"dongne/full/maelstrom/services/paycheck"
)

const (
	maxBatchItems     = 8
	minExpiry         = time.Second
	maxExpiry         = 4 * time.Second
	ifMatchOneIn      = 8 // one in this many payments has an If-Match header
	excessiveOneIn    = 4 // one in this many batches has an item that no account can afford
	excessiveAmount   = 1_000_000
	payPageSize       = 100
	maxSplitPayees    = 3
	missingPayeeOneIn = 10 // with shards, one in this many payments goes to an unknown account
	cancelOneIn       = 2  // with shards, one in this many voids cancels a transfer in transit
)

// An object is a JSON object in a request.
type object = map[string]any

// money returns an amount in the format of a request body.
func money(amount int) map[string]string {
	return map[string]string{"amount": fmt.Sprint(amount), "currency": currency}
}

func walletID(i int) string { return fmt.Sprint("a", i) }

// openAccounts opens the initial accounts, and deposits money into them from the bank.
func (p *payer) openAccounts(ctx context.Context) error {
	accounts := []object{
		{"id": bankAccount, "kind": "asset"}, {"id": hotAccount}, {"id": overdraftAccount, "overdraft": true},
	}
	deposits := map[string]int{hotAccount: hotBalance}
	for i := range walletCount {
		accounts = append(accounts, object{"id": walletID(i)})
		deposits[walletID(i)] = walletBalance
	}
	var requests []*paycheck.Request
	for _, a := range accounts {
		a["currency"] = currency
		requests = append(requests, p.newRequest(paycheck.AccountsPath, a))
	}
	for _, id := range sortedKeys(deposits) {
		requests = append(requests, p.newRequest(paycheck.TransfersPath, object{
			"from":   bankAccount,
			"to":     id,
			"amount": money(deposits[id]),
			"memo":   p.uniqueMemo(len(requests)),
		}))
	}
	for i, request := range requests {
		request.Key = fmt.Sprintf("set-up-%d", i)
		p.submit(ctx, request)
		p.postponed = nil // the loop below retries the request, so the method run must not retry it too
		for request.Decision() == paycheck.Undecided || request.Decision() == paycheck.Abandoned {
			if !p.retryOnce(ctx, request, requestTimeout) && wait.Sleep(ctx, maxRetryDelay) != nil {
				return fmt.Errorf("%s has no final response after %s: %w",
					request, units.Count(request.UnknownAttempts+request.DeclinedAttempts, "attempt"),
					context.Cause(ctx))
			}
		}
		if request.Decision() != paycheck.Applied {
			return fmt.Errorf("%s was rejected with HTTP %d: %.200s",
				request, request.Responses[0].Status, request.Responses[0].Body)
		}
	}
	return nil
}

// newRequest returns a POST request with a new idempotency key.
func (p *payer) newRequest(path string, body any) *paycheck.Request {
	return &paycheck.Request{
		User:   p.client.user,
		Key:    fmt.Sprintf("%s-%d", p.client.user, len(p.requests)),
		Method: http.MethodPost,
		Path:   path,
		Body:   rawjson.Marshal(body),
	}
}

// uniqueMemo returns a memo that is unique in the run, for item i of the next request. A request
// that is not a batch has only item 0.
func (p *payer) uniqueMemo(i int) string {
	return fmt.Sprintf("%s-%d/%d", p.client.user, len(p.requests), i)
}

func (p *payer) randomAmount() int { return 1 + p.rng.IntN(maxPayment) }

// transferBody returns a payment of a random amount, as item i of the next request.
func (p *payer) transferBody(from, to string, i int) object {
	return object{"from": from, "to": to, "amount": money(p.randomAmount()), "memo": p.uniqueMemo(i)}
}

// randomAccount returns one of the initial accounts other than the bank. Half of the time it
// returns the hot account.
func (p *payer) randomAccount() string {
	switch n := p.rng.IntN(2 * (walletCount + 1)); {
	case n < walletCount:
		return walletID(n)
	case n == walletCount:
		return overdraftAccount
	}
	return hotAccount
}

// randomPair returns two different accounts.
func (p *payer) randomPair() (from, to string) {
	from, to = p.randomAccount(), p.randomAccount()
	for from == to {
		to = p.randomAccount()
	}
	return from, to
}

// randomRequest returns a write request whose kind depends on roll, a random number from 22 to 99.
// The caller uses 0 to 21 for reads. randomRequest returns nil if the chosen kind acts on an
// earlier transfer and no suitable transfer exists yet.
func (p *payer) randomRequest(roll int) *paycheck.Request {
	// actOn returns nil for an empty id, which means that the pool had no transfer to pick.
	actOn := func(id, action string, body any) *paycheck.Request {
		if id == "" {
			return nil
		}
		return p.newRequest("/transfers/"+id+"/"+action, body)
	}
	switch {
	case roll < 46:
		return p.randomPayment()
	case roll < 51:
		return p.newRequest(paycheck.TransfersPath, p.splitBody())
	case roll < 54: // a deposit
		_, to := p.randomPair()
		return p.newRequest(paycheck.TransfersPath, p.transferBody(bankAccount, to, 0))
	case roll < 67:
		return p.newRequest(paycheck.TransfersPath, p.holdBody(0))
	case roll < 76:
		return actOn(p.pool.pick(p.rng, toCapture), "capture", p.captureBody())
	case roll < 80:
		if p.sharded && p.rng.IntN(cancelOneIn) == 0 {
			return actOn(p.pool.pick(p.rng, toCancel), "void", object{})
		}
		return actOn(p.pool.pick(p.rng, toCapture), "void", object{})
	case roll < 86:
		return actOn(p.pool.pick(p.rng, toRefund), "refund", p.refundBody())
	case roll < 90: // a claimable transfer, whose recipient has no account yet
		from, _ := p.randomPair()
		return p.newRequest(paycheck.TransfersPath, object{
			"from":      from,
			"amount":    money(p.randomAmount()),
			"recipient": "somebody",
			"memo":      p.uniqueMemo(0),
		})
	case roll < 94:
		if p.rng.IntN(3) == 0 {
			return actOn(p.pool.pick(p.rng, toClaim), "void", object{})
		}
		return actOn(p.pool.pick(p.rng, toClaim), "claim", object{"account": p.randomAccount()})
	case roll < 99:
		return p.newRequest(paycheck.BatchPath, object{"items": p.batchItems()})
	}
	return p.newRequest(paycheck.AccountsPath, object{
		"id":       fmt.Sprint("x", p.rng.IntN(maxExtraAccounts)),
		"currency": currency,
	})
}

func (p *payer) randomPayment() *paycheck.Request {
	from, to := p.randomPair()
	if p.sharded && p.rng.IntN(missingPayeeOneIn) == 0 {
		to = fmt.Sprint(paycheck.MissingAccountPrefix, p.rng.IntN(maxExtraAccounts))
	}
	request := p.newRequest(paycheck.TransfersPath, p.transferBody(from, to, 0))
	if version, known := p.versions[from]; known && p.rng.IntN(ifMatchOneIn) == 0 {
		request.IfMatch = fmt.Sprintf(`"v%d"`, version)
	}
	return request
}

// splitBody returns a transfer from one account to several distinct accounts.
func (p *payer) splitBody() object {
	from, _ := p.randomPair()
	legs, total := []object{}, 0
	for range maxSplitPayees {
		to := p.randomAccount()
		isPayee := slices.ContainsFunc(legs, func(leg object) bool { return leg["account"] == to })
		if to == from || isPayee {
			continue
		}
		amount := p.randomAmount()
		total += amount
		legs = append(legs, object{"account": to, "amount": money(amount)})
	}
	if len(legs) == 0 {
		legs = append(legs, object{"account": bankAccount, "amount": money(1)})
		total = 1
	}
	legs = append(legs, object{"account": from, "amount": money(-total)})
	return object{"legs": legs, "memo": p.uniqueMemo(0)}
}

func (p *payer) holdBody(i int) object {
	from, to := p.randomPair()
	hold := p.transferBody(from, to, i)
	hold["hold"] = true
	if p.expiryOneIn > 0 && p.rng.IntN(p.expiryOneIn) == 0 {
		at := time.Now().Add(randomDuration(p.rng, minExpiry, maxExpiry))
		p.pool.addExpiry(at)
		hold["expires_at"] = at.UTC().Format(time.RFC3339Nano)
	}
	return hold
}

// captureBody returns the body of a full or partial capture. Half of the partial captures set
// "final", which makes pay void the rest of the hold.
func (p *payer) captureBody() object {
	c := p.refundBody() // a capture has the same format as a refund
	if len(c) > 0 && p.rng.IntN(2) == 0 {
		c["final"] = true
	}
	return c
}

// refundBody returns the body of a full or partial refund. A body without an amount requests a full
// refund.
func (p *payer) refundBody() object {
	if p.rng.IntN(2) == 0 {
		return object{}
	}
	return object{"amount": money(1 + p.rng.IntN(maxPayment/2))}
}

// batchItems returns random payments and holds. Some of them are linked to the next item.
func (p *payer) batchItems() []object {
	n := 2 + p.rng.IntN(maxBatchItems-1)
	items := make([]object, n)
	for i := range items {
		from, to := p.randomPair()
		items[i] = p.transferBody(from, to, i)
		if p.rng.IntN(4) == 0 {
			items[i] = p.holdBody(i)
		}
		if i < n-1 && p.rng.IntN(3) == 0 {
			items[i]["linked"] = true
		}
	}
	if p.rng.IntN(excessiveOneIn) == 0 {
		items[p.rng.IntN(n)]["amount"] = money(excessiveAmount)
	}
	return items
}
