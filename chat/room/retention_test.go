package room

import (
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"pgregory.net/rapid"
)

func TestParseRetention(t *testing.T) {
	for list, want := range map[string]Retention{
		"":                         {},
		"direct=2y, group=90d":     {Direct: 730 * 24 * time.Hour, Group: 90 * 24 * time.Hour},
		"channel=36h":              {Channel: 36 * time.Hour},
		"direct":                   nil,
		"direct=":                  nil,
		"direct=0d":                nil,
		"direct=201y":              nil,
		"direct=2m":                nil,
		"direct=-3h":               nil,
		"direct=1y,direct=2y":      nil,
		"room=1y":                  nil,
		"direct=99999999999999d":   nil,
		"direct=2y,":               nil,
		"direct=9223372036854775h": nil,
	} {
		got, err := ParseRetention(list)
		if diff := cmp.Diff(want, got); diff != "" || (err != nil) != (want == nil) {
			t.Errorf("ParseRetention(%q): %v (-want +got):\n%s", list, err, diff)
		}
	}
}

// TestRetention: with one retention everybody sees the same in whatever order the events came, nothing that is too old, and all the rest.
func TestRetention(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := drawWorld(t)
		kept := time.Duration(rapid.IntRange(1, 60).Draw(t, "hours")) * time.Hour
		whole, one, other := w.apply(w.shuffled()), w.apply(w.inOrder()), w.apply(w.shuffled())
		for _, s := range []*State{one, other} {
			s.ApplyRetention(Retention{Group: kept}, w.now)
		}
		if d := w.disagreement(one, other); d != "" {
			t.Fatal(d)
		}
		for _, user := range users {
			for _, id := range whole.RoomIDs(user) {
				if whole.rooms[id].kind == "" {
					continue
				}
				want, _, _ := whole.History(id, user, 0, 0, 1000)
				want = slices.DeleteFunc(want, func(l MessageRef) bool { return whole.rooms[id].kind == Group && l.ID.Time().Before(w.now.Add(-kept)) })
				got, _, err := other.History(id, user, 0, 0, 1000)
				for _, lines := range [][]MessageRef{want, got} { // records are those of one order
					for i := range lines {
						lines[i].Record = 0
					}
				}
				if diff := cmp.Diff(want, got, cmpopts.EquateEmpty()); diff != "" || err != nil {
					t.Fatalf("%s sees in %v: %v (-want +got):\n%s", user, id, err, diff)
				}
			}
		}
	})
}

// Expired messages do not count toward the limit of a scan.
func TestMessageAfterManyExpiredOnes(t *testing.T) {
	b := newFixture(t)
	id := b.must(create(Group, "ana", "bo")).ID
	for range maxMessagesScanned {
		e := Event{Kind: Posted, ID: b.clock.Next(now), By: "ana", Room: id}
		b.state.Apply(0, &e)
	}
	b.now = now.Add(2 * day)
	recent := b.must(post("ana", id, "hi")).ID
	b.state.ApplyRetention(Retention{Group: day}, b.now)
	if unread := b.as("bo", id).Unread; unread != 1 {
		t.Errorf("got %d unread messages, want 1", unread)
	}
	page, _, err := b.state.History(id, "bo", 0, id, 10)
	if err != nil || len(page) != 1 || page[0].ID != recent {
		t.Errorf("got the page %v, %v; want only %v", page, err, recent)
	}
}
