package service

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"dongne/full/internal/serve/servetest"
)

func TestUnreadTotal(t *testing.T) {
	onEachLog(t, func(t *testing.T, c *cluster) {
		c.start("n1")
		ana, bo, chae := c.as("ana", "n1"), c.as("bo", "n1"), c.as("chae", "n1")
		wantUnread := func(messages, rooms int) {
			t.Helper()
			ana.Get("/unread").Want(200).WantText(fmt.Sprintf(`{"messages":%d,"rooms":%d}`, messages, rooms))
		}
		wantUnread(0, 0)
		direct, group := bo.createRoom("direct", "ana"), chae.createRoom("group", "ana")
		first := bo.post(direct, "one")
		bo.post(direct, "two")
		chae.post(group, "three")
		wantUnread(2, 1) // the group is still a chat request
		ana.Post("/rooms/"+group+"/accept", nil).Want(204)
		wantUnread(3, 2)
		for _, settings := range []string{`{"muted":true}`, `{"hidden":true}`} {
			ana.Put("/rooms/"+group+"/settings", settings).Want(204)
			wantUnread(2, 1)
		}
		ana.markRead(first)
		time.Sleep(time.Second) // read positions are written in batches
		wantUnread(1, 1)
		chae.post(group, "this shows the hidden room again")
		wantUnread(3, 2)
		// The count stops at 1,000.
		for range 1000 {
			bo.post(direct, "more")
		}
		ana.Get("/unread").Want(200).WantText(`"messages":1000,`)
	})
}

func TestRoomsByItem(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		ana := c.start("n1").as("ana", "n1")
		ana.createRoom("direct", "bo")
		for _, item := range []string{"bike", "chair", "lamp"} {
			ana.Post("/rooms", `{"kind":"direct","members":["bo"],"item":{"id":"`+item+`"}}`).Want(201)
		}
		for query, want := range map[string]string{"bike": "bike", "bike,lamp": "lamp bike", "sofa": ""} {
			page := servetest.Decode[struct{ Items []roomJSON }](ana.Get("/rooms?item=" + query).Want(200))
			var items []string
			for _, r := range page.Items {
				items = append(items, r.Item.ID)
			}
			if got := strings.Join(items, " "); got != want {
				t.Errorf("item=%s lists %q, want %q", query, got, want)
			}
		}
		for _, query := range []string{"", "bike,", strings.Repeat("a,", 100) + "a"} {
			ana.Get("/rooms?item=" + query).Want(400)
		}
	})
}

// A message can come from an outbox, so it does not show what its sender has seen.
func TestSendingMarksNothingAsRead(t *testing.T) {
	onEachLog(t, func(t *testing.T, c *cluster) {
		c.start("n1")
		ana, bo := c.as("ana", "n1"), c.as("bo", "n1")
		id := ana.createRoom("direct", "bo")
		ana.post(id, "it is sold")
		bo.post(id, "on my way")
		time.Sleep(time.Second) // read positions are written in batches
		if r := bo.room(id); r.Read != "" || r.Unread != 1 {
			t.Errorf("bo has read up to %q with %d unread, want no position with 1", r.Read, r.Unread)
		}
	})
}
