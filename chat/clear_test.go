package main

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"strings"
	"testing"
	"time"

	"dongne/chat/node"
	"dongne/internal/testutil/testwait"
)

// TestDeleteAll: all messages of a user are deleted at once, for everybody, on all nodes, and after a start; what it sends then stays.
func TestDeleteAll(t *testing.T) { onEachLog(t, deleteAll) }

func deleteAll(t *testing.T, c *cluster) {
	c.start("n1", "n2")
	minji, junho2 := c.as("minji", "n1"), c.as("junho", "n2")
	at2 := junho2.stream("")
	direct, group := minji.create("direct", "junho"), minji.create("group", "junho")
	for _, id := range []string{direct, group} {
		minji.post(id, "secret")
		at2.message("secret")
	}
	junho2.post(direct, "of junho")
	minji.removeMember(group, "minji")
	at2.next("member")
	position := at2.id
	for range 2 { // a retry deletes nothing that came between
		minji.Delete("/users/minji/messages", "Idempotency-Key", "k").Want(204)
		minji.post(direct, "new")
	}
	at2.next("deleted")
	at2.next("deleted")
	again := junho2.stream(position)
	again.next("deleted")
	again.next("deleted")
	verify := func() {
		t.Helper()
		junho2.wantTexts(direct, "of junho new new")
		junho2.wantTexts(group, "")
		if all := junho2.history(group); len(all) != 1 || !all[0].Deleted || all[0].From != "minji" {
			t.Errorf("in place of the message junho sees %+v", all)
		}
		if got := minji.find("secret", 50); got != "" {
			t.Errorf("minji finds %q", got)
		}
	}
	verify()
	junho2.Get("/rooms/"+direct+"/messages?since="+url.QueryEscape(position)).WantProblem(410, "position-gone")
	for _, meanwhile := range []func(string) error{nil, removeHistory} {
		c.restart("n2", meanwhile)
		verify()
	}
}

// TestDeleteAllLate: messages of before that come from the other side of a cut are deleted when they come, and their streams never show them.
func TestDeleteAllLate(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.start("n1", "n2")
		minji1, minji2 := c.as("minji", "n1"), c.as("minji", "n2")
		id := minji1.create("group", "junho")
		at1, at2 := c.as("junho", "n1").stream(""), c.as("junho", "n2").stream("")
		minji1.post(id, "known")
		at2.message("known")
		c.link("n1", "n2", false)
		minji2.post(id, "on the other side")
		minji1.Delete("/users/minji/messages").Want(204)
		minji1.post(id, "end")
		c.link("n1", "n2", true)
		at2.message("end")
		testwait.Eventually(t, "the late message", func() bool { return len(c.as("junho", "n1").history(id)) == 3 })
		for _, name := range []string{"n1", "n2"} {
			c.as("junho", name).wantTexts(id, "end")
		}
		c.as("junho", "n1").post(id, "last")
		if told := at1.until("last"); strings.Contains(told, "other side") {
			t.Errorf("n1 tells of the late message:\n%s", told)
		}
	})
}

// TestDeleteVeryMany: of more messages than a stream is told of one by one, it is told to fetch everything anew, also when it comes back.
func TestDeleteVeryMany(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.start("n1")
		minji, junho := c.as("minji", "n1"), c.as("junho", "n1")
		id := minji.create("group", "junho")
		for i := range 101 {
			minji.post(id, fmt.Sprint(i))
		}
		s := junho.stream("")
		position := s.next("").ID
		minji.Delete("/users/minji/messages").Want(204)
		for _, s := range []*feed{s, junho.stream(position)} {
			if e := s.next("reset", "deleted"); e.Name != "reset" {
				t.Errorf("junho is told %+v", e)
			}
		}
	})
}

// TestDeleteAllOfOthers: only an administrator deletes what others wrote.
func TestDeleteAllOfOthers(t *testing.T) {
	c := withAuth(t).start("n1")
	minji, root := c.as("minji", "n1"), c.as("root", "n1")
	id := minji.create("group")
	minji.post(id, "hello")
	root.Delete("/users/minji/messages").WantProblem(403, "scope-missing")
	root.Client = root.Bearer(c.auth.Token("root", "admin"))
	root.Delete("/users/minji/messages").Want(204)
	minji.wantTexts(id, "")
}

// TestErasedNode: a node whose log was rid of deleted messages goes on with the others, and tells a new one all but those.
func TestErasedNode(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.start("n1", "n2")
		minji1, junho2 := c.as("minji", "n1"), c.as("junho", "n2")
		at2 := junho2.stream("")
		id := minji1.create("group", "junho")
		gone := minji1.post(id, "gone")
		minji1.remove(gone)
		minji1.post(id, "one")
		at2.message("one")
		position := at2.id
		c.restart("n1", func(dir string) error {
			junho2.post(id, "meanwhile")
			return erase(dir)
		})
		at1 := c.as("junho", "n1").stream(position)
		at1.message("meanwhile")
		c.as("minji", "n1").post(id, "two")
		at1.message("two")
		at2.message("two")
		c.restart("n2", os.RemoveAll)
		junho2.AwaitReady()
		for _, name := range []string{"n1", "n2"} {
			c.as("junho", name).wantTexts(id, "one meanwhile two")
		}
	})
}

// erase erases deleted messages from a stopped node's log. It fails if there are none.
func erase(dir string) error {
	done, err := node.Erase(context.Background(), dir, nil, time.Now())
	if err == nil && done.Messages == 0 {
		return errors.New("nothing was erased")
	}
	return err
}
