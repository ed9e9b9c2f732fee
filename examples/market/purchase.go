package main

import (
	"fmt"
	"net/http"
	"regexp"
	"time"

	"dongne/internal/serve"
)

const heldMax = 7 * 24 * time.Hour // after which a buyer has his money back by itself
const payingMax = 10 * time.Minute // that a thing is kept for whom pay knows no payment of: a request takes seconds

// wallet opens the account of who asks. It is refused if he has opened it elsewhere.
func (m *market) wallet(r *http.Request, user string) error {
	body := map[string]string{"user": user, "currency": currency}
	return m.others.post(r, "/pay/accounts", "market-wallet", body, nil)
}

// A transfer is one of pay.
type transfer struct {
	ID, Status string
	Escrow     bool
	ExpiresAt  time.Time `json:"expires_at"`
	Amount     struct{ Amount string }
	Legs       []struct{ Account string } // who pays, and who is paid
}

// pays says whether a transfer is all that buy asks for. Its reference proves nothing: the buyer can make one himself, of one won.
func (t transfer) pays(l *Listing) bool {
	return t.Escrow && t.ExpiresAt.Equal(l.Purchase.At.Add(heldMax)) && len(t.Legs) == 2 &&
		t.Legs[0].Account == account(l.Purchase.Buyer) && t.Legs[1].Account == account(l.Seller) &&
		t.Amount.Amount == fmt.Sprint(l.Price)
}

func account(user string) string { return "acct_" + user + ":" + currency }

// steps are where a purchase is, by the status of its transfer.
var steps = map[string]string{"held": paid, "captured": "received", "voided": "free", "expired": "free"}

// notPaid are pay's answers that mean that it holds nothing, and never will under that key.
var notPaid = regexp.MustCompile(`insufficient-funds|account-unknown|account-closed|limit-exceeded|balance-overflow|hold-expired`)

// buy keeps a thing for who asks, has pay hold his money, and writes that down. Whatever is killed in between, the same request goes on where
// it was; and if it never comes again, settle finds out.
func (m *market) buy(r *http.Request, user string) (any, error) {
	var body struct {
		Price int64 `json:"price"`
	}
	if err := serve.Decode(r, &body); err != nil {
		return nil, err
	}
	if err := m.wallet(r, user); err != nil && refusal(err) == "" { // nothing is kept for anybody while pay is away
		return nil, err
	}
	l, err := m.do(r.Context(), change{Do: "reserve", ID: r.PathValue("id"), By: user, Price: body.Price})
	if err != nil || l.Purchase.Transfer != "" {
		return l, err
	}
	var hold transfer
	step := change{Do: paid, ID: l.ID, Began: l.Purchase.At}
	key := fmt.Sprintf("market-%s-%d", l.ID, step.Began.UnixNano())
	err = m.others.post(r, "/pay/transfers", key, map[string]any{
		"from": account(user), "to_user": l.Seller, "memo": l.Title, "reference": l.ID,
		"amount": map[string]any{"amount": l.Price, "currency": currency},
		"escrow": true, "expires_at": step.Began.Add(heldMax),
	}, &hold)
	if err != nil {
		if notPaid.MatchString(refusal(err)) {
			step.Do = "free"
			m.do(r.Context(), step) // if it fails, the same request is refused again
		}
		return nil, err
	}
	step.Transfer = hold.ID
	return m.do(r.Context(), step)
}

// end ends a purchase: the buyer has what is held captured for the seller, or the seller has it voided.
func (m *market) end(verb, do string) handler {
	return func(r *http.Request, user string) (any, error) {
		l, err := m.find(r.PathValue("id"), user)
		if err != nil {
			return nil, err
		}
		if l.Purchase == nil || l.Purchase.Transfer == "" || (user == l.Seller) != (do == "free") {
			return nil, refuse("not-paid", "there is no payment that you could end so")
		}
		c := change{Do: do, ID: l.ID, Began: l.Purchase.At, Transfer: l.Purchase.Transfer}
		path, key := "/pay/transfers/"+c.Transfer+"/"+verb, "market-"+verb+"-"+c.Transfer
		if err := m.others.post(r, path, key, struct{}{}, nil); err != nil {
			return nil, err
		}
		return m.do(r.Context(), c)
	}
}

// settle takes a purchase to where its payment is, when one of its two parties looks: a process may have been killed between two steps, and
// after a week the money goes back by itself.
func (m *market) settle(r *http.Request, l *Listing) (any, error) {
	c := change{ID: l.ID, Began: l.Purchase.At}
	var found struct {
		transfer
		Items []transfer
		Next  string
	}
	path := "/pay/transfers/" + l.Purchase.Transfer
	if l.Purchase.Transfer == "" {
		path = "/pay/transfers?reference=" + l.ID
	}
	if m.others.get(r, path, &found) != nil {
		return l, nil // pay is away, and this is what we know
	}
	for _, t := range append(found.Items, found.transfer) {
		if t.pays(l) {
			c.Transfer, c.Do = t.ID, steps[t.Status]
			break
		}
	}
	if c.Transfer == "" && found.Next == "" && time.Since(l.Purchase.At) > payingMax {
		c.Do = "free"
	}
	if c.Do == "" || c.Do == paid && c.Transfer == l.Purchase.Transfer {
		return l, nil
	}
	return m.do(r.Context(), c)
}
