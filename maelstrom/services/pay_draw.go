package services

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"dongne/internal/wait"
	"dongne/maelstrom/raw"
	"dongne/maelstrom/services/books"
)

const (
	batchMax      = 8
	expiryLeast   = time.Second
	expiryMost    = 4 * time.Second
	matchOneIn    = 8 // payments of which one is made only if the payer's account has not changed
	excessiveIn   = 4 // batches of which one has an item that nobody can pay
	excessiveSum  = 1_000_000
	payPageSize   = 100
	splitLegsMost = 3
	nobodyOneIn   = 10 // payments between shards of which one is to an account that nobody opens
	takeBackOneIn = 2  // voids of which one is of a transfer on its way between shards
)

// An object is a JSON object in a request.
type object = map[string]any

// A sum is money as requests have it.
func sum(amount int) map[string]string {
	return map[string]string{"amount": fmt.Sprint(amount), "currency": currency}
}

func wallet(i int) string { return fmt.Sprint("a", i) }

// open opens the accounts, and pays something in.
func (p *payer) open(ctx context.Context) error {
	accounts := []object{{"id": bank, "kind": "asset"}, {"id": hot}, {"id": overdrawer, "overdraft": true}}
	deposits := map[string]int{hot: hotBalance}
	for i := range walletsCount {
		accounts = append(accounts, object{"id": wallet(i)})
		deposits[wallet(i)] = walletBalance
	}
	var all []*books.Request
	for _, a := range accounts {
		a["currency"] = currency
		all = append(all, p.request(books.AccountsPath, a))
	}
	for _, id := range sorted(deposits) {
		all = append(all, p.request(books.TransfersPath,
			object{"from": bank, "to": id, "amount": sum(deposits[id]), "memo": p.memo(len(all))}))
	}
	for i, q := range all {
		q.Key = fmt.Sprintf("set-up-%d", i)
		p.pursue(ctx, q)
		p.later = nil
		for q.Decision() == books.Undecided || q.Decision() == books.Abandoned {
			if !p.once(ctx, q, requestMax) && wait.Sleep(ctx, againMax) != nil {
				return fmt.Errorf("%s has no final response after %s: %w",
					q, books.Count(q.UnknownAttempts+q.DeclinedAttempts, "attempt"), context.Cause(ctx))
			}
		}
		if q.Decision() != books.Applied {
			return fmt.Errorf("%s was rejected with HTTP %d: %.200s",
				q, q.Responses[0].Status, q.Responses[0].Body)
		}
	}
	return nil
}

// request makes one with a key of its own.
func (p *payer) request(path string, body any) *books.Request {
	return &books.Request{User: p.client.user, Key: fmt.Sprintf("%s-%d", p.client.user, len(p.requests)),
		Method: http.MethodPost, Path: path, Body: raw.Marshal(body)}
}

// memo is another for each payment of a run.
func (p *payer) memo(i int) string { return fmt.Sprintf("%s-%d/%d", p.client.user, len(p.requests), i) }

func (p *payer) amount() int { return 1 + p.rand.IntN(paymentMax) }

// transfer draws the i-th payment of a request.
func (p *payer) transfer(from, to string, i int) object {
	return object{"from": from, "to": to, "amount": sum(p.amount()), "memo": p.memo(i)}
}

// account draws one, every second time the hot one.
func (p *payer) account() string {
	switch n := p.rand.IntN(2 * (walletsCount + 1)); {
	case n < walletsCount:
		return wallet(n)
	case n == walletsCount:
		return overdrawer
	}
	return hot
}

// pair draws two accounts.
func (p *payer) pair() (from, to string) {
	for from, to = p.account(), p.account(); from == to; {
		to = p.account()
	}
	return from, to
}

