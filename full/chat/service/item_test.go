package service

import (
	"strings"
	"testing"
	"time"

	"dongne/full/internal/serve/servetest"
)

// A buyer and a seller get one room per item, even if both create the room during a partition. A
// service can post system messages to that room. Both the messages and the room can carry custom
// data.
func TestItemRoom(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.start("n1", "n2")
		minji1, junho2 := c.as("minji", "n1"), c.as("junho", "n2")
		stream2 := junho2.stream(fromNow)
		openItemRoom := func(a userClient, other string, status int) string {
			t.Helper()
			item := map[string]any{"id": "bicycle", "title": "Red bicycle", "image": "https://example.test/a.jpg"}
			body := map[string]any{
				"kind":    "direct",
				"members": []string{other},
				"item":    item,
				"data":    map[string]int{"price": 5000},
			}
			r := servetest.Decode[roomJSON](a.Post("/rooms", body).Want(status))
			if r.Item == nil || r.Item.Title != "Red bicycle" || string(r.Data) != `{"price":5000}` {
				t.Errorf("POST /rooms returned %+v, want the item and the price", r)
			}
			return r.ID
		}
		c.cutLink("n1", "n2")
		id := openItemRoom(minji1, "junho", 201)
		idOnN2 := openItemRoom(junho2, "minji", 201)
		if idOnN2 != id || minji1.createRoom("direct", "junho") == id {
			t.Errorf("the item's room on n2 is %v, want %v as on n1, "+
				"which must differ from the plain direct room", idOnN2, id)
		}
		c.healLink("n1", "n2")
		minji1.post(id, "is it still there?")
		stream2.awaitMessage("is it still there?")
		openItemRoom(minji1, "junho", 200)

		path := "/rooms/" + id
		pay := c.as("pay", "n1")
		pay.Post(path+"/messages",
			`{"type":"reserved","text":"minji has reserved the bicycle","data":{"hold":"h1"}}`).Want(201)
		data := stream2.next("message").Data
		if !strings.Contains(data, `"type":"reserved","data":{"hold":"h1"}`) {
			t.Errorf("junho's stream got %s, want the system message's type and data", data)
		}
		offer := servetest.Decode[messageJSON](
			junho2.Post(path+"/messages", `{"text":"400","data":{"price":4000}}`).Want(201))
		junho2.Patch(offer.path(), `{"text":"4000"}`).Want(200).WantText(`"text":"4000"`, `"data":{"price":4000}`)
		junho2.Patch(path, `{"data":{"price":4000}}`).Want(200)
		if r := junho2.room(id); string(r.Data) != `{"price":4000}` {
			t.Errorf("the room's data is %s, want the price 4000", r.Data)
		}
	})
}

// A message with a type is a system message, which needs a token with the scope chat:system.
func TestSystemMessageNeedsScope(t *testing.T) {
	c := withAuth(t).start("n1")
	minji, pay := c.as("minji", "n1"), c.as("pay", "n1")
	id := minji.createRoom("direct", "junho")
	path := "/rooms/" + id + "/messages"
	minji.Post(path, `{"type":"paid","text":"paid"}`).WantProblem(403, "scope-missing")
	minji.Post(path+"?essential=true", `{"type":"paid","text":"paid"}`).WantProblem(403, "scope-missing")
	pay.Post(path, `{"text":"paid"}`).WantProblem(403, "not-a-member")
	pay.Client = pay.Bearer(c.auth.Token("pay", "chat:system"))
	for range 2 {
		pay.Post(path, `{"type":"paid","text":"paid"}`, "Idempotency-Key", "t1").Want(201)
	}
	minji.wantTexts(id, "paid")
}

