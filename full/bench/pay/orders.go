package main

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync/atomic"
)

const (
	currency = "KRW"
	bank     = 0 // the number of the account that pays all opening balances
	// defaultOpeningBalance is in minor units. It is so large that no measured transfer is
	// rejected.
	defaultOpeningBalance = 1_000_000_000
	hotAccount            = 1   // involved in every transfer of the hot workload
	maxAmount             = 100 // amounts range from 1 to maxAmount
)

// accountName returns the ID of account i. Only the bank is allowed to have a negative balance.
func accountName(i int) string {
	if i == bank {
		return "bank"
	}
	return "a" + strconv.Itoa(i)
}

// An order is a transfer to send. from and to are account numbers.
type order struct {
	key      string
	from, to int
	amount   int64
	details  string // more JSON fields, each preceded by a comma
}

// appendBody appends the order as the body of POST /transfers. The key is sent in a header instead.
func (o order) appendBody(dst []byte) []byte {
	return fmt.Appendf(dst, `{"from":%q,"to":%q,"amount":{"amount":"%d","currency":"%s"}%s}`,
		accountName(o.from), accountName(o.to), o.amount, currency, o.details)
}

// appendItem appends the order as an item of POST /transfers:batch.
func (o order) appendItem(dst []byte) []byte {
	return fmt.Appendf(dst, `{"key":"%s","from":%q,"to":%q,"amount":{"amount":"%d","currency":"%s"}%s}`,
		o.key, accountName(o.from), accountName(o.to), o.amount, currency, o.details)
}

// An orderSource generates the random orders of one client.
type orderSource struct {
	rng         *rand.Rand
	accounts    int // orders use the account numbers 1 to accounts
	hot         bool
	withDetails bool // each order has a memo and a unique reference
}

// newOrderSource returns the source for one client. Sources with different seeds or clients
// generate different keys.
func newOrderSource(seed uint64, client, accounts int, hot bool) *orderSource {
	return &orderSource{rng: rand.New(rand.NewPCG(seed, uint64(client))), accounts: accounts, hot: hot}
}

// next returns an order between two distinct random accounts. If o.hot is set, one of them is the
// hot account, as payer or payee. The key has 128 random bits, like a UUID.
func (o *orderSource) next() order {
	from := 1 + o.rng.IntN(o.accounts)
	// Pick the other account from a range that is smaller by one. The code below adds 1 where
	// necessary to skip the first account, so the two accounts always differ.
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

// A ledgerState holds a system's balances and its number of transfers.
type ledgerState struct {
	Balances  map[string]int64 `json:"balances"` // includes the bank's negative balance, so the sum is 0
	Transfers int              `json:"transfers"`
}

// A tally sums the acknowledged transfers.
type tally struct {
	netChange []atomic.Int64 // by account number
	acked     atomic.Int64   // number of transfers
}

func newTally(accounts int) *tally { return &tally{netChange: make([]atomic.Int64, accounts+1)} }

func (t *tally) add(o order) {
	t.netChange[o.from].Add(-o.amount)
	t.netChange[o.to].Add(o.amount)
	t.acked.Add(1)
}

// checkChanges fails unless the two ledger states differ by exactly the acknowledged transfers.
func (t *tally) checkChanges(before, after ledgerState) error {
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

// check calls checkChanges. It also fails if an account other than the bank is below zero, or if
// the balances do not add up to zero.
func (t *tally) check(before, after ledgerState) error {
	if err := t.checkChanges(before, after); err != nil {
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
