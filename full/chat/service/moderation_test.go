package service

import (
	"strings"
	"testing"
)

func TestAdminRemovesAbuseWithoutReading(t *testing.T) {
	c := withAuth(t).start("n1")
	ana, bo, root := c.as("ana", "n1"), c.as("bo", "n1"), c.as("root", "n1")
	root.Client = root.Bearer(c.auth.Token("root", "admin"))
	ana.Put("/blocks/root", nil).Want(204)
	for _, kind := range []string{"direct", "group", "channel"} {
		id := ana.createRoom(kind, "bo")
		path := "/rooms/" + id
		message := ana.post(id, "abuse").path()
		bo.Delete(message).Want(403)
		for _, private := range []string{path, path + "/messages", message} {
			root.Get(private).WantProblem(403, "not-a-member")
		}
		root.Delete(message).Want(204)
		bo.Get(message).Want(200).WantText(`"deleted":true`)
		if kind == "channel" {
			root.Post(path+"/members", `{"user":"root"}`).Want(204)
			root.removeMember(id, "root")
		} else {
			root.Post(path+"/members", `{"user":"root"}`).Want(403)
		}
		if kind != "direct" {
			root.Do("PATCH", path, `{"name":"removed"}`).Want(204)
			bo.Get(path).Want(200).WantText(`"name":"removed"`)
			root.removeMember(id, "ana")
		}
	}
	c.as("chae", "n1").Get("/channels").Want(200).WantText(`"items":[]`)

	own := "/rooms/" + root.createRoom("group")
	root.Do("PATCH", own, `{"name":"one"}`).Want(200)
	root.Bearer(c.auth.LimitedKey("root", "admin")).Do("PATCH", own, `{"name":"two"}`).Want(204)
	root.Bearer(c.auth.LimitedKey("root", "chat:system")).Do("PATCH", own, `{"name":"x"}`).Want(403)
}

func TestRequestNamesItsSender(t *testing.T) {
	onEachLog(t, func(t *testing.T, c *cluster) {
		c.start("n1")
		ana, pest, sora := c.as("ana", "n1"), c.as("pest", "n1"), c.as("sora", "n1")
		id := ana.createRoom("group", "pest")
		pest.Post("/rooms/"+id+"/members", `{"user":"sora"}`).Want(204)
		pest.removeMember(id, "pest")
		c.restart("n1", nil)
		sora.Get("/rooms").Want(200).WantText(`"requested_by":"pest"`)
		sora.Put("/blocks/pest", nil).Want(204)
		sora.Get("/rooms").Want(200).WantText(`"items":[]`)

		// The block does not hide the room when a contact adds sora later.
		sora.removeMember(id, "sora")
		sora.post(ana.createRoom("direct", "sora"), "hello")
		ana.Post("/rooms/"+id+"/members", `{"user":"sora"}`).Want(204)
		sora.Get("/rooms").Want(200).WantText(id)
	})
}

func TestPagesEndEarlyBySize(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		ana := c.start("n1").as("ana", "n1")
		id := ana.createRoom("group")
		stream := ana.stream("")
		first := ana.post(id, "first")
		position := stream.next("message").ID
		var sent []messageJSON
		for range 70 {
			sent = append(sent, ana.post(id, "short"))
		}
		for _, m := range sent {
			ana.edit(m, "long "+strings.Repeat("x", 8000))
		}
		messages := "/rooms/" + id + "/messages?limit=200&"
		for path, cursor := range map[string]string{
			messages + "before=":                 "",
			messages + "after=":                  first.ID,
			messages + "since=":                  position,
			"/messages?q=long&limit=200&cursor=": "",
		} {
			seen := map[string]bool{first.ID: true}
			for more := true; more; more = cursor != "" {
				target := path + cursor
				if cursor == "" {
					target = path[:strings.LastIndex(path, "&")]
				}
				page := list[messageJSON](ana, target)
				if len(page.Items) >= len(sent) {
					t.Errorf("%s returned %d messages, want a shorter page", path, len(page.Items))
				}
				for _, m := range page.Items {
					seen[m.ID] = true
				}
				cursor = page.Next
			}
			if len(seen) != len(sent)+1 {
				t.Errorf("the pages of %s have %d messages, want %d", path, len(seen)-1, len(sent))
			}
		}
	})
}