func TestEditingSystemMessageNeedsScope(t *testing.T) {
	c := withAuth(t).start("n1")
	minji := c.as("minji", "n1")
	withScope := minji.Bearer(c.auth.Token("minji", "chat:system"))
	messages := "/rooms/" + minji.createRoom("direct", "junho") + "/messages"
	post := func(body string) string {
		reply := withScope.Post(messages, body).Want(201)
		return messages + "/" + servetest.Decode[struct{ ID string }](reply).ID
	}
	const edit = `{"text":"Paid 900,000 won"}`
	system := post(`{"type":"paid","text":"Paid 900 won"}`)
	minji.Patch(system, edit).WantProblem(403, "scope-missing")
	c.as("junho", "n1").Patch(system, edit).WantProblem(403, "not-allowed")
	withScope.Patch(system, edit).Want(200)
	minji.Patch(post(`{"text":"Hello"}`), edit).Want(200)
}

func TestImageAndAttachmentURLsAreValidated(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		ana := c.start("n1").as("ana", "n1")
		messages := "/rooms/" + ana.createRoom("direct", "bo") + "/messages"
		for link, status := range map[string]int{
			"/photos/photos/a/320":   201,
			"https://example.test/a": 201,
			"photos/a":               400,
			"//example.test/a":       400,
			`/\example.test/a`:       400,
			"/\t/example.test/a":     400,
			"///example.test/a":      400,
			"javascript:alert(1)":    400,
		} {
			item := map[string]string{"id": link, "image": link}
			ana.Post("/rooms", map[string]any{"kind": "direct", "members": []string{"bo"}, "item": item}).
				Want(status)
			attachment := map[string]any{"url": link, "type": "image/jpeg", "size": 1}
			ana.Post(messages, map[string]any{"attachments": []any{attachment}}).Want(status)
		}
	})
}

// A system message that is sent with ?essential=true is delivered despite a block. It also accepts
// the chat request on the user's behalf, so that the room stays listed.
func TestEssentialMessage(t *testing.T) {
	onEachLog(t, func(t *testing.T, c *cluster) {
		c.start("n1", "n2")
		buyer, seller, shop := c.as("minji", "n1"), c.as("junho", "n1"), c.as("shop", "n1")
		id := buyer.createRoom("direct", "junho")
		path := "/rooms/" + id + "/messages"
		shop.Post(path, `{"type":"price","text":"cheaper"}`).Want(201)
		if !seller.room(id).Request {
			t.Error("an ordinary system message accepted the chat request")
		}
		seller.Put("/blocks/minji", nil).Want(204)
		buyer.Put("/blocks/junho", nil).Want(204)
		sellerStream := seller.stream(fromNow)

		shop.Post(path, `{"type":"price","text":"spam"}`).WantProblem(403, "blocked")
		shop.Post(path+"?essential=false", `{"type":"price","text":"spam"}`).WantProblem(403, "blocked")
		shop.Post(path+"?essential=1", `{"type":"paid","text":"paid"}`).WantProblem(400, "query-invalid")
		buyer.Post(path+"?essential=true", `{"text":"spam"}`).WantProblem(400, "query-invalid")
		// The essential parameter is ignored when a retry is compared with the original request, so
		// a retry may add or omit it.
		for _, query := range []string{"?essential=true", "", "?essential=true"} {
			shop.Post(path+query, `{"type":"paid","text":"paid"}`, "Idempotency-Key", "k").Want(201)
		}
		sellerStream.awaitMessage("paid")
		sellerStream.next("settings")
		buyer.send(id, "spam").WantProblem(403, "blocked")

		time.Sleep(time.Second) // let the second node catch up
		for _, user := range []userClient{buyer, seller, c.as("junho", "n2")} {
			user.wantTexts(id, "cheaper paid")
			if rooms := list[roomJSON](user, "/rooms").Items; len(rooms) != 1 || rooms[0].Request {
				t.Errorf("GET /rooms = %+v, want one room that is not a chat request", rooms)
			}
		}

		group := c.as("sora", "n1").createRoom("group", "junho")
		shop.Post("/rooms/"+group+"/messages?essential=true", `{"type":"paid","text":"paid"}`).Want(201)
		if !seller.room(group).Request {
			t.Error("an essential message accepted an invitation to a group")
		}
	})
}
