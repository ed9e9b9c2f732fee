package ledger_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"dongne/internal/sharedlog"
	"dongne/internal/testutil/testcheck"
	"dongne/pay/ledger"
)

// A testLedger applies commands to one shard. Each command gets its own slot, one second after the
// previous one.
type testLedger struct {
	t     testing.TB
	state *ledger.State
	slot  uint64
}

var krw = ledger.Currency{'K', 'R', 'W'}

func newTestLedger(t testing.TB) *testLedger { return &testLedger{t: t, state: ledger.NewState(0, 1)} }

// apply applies requests as one command, and checks the state.
func (b *testLedger) apply(requests ...ledger.Request) []ledger.Result {
	b.t.Helper()
	b.slot++
	decoded, err := ledger.Decode(ledger.Encode(requests))
	testcheck.NoError(b.t, err)
	results := b.state.Apply(sharedlog.Position{Slot: b.slot, Time: int64(b.slot) * 1e9}, decoded)
	if err := b.state.Check(); err != nil {
		b.t.Fatalf("after slot %d: %v", b.slot, err)
	}
	return results
}

// mustApply applies one request, fails the test if it is rejected, and returns the ID of its
// record.
func (b *testLedger) mustApply(q ledger.Request) ledger.ID {
	b.t.Helper()
	result := b.apply(q)[0]
	if result.Rejection != 0 {
		b.t.Fatalf("%+v was rejected: %v", q, result.Rejection)
	}
	id, ok := ledger.ParseTransfer(b.state.TransferAsCreated(result.Record).ID)
	if !ok {
		b.t.Fatalf("record %d has no id", result.Record)
	}
	return id
}

func (b *testLedger) open(id string, settings ledger.Settings) {
	b.t.Helper()
	if result := b.apply(ledger.Request{Privileged: true, By: "bank",
		Action: &ledger.OpenAccount{Account: id, Currency: krw, Settings: settings}})[0]; result.Rejection != 0 {
		b.t.Fatalf("open %q: %v", id, result.Rejection)
	}
}

func move(from, to string, amount int64) ledger.Request {
	return ledger.Request{Privileged: true, By: "bank",
		Action: &ledger.Move{Currency: krw,
			Legs: []ledger.Leg{{Account: from, Amount: -amount}, {Account: to, Amount: amount}}}}
}

// TestPackageCommentExample runs the example in the package comment and compares each row of its
// table.
func TestPackageCommentExample(t *testing.T) {
	source, err := os.ReadFile("ledger.go")
	testcheck.NoError(t, err)
	b := newTestLedger(t)
	b.open("cash", ledger.Settings{Asset: true})
	b.open("buyer", ledger.Settings{})
	b.open("seller", ledger.Settings{})
	b.mustApply(move("cash", "buyer", 1000))
	hold := b.mustApply(ledger.Request{Privileged: true,
		Action: &ledger.Hold{Move: *move("buyer", "seller", 700).Action.(*ledger.Move)}})
	for _, step := range []struct {
		name   string
		action ledger.Action
	}{
		{"Hold 700", nil},
		{"Capture 500", &ledger.Capture{Transfer: hold, Amount: 500}},
		{"Refund 100", &ledger.Refund{Transfer: hold, Amount: 100}},
		{"Void", &ledger.Void{Transfer: hold}},
	} {
		if step.action != nil {
			b.mustApply(ledger.Request{Privileged: true, Action: step.action})
		}
		h, _ := b.state.Transfer(hold)
		buyer, _ := b.state.Account("buyer")
		seller, _ := b.state.Account("seller")
		line := fmt.Sprintf("//\t%-12s %-9s %-10s %-9s %-14s %-7s %-5s %-11s %s\n",
			step.name, h.Status, h.Remaining.Amount, h.Captured.Amount,
			h.Refunded.Amount, buyer.Posted.Amount, buyer.Held.Amount, buyer.Available.Amount, seller.Posted.Amount)
		if !strings.Contains(string(source), line) {
			t.Errorf("the package comment lacks this row:\n%s", line)
		}
	}
}
