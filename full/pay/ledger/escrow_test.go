package ledger

import (
	"testing"

	"dongne/full/internal/sharedlog"
)

// escrowTest is a shard in which the user ana has placed an escrow of 100 KRW.
type escrowTest struct {
	*State
	at     sharedlog.Position
	escrow ID
}

func newEscrowTest(shards int, payee string) escrowTest {
	e := escrowTest{
		State: NewState(ShardOf("ana", shards), shards),
		at:    sharedlog.Position{Slot: 1, Time: 1e9},
	}
	for _, user := range []string{"ana", payee} {
		open := &OpenAccount{Account: user, Currency: testKRW}
		if e.isLocal(user) {
			e.Apply(e.at, []Request{{By: user, Privileged: true, Action: open}})
		}
	}
	cash := accountInShard("cash", e.State)
	open := &OpenAccount{Account: cash, Currency: testKRW, Settings: Settings{Asset: true}}
	deposit := &Move{Currency: testKRW, Legs: []Leg{{cash, -100}, {"ana", 100}}}
	e.Apply(e.at, []Request{{Privileged: true, Action: open}, {Privileged: true, Action: deposit}})
	hold := &Hold{Move: Move{Currency: testKRW, Legs: []Leg{{"ana", -100}, {payee, 100}}}, Escrow: true}
	e.escrow = e.recordID(e.Apply(e.at, []Request{{By: "ana", Action: hold}})[0].Record)
	return e
}

// accountInShard returns an account ID that starts with id and belongs to the shard.
func accountInShard(id string, s *State) string {
	for !s.isLocal(id) {
		id += "x"
	}
	return id
}

// capture returns ana's request to capture an amount of the escrow. An amount of 0 captures all
// that remains.
func (e escrowTest) capture(key string, amount int64) Request {
	action := &Capture{Transfer: e.escrow, Amount: amount}
	return Request{By: "ana", Key: NewKey("ana", key), Action: action}
}

// writeSlot passes the requests to one call of Machine.Prepare, applies them, and returns the
// result of the last request. Deferred requests go into another slot.
func (e escrowTest) writeSlot(requests ...Request) (last Result) {
	var calls []*Call
	for _, q := range requests {
		calls = append(calls, NewCall(q))
	}
	for i, prepared := range (Machine{e.State}).Prepare(e.at, calls) {
		if prepared.Later {
			return e.writeSlot(requests[i:]...)
		}
		if prepared.Done {
			last = prepared.Result[0]
			continue
		}
		decoded, err := Decode(prepared.Commands[0])
		if err != nil {
			panic(err)
		}
		last = e.Apply(e.at, decoded)[0]
	}
	return last
}

func TestEscrowPartlyCapturedByOlderRelease(t *testing.T) {
	e := newEscrowTest(1, "bo")
	if got := e.writeSlot(e.capture("early", 70)); got.Rejection != Forbidden {
		t.Errorf("a new partial capture = %+v, want Forbidden", got)
	}
	// Calling Apply directly skips the check in Prepare, as an older release did.
	old := e.Apply(e.at, []Request{e.capture("old", 30)})[0]
	if old.Rejection != 0 {
		t.Fatalf("a partial capture in the log = %+v, want it accepted", old)
	}
	if got := e.writeSlot(e.capture("old", 30)); got.Record != old.Record || !got.Replayed {
		t.Errorf("the retry of the old capture = %+v, want a replay of %+v", got, old)
	}
	// The remaining amount is now 70. A code of 0 means success.
	for _, step := range []struct {
		key    string
		amount int64
		want   Code
	}{
		{"early", 70, Forbidden}, // a retry stays rejected, although 70 is now the full remainder
		{"part", 69, Forbidden},
		{"more", 100, AmountExceeds},
		{"rest", 70, 0},
	} {
		if got := e.writeSlot(e.capture(step.key, step.amount)).Rejection; got != step.want {
			t.Errorf("capture %q of %d: rejection %q, want %q", step.key, step.amount, got, step.want)
		}
	}
}

func TestPartialCaptureInSlotThatReopensEscrow(t *testing.T) {
	// Find a payee whose account is in the other shard.
	payee := "bo"
	for ShardOf(payee, 2) == ShardOf("ana", 2) {
		payee += "o"
	}
	e := newEscrowTest(2, payee)
	settling := e.writeSlot(e.capture("all", 0))
	if !settling.Settling {
		t.Fatalf("the capture = %+v, want it to be settling", settling)
	}
	abort := Request{Action: &Decide{Transfer: e.recordID(settling.Record), Code: AccountClosed}}
	if got := e.writeSlot(abort, e.capture("part", 1)); got.Rejection != Forbidden {
		t.Errorf("a partial capture after the abort = %+v, want Forbidden", got)
	}
	if got := e.writeSlot(e.capture("again", 100)); got.Rejection != 0 {
		t.Errorf("a full capture after the abort = %+v, want it accepted", got)
	}
}
