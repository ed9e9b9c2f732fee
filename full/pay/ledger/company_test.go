package ledger

import "testing"

// openAsset returns a privileged request by ana to open an asset account.
func openAsset(id string) Request {
	settings := Settings{Asset: true, Overdraft: true}
	open := &OpenAccount{Account: id, Currency: testKRW, Settings: settings}
	return Request{By: "ana", Privileged: true, Action: open}
}

// payBo returns a request by ana, which is not privileged, to pay bo from an account.
func payBo(key, from string) Request {
	move := &Move{Currency: testKRW, Legs: []Leg{{from, -500}, {"bo", 500}}}
	return Request{By: "ana", Key: NewKey("ana", key), Action: move}
}

func TestCompanyAccountDebitedByOlderRelease(t *testing.T) {
	e := newEscrowTest(1, "bo")
	old := e.Apply(e.at, []Request{openAsset("bank"), payBo("old", "bank")})[1]
	if old.Rejection != 0 {
		t.Fatalf("a debit in the log = %+v, want it accepted", old)
	}
	if got := e.writeSlot(payBo("old", "bank")); got.Record != old.Record {
		t.Errorf("its retry = %+v, want a replay of %+v", got, old)
	}
	if got := e.writeSlot(payBo("new", "bank")); got.Rejection != Forbidden {
		t.Errorf("a new debit = %+v, want Forbidden", got)
	}
}

func TestCompanyAccountCheckSeesEarlierCallsInSlot(t *testing.T) {
	e := newEscrowTest(1, "bo")
	capture := &Capture{Transfer: e.escrow, Legs: []Leg{{"bank", 100}}}
	allow := &ChangeAccount{Account: "ana", Set: SetOverdraft, Settings: Settings{Overdraft: true}}
	for _, slot := range [][]Request{
		{openAsset("bank"), payBo("a", "bank")},
		{{Privileged: true, Action: capture}, {By: "ana", Action: &Refund{Transfer: e.escrow}}},
		{{Privileged: true, Action: allow}, payBo("b", "ana")},
	} {
		if got := e.writeSlot(slot...); got.Rejection != Forbidden {
			t.Errorf("%T after %T = %+v, want Forbidden", slot[1].Action, slot[0].Action, got)
		}
	}
}

// TestVoteOnCompanyAccountIsFinal sends each Prepare through this release and an older one, which
// applies it unchecked. The first vote must stand, or two processes could decide differently.
func TestVoteOnCompanyAccountIsFinal(t *testing.T) {
	e := newEscrowTest(2, "bo")
	bank := accountInShard("bank", e.State)
	e.writeSlot(openAsset(bank))
	prepare := func(record uint32) Request {
		action := &Prepare{Transfer: ID{Record: record}, Currency: testKRW, Legs: []Leg{{bank, -5}}}
		return Request{By: "ana", Action: action}
	}
	e.Apply(e.at, []Request{prepare(1)})
	if got := e.writeSlot(prepare(1)); got.Rejection != 0 {
		t.Errorf("a part that an older release prepared = %+v, want it accepted", got)
	}
	e.writeSlot(prepare(2))
	if got := e.Apply(e.at, []Request{prepare(2)})[0]; got.Rejection != Forbidden {
		t.Errorf("a rejected part in an older release = %+v, want Forbidden", got)
	}
}
