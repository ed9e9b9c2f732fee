package service

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"strings"
	"testing"
	"time"

	"dongne/full/chat/node"
	"dongne/full/internal/testutil/testwait"
)

// Deleting all of a user's messages takes effect for every member, on all nodes, and survives a
// restart. Later messages are not affected.
func TestDeleteAll(t *testing.T) { onEachLog(t, testDeleteAll) }

func testDeleteAll(t *testing.T, c *cluster) {
	c.start("n1", "n2")
	// In these tests, a digit at the end of a name is the number of the node: junho2 and stream2
	// use n2.
	minji, junho2 := c.as("minji", "n1"), c.as("junho", "n2")
	stream2 := junho2.stream(fromNow)
	direct, group := minji.createRoom("direct", "junho"), minji.createRoom("group", "junho")
	for _, id := range []string{direct, group} {
		minji.post(id, "secret")
		stream2.awaitMessage("secret")
	}
	junho2.post(direct, "of junho")
	minji.removeMember(group, "minji")
	stream2.next("member")
	position := stream2.lastID
	for range 2 { // the retry must not delete the message that was sent in between
		minji.Delete("/users/minji/messages", "Idempotency-Key", "k").Want(204)
		minji.post(direct, "new")
	}
	stream2.next("deleted")
	stream2.next("deleted")
	resumed := junho2.stream(position)
	resumed.next("deleted")
	resumed.next("deleted")
	verify := func() {
		t.Helper()
		junho2.wantTexts(direct, "of junho new new")
		junho2.wantTexts(group, "")
		if all := junho2.history(group); len(all) != 1 || !all[0].Deleted || all[0].From != "minji" {
			t.Errorf("the group's history is %+v, want one deleted message from minji", all)
		}
		if got := minji.searchTexts("secret", 50); got != "" {
			t.Errorf("searching for the deleted text finds %q, want nothing", got)
		}
	}
	verify()
	// The since parameter no longer accepts a position from before the deletion.
	junho2.Get("/rooms/"+direct+"/messages?since="+url.QueryEscape(position)).WantProblem(410, "position-gone")
	// Restart once normally, and once without the history files, which the node then rebuilds.
	for _, whileStopped := range []func(string) error{nil, removeHistory} {
		c.restart("n2", whileStopped)
		verify()
	}
}

// A user deletes all of their messages during a partition, while one of these messages is on the
// other side. When that message reaches the deleting node, it is deleted on arrival, and never
// appears in that node's streams.
func TestDeleteAllCoversLateMessages(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.start("n1", "n2")
		minji1, minji2 := c.as("minji", "n1"), c.as("minji", "n2")
		id := minji1.createRoom("group", "junho")
		stream1, stream2 := c.as("junho", "n1").stream(fromNow), c.as("junho", "n2").stream(fromNow)
		minji1.post(id, "known")
		stream2.awaitMessage("known")
		c.cutLink("n1", "n2")
		minji2.post(id, "on the other side")
		minji1.Delete("/users/minji/messages").Want(204)
		minji1.post(id, "end")
		c.healLink("n1", "n2")
		stream2.awaitMessage("end")
		testwait.Eventually(t, "the late message", func() bool { return len(c.as("junho", "n1").history(id)) == 3 })
		for _, name := range []string{"n1", "n2"} {
			c.as("junho", name).wantTexts(id, "end")
		}
		c.as("junho", "n1").post(id, "last")
		if events := stream1.readUntil("last"); strings.Contains(events, "other side") {
			t.Errorf("n1 streamed the deleted late message:\n%s", events)
		}
	})
}

// If more than 100 messages are deleted, both live and resumed streams receive a reset instead of
// individual events.
func TestDeletingManyMessagesResetsStreams(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.start("n1")
		minji, junho := c.as("minji", "n1"), c.as("junho", "n1")
		id := minji.createRoom("group", "junho")
		for i := range 101 {
			minji.post(id, fmt.Sprint(i))
		}
		s := junho.stream(fromNow)
		position := s.next("").ID // the first event has only the stream's position
		minji.Delete("/users/minji/messages").Want(204)
		for _, s := range []*eventStream{s, junho.stream(position)} {
			if e := s.next("reset", "deleted"); e.Name != "reset" {
				t.Errorf("junho's stream got %+v, want a reset", e)
			}
		}
	})
}

func TestDeleteAllOfAnotherUserNeedsAdmin(t *testing.T) {
	c := withAuth(t).start("n1")
	minji, root := c.as("minji", "n1"), c.as("root", "n1")
	id := minji.createRoom("group")
	minji.post(id, "hello")
	root.Delete("/users/minji/messages").WantProblem(403, "scope-missing")
	root.Client = root.Bearer(c.auth.Token("root", "admin"))
	root.Delete("/users/minji/messages").Want(204)
	minji.wantTexts(id, "")
}

// After deleted messages are erased from n1's log, n1 still replicates with n2. If n2 loses its
// data, it can copy the entire log from n1.
func TestErasedNodeKeepsReplicating(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.start("n1", "n2")
		minji1, junho2 := c.as("minji", "n1"), c.as("junho", "n2")
		stream2 := junho2.stream(fromNow)
		id := minji1.createRoom("group", "junho")
		deleted := minji1.post(id, "gone")
		minji1.deleteMessage(deleted)
		minji1.post(id, "one")
		stream2.awaitMessage("one")
		position := stream2.lastID
		c.restart("n1", func(dir string) error {
			junho2.post(id, "meanwhile")
			return erase(dir)
		})
		stream1 := c.as("junho", "n1").stream(position)
		stream1.awaitMessage("meanwhile")
		c.as("minji", "n1").post(id, "two")
		stream1.awaitMessage("two")
		stream2.awaitMessage("two")
		c.restart("n2", os.RemoveAll)
		junho2.AwaitReady()
		for _, name := range []string{"n1", "n2"} {
			c.as("junho", name).wantTexts(id, "one meanwhile two")
		}
	})
}

// erase erases deleted messages from a stopped node's log. It fails if there are none.
func erase(dir string) error {
	result, err := node.Erase(context.Background(), dir, nil, time.Now())
	if err == nil && result.Messages == 0 {
		return errors.New("nothing was erased")
	}
	return err
}
