package ledger_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/pay/ledger"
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
func (l *testLedger) apply(requests ...ledger.Request) []ledger.Result {
	l.t.Helper()
	l.slot++
	decoded, err := ledger.Decode(ledger.Encode(requests))
	testcheck.NoError(l.t, err)
	results := l.state.Apply(sharedlog.Position{Slot: l.slot, Time: int64(l.slot) * 1e9}, decoded)
	if err := l.state.Check(); err != nil {
		l.t.Fatalf("after slot %d: %v", l.slot, err)
	}
	return results
}

// mustApply applies one request, fails the test if it is rejected, and returns the ID of its
// record.
func (l *testLedger) mustApply(q ledger.Request) ledger.ID {
	l.t.Helper()
	result := l.apply(q)[0]
	if result.Rejection != 0 {
		l.t.Fatalf("%+v was rejected: %v", q, result.Rejection)
	}
	id, ok := ledger.ParseTransfer(l.state.TransferAsCreated(result.Record).ID)
	if !ok {
		l.t.Fatalf("record %d has no id", result.Record)
	}
	return id
}

func (l *testLedger) open(id string, settings ledger.Settings) {
	l.t.Helper()
	open := &ledger.OpenAccount{Account: id, Currency: krw, Settings: settings}
	result := l.apply(ledger.Request{Privileged: true, By: "bank", Action: open})[0]
	if result.Rejection != 0 {
		l.t.Fatalf("open %q: %v", id, result.Rejection)
	}
}

func move(from, to string, amount int64) ledger.Request {
	legs := []ledger.Leg{{Account: from, Amount: -amount}, {Account: to, Amount: amount}}
	return ledger.Request{Privileged: true, By: "bank", Action: &ledger.Move{Currency: krw, Legs: legs}}
}

// TestPackageCommentExample runs the example in the package comment and compares each row of its
// table.
func TestPackageCommentExample(t *testing.T) {
	source, err := os.ReadFile("ledger.go")
	testcheck.NoError(t, err)
	l := newTestLedger(t)
	l.open("cash", ledger.Settings{Asset: true})
	l.open("buyer", ledger.Settings{})
	l.open("seller", ledger.Settings{})
	l.mustApply(move("cash", "buyer", 1000))
	hold := l.mustApply(ledger.Request{Privileged: true,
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
			l.mustApply(ledger.Request{Privileged: true, Action: step.action})
		}
		h, _ := l.state.Transfer(hold)
		buyer, _ := l.state.Account("buyer")
		seller, _ := l.state.Account("seller")
		line := fmt.Sprintf("//\t%-12s %-9s %-10s %-9s %-14s %-7s %-5s %-11s %s\n",
			step.name, h.Status, h.Remaining.Amount, h.Captured.Amount,
			h.Refunded.Amount, buyer.Posted.Amount, buyer.Held.Amount, buyer.Available.Amount, seller.Posted.Amount)
		if !strings.Contains(string(source), line) {
			t.Errorf("the package comment lacks this row:\n%s", line)
		}
	}
}
