package workload

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strconv"

	"dongne/full/maelstrom/rawjson"
)

// The bank's accounts are named "0" to "7". Their opening balances range from 10 to 80, so that
// some of them soon run out of money.
const (
	BankAccounts    = 8
	bankOpeningStep = 10 // account n opens with n+1 times this
	maxBankAmount   = 20 // amounts range from 1 to this
)

// BankOpening returns the opening balances, indexed by account number.
func BankOpening() (opening [BankAccounts]int64) {
	for i := range opening {
		opening[i] = int64(bankOpeningStep * (i + 1))
	}
	return opening
}

// A BankValue is the value of a bank operation that moves or reserves money.
type BankValue struct {
	ID     string `json:"id"`               // a repeated request has the same ID
	From   string `json:"from,omitempty"`   // for transfer and hold
	To     string `json:"to,omitempty"`     // for transfer and hold
	Amount int64  `json:"amount,omitempty"` // for transfer and hold
	Hold   string `json:"hold,omitempty"`   // the hold's ID, for capture, void and refund
}

// These constants limit the lengths of the lists in a bank. The generator remembers only a few
// settled holds, so that several requests compete for the same hold.
const (
	maxOpenHolds    = 32
	maxSettledHolds = 4
	maxRepeatable   = 16
)

// A bank generates a workload that is based on Jepsen's bank test, with transfers between accounts
// and reads of all balances. It adds holds, which reserve money until a capture or a void settles
// them. It also repeats requests, as a client does that got no reply. A repeated request must have
// no second effect.
//
// On average, 16 operations consist of 5 reads, 4 transfers, 2 holds, 2 captures, 1 void, 1 refund
// and 1 repeat. Two thirds of the captures and voids target the oldest open hold, and the rest
// target a hold that an earlier request has already tried to settle.
type bank struct {
	lastID   int
	open     []string     // the newest holds without a capture or void request
	settled  []string     // the newest holds with a capture or void request
	captured []string     // the newest holds with a capture request
	recent   []Invocation // the newest requests, which may be repeated
}

func newBank() Workload {
	accounts := map[string]int64{}
	for i, amount := range BankOpening() {
		accounts[strconv.Itoa(i)] = amount
	}
	return Workload{
		Setup:      body{"type": "open", "accounts": accounts},
		Final:      Invocation{F: "read"},
		Next:       new(bank).Next,
		Request:    requestBank,
		Idempotent: "read",
	}
}

func (b *bank) Next(rng *rand.Rand, _ Worker) Invocation {
	// Of the 16 values, 0 to 4 select a read, 5 to 8 a transfer, 9 and 10 a hold, 11 and 12 a
	// capture, 13 a void, 14 a refund and 15 a repeat. If no hold exists yet, the values from 11 on
	// create one instead. If no hold has been captured yet, 14 captures one instead.
	switch roll := rng.IntN(16); {
	case roll < 5:
		return Invocation{F: "read"}
	case roll < 9:
		return b.newPayment(rng, "transfer")
	case roll < 11 || len(b.open)+len(b.settled) == 0:
		inv := b.newPayment(rng, "hold")
		b.open = appendBounded(b.open, strconv.Itoa(b.lastID), maxOpenHolds)
		return inv
	case roll < 13 || (roll == 14 && len(b.captured) == 0):
		hold := b.pickHoldToSettle(rng)
		b.captured = appendBounded(b.captured, hold, maxSettledHolds)
		return b.newRequest("capture", BankValue{Hold: hold})
	case roll == 13:
		return b.newRequest("void", BankValue{Hold: b.pickHoldToSettle(rng)})
	case roll == 14:
		return b.newRequest("refund", BankValue{Hold: b.captured[rng.IntN(len(b.captured))]})
	}
	return b.recent[rng.IntN(len(b.recent))]
}

// pickHoldToSettle returns the hold for the next capture or void.
func (b *bank) pickHoldToSettle(rng *rand.Rand) string {
	if len(b.open) == 0 || (len(b.settled) > 0 && rng.IntN(3) == 0) {
		return b.settled[rng.IntN(len(b.settled))]
	}
	hold := b.open[0]
	b.open = b.open[1:]
	b.settled = appendBounded(b.settled, hold, maxSettledHolds)
	return hold
}

// newPayment returns a transfer or a hold of a random amount between two different accounts.
func (b *bank) newPayment(rng *rand.Rand, f string) Invocation {
	from, to := rng.IntN(BankAccounts), rng.IntN(BankAccounts-1)
	if to >= from {
		to++
	}
	return b.newRequest(f, BankValue{
		From:   strconv.Itoa(from),
		To:     strconv.Itoa(to),
		Amount: 1 + rng.Int64N(maxBankAmount),
	})
}

// newRequest gives v the next ID, and remembers the request so that it can be repeated.
func (b *bank) newRequest(f string, v BankValue) Invocation {
	b.lastID++
	v.ID = strconv.Itoa(b.lastID)
	inv := Invocation{f, rawjson.Marshal(v)}
	b.recent = appendBounded(b.recent, inv, maxRepeatable)
	return inv
}

// appendBounded appends item, and drops the oldest items beyond the limit.
func appendBounded[T any](items []T, item T, limit int) []T {
	items = append(items, item)
	return items[max(0, len(items)-limit):]
}

func requestBank(inv Invocation) Exchange {
	if inv.F == "read" {
		return Exchange{body{"type": "read"}, Shape{Type: "read_ok", Member: "balances"}}
	}
	// The value is a JSON object. Replace its opening brace with one that is followed by the member
	// "type".
	request := fmt.Appendf(nil, `{"type":%q,%s`, inv.F, inv.Value[1:])
	return Exchange{json.RawMessage(request), Shape{Type: inv.F + "_ok"}}
}
