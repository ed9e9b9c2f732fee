package e2e

import "testing"

// TestChatPageKeepsLaterText checks that a slow response neither clears later text, nor directs
// typed text to another room.
func TestChatPageKeepsLaterText(t *testing.T) {
	t.Parallel()
	sys := startSystem(t, "chat")
	p := sys.visit(t, newBrowser(t), "minji", "/chat/")
	p.waitFor("the rooms", "loaded")
	p.createRoom("group", "Family", "admin")
	p.createRoom("group", "Club", "admin")

	p.runJS("$('info').click()")
	p.fullTrack("addMember")
	p.fullHold("GET", "people?login", func() { p.fullSubmit("#add-name", "junho") })
	p.openRoom("Family")
	p.runJS("$('info').click()")
	p.fullType("#add-name", "hana")
	p.fullRelease()
	p.fullWant("$('add-name').value", "hana")
	p.fullWant("(await request('GET', 'rooms')).items.filter((r) => r.members.length === 3).map((r) => r.name)", "Club")
	p.fullCheckWidths("members")

	p.runJS("$('room-info').close(), $('new-room-button').click()")
	p.runJS("document.querySelector('[value=group]').click()")
	p.fullType("#room-name", "Choir")
	p.fullTrack("createRoom")
	p.fullHold("GET", "people?login", func() { p.fullSubmit("#room-members", "junho") })
	p.fullType("#room-name", "Cho")
	p.runJS("$('new-room').close()")
	p.fullType("#text", "My address")
	p.fullRelease()
	p.fullWant("[currentRoom().name, $('text').value]", "Family,My address")
	p.fullWant("[...rooms.values()].some((r) => r.name === 'Choir')", "true")

	junho := sys.visit(t, newBrowser(t), "junho", "/chat/")
	junho.waitFor("the rooms", "loaded")
	junho.createRoom("channel", "News", "admin")
	p.openRoom("Family")
	p.runJS("$('browse-channels').click()")
	p.fullTrack("enterChannel")
	p.fullHold("POST", "/members", func() { p.pressControl("Join") })
	p.runJS("$('channels').close()")
	p.fullRelease()
	p.fullWant("$('text').value", "My address")

	junho.waitFor("the room", roomJS("Neighbors"))
	junho.fullTrack("openRoom")
	junho.fullHold("GET", "/messages?limit", func() { junho.runJS(roomJS("Neighbors") + ".click()") })
	junho.fullType("#words", "bicycle")
	junho.runJS("matchMedia = (query) => ({ matches: query === '(hover: hover)' })") // a desktop
	junho.fullRelease()
	junho.fullWant("document.activeElement.id", "words")

	p.runJS("$('settings-button').click()")
	p.fullTrack("blockByUsername")
	p.fullHold("PUT", "blocks/", func() { p.fullSubmit("#block-name", "junho") })
	p.fullType("#block-name", "hana")
	p.fullRelease()
	p.fullWant("$('block-name').value", "hana")
}