// draw makes the next request; nil if there is nothing to do it with.
func (p *payer) draw(what int) *books.Request {
	do := func(id, what string, body any) *books.Request {
		if id == "" {
			return nil
		}
		return p.request("/transfers/"+id+"/"+what, body)
	}
	switch {
	case what < 46:
		return p.payment()
	case what < 51:
		return p.request(books.TransfersPath, p.split())
	case what < 54:
		_, to := p.pair()
		return p.request(books.TransfersPath, p.transfer(bank, to, 0))
	case what < 67:
		return p.request(books.TransfersPath, p.hold(0))
	case what < 76:
		return do(p.market.pick(p.rand, toCapture), "capture", p.capture())
	case what < 80:
		if p.sharded && p.rand.IntN(takeBackOneIn) == 0 {
			return do(p.market.pick(p.rand, toCancel), "void", object{})
		}
		return do(p.market.pick(p.rand, toCapture), "void", object{})
	case what < 86:
		return do(p.market.pick(p.rand, toRefund), "refund", p.refund())
	case what < 90:
		from, _ := p.pair()
		return p.request(books.TransfersPath,
			object{"from": from, "amount": sum(p.amount()), "recipient": "somebody", "memo": p.memo(0)})
	case what < 94:
		if p.rand.IntN(3) == 0 {
			return do(p.market.pick(p.rand, toClaim), "void", object{})
		}
		return do(p.market.pick(p.rand, toClaim), "claim", object{"account": p.account()})
	case what < 99:
		return p.request(books.BatchPath, object{"items": p.batch()})
	}
	return p.request(books.AccountsPath, object{"id": fmt.Sprint("x", p.rand.IntN(openedMax)), "currency": currency})
}

func (p *payer) payment() *books.Request {
	from, to := p.pair()
	if p.sharded && p.rand.IntN(nobodyOneIn) == 0 {
		to = fmt.Sprint(books.MissingAccountPrefix, p.rand.IntN(openedMax))
	}
	q := p.request(books.TransfersPath, p.transfer(from, to, 0))
	if version, known := p.versions[from]; known && p.rand.IntN(matchOneIn) == 0 {
		q.IfMatch = fmt.Sprintf(`"v%d"`, version)
	}
	return q
}

// split pays several, and one of them is the hot account or pays.
func (p *payer) split() object {
	from, _ := p.pair()
	legs, total := []object{}, 0
	for range splitLegsMost {
		to := p.account()
		if to == from || len(legs) > 0 && legs[len(legs)-1]["account"] == to || len(legs) > 1 && legs[0]["account"] == to {
			continue
		}
		amount := p.amount()
		total += amount
		legs = append(legs, object{"account": to, "amount": sum(amount)})
	}
	if len(legs) == 0 {
		legs, total = append(legs, object{"account": bank, "amount": sum(1)}), 1
	}
	legs = append(legs, object{"account": from, "amount": sum(-total)})
	return object{"legs": legs, "memo": p.memo(0)}
}

func (p *payer) hold(i int) object {
	from, to := p.pair()
	hold := p.transfer(from, to, i)
	hold["hold"] = true
	if p.expiryOneIn > 0 && p.rand.IntN(p.expiryOneIn) == 0 {
		at := time.Now().Add(between(p.rand, expiryLeast, expiryMost))
		p.market.expires(at)
		hold["expires_at"] = at.UTC().Format(time.RFC3339Nano)
	}
	return hold
}

// capture takes all, or a part; and the rest is voided or stays.
func (p *payer) capture() object {
	c := p.refund() // all, or a part
	if len(c) > 0 && p.rand.IntN(2) == 0 {
		c["final"] = true
	}
	return c
}

// refund gives everything back, or a part.
func (p *payer) refund() object {
	if p.rand.IntN(2) == 0 {
		return object{}
	}
	return object{"amount": sum(1 + p.rand.IntN(paymentMax/2))}
}

// batch is of payments and holds, some of them linked.
func (p *payer) batch() []object {
	n := 2 + p.rand.IntN(batchMax-1)
	items := make([]object, n)
	for i := range items {
		from, to := p.pair()
		items[i] = p.transfer(from, to, i)
		if p.rand.IntN(4) == 0 {
			items[i] = p.hold(i)
		}
		if i < n-1 && p.rand.IntN(3) == 0 {
			items[i]["linked"] = true
		}
	}
	if p.rand.IntN(excessiveIn) == 0 {
		items[p.rand.IntN(n)]["amount"] = sum(excessiveSum)
	}
	return items
}
