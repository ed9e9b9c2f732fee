package backup

import (
	"testing"

	"dongne/full/pay/ledger"
)

func TestMayMoveMoneyReadsPaysCommands(t *testing.T) {
	callers := []ledger.Request{
		{},
		{Key: ledger.NewKey("sam", "1"), By: "sam", Privileged: true, Original: ledger.Fingerprint{1}},
	}
	for _, c := range []struct {
		actions []ledger.Action
		want    bool
	}{
		{[]ledger.Action{&ledger.Move{}}, true},
		{[]ledger.Action{&ledger.Hold{}}, true},
		{[]ledger.Action{&ledger.Claimable{}}, true},
		{[]ledger.Action{&ledger.Capture{}}, true},
		{[]ledger.Action{&ledger.Void{}}, true},
		{[]ledger.Action{&ledger.Refund{}}, true},
		{[]ledger.Action{&ledger.Claim{}}, true},
		{[]ledger.Action{&ledger.Prepare{}}, true},
		{[]ledger.Action{&ledger.OpenAccount{}, &ledger.Move{}}, true},
		{[]ledger.Action{&ledger.OpenAccount{}}, false},
		{[]ledger.Action{&ledger.ChangeAccount{}}, false},
		{[]ledger.Action{&ledger.Expire{}, &ledger.Expire{}}, false},
		{[]ledger.Action{&ledger.Decide{}}, false},
		{[]ledger.Action{&ledger.Finish{}}, false},
		{[]ledger.Action{&ledger.Retire{}}, false},
		{[]ledger.Action{&ledger.AdvanceFeed{}}, false},
	} {
		for _, request := range callers {
			var requests []ledger.Request
			for _, request.Action = range c.actions {
				requests = append(requests, request)
			}
			if got := mayMoveMoney(ledger.Encode(requests)); got != c.want {
				t.Errorf("mayMoveMoney(%d requests, first %T) = %v, want %v",
					len(requests), c.actions[0], got, c.want)
			}
		}
	}
}
