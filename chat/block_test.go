package main

import (
	"fmt"
	"strings"
	"testing"
)

// TestBlock: who blocks another hears nothing of it, not through a group that others made either, nor does that one hear
// of it; the others hear both.
func TestBlock(t *testing.T) { onEachLog(t, block) }

func block(t *testing.T, c *cluster) {
	c.start("n1")
	ana, bo, chae := c.as("ana", "n1"), c.as("bo", "n1"), c.as("chae", "n1")
	id := chae.create("group", "ana", "bo")
	hello := chae.post(id, "hello")
	anas, bos, chaes := ana.stream(""), bo.stream(""), chae.stream("")
	presence := func(s *feed, user string, online bool) {
		t.Helper()
		s.until(fmt.Sprintf(`{"user":%q,"online":%v}`, user, online))
	}
	presence(anas, "bo", true)
	presence(bos, "ana", true)
	bo.Put("/blocks/ana", nil).Want(204)
	presence(anas, "bo", false)
	presence(bos, "ana", false)
	position := bos.id

	ana.Post("/rooms", `{"kind":"group","members":["chae","bo"]}`).WantProblem(403, "blocked")
	for _, user := range []as{ana, bo} {
		user.typing(id)
		user.read(hello)
		chaes.next("typing")
		chaes.next("read")
	}
	spam := ana.post(id, "spam")
	ana.edit(spam, "more spam")
	chaes.message("spam")
	chaes.next("edited")
	bo.post(id, "for all")
	chae.post(id, "end")
	for _, s := range []*feed{bos, bo.stream(position)} {
		if all := s.until(`"end"`); strings.Contains(all, "ana") {
			t.Errorf("bo hears of ana:\n%s", all)
		}
	}
	if all := anas.until(`"end"`); strings.Count(all, `"bo"`) != 1 || !strings.Contains(all, "for all") {
		t.Errorf("ana hears of bo more than its message, or not that:\n%s", all)
	}
	bo.wantTexts(id, "hello for all end")
	bo.Delete("/blocks/ana").Want(204)
	presence(anas, "bo", true)
	presence(bos, "ana", true)
}
