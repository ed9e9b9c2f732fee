package ledger

import (
	"maps"
	"testing"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/testutil/testcheck"
)

func TestClosePayeeOfHold(t *testing.T) {
	eur := Currency{'E', 'U', 'R'}
	at := sharedlog.Position{Slot: 1, Time: 1e9}
	byBank := func(action Action) Request { return Request{By: "bank", Privileged: true, Action: action} }
	s := NewState(0, 1)
	apply := func(q Request) Result { return s.Apply(at, []Request{q})[0] }
	apply(byBank(&OpenAccount{Account: "buyer", Currency: eur, Settings: Settings{Overdraft: true}}))
	apply(byBank(&OpenAccount{Account: "seller", Currency: eur}))
	hold := byBank(&Hold{Move: Move{Currency: eur, Legs: []Leg{{"buyer", -5}, {"seller", 5}}}})
	setClosed := func(closed bool) Request {
		return byBank(&ChangeAccount{Account: "seller", Set: SetClosed, Settings: Settings{Closed: closed}})
	}

	sameSlot := []*Call{NewCall(hold), NewCall(setClosed(true))}
	if got := (Machine{s}).Prepare(at, sameSlot)[1]; !got.Later {
		t.Errorf("Prepare of a close in the same slot as the hold = %+v, want it deferred", got)
	}
	id := s.recordID(apply(hold).Record)
	got := Machine{s}.Prepare(at, []*Call{NewCall(setClosed(true))})[0]
	if !got.Done || len(got.Commands) > 0 || got.Result[0].Rejection != AccountNotEmpty {
		t.Errorf("Prepare of a close after the hold = %+v, want a rejection without a command", got)
	}

	// Older releases allowed closing the payee of a hold, so Apply must still accept such a
	// request. A capture of the hold then fails until the account is reopened. A code of 0 means
	// success.
	for i, step := range []struct {
		request Request
		want    Code
	}{
		{setClosed(true), 0},
		{byBank(&Capture{Transfer: id}), AccountClosed},
		{setClosed(false), 0},
		{byBank(&Capture{Transfer: id}), 0},
	} {
		if got := apply(step.request).Rejection; got != step.want {
			t.Errorf("step %d: rejection %q, want %q", i, got, step.want)
		}
	}
}

// TestHoldsByPayee counts the open holds after each random command, and compares the counts with
// State.holdsByPayee. The commands include chains that are rolled back, and cross-shard captures.
// The states are also regularly reloaded from checkpoints.
func TestHoldsByPayee(t *testing.T) {
	recount := func(s *State, at sharedlog.Position, requests []Request) []Result {
		results := s.Apply(at, requests)
		want := map[string]int{}
		for _, p := range s.payments {
			if p.status == statusHeld {
				want[p.payee]++
			}
		}
		if !maps.Equal(s.holdsByPayee, want) {
			t.Fatalf("slot %d: the holds by payee are %v, want %v", at.Slot, s.holdsByPayee, want)
		}
		return results
	}
	for seed := range uint64(3) {
		testcheck.NoError(t, newScenario(seededChooser(seed), recount).run(80))
		testcheck.NoError(t, newSimulation(seededChooser(seed), recount, 2).run(400))
	}
}
