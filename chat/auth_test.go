package main

import "testing"

// With token authentication, the scenarios behave as in development mode, and the X-User header is
// ignored.
func TestScenariosWithTokens(t *testing.T) {
	for name, test := range map[string]scenario{
		"rooms": rooms, "messages": messages, "resumes": streamResumes, "removed": removedInMidStream,
		"typing": typingAndPresence, "tickets": tickets,
	} {
		t.Run(name, func(t *testing.T) { test(t, withAuth(t)) })
	}
	c := withAuth(t).start("a")
	minji := c.as("minji", "a")
	id := minji.createRoom("group", "ana")
	impostor := userClient{minji.Bearer("").As("minji")}
	impostor.Get("/rooms").WantProblem(401, "unauthenticated")
	impostor.send(id, "x").WantProblem(401, "unauthenticated")
	impostor.Get("/stream").WantProblem(401, "unauthenticated")
	c.as("eve", "a").send(id, "x", "X-User", "minji").WantProblem(403, "not-a-member")
}

// A limited API key can do what its scope grants, but cannot read or write as its owner.
func TestLimitedKey(t *testing.T) {
	c := withAuth(t).start("a")
	key := c.as("minji", "a")
	messages := "/rooms/" + key.createRoom("group", "ana") + "/messages"
	key.Client = key.Bearer(c.auth.LimitedKey("minji", "chat:system"))
	key.Post(messages, `{"type":"paid","text":"Paid"}`).Want(201)
	key.Post(messages, `{"text":"Hello"}`).WantProblem(403, "scope-missing")
	key.Get(messages).WantProblem(403, "scope-missing")
	key.Get("/export").WantProblem(403, "scope-missing")
	key.Client = key.Bearer(c.auth.LimitedKey("minji", "admin"))
	key.Get("/export?user=ana").Want(200)
	key.Get("/rooms").WantProblem(403, "scope-missing")
}
