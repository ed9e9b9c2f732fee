package service

import "testing"

// A silenced user can read but not write, on all nodes and after a restart, until the silence is
// removed.
func TestSilence(t *testing.T) { onEachLog(t, testSilence) }

func testSilence(t *testing.T, c *cluster) {
	c.start("n1", "n2")
	root, junho := c.as("root", "n1"), c.as("junho", "n2")
	const path = "/users/junho/silence"
	channel, id := root.createRoom("channel"), junho.createRoom("group", "minji")
	group := "/rooms/" + id
	message := junho.post(id, "before").path()
	junho.post(id, "once", "Idempotency-Key", "m")

	root.Put(path, `{"days":7}`, "Idempotency-Key", "k").Want(204)
	root.Put(path, `{"days":8}`, "Idempotency-Key", "k").WantProblem(422, "idempotency-key-reused")
	// Each request is a method, a path and a body.
	for _, r := range [][3]string{
		{"POST", group + "/messages", `{"text":"hey"}`},
		{"PATCH", message, `{"text":"hey"}`},
		{"PATCH", group, `{"name":"hey"}`},
		{"PATCH", group, `{"data":{"say":"hey"}}`},
		{"POST", group + "/members", `{"user":"sora"}`},
		{"POST", "/rooms", `{"kind":"direct","members":["sora"]}`},
	} {
		// The error includes the end date, whose year starts with 2.
		junho.Do(r[0], r[1], r[2]).WantProblem(403, "silenced").WantText("silenced until 2")
	}
	junho.post(id, "once", "Idempotency-Key", "m") // a retry of an earlier message still succeeds
	junho.Delete(message).Want(204)
	junho.Post("/rooms/"+channel+"/members", `{"user":"junho"}`).Want(204)
	junho.wantTexts(id, "once")
	c.as("minji", "n2").post(id, "others write")

	// Restart once normally, and once without the history files, which the node then rebuilds.
	for _, whileStopped := range []func(string) error{nil, removeHistory} {
		c.restart("n2", whileStopped)
		junho.Post(group+"/typing", nil).WantProblem(403, "silenced")
	}

	root.Delete(path).Want(204)
	root.Put(path, `{"days":7}`, "Idempotency-Key", "k").Want(204) // a retry does not silence again
	c.as("junho", "n1").post(id, "after")
	junho.sendTyping(id)
}

func TestSilenceNeedsAdminAndValidDays(t *testing.T) {
	c := withAuth(t).start("n1")
	junho, root := c.as("junho", "n1"), c.as("root", "n1")
	junho.Put("/users/minji/silence", `{"days":7}`).WantProblem(403, "scope-missing")
	junho.Delete("/users/junho/silence").WantProblem(403, "scope-missing")
	root.Client = root.Bearer(c.auth.Token("root", "admin"))
	for _, body := range []string{`{}`, `{"days":-1}`, `{"days":3651}`} {
		root.Put("/users/junho/silence", body).WantProblem(400, "request-invalid")
	}
	root.Put("/users/junho/silence", `{"days":3650}`).Want(204)
}
