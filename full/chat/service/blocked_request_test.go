package service

import (
	"strings"
	"testing"
)

// A chat request from a blocked user is not listed, so its events must not make a client show it.
func TestBlockedRequestHasNoEvents(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.start("n1")
		ana, bo := c.as("ana", "n1"), c.as("bo", "n1")
		own, spam := ana.createRoom("group"), c.as("eve", "n1").createRoom("group", "ana", "bo")
		ana.Put("/blocks/eve", nil).Want(204)
		live, boStream := ana.stream(fromNow), bo.stream(fromNow)
		bo.post(spam, "hello")
		boStream.awaitMessage("hello")
		bo.removeMember(spam, "bo")
		boStream.readUntil(`"joined":false`)
		ana.post(own, "end")
		for _, s := range []*eventStream{live, ana.stream(fromStart)} {
			if all := s.readUntil(`"end"`); strings.Contains(all, spam) {
				t.Errorf("ana's stream mentions the blocked request:\n%s", all)
			}
		}
	})
}
