package room

import (
	"slices"
	"testing"
)

// After a DeletedAll event, streams get one "deleted" update for each message. Each member gets a
// "reset" instead if the user had many messages, or a few that are far apart in a long history.
func TestDeletedAllUpdates(t *testing.T) {
	for name, test := range map[string]struct {
		deletedMessages int // by ana
		messagesBetween int // by bo, before ana's last message
		want            []string
	}{
		"few":       {2, 10, []string{"deleted", "deleted"}},
		"many":      {maxDeletedUpdates + 1, 0, []string{"reset", "reset"}},
		"far apart": {2, maxDeletionsScanned, []string{"reset", "reset"}},
	} {
		fx := newFixture(t)
		fx.mustWrite(create(Group, "chae")) // not affected
		id := fx.mustWrite(create(Group, "ana", "bo")).ID
		for range test.deletedMessages - 1 {
			fx.mustWrite(post("ana", id, "hi"))
		}
		for range test.messagesBetween {
			e := Event{Kind: Posted, ID: fx.clock.Next(now), By: "bo", Room: id}
			fx.state.Apply(0, &e)
		}
		fx.mustWrite(post("ana", id, "bye"))
		_, updates := fx.write(Event{Kind: DeletedAll, By: "ana", Target: "ana"})
		var got []string
		for _, u := range updates {
			got = append(got, u.Name)
			if reset, ok := u.Data.(ResetUpdate); ok && reset.Code != "messages-deleted" {
				t.Errorf("%s: the reset has the code %q, want messages-deleted", name, reset.Code)
			}
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("%s: got the updates %v, want %v", name, got, test.want)
		}
		replayed := fx.state.Replay("bo", &fx.events[len(fx.events)-1])
		if len(replayed) == 0 || replayed[0].Name != test.want[0] {
			t.Errorf("%s: the replay is %v, want %s", name, replayed, test.want[0])
		}
		if !fx.roomFor("bo", id).Latest.Deleted {
			t.Errorf("%s: the last message is not deleted", name)
		}
	}
}
