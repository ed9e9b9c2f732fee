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
	p.trackCall("addMember")
	p.holdRequest("GET", "people?login", func() { p.retypeAndEnter("#add-name", "junho") })
	p.openRoom("Family")
	p.runJS("$('info').click()")
	p.retype("#add-name", "hana")
	p.releaseRequest()
	p.wantJS("$('add-name').value", "hana")
	p.wantJS("(await request('GET', 'rooms')).items.filter((r) => r.members.length === 3).map((r) => r.name)", "Club")
	p.checkBothWidths("members")

	p.runJS("$('room-info').close(), $('new-room-button').click()")
	p.runJS("document.querySelector('[value=group]').click()")
	p.retype("#room-name", "Choir")
	p.trackCall("createRoom")
	p.holdRequest("GET", "people?login", func() { p.retypeAndEnter("#room-members", "junho") })
	p.retype("#room-name", "Cho")
	p.runJS("$('new-room').close()")
	p.retype("#text", "My address")
	p.releaseRequest()
	p.wantJS("[currentRoom().name, $('text').value]", "Family,My address")
	p.wantJS("[...rooms.values()].some((r) => r.name === 'Choir')", "true")

	junho := sys.visit(t, newBrowser(t), "junho", "/chat/")
	junho.waitFor("the rooms", "loaded")
	junho.createRoom("channel", "News", "admin")
	p.openRoom("Family")
	p.runJS("$('browse-channels').click()")
	p.trackCall("enterChannel")
	p.holdRequest("POST", "/members", func() { p.pressControl("Join") })
	p.runJS("$('channels').close()")
	p.releaseRequest()
	p.wantJS("$('text').value", "My address")

	junho.waitFor("the room", roomJS("Neighbors"))
	junho.trackCall("openRoom")
	junho.holdRequest("GET", "/messages?limit", func() { junho.runJS(roomJS("Neighbors") + ".click()") })
	junho.retype("#words", "bicycle")
	junho.runJS("matchMedia = (query) => ({ matches: query === '(hover: hover)' })") // a desktop
	junho.releaseRequest()
	junho.wantJS("document.activeElement.id", "words")

	p.runJS("$('settings-button').click()")
	p.trackCall("blockByUsername")
	p.holdRequest("PUT", "blocks/", func() { p.retypeAndEnter("#block-name", "junho") })
	p.retype("#block-name", "hana")
	p.releaseRequest()
	p.wantJS("$('block-name').value", "hana")
}
