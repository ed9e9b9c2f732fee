package service

import (
	"fmt"
	"strings"
	"testing"
)

// After bo blocks ana, bo receives none of ana's events, even in a group that a third user created,
// and ana no longer sees bo's presence, typing or read positions. Other members receive the events
// of both.
func TestBlockHidesUsersFromEachOther(t *testing.T) { onEachLog(t, testBlock) }

func testBlock(t *testing.T, c *cluster) {
	c.start("n1")
	ana, bo, chae := c.as("ana", "n1"), c.as("bo", "n1"), c.as("chae", "n1")
	id := chae.createRoom("group", "ana", "bo")
	hello := chae.post(id, "hello")
	anaStream, boStream, chaeStream := ana.stream(fromNow), bo.stream(fromNow), chae.stream(fromNow)
	awaitPresence := func(s *eventStream, user string, online bool) {
		t.Helper()
		s.readUntil(fmt.Sprintf(`{"user":%q,"online":%v}`, user, online))
	}
	awaitPresence(anaStream, "bo", true)
	awaitPresence(boStream, "ana", true)
	bo.Put("/blocks/ana", nil).Want(204)
	awaitPresence(anaStream, "bo", false)
	awaitPresence(boStream, "ana", false)
	position := boStream.lastID

	ana.Post("/rooms", `{"kind":"group","members":["chae","bo"]}`).WantProblem(403, "blocked")
	for _, user := range []userClient{ana, bo} {
		user.sendTyping(id)
		user.markRead(hello)
		chaeStream.next("typing")
		chaeStream.next("read")
	}
	spam := ana.post(id, "spam")
	ana.edit(spam, "more spam")
	chaeStream.awaitMessage("spam")
	chaeStream.next("edited")
	bo.post(id, "for all")
	chae.post(id, "end")
	// Check both bo's live stream and a stream that resumes from just after the block.
	for _, s := range []*eventStream{boStream, bo.stream(position)} {
		if all := s.readUntil(`"end"`); strings.Contains(all, "ana") {
			t.Errorf("bo's stream mentions ana, whom bo has blocked:\n%s", all)
		}
	}
	all := anaStream.readUntil(`"end"`)
	if strings.Count(all, `"bo"`) != 1 || !strings.Contains(all, "for all") {
		t.Errorf("ana's stream must contain bo's message and no other event of bo, got:\n%s", all)
	}
	bo.wantTexts(id, "hello for all end")
	bo.Delete("/blocks/ana").Want(204)
	awaitPresence(anaStream, "bo", true)
	awaitPresence(boStream, "ana", true)
}

// With a shared store, a block check never returns a stale result. A node either reports a block
// that another node has just acknowledged, or fails the request.
func TestBlockCheckIsCurrent(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.useSharedLogs(4).start("n1", "n2")
		c.cutLink("n1", "n2") // n1 cannot send n2 hints that a shared log has new entries
		ana, market := c.as("ana", "n1"), c.as("market", "n2")
		ana.Put("/blocks/bo", nil).Want(204)
		market.Get("/users/ana/blocks/bo").Want(200).WantText(`{"blocked":true}`)
		market.Get("/users/bo/blocks/ana").Want(200).WantText(`{"blocked":false}`)
		ana.Delete("/blocks/bo").Want(204)
		market.Get("/users/ana/blocks/bo").Want(200).WantText(`{"blocked":false}`)
		c.nodes["n2"].storeLink.cut.Store(true)
		market.Get("/users/ana/blocks/bo").WantProblem(503, "store-unreachable")
		c.nodes["n2"].storeLink.cut.Store(false)
	})
}

func TestBlockCheckNeedsScope(t *testing.T) {
	c := withAuth(t).start("n1")
	c.as("ana", "n1").Put("/blocks/bo", nil).Want(204)
	c.as("bo", "n1").Get("/users/ana/blocks/bo").WantProblem(403, "scope-missing")
	market := c.nodes["n1"].client.Bearer(c.auth.Token("market", "chat:system"))
	market.Get("/users/ana/blocks/bo").Want(200).WantText(`{"blocked":true}`)
	market.Get("/users/ana/blocks/b%20o").WantProblem(400, "request-invalid")
}
