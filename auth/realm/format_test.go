package realm

import (
	"bytes"
	"testing"

	"dongne/internal/sharedlog"
	"dongne/internal/sharedlog/store"
)

func TestEveryRequestHasAFormat(t *testing.T) {
	newest := store.NewestFormat("auth")
	if len(lastKindByFormat)-1 != newest || int(lastKindByFormat[newest]) != len(requestTypes)-1 {
		t.Errorf("lastKindByFormat is %v, but there are %d formats and %d kinds of request; "+
			"a new kind needs a new format", lastKindByFormat, newest, len(requestTypes)-1)
	}
	if old, added := FormatOf(&AcceptInvite{}), FormatOf(&SetEmail{}); old != 1 || added != 2 {
		t.Errorf("AcceptInvite and SetEmail have formats %d and %d, want 1 and 2", old, added)
	}
}

// A snapshot in format 1 does not record that seeded addresses are trusted, because Restore can
// infer that. Restore cannot infer the effect of SetEmail, so that effect must be stored even if
// the caller requests format 1. A process requests format 1 until it notices that the upgrade was
// confirmed, and before then it can apply a SetEmail from another process.
func TestOldSnapshotOmitsOnlyWhatCanBeRecovered(t *testing.T) {
	s := New()
	at := sharedlog.Position{Slot: 1, Time: 1e9}
	s.Apply(at, &Seed{Users: []SeedUser{{User: "anna", Login: "anna", Email: "anna@example.com"}}})
	restore := func() *State {
		restored := New()
		if err := restored.Restore(s.SnapshotInFormat(1)); err != nil {
			t.Fatal(err)
		}
		return restored
	}
	if bytes.Equal(s.SnapshotInFormat(1), s.SnapshotInFormat(2)) {
		t.Error("the snapshot in format 1 lists the trusted address")
	}
	if got := restore().users["anna"].Methods.Contact().TrustedEmail; got != "anna@example.com" {
		t.Errorf("TrustedEmail after a restore = %q, want the seeded address", got)
	}

	s.Apply(at, &SetEmail{User: "anna", Email: "other@example.com"})
	for _, state := range []*State{s, restore()} {
		if !bytes.Equal(state.SnapshotInFormat(1), s.Snapshot()) {
			t.Error("the snapshot omits an address that an administrator has set")
		}
	}
}
