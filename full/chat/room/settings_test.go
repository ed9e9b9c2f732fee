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
	countListed := func(filter Filter) int {
		rooms, _ := fx.state.Rooms("ana", filter, 0, 0, 10, now)
		return len(rooms)
	}
	yes, no := true, false

	archive := Event{Kind: SettingsChanged, By: "ana", Room: id, Settings: &Settings{Archived: true}}
	_, updates := fx.write(archive)
	if len(updates) != 1 || updates[0].OnlyUser != "ana" ||
		updates[0].Data != (SettingsUpdate{Room: id, Settings: Settings{Archived: true}}) {
		t.Errorf("the updates for archiving are %+v, want one settings update for ana only", updates)
	}
	if !fx.roomFor("ana", id).Settings.Archived || fx.roomFor("bo", id).Settings != nil {
		t.Error("the room must be archived for ana, and not for bo")
	}
	if countListed(Filter{}) != 1 ||
		countListed(Filter{Archived: &yes}) != 1 ||
		countListed(Filter{Archived: &no}) != 0 {
		t.Error("an archived room must match the default filter and Archived=true, but not Archived=false")
	}
	if !set(Settings{Archived: true}).NoChange || set(Settings{Muted: true, Hidden: true}).NoChange {
		t.Error("SettingsChanged must return NoChange for the same settings, and only for those")
	}
	if countListed(Filter{}) != 0 || countListed(Filter{Hidden: &yes}) != 1 {
		t.Error("a hidden room must match Hidden=true, but not the default filter")
	}
	fx.mustWrite(post("bo", id, "hello"))
	if countListed(Filter{}) != 1 || countListed(Filter{Hidden: &yes}) != 0 {
		t.Error("after a message the room is still hidden")
	}
	if set(Settings{Muted: true, Hidden: true}).NoChange || countListed(Filter{}) != 0 {
		t.Error("hiding the room again after a message had no effect")
	}
}
