//go:build system

package small

import (
	"fmt"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/sse"
)

type chatItem struct{ ID, Text string }

type chatPage struct {
	Items []chatItem
	Next  string
}

// createChatRoom creates a room with junho, and returns the path of its messages.
func createChatRoom(c servetest.Client) string {
	reply := c.Post("/rooms", `{"kind":"group","name":"시장","members":["junho","junho"]}`).Want(201)
	return "/rooms/" + servetest.Decode[chatItem](reply).ID + "/messages"
}

// chatHistory returns all of a room's messages, or none if the node does not have the room.
func chatHistory(c servetest.Client, path string, limit int) (all []chatItem) {
	for before := ""; ; {
		page := servetest.Decode[chatPage](c.Get(fmt.Sprint(path, "?limit=", limit, before)))
		all = append(page.Items, all...)
		if page.Next == "" {
			return all
		}
		before = "&before=" + page.Next
	}
}

func nextChatEvent(stream *servetest.Stream, name string) sse.Event {
	for {
		if event := stream.Next(); event.Name == name && event.Data != "" {
			return event
		}
	}
}

func TestChatMatchesFullService(t *testing.T) {
	byType := []string{"id", "room", "at", "next"}
	var streamed []string
	compare(t, startSmall(t, "chat"), startFull(t, "chat"), func(c servetest.Client) {
		c.Get("/rooms").Want(401)
		c.As("a b").Get("/rooms")
		stream := c.As("junho").Stream("/stream")
		for stream.Next().ID == "" {
		}
		c.As("junho").Stream("/stream?lastEventId=-").Next()
		c = c.As("minji")
		c.Get("/rooms")
		path := createChatRoom(c)
		c.Get(path)
		for _, body := range []string{
			`{"kind":"group"}`, `{}`, `{`, `{"kind":1}`, `{"kind":"group","title":"x"}`,
			`{"kind":"group","members":["a b"]}`, `{"kind":"group","members":[null]}`,
			`{"kind":"group","name":"` + strings.Repeat("a", 257) + `"}`,
		} {
			c.Post("/rooms", body)
		}
		longest := strings.Repeat("a", 8192)
		for _, text := range []string{"안녕\n\n<b>", " two ", "", " \n", longest, longest + "a"} {
			c.Post(path, map[string]string{"text": text})
		}
		streamed = append(streamed,
			"["+nextChatEvent(stream, "room").Data+","+nextChatEvent(stream, "").Data+"]")

		room := strings.TrimSuffix(path, "/messages")
		c.Get(room).Want(200)
		c.As("sujin").Get(room)
		c.Get("/rooms/missing")
		chatHistory(c.As("junho"), path, 1)
		chatHistory(c, path, 2)
		first := servetest.Decode[chatPage](c.Get("/rooms?limit=1"))
		c.Get("/rooms?limit=1&cursor=" + first.Next)
		if rooms := c.As("junho").Get("/rooms"); !strings.Contains(rooms.Body, `"last":{`) {
			t.Errorf("%v; want the room's last message", rooms)
		}
		for _, query := range []string{"?limit=0", "?limit=201", "?before=x", "?cursor=x"} {
			c.Get(path + query)
			c.Get("/rooms" + query)
		}
		for _, path := range []string{path, "/rooms/x/messages"} {
			c.As("sujin").Get(path)
			c.As("sujin").Post(path, `{"text":"hi"}`)
		}
	}, byType...)
	if diff := subsetDiff(streamed[0], streamed[1], byType...); diff != "" {
		t.Errorf("%s in the streams %q", diff, streamed)
	}
}

func TestChatKeysMatchFullService(t *testing.T) {
	compare(t, startSmall(t, "chat"), startFull(t, "chat"), func(c servetest.Client) {
		c = c.As("minji")
		messages, otherRoom := createChatRoom(c), createChatRoom(c)
		for _, request := range []struct{ key, path, body, otherBody string }{
			{"room", "/rooms", `{"kind":"group"}`, `{"kind":"group","name":"other"}`},
			{"message", messages, `{"text":"one"}`, `{"text":"other"}`},
		} {
			c := c.With("Idempotency-Key", request.key)
			first := c.Post(request.path, request.body).Want(201)
			retry := c.Post(request.path, request.body).Want(201)
			if retry.Body != first.Body || retry.Header.Get("Idempotency-Replayed") != "true" {
				t.Errorf("the retry returned %v with %v, want a replay of %v", retry, retry.Header, first)
			}
			c.Post(request.path, request.otherBody).WantProblem(422, "idempotency-key-reused")
			c.Post(otherRoom, `{"text":"one"}`)
			c.As("junho").Post(request.path, request.body).Want(201)
		}
		for _, key := range []string{"", "a b", "열쇠", strings.Repeat("k", 255), strings.Repeat("k", 256)} {
			c.Post(messages, `{"text":"two"}`, "Idempotency-Key", key)
		}
		c.Get(messages)
		c.Get("/rooms")
	}, "id", "room", "at")
}
