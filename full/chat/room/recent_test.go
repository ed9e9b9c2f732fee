package room

import (
	"cmp"
	"slices"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

// With any page size, RecentMessages returns each undeleted message of the user's histories exactly
// once, newest first.
func TestRecentMessagesMatchHistories(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := drawWorldWithBlocks(t)
		s := w.apply(w.shuffled())
		for _, user := range users {
			var want []MessageRef
			rooms, _ := s.Rooms(user, Filter{}, 0, 0, 100, now)
			hidden := true
			hiddenRooms, _ := s.Rooms(user, Filter{Hidden: &hidden}, 0, 0, 100, now)
			for _, r := range append(rooms, hiddenRooms...) {
				refs, _, err := s.History(r.ID, user, 0, 0, 1000)
				if err != nil {
					t.Fatal(err)
				}
				want = append(want, slices.DeleteFunc(refs, func(ref MessageRef) bool { return ref.Deleted })...)
			}
			slices.SortFunc(want, func(a, b MessageRef) int { return cmp.Compare(b.ID, a.ID) })
			limit := rapid.IntRange(1, 5).Draw(t, "limit")
			got, next := s.RecentMessages(user, 0, limit, now)
			for next != 0 {
				var page []MessageRef
				page, next = s.RecentMessages(user, next, limit, now)
				got = append(got, page...)
			}
			if diff := gocmp.Diff(want, got); diff != "" {
				t.Fatalf("RecentMessages for %s (-want +got):\n%s", user, diff)
			}
		}
	})
}
