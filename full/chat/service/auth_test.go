package service

import "testing"

// With token authentication, the scenarios behave as in open mode, and the X-User header is
// ignored.
func TestScenariosWithTokens(t *testing.T) {
	for name, test := range map[string]scenario{
		"rooms":    testRooms,
		"messages": testMessages,
		"resumes":  testStreamResumes,
		"removed":  testRemovedInMidStream,
		"typing":   testTypingAndPresence,
		"tickets":  testTickets,
	} {
		t.Run(name, func(t *testing.T) { test(t, withAuth(t)) })
	}
	c := withAuth(t).start("a")
	minji := c.as("minji", "a")
	id := minji.createRoom("group", "ana")
	// The impostor sends the header X-User: minji, but no token.
	impostor := userClient{minji.Bearer("").As("minji")}
	impostor.Get("/rooms").WantProblem(401, "unauthenticated")
	impostor.send(id, "x").WantProblem(401, "unauthenticated")
	impostor.Get("/stream").WantProblem(401, "unauthenticated")
	c.as("eve", "a").send(id, "x", "X-User", "minji").WantProblem(403, "not-a-member")
}

// An API key that is limited to a scope can do what that scope grants. It cannot use the ordinary
// rights of its owner, such as reading the owner's rooms or sending messages.
func TestLimitedKey(t *testing.T) {
	c := withAuth(t).start("a")
	minji := c.as("minji", "a")
	messages := "/rooms/" + minji.createRoom("group", "ana") + "/messages"
	minji.Client = minji.Bearer(c.auth.LimitedKey("minji", "chat:system"))
	minji.Post(messages, `{"type":"paid","text":"Paid"}`).Want(201)
	minji.Post(messages, `{"text":"Hello"}`).WantProblem(403, "scope-missing")
	minji.Get(messages).WantProblem(403, "scope-missing")
	minji.Get("/export").WantProblem(403, "scope-missing")
	minji.Client = minji.Bearer(c.auth.LimitedKey("minji", "admin"))
	minji.Get("/export?user=ana").Want(200)
	minji.Get("/rooms").WantProblem(403, "scope-missing")
}
