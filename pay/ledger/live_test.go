package ledger

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"testing"

	"dongne/internal/history"
	"dongne/internal/sharedlog"
	"dongne/internal/testutil/testcheck"
)

// TestLoadRejects passes Load a live state that is truncated, too long or from another shard.
func TestLoadRejects(t *testing.T) {
	c := save(rich(t))
	load := func(shards int, live []byte) error {
		_, err := Load(c.shard, shards, history.Load(0, c.files), live)
		return err
	}
	testcheck.NoError(t, load(c.shards, c.live))
	for n := range c.live {
		if load(c.shards, c.live[:n]) == nil {
			t.Fatalf("Load accepted %d of %d bytes", n, len(c.live))
		}
	}
	if load(c.shards, append(slices.Clone(c.live), 0)) == nil {
		t.Error("Load accepted an extra byte")
	}
	if load(c.shards+1, c.live) == nil {
		t.Error("Load accepted another number of shards")
	}
}

// TestCaptureIsACopy changes the states between Capture and the encoding.
func TestCaptureIsACopy(t *testing.T) {
	w := newWorld(seededDice(5), rightly, 2)
	w.setUp()
	for range 20 {
		s := w.shards[0]
		want := s.Capture()()
		encode := s.Capture()
		for range 20 {
			w.step()
		}
		if !bytes.Equal(want, encode()) {
			t.Fatal("later requests changed a captured state")
		}
	}
}

// TestFormat fails if the stored form of a state changes. Change Format then, so that existing
// checkpoints are rebuilt. The hash also changes with the requests that rich generates.
func TestFormat(t *testing.T) {
	const want = "pay-2 57981baa4296977bc6ee5b4721d214bf86ce78a79e83241fc4048893621e22f4"
	if got := fmt.Sprintf("%s %x", Format, rich(t).Hash()); got != want {
		t.Errorf("format and hash are %q, want %q", got, want)
	}
}

// TestClosedPaymentsLeaveMemory closes many holds while an earlier one stays open.
func TestClosedPaymentsLeaveMemory(t *testing.T) {
	s, ids := benchState(2)
	do := func(action Action) ID {
		t.Helper()
		result := s.Apply(s.Position(), []Request{{Privileged: true, Action: action}})[0]
		if result.Record == 0 {
			t.Fatalf("%+v: %+v", action, result)
		}
		return s.recordID(result.Record)
	}
	move := Move{Currency: testKRW, Legs: []Leg{{ids[0], -2}, {ids[1], 2}}}
	do(&Hold{Move: move})
	for range 300 {
		do(&Void{do(&Hold{Move: move})})
		captured := do(&Hold{Move: move})
		do(&Capture{Transfer: captured})
		do(&Refund{Transfer: captured, Amount: 1})
		do(&Refund{Transfer: do(&move), Amount: 1})
	}
	if len(s.payments) != 1 || len(s.expiries) > 100 {
		t.Errorf("%d payments and %d expiries are in memory for one open hold",
			len(s.payments), len(s.expiries))
	}
	testcheck.NoError(t, errors.Join(s.Check(), checkDue(s)))
}

// TestManyShares refunds a hold that was captured to many accounts. That must not copy all shares to
// the history each time.
func TestManyShares(t *testing.T) {
	const payees = maxSavedShares + 1
	s, ids := benchState(1 + payees)
	do := func(action Action) uint32 {
		t.Helper()
		result := s.Apply(s.Position(), []Request{{Privileged: true, Action: action}})[0]
		if result.Record == 0 {
			t.Fatalf("%+v: %+v", action, result)
		}
		return result.Record
	}
	legs := []Leg{{ids[0], -payees}, {ids[1], payees}}
	hold := s.recordID(do(&Hold{Move: Move{Currency: testKRW, Legs: legs}}))
	for _, id := range ids[1:] {
		do(&Capture{Transfer: hold, Amount: 1, Legs: []Leg{{id, 1}}})
	}
	s = save(s).load()
	for _, id := range ids[1:] {
		do(&Refund{Transfer: hold, Amount: 1, Legs: []Leg{{id, 1}}})
	}
	got, _ := s.Transfer(hold)
	if got.Status != "captured" || *got.Refunded != got.Amount || s.paymentBlobs.Size() > 0 {
		t.Errorf("the hold is %+v, with %d bytes in the history", got, s.paymentBlobs.Size())
	}
	testcheck.NoError(t, s.Check())
}

// TestFull lowers the limit for rows. A full shard rejects new writes, and still replays known keys.
func TestFull(t *testing.T) {
	s, ids := benchState(2)
	known := benchRequest(ids, 0, false)
	s.Apply(s.Position(), []Request{known})
	s.maxRows = s.records.Len()
	prepared := Machine{s}.Prepare(s.Position(), []*Call{NewCall(known), NewCall(benchRequest(ids, 1, false))})
	if prepared[0].Err != nil || !prepared[0].Result[0].Replayed {
		t.Errorf("a retry: %+v", prepared[0])
	}
	if !errors.Is(prepared[1].Err, sharedlog.ErrFull) {
		t.Errorf("a new request: %+v, want ErrFull", prepared[1])
	}
}
