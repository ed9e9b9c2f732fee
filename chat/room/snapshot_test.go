package room

import (
	"bytes"
	"slices"
	"testing"

	"dongne/internal/history"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

// saved copies a state room by room, while some events are applied to it, and gives the snapshot's bytes.
func (w *world) saved(s *State, meanwhile []int) []byte {
	v := s.Snapshot()
	for more := true; more; {
		more = v.Copy(1)
		if len(meanwhile) > 0 && more {
			s.Apply(uint32(meanwhile[0]), &w.events[meanwhile[0]])
			meanwhile = meanwhile[1:]
		}
	}
	for _, i := range meanwhile { // before the bytes are made
		s.Apply(uint32(i), &w.events[i])
	}
	return v.AppendBinary(nil)
}

// TestSnapshot: a state that was restored is the one that was saved, whatever changed while that was being copied, and goes on as that one
// does: to everybody it shows the same, it tells streams the same, and answers retries the same.
func TestSnapshot(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := drawWorldWithBlocks(t)
		order := w.shuffled()
		cut := rapid.IntRange(0, len(order)).Draw(t, "cut")
		until := rapid.IntRange(cut, len(order)).Draw(t, "until")
		all := w.apply(order[:cut])
		snapshot := w.saved(all, order[cut:until])
		if still := w.saved(w.apply(order[:cut]), nil); !bytes.Equal(snapshot, still) {
			t.Fatal("the snapshot has what came later, or equal states have different ones")
		}
		restored, err := Restore(history.New(), snapshot)
		if err != nil {
			t.Fatal(err)
		}
		restored.index = w.apply(order[:cut]).index
		if again := w.saved(restored, nil); !bytes.Equal(snapshot, again) {
			t.Fatal("a restored state has another snapshot")
		}
		for _, i := range order[cut:until] {
			restored.Apply(uint32(i), &w.events[i])
		}
		for _, i := range order[until:] {
			want, got := all.Apply(uint32(i), &w.events[i]), restored.Apply(uint32(i), &w.events[i])
			if diff := cmp.Diff(want, got); diff != "" {
				t.Fatalf("of %+v streams hear (-want +got):\n%s", w.events[i], diff)
			}
		}
		if d := w.disagreement(all, restored); d != "" {
			t.Fatal(d)
		}
		for i := range w.events {
			f := &w.events[i]
			wantMade, want := all.lookupKey(f.KeyHash, f.RequestHash, w.now.UnixMilli())
			gotMade, got := restored.lookupKey(f.KeyHash, f.RequestHash, w.now.UnixMilli())
			if wantMade.resultID != gotMade.resultID || want != got {
				t.Fatalf("a retry of %+v is told %v, %v; want %v, %v", f, gotMade.resultID, got,
					wantMade.resultID, want)
			}
			for _, user := range users {
				if diff := cmp.Diff(all.Replay(user, f), restored.Replay(user, f)); diff != "" {
					t.Fatalf("%s, who missed %+v, hears (-want +got):\n%s", user, f, diff)
				}
				if diff := cmp.Diff(all.PresencePeers(user, 10), restored.PresencePeers(user, 10)); diff != "" {
					t.Fatalf("the contacts of %s (-want +got):\n%s", user, diff)
				}
			}
		}
		if !bytes.Equal(w.saved(all, nil), w.saved(restored, nil)) {
			t.Fatal("in the end they have different snapshots")
		}
	})
}

// TestSnapshotOfAnotherForm: bytes that are no snapshot are refused, whatever they are: cut short, longer, or changed.
func TestSnapshotOfAnotherForm(t *testing.T) {
	clock := NewClock("n1")
	s := newState()
	created := Event{Kind: Created, ID: clock.Next(now), By: "ana", RoomKind: Group, Name: "동네", Members: users}
	created.Room = created.ID
	posted := Event{Kind: Posted, ID: clock.Next(now), By: "bo", Room: created.ID, Text: "hi",
		KeyHash: 1, RequestHash: 2}
	for i, f := range []Event{created, posted,
		{Kind: Edited, ID: clock.Next(now), By: "bo", Room: created.ID, Message: posted.ID, Text: "ho"},
		{Kind: Read, ID: clock.Next(now), Reads: []ReadPosition{{User: "ana", Room: created.ID, Message: posted.ID}}},
		{Kind: Blocked, ID: clock.Next(now), By: "ana", Target: "chae"},
	} {
		s.Apply(uint32(i), &f)
	}
	w := &world{}
	good := w.saved(s, nil)
	if _, err := Restore(history.New(), good); err != nil {
		t.Fatal(err)
	}
	for n := range good {
		if _, err := Restore(history.New(), good[:n]); err == nil {
			t.Errorf("its first %d bytes of %d are taken for a snapshot", n, len(good))
		}
		for bit := range 8 { // no panic; what it says may be another state's
			changed := slices.Clone(good)
			changed[n] ^= 1 << bit
			if restored, err := Restore(history.New(), changed); err == nil {
				w.saved(restored, nil)
			}
		}
	}
	if _, err := Restore(history.New(), append(good, 0)); err == nil {
		t.Error("a byte too many is taken")
	}
}
