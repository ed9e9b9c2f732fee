package workload

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strconv"

	"dongne/maelstrom/raw"
)

// The bank's accounts are named "0" to "7". They open with 10 to 80, so that some are soon empty.
const (
	BankAccounts    = 8
	bankOpeningStep = 10 // times the account's number and one
	maxBankAmount   = 20 // an amount is 1 to that
)

// BankOpening returns what every account opens with, by its number.
func BankOpening() (opening [BankAccounts]int64) {
	for i := range opening {
		opening[i] = int64(bankOpeningStep * (i + 1))
	}
	return opening
}

// BankValue is the value of an operation of bank that moves or reserves money.
type BankValue struct {
	ID     string `json:"id"`               // an operation that is asked for again has the same
	From   string `json:"from,omitempty"`   // of transfer and hold
	To     string `json:"to,omitempty"`     // "
	Amount int64  `json:"amount,omitempty"` // "
	Hold   string `json:"hold,omitempty"`   // the id of one, of capture, void and refund
}

// How much the workload bank remembers: holds that nobody asked to end yet, holds that somebody did, few, so that several
// want the same one, and operations that may be asked for again.
const (
	maxOpenHolds    = 32
	maxSettledHolds = 4
	maxRepeatable   = 16
)

// bank is after Jepsen's test of that name: transfers between accounts, and reads of all balances. It has holds besides,
// and asks for the same again, as a client does who had no answer: that must not be a second effect. Of 16 operations
// 5 are reads, 4 transfers, 2 holds, 2 captures, one each a void and a refund, and one is what was asked for before. Of
// the captures and voids 2 of 3 are of the oldest hold that is open, the others of one that somebody has asked to end.
type bank struct {
	lastID   int
	open     []string     // holds, the newest
	settled  []string     // "
	captured []string     // holds, the newest of which capture was asked
	recent   []Invocation // the newest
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
	switch kind := rng.IntN(16); {
	case kind < 5:
		return Invocation{F: "read"}
	case kind < 9:
		return b.newPayment(rng, "transfer")
	case kind < 11 || len(b.open)+len(b.settled) == 0:
		inv := b.newPayment(rng, "hold")
		b.open = appendBounded(b.open, strconv.Itoa(b.lastID), maxOpenHolds)
		return inv
	case kind < 13 || kind == 14 && len(b.captured) == 0:
		hold := b.pickHoldToSettle(rng)
		b.captured = appendBounded(b.captured, hold, maxSettledHolds)
		return b.newRequest("capture", BankValue{Hold: hold})
	case kind == 13:
		return b.newRequest("void", BankValue{Hold: b.pickHoldToSettle(rng)})
	case kind == 14:
		return b.newRequest("refund", BankValue{Hold: b.captured[rng.IntN(len(b.captured))]})
	}
	return b.recent[rng.IntN(len(b.recent))]
}

// pickHoldToSettle draws a hold that is to end.
func (b *bank) pickHoldToSettle(rng *rand.Rand) string {
	if len(b.open) == 0 || len(b.settled) > 0 && rng.IntN(3) == 0 {
		return b.settled[rng.IntN(len(b.settled))]
	}
	hold := b.open[0]
	b.open = b.open[1:]
	b.settled = appendBounded(b.settled, hold, maxSettledHolds)
	return hold
}

// newPayment draws an operation with two accounts.
func (b *bank) newPayment(rng *rand.Rand, f string) Invocation {
	from, to := rng.IntN(BankAccounts), rng.IntN(BankAccounts-1)
	if to >= from {
		to++
	}
	return b.newRequest(f, BankValue{From: strconv.Itoa(from), To: strconv.Itoa(to), Amount: 1 + rng.Int64N(maxBankAmount)})
}

func (b *bank) newRequest(f string, v BankValue) Invocation {
	b.lastID++
	v.ID = strconv.Itoa(b.lastID)
	inv := Invocation{f, raw.Marshal(v)}
	b.recent = appendBounded(b.recent, inv, maxRepeatable)
	return inv
}

// appendBounded appends one, and forgets the first of more than that.
func appendBounded[T any](items []T, item T, limit int) []T {
	items = append(items, item)
	return items[max(0, len(items)-limit):]
}

func requestBank(inv Invocation) Exchange {
	if inv.F == "read" {
		return Exchange{body{"type": "read"}, Shape{Type: "read_ok", Member: "balances"}}
	}
	request := fmt.Appendf(nil, `{"type":%q,%s`, inv.F, inv.Value[1:])
	return Exchange{json.RawMessage(request), Shape{Type: inv.F + "_ok"}}
}
