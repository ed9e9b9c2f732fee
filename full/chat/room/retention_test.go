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
	// A nil Retention means that the list is invalid.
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

// With the same retention, users see the same messages regardless of the order of events. Expired
// messages are hidden, and all others are visible.
func TestRetentionHidesOnlyExpiredMessages(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := drawWorld(t)
		retention := time.Duration(rapid.IntRange(1, 60).Draw(t, "hours")) * time.Hour
		unlimited := w.apply(w.shuffled())
		inOrder := w.apply(w.inOrder())
		shuffled := w.apply(w.shuffled())
		for _, s := range []*State{inOrder, shuffled} {
			s.ApplyRetention(Retention{Group: retention}, w.now)
		}
		if d := w.diffViews(inOrder, shuffled); d != "" {
			t.Fatalf("the two states differ: %s", d)
		}
		for _, user := range users {
			for _, id := range unlimited.RoomIDs(user) {
				if unlimited.rooms[id].kind == "" {
					continue
				}
				want, _, _ := unlimited.History(id, user, 0, 0, 1000)
				want = slices.DeleteFunc(want, func(ref MessageRef) bool {
					return unlimited.rooms[id].kind == Group && ref.ID.Time().Before(w.now.Add(-retention))
				})
				got, _, err := shuffled.History(id, user, 0, 0, 1000)
				for _, refs := range [][]MessageRef{want, got} { // record numbers are not compared
					for i := range refs {
						refs[i].Record = 0
					}
				}
				if diff := cmp.Diff(want, got, cmpopts.EquateEmpty()); diff != "" || err != nil {
					t.Fatalf("History for %s in %v: error %v (-want +got):\n%s", user, id, err, diff)
				}
			}
		}
	})
}

// Expired messages do not count toward the limit of a scan.
func TestMessageAfterManyExpiredOnes(t *testing.T) {
	fx := newFixture(t)
	id := fx.mustWrite(create(Group, "ana", "bo")).ID
	for range maxMessagesScanned {
		e := Event{Kind: Posted, ID: fx.clock.Next(now), By: "ana", Room: id}
		fx.state.Apply(0, &e)
	}
	fx.now = now.Add(2 * day)
	recent := fx.mustWrite(post("ana", id, "hi")).ID
	fx.state.ApplyRetention(Retention{Group: day}, fx.now)
	if unread := fx.roomFor("bo", id).Unread; unread != 1 {
		t.Errorf("got %d unread messages, want 1", unread)
	}
	// The room's ID is older than all of its messages, so this reads forward from the start.
	page, _, err := fx.state.History(id, "bo", 0, id, 10)
	if err != nil || len(page) != 1 || page[0].ID != recent {
		t.Errorf("got the page %v, %v; want only %v", page, err, recent)
	}
}
