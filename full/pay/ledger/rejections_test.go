package ledger_test

import (
	"strings"
	"testing"

	"dongne/full/pay/ledger"
)

func TestExplainUnknownTransfer(t *testing.T) {
	named := ledger.ID{Record: 7}
	for id, want := range map[ledger.ID]string{
		named: named.Transfer() + " does not exist",
		{}:    "the transfer does not exist",
	} {
		void := &ledger.Request{Action: &ledger.Void{Transfer: id}}
		if got := ledger.Explain(void, ledger.Result{Rejection: ledger.TransferUnknown}); got != want {
			t.Errorf("Explain returned %q, want %q", got, want)
		}
	}
}

func TestExplainSuggestsRecipientOnlyForReceiver(t *testing.T) {
	legs := []ledger.Leg{{Account: "acct_ana:KRW", Amount: -1}, {Account: "acct_bo:KRW", Amount: 1}}
	move := &ledger.Request{Action: &ledger.Move{Legs: legs}}
	for leg, want := range []string{"in KRW yet", "claim later"} {
		got := ledger.Explain(move, ledger.Result{Rejection: ledger.AccountUnknown, Leg: uint8(leg)})
		if !strings.HasSuffix(got, want) {
			t.Errorf("Explain for leg %d returned %q, want it to end in %q", leg, got, want)
		}
	}
}
