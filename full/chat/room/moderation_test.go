package room

import (
	"testing"
	"time"
)

func TestSilenceUnlistsChannelsAndRequests(t *testing.T) {
	fx := newFixture(t)
	id := fx.mustWrite(create(Channel, "ana", "invited")).ID
	fx.mustWrite(Event{Kind: Joined, By: "fan", Target: "fan", Room: id})
	direct := fx.mustWrite(create(Direct, "ana", "invited")).ID
	fx.mustWrite(post("ana", direct, "spam"))
	fx.mustWrite(Event{Kind: Silenced, By: "root", Target: "ana", Days: 1})
	for _, c := range []struct {
		user string
		at   time.Time
		want [3]int
	}{
		{"stranger", now, [3]int{0, 0, 0}},
		{"invited", now, [3]int{0, 0, 0}},
		{"fan", now, [3]int{1, 1, 0}},
		{"invited", now.Add(2 * day), [3]int{1, 2, 1}},
	} {
		channels, _ := fx.state.Channels(c.user, "", 0, 10, c.at)
		rooms, _ := fx.state.Rooms(c.user, Filter{}, 0, 0, 10, c.at)
		got := [3]int{len(channels), len(rooms), fx.state.Unread(c.user, c.at).Messages}
		if got != c.want {
			t.Errorf("%s at %v: channels, rooms and unread = %v, want %v", c.user, c.at, got, c.want)
		}
	}
}

func TestChannelDoesNotPassToSubscriber(t *testing.T) {
	fx := newFixture(t)
	id := fx.mustWrite(create(Channel, "ana")).ID
	leave := Event{Kind: Left, By: "ana", Target: "ana", Room: id}
	fx.mustWrite(Event{Kind: Joined, By: "bo", Target: "bo", Room: id})
	fx.mustWrite(leave)
	fx.wantRejected("a subscriber posts", post("bo", id, "news"), ErrForbidden)
	fx.mustWrite(Event{Kind: Joined, By: "ana", Target: "ana", Room: id})
	fx.mustWrite(post("ana", id, "news"))

	// A successor keeps the channel if an earlier version has let them post.
	fx.mustWrite(leave)
	old := post("bo", id, "I run this channel now")
	old.ID = fx.clock.Next(now)
	fx.state.Apply(uint32(len(fx.events)), &old)
	if got := fx.roomFor("bo", id).Owner; got != "bo" {
		t.Errorf("the owner is %s, want bo", got)
	}
}

func TestReappearedRoomIsNotReportedAsHidden(t *testing.T) {
	fx := newFixture(t)
	id := fx.mustWrite(create(Direct, "ana", "bo")).ID
	fx.mustWrite(Event{Kind: SettingsChanged, By: "ana", Room: id, Settings: &Settings{Hidden: true}})
	before := fx.roomFor("ana", id).Settings.Hidden
	fx.mustWrite(post("bo", id, "back"))
	after := fx.roomFor("ana", id).Settings.Hidden
	if !before || after {
		t.Errorf("hidden is %v before a message and %v after it, want true and false", before, after)
	}
}

func TestDeletedMessageIsReplayedAsPlaceholder(t *testing.T) {
	fx := newFixture(t)
	id := fx.mustWrite(create(Group, "ana", "bo")).ID
	message := fx.mustWrite(post("ana", id, "secret")).ID
	fx.mustWrite(Event{Kind: Deleted, By: "ana", Room: id, Message: message})
	updates := fx.state.Replay("bo", &fx.events[2])
	if len(updates) != 1 {
		t.Fatalf("Replay = %+v, want one update", updates)
	}
	if m := updates[0].Data.(DeletedUpdate); m.At == 0 || m.From != "ana" {
		t.Errorf("the replayed deletion is %+v, want its author and time", m)
	}
}
