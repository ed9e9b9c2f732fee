package service

import (
	"net/url"
	"strings"
	"testing"
	"time"
)

func TestOwnWritesOnAnotherNode(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.useSharedLogs(4).start("n1", "n2")
		c.cutLink("n1", "n2") // no hints
		ana1, ana2, bo1 := c.as("ana", "n1"), c.as("ana", "n2"), c.as("bo", "n1")
		for range 4 { // once in each shard
			ana2.sendTyping(ana1.createRoom("group"))
			ana2.room(ana1.createRoom("group"))
			id := ana1.createRoom("group")
			ana2.Get("/rooms").WantText(id)
			ana2.edit(ana1.post(id, "x"), "a")
			ana2.markRead(ana1.post(id, "b"))
			ana1.post(id, "c")
			ana2.wantTexts(id, "a b c")
			bo1.Put("/blocks/ana", nil).Want(204)
			c.as("bo", "n2").Get("/blocks").WantText("ana")
			bo1.Delete("/blocks/ana").Want(204)
			ana2.Post("/rooms/"+id+"/members", `{"user":"bo"}`).Want(204)
			bo1.room(id)
		}
	})
}

func TestStaleNodeGivesNoFinalRejection(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.useSharedLogs(2).start("n1", "n2")
		ana1, ana2, bo2 := c.as("ana", "n1"), c.as("ana", "n2"), c.as("bo", "n2")
		id := ana2.createRoom("group")
		c.nodes["n2"].storeLink.cut.Store(true)
		ana2.Get("/rooms/"+ana1.createRoom("group")).WantProblem(503, "store-unreachable")
		start := time.Now()
		ana2.Get(ana1.post(id, "x").path()).WantProblem(503, "store-unreachable")
		bo2.Get("/rooms/"+id).WantProblem(503, "store-unreachable")
		ana2.room(id)
		if waited := time.Since(start); waited >= time.Second {
			t.Errorf("reads during a known outage took %v, want no wait for the store", waited)
		}
		c.nodes["n2"].storeLink.cut.Store(false)
		time.Sleep(10 * time.Second)
		bo2.Get("/rooms/"+id).WantProblem(403, "not-a-member")
	})
}

func TestBlockReachesOtherDevices(t *testing.T) {
	onEachLog(t, func(t *testing.T, c *cluster) {
		c.start("n1")
		ana, bo := c.as("ana", "n1"), c.as("bo", "n1")
		shared, other := ana.createRoom("group", "bo"), ana.createRoom("group")
		tablet, boStream := ana.stream(fromNow), bo.stream(fromNow)
		ana.post(shared, "start")
		tablet.awaitMessage("start")
		position := tablet.lastID
		ana.Put("/blocks/bo", nil).Want(204)
		tablet.readUntil("blocks-changed")
		ana.Delete("/blocks/bo").Want(204)
		ana.post(shared, "end")
		resets := map[*eventStream]int{tablet: 1, ana.stream(position): 1, boStream: 0, bo.stream(position): 0}
		for s, want := range resets {
			if all := s.readUntil(`"end"`); strings.Count(all, "blocks-changed") != want {
				t.Errorf("want %d resets in the stream, got:\n%s", want, all)
			}
		}
		since := "/messages?since=" + url.QueryEscape(position)
		ana.Get("/rooms/"+shared+since).WantProblem(410, "position-gone")
		ana.Get("/rooms/" + other + since).Want(200)
		bo.Get("/rooms/" + shared + since).Want(200)
	})
}
