package ledger

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"testing"

	"dongne/full/internal/history"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/testutil/testcheck"
)

// TestLoadRejectsInvalidLiveState passes Load a live state that is truncated, too long or from another shard.
func TestLoadRejectsInvalidLiveState(t *testing.T) {
	c := save(variedState(t))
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

// TestCaptureIsACopy changes a state after calling State.Capture, and checks that the returned
// function still encodes the earlier state.
func TestCaptureIsACopy(t *testing.T) {
	sim := newSimulation(seededChooser(5), applyCorrectly, 2)
	sim.setUp()
	for range 20 {
		s := sim.shards[0]
		want := s.Capture()()
		encode := s.Capture()
		for range 20 {
			sim.step()
		}
		if !bytes.Equal(want, encode()) {
			t.Fatal("later requests changed a captured state")
		}
	}
}

// TestCheckpointFormatIsUnchanged fails if the stored form of a state changes. In that case, change
// Format, so that existing checkpoints are rebuilt. The test also fails if variedState starts to
// generate different requests. In that case, update only the expected hash.
func TestCheckpointFormatIsUnchanged(t *testing.T) {
	const want = "pay-3 57981baa4296977bc6ee5b4721d214bf86ce78a79e83241fc4048893621e22f4"
	if got := fmt.Sprintf("%s %x", Format, variedState(t).Hash()); got != want {
		t.Errorf("format and hash are %q, want %q", got, want)
	}
}

// TestClosedPaymentsLeaveMemory closes many holds while an earlier one stays open. Only the open
// hold's payment may stay in memory, and the expiry heap must stay small.
func TestClosedPaymentsLeaveMemory(t *testing.T) {
	s, ids := benchState(2)
	mustApply := func(action Action) ID {
		t.Helper()
		result := s.Apply(s.Position(), []Request{{Privileged: true, Action: action}})[0]
		if result.Record == 0 {
			t.Fatalf("Apply(%+v) = %+v, want a record", action, result)
		}
		return s.recordID(result.Record)
	}
	move := Move{Currency: testKRW, Legs: []Leg{{ids[0], -2}, {ids[1], 2}}}
	mustApply(&Hold{Move: move})
	for range 300 {
		mustApply(&Void{mustApply(&Hold{Move: move})})
		captured := mustApply(&Hold{Move: move})
		mustApply(&Capture{Transfer: captured})
		mustApply(&Refund{Transfer: captured, Amount: 1})
		mustApply(&Refund{Transfer: mustApply(&move), Amount: 1})
	}
	if len(s.payments) != 1 || len(s.expiries) > 100 {
		t.Errorf("%d payments and %d expiries are in memory for one open hold",
			len(s.payments), len(s.expiries))
	}
	testcheck.NoError(t, errors.Join(s.Check(), checkExpiries(s)))
}

// TestRefundOfManySharesStaysInMemory captures a hold to more than maxSavedShares accounts, and
// refunds each of them. The hold's payment must stay in memory, because otherwise each refund would
// copy all of its shares to the history.
func TestRefundOfManySharesStaysInMemory(t *testing.T) {
	const payees = maxSavedShares + 1
	s, ids := benchState(1 + payees)
	mustApply := func(action Action) uint32 {
		t.Helper()
		result := s.Apply(s.Position(), []Request{{Privileged: true, Action: action}})[0]
		if result.Record == 0 {
			t.Fatalf("Apply(%+v) = %+v, want a record", action, result)
		}
		return result.Record
	}
	legs := []Leg{{ids[0], -payees}, {ids[1], payees}}
	hold := s.recordID(mustApply(&Hold{Move: Move{Currency: testKRW, Legs: legs}}))
	for _, id := range ids[1:] {
		mustApply(&Capture{Transfer: hold, Amount: 1, Legs: []Leg{{id, 1}}})
	}
	s = save(s).load()
	for _, id := range ids[1:] {
		mustApply(&Refund{Transfer: hold, Amount: 1, Legs: []Leg{{id, 1}}})
	}
	got, _ := s.Transfer(hold)
	if got.Status != "captured" || *got.Refunded != got.Amount || s.paymentBlobs.Size() > 0 {
		t.Errorf("the hold is %+v, with %d bytes in the history; want it fully refunded, with 0 bytes",
			got, s.paymentBlobs.Size())
	}
	testcheck.NoError(t, s.Check())
}

// TestFullShardRejectsOnlyNewRequests lowers State.maxRows so that the shard is full. The shard
// must then reject a new request, and still return the stored result for a retry.
func TestFullShardRejectsOnlyNewRequests(t *testing.T) {
	s, ids := benchState(2)
	known := benchRequest(ids, 0, false)
	s.Apply(s.Position(), []Request{known})
	s.maxRows = s.records.Len()
	prepared := Machine{s}.Prepare(s.Position(), []*Call{NewCall(known), NewCall(benchRequest(ids, 1, false))})
	if prepared[0].Err != nil || !prepared[0].Result[0].Replayed {
		t.Errorf("Prepare of a retry = %+v, want a replay", prepared[0])
	}
	if !errors.Is(prepared[1].Err, sharedlog.ErrFull) {
		t.Errorf("Prepare of a new request = %+v, want ErrFull", prepared[1])
	}
}
