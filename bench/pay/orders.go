package main

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync/atomic"
)

const (
	currency              = "KRW"
	bank                  = 0             // the account that every other account's opening balance came from
	defaultOpeningBalance = 1_000_000_000 // minor units of each account: no measured transfer is refused
	hotAccount            = 1             // the hot account
	maxAmount             = 100           // a transfer moves 1 to this
)

// accountName names account i, of which bank is the only one that may go below zero.
func accountName(i int) string {
	if i == bank {
		return "bank"
	}
	return "a" + strconv.Itoa(i)
}

// order is a transfer to make, by the accounts' numbers.
type order struct {
	key      string
	from, to int
	amount   int64
	details  string // more JSON fields, each preceded by a comma
}

// appendBody appends the order as pay's POST /transfers takes it, without its key.
func (o order) appendBody(dst []byte) []byte {
	return fmt.Appendf(dst, `{"from":%q,"to":%q,"amount":{"amount":"%d","currency":"%s"}%s}`,
		accountName(o.from), accountName(o.to), o.amount, currency, o.details)
}

// appendItem appends the order as an item of POST /transfers:batch.
func (o order) appendItem(dst []byte) []byte {
	return fmt.Appendf(dst, `{"key":"%s","from":%q,"to":%q,"amount":{"amount":"%d","currency":"%s"}%s}`,
		o.key, accountName(o.from), accountName(o.to), o.amount, currency, o.details)
}

// orderSource makes the orders of one client.
type orderSource struct {
	rng         *rand.Rand
	accounts    int // numbers 1 to this
	hot         bool
	withDetails bool // each order has a memo and a reference of its own
}

// newOrderSource gives a client of a run orders whose keys no other client of any run with another seed has.
func newOrderSource(seed uint64, client, accounts int, hot bool) *orderSource {
	return &orderSource{rng: rand.New(rand.NewPCG(seed, uint64(client))), accounts: accounts, hot: hot}
}

// next draws two accounts evenly, or the hot one and another in either direction. The key is 128 random bits, as UUIDs are.
func (o *orderSource) next() order {
	from := 1 + o.rng.IntN(o.accounts)
	to := 1 + o.rng.IntN(o.accounts-1)
	if o.hot {
		from, to = hotAccount, 1+to
		if o.rng.IntN(2) == 0 {
			from, to = to, from
		}
	} else if to >= from {
		to++
	}
	key := fmt.Sprintf("%016x%016x", o.rng.Uint64(), o.rng.Uint64())
	next := order{key: key, from: from, to: to, amount: 1 + o.rng.Int64N(maxAmount)}
	if o.withDetails {
		next.details = `,"memo":"Payment for a used bicycle","reference":"order-` + key[:16] + `"`
	}
	return next
}

// ledgerState are a system's balances and how many transfers made them.
type ledgerState struct {
	Balances  map[string]int64 `json:"balances"` // all of them, those we own positive: their sum is 0
	Transfers int              `json:"transfers"`
}

// tally is what was acknowledged.
type tally struct {
	netChange []atomic.Int64 // by account
	acked     atomic.Int64   // transfers
}

func newTally(accounts int) *tally { return &tally{netChange: make([]atomic.Int64, accounts+1)} }

func (t *tally) add(o order) {
	t.netChange[o.from].Add(-o.amount)
	t.netChange[o.to].Add(o.amount)
	t.acked.Add(1)
}

// checkMoves fails unless after is before with exactly the acknowledged transfers.
func (t *tally) checkMoves(before, after ledgerState) error {
	if got, want := after.Transfers-before.Transfers, int(t.acked.Load()); got != want {
		return fmt.Errorf("%d transfers were acknowledged, but the ledger has %d", want, got)
	}
	if len(after.Balances) != len(t.netChange) {
		return fmt.Errorf("the ledger has %d accounts, want %d", len(after.Balances), len(t.netChange))
	}
	for i := range t.netChange {
		name := accountName(i)
		if got, want := after.Balances[name], before.Balances[name]+t.netChange[i].Load(); got != want {
			return fmt.Errorf("the balance of %s is %d, but its acknowledged transfers add up to %d",
				name, got, want)
		}
	}
	return nil
}

// check is checkMoves, and also fails if an account other than the bank is below zero, or if the
// balances do not add up to zero.
func (t *tally) check(before, after ledgerState) error {
	if err := t.checkMoves(before, after); err != nil {
		return err
	}
	var sum int64
	for name, balance := range after.Balances {
		if balance < 0 && name != accountName(bank) {
			return fmt.Errorf("the balance of %s is %d, but must not be negative", name, balance)
		}
		sum += balance
	}
	if sum != 0 {
		return fmt.Errorf("the sum of all balances is %d, want 0", sum)
	}
	return nil
}
