package room

import "testing"

// Settings apply only to the member who set them. A hidden room is listed again after its next
// message.
func TestSettings(t *testing.T) {
	fx := newFixture(t)
	id := fx.mustWrite(create(Group, "ana", "bo")).ID
	set := func(s Settings) Result {
		return fx.mustWrite(Event{Kind: SettingsChanged, By: "ana", Room: id, Settings: &s})
	}
	listed := func(filter Filter) int { rooms, _ := fx.state.Rooms("ana", filter, 0, 0, 10); return len(rooms) }
	yes, no := true, false

	_, updates := fx.write(Event{Kind: SettingsChanged, By: "ana", Room: id, Settings: &Settings{Archived: true}})
	if len(updates) != 1 || updates[0].OnlyUser != "ana" || updates[0].Data != (SettingsUpdate{Room: id, Settings: Settings{Archived: true}}) {
		t.Errorf("archiving is told as %+v", updates)
	}
	if !fx.roomFor("ana", id).Settings.Archived || fx.roomFor("bo", id).Settings.Archived {
		t.Error("the room is archived for bo, or not for ana")
	}
	if listed(Filter{}) != 1 || listed(Filter{Archived: &yes}) != 1 || listed(Filter{Archived: &no}) != 0 {
		t.Error("an archived room is not where it belongs")
	}
	if !set(Settings{Archived: true}).NoChange || set(Settings{Muted: true, Hidden: true}).NoChange {
		t.Error("the same settings change something, or others nothing")
	}
	if listed(Filter{}) != 0 || listed(Filter{Hidden: &yes}) != 1 {
		t.Error("a hidden room is listed, or not among the hidden ones")
	}
	fx.mustWrite(post("bo", id, "hello"))
	if listed(Filter{}) != 1 || listed(Filter{Hidden: &yes}) != 0 {
		t.Error("after a message the room is still hidden")
	}
	if set(Settings{Muted: true, Hidden: true}).NoChange || listed(Filter{}) != 0 {
		t.Error("it cannot be hidden again")
	}
}
