package service

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"
)

// Both sides of a partition accept writes, and converge when it heals. Messages are merged by ID,
// deletions are permanent, and a message that was sent to both sides with the same idempotency key
// appears once.
func TestNodesConvergeAfterPartition(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.start("n1", "n2")
		// A digit at the end of a name is the number of the node: ana1 is ana on n1.
		ana1, ana2, bo2 := c.as("ana", "n1"), c.as("ana", "n2"), c.as("bo", "n2")
		stream2 := bo2.stream(fromNow)
		id := ana1.createRoom("group", "bo")
		stream2.next("room")
		old := ana1.post(id, "old")
		stream2.awaitMessage("old")

		c.cutLink("n1", "n2")
		stream1 := c.as("bo", "n1").stream(fromNow)
		early := ana1.post(id, "early", "Idempotency-Key", "retry")
		first := ana1.post(id, "on-n1")
		// A retry on n2 by a client that missed n1's response.
		ana2.post(id, "early", "Idempotency-Key", "retry")
		bo2.post(id, "on-n2")
		ana1.deleteMessage(old)
		ana2.edit(old, "edited elsewhere")
		// n2 has not received the message "on-n1" yet.
		ana2.Patch(first.path(), `{"text":"x"}`).WantProblem(404, "message-unknown")
		c.healLink("n1", "n2")

		stream1.awaitMessage("on-n2")
		stream2.awaitMessage("on-n1")
		stream2.readUntil(`"id":"` + old.ID + `"}`) // the deletion of the old message
		want := "early on-n1 on-n2"
		ana1.wantTexts(id, want)
		ana2.wantTexts(id, want)
		a, b := ana1.history(id), ana2.history(id)
		if len(a) != len(b) || a[1].ID != early.ID || b[1].ID != early.ID {
			t.Errorf("the histories must have the same length and keep the earlier copy, got:\n%v\n%v", a, b)
		}
	})
}

// Entries take effect in causal order. n1 removes bo, and n3 then accepts a message. Although n2 is
// cut off from n1, n2 must apply the removal first, and must not send that message to bo.
func TestRemovalAppliesBeforeLaterMessage(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.start("n1", "n2", "n3")
		ana, bo := c.as("ana", "n1"), c.as("bo", "n2")
		stream3 := c.as("ana", "n3").stream(fromNow)
		stream := bo.stream(fromNow)
		id, other := ana.createRoom("group", "bo"), ana.createRoom("group", "bo")
		ana.post(other, "before")
		stream.awaitMessage("before")
		c.cutLink("n1", "n2")
		ana.removeMember(id, "bo")
		stream3.readUntil(`"joined":false`)
		c.as("ana", "n3").post(id, "secret")
		c.as("ana", "n3").post(other, "after")
		all := stream.readUntil(`"after"`)
		if strings.Contains(all, "secret") || !strings.Contains(all, `"joined":false`) {
			t.Errorf("bo got these events on n2, want the removal and not the secret message:\n%s", all)
		}
		bo.Get("/rooms/"+id+"/messages").WantProblem(403, "not-a-member")
	})
}

// A client resumes on a node that cannot catch up with the client's position, so it gets a reset.
// Its stream continues from the node's own position, and receives the missing messages when the
// partition heals.
func TestResumingOnPartitionedNodeResets(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.start("n1", "n2")
		ana1, bo2 := c.as("ana", "n1"), c.as("bo", "n2")
		stream2 := bo2.stream(fromNow)
		id := ana1.createRoom("group", "bo")
		stream2.next("room")
		stream1 := c.as("bo", "n1").stream(fromNow)
		c.cutLink("n1", "n2")
		ana1.post(id, "seen on n1")
		stream1.awaitMessage("seen on n1")
		moved := bo2.stream(stream1.lastID)
		moved.wantReset("node-behind")
		bo2.post(id, "new on n2")
		moved.awaitMessage("new on n2")
		resumed := bo2.stream(moved.lastID) // resume again while still partitioned
		c.healLink("n1", "n2")
		for _, s := range []*eventStream{moved, resumed} {
			s.awaitMessage("seen on n1")
		}
	})
}

func copyTo(backup string) func(dir string) error {
	return func(dir string) error { return os.CopyFS(backup, os.DirFS(dir)) }
}

func restoreFrom(backup string) func(dir string) error {
	return func(dir string) error { return errors.Join(os.RemoveAll(dir), os.CopyFS(dir, os.DirFS(backup))) }
}

// A node that is restored from an old backup gets its lost entries back from its peer, and does not
// reuse their sequence numbers.
func TestRestoredNodeRecoversFromPeer(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.start("n1", "n2")
		ana1, ana2 := c.as("ana", "n1"), c.as("ana", "n2")
		stream1 := c.as("bo", "n1").stream(fromNow)
		id := ana2.createRoom("group", "bo")
		ana2.post(id, "a")
		stream1.awaitMessage("a")
		backup := t.TempDir()
		c.restart("n2", copyTo(backup))
		ana2.post(id, "b")
		stream1.awaitMessage("b")
		c.restart("n2", restoreFrom(backup))
		stream2 := c.as("bo", "n2").stream(fromStart)
		stream2.awaitMessage("b")
		ana2.post(id, "c")
		stream1.awaitMessage("c")
		ana1.wantTexts(id, "a b c")
		ana2.wantTexts(id, "a b c")
	})
}

// The clock of n2 is nine hours ahead, and is then corrected. n1 must still receive the message
// that n2 wrote during that time. New messages must sort after that message on both nodes, but have
// the correct timestamp.
func TestClockThatWasAhead(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.clockOffsets = map[string]time.Duration{"n2": 9 * time.Hour}
		c.start("n1", "n2")
		ana2 := c.as("ana", "n2")
		id := ana2.createRoom("group", "bo")
		ahead := ana2.post(id, "ahead")
		c.clockOffsets = nil
		c.restart("n2", nil)

		start := time.Now()
		stream1 := c.as("bo", "n1").stream(fromStart)
		stream1.awaitMessage("ahead")
		c.as("ana", "n1").post(id, "on-n1")
		c.as("bo", "n2").stream(fromStart).awaitMessage("on-n1")
		last := ana2.post(id, "on-n2")
		ana2.edit(last, "edited")
		stream1.next("edited")
		for _, name := range []string{"n1", "n2"} {
			bo := c.as("bo", name)
			bo.wantTexts(id, "ahead on-n1 edited")
			for _, m := range bo.history(id) {
				isNow := !m.At.Before(start.Truncate(time.Millisecond)) && !m.At.After(time.Now())
				if m.ID != ahead.ID && !isNow {
					t.Errorf("on %s, %q has the time %v, want between %v and now", name, m.Text, m.At, start)
				}
			}
		}
	})
}

// A stream position lists origins, such as "n1.INCARNATION:SEQUENCE". It must have only one origin
// per node, no matter how often the nodes restart.
func TestRestartsDoNotGrowPosition(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.start("n1", "n2")
		id := c.as("ana", "n1").createRoom("group", "bo")
		for i := range 6 {
			name := []string{"n1", "n2"}[i%2]
			c.restart(name, nil)
			c.as("ana", name).post(id, fmt.Sprint("after restart ", i))
		}
		stream := c.as("bo", "n1").stream(fromNow)
		c.as("ana", "n1").post(id, "last")
		last := stream.next("message")
		if strings.Count(last.ID, "n1.") != 1 || strings.Count(last.ID, "n2.") > 1 {
			t.Errorf("the position is %s, want at most one origin per node", last.ID)
		}
	})
}

// A node without peers is restored from a backup and accepts new messages. A client that resumes
// from a position before the restore must get a reset, because the sequence numbers in that
// position now refer to other messages.
func TestRestoredSingleNodeResetsStreams(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.start("n1")
		ana := c.as("ana", "n1")
		id := ana.createRoom("group", "bo")
		ana.post(id, "old")
		backup := t.TempDir()
		c.restart("n1", copyTo(backup))
		oldStream := c.as("bo", "n1").stream(fromStart)
		for i := range 3 {
			ana.post(id, fmt.Sprint("lost ", i))
		}
		oldStream.awaitMessage("lost 2")
		c.restart("n1", restoreFrom(backup))
		for i := range 4 {
			ana.post(id, fmt.Sprint("new ", i))
		}
		resumed := c.as("bo", "n1").stream(oldStream.lastID)
		first := resumed.next("message", "reset")
		if first.Name != "reset" || !strings.Contains(first.Data, `"code":"history-`) {
			t.Errorf("first event = %s %s, want a reset because of a different history", first.Name, first.Data)
		}
		ana.post(id, "after")
		last := resumed.next("message")
		ana.post(id, "more")
		e := c.as("bo", "n1").stream(last.ID).next("message", "reset")
		if e.Name != "message" || !strings.Contains(e.Data, "more") {
			t.Errorf("the stream resumed at a new position got %s %s, want the message \"more\"", e.Name, e.Data)
		}
	})
}

// isolateAll cuts every link between n1, n2 and n3, or heals them if cut is false.
func (c *cluster) isolateAll(cut bool) {
	for _, l := range [][2]string{{"n1", "n2"}, {"n1", "n3"}, {"n2", "n3"}} {
		c.setLink(l[0], l[1], !cut)
	}
}

// During a partition, a client on n1 sees a message or an edit that will lose to a conflicting one
// on n2. The client moves to n3 before n1 can send a correction. n3 has both versions, so n3 must
// send the correction.
func TestResumedStreamCorrectsConflicts(t *testing.T) {
	for _, conflict := range []string{"duplicate", "edit"} {
		t.Run(conflict, func(t *testing.T) {
			simulate(t, func(t *testing.T, c *cluster) {
				c.start("n1", "n2", "n3")
				ana1, ana2, ana3 := c.as("ana", "n1"), c.as("ana", "n2"), c.as("ana", "n3")
				stream1 := c.as("bo", "n1").stream(fromNow)
				stream2 := c.as("bo", "n2").stream(fromNow)
				stream3 := c.as("bo", "n3").stream(fromNow)
				id := ana1.createRoom("group", "bo")
				first := ana1.post(id, "first")
				for _, s := range []*eventStream{stream1, stream2, stream3} {
					s.awaitMessage("first")
				}
				c.isolateAll(true)
				// superseded is a text in the event that will lose, and want is a text in its
				// correction.
				var superseded, want string
				if conflict == "duplicate" {
					ana2.post(id, "once", "Idempotency-Key", "retry")
					stream2.awaitMessage("once")
					superseded = ana1.post(id, "once", "Idempotency-Key", "retry").ID
					// The correction deletes the duplicate. Its field "stays" names the copy that
					// remains.
					want = `"id":"` + superseded + `","stays":`
				} else {
					ana1.edit(first, "earlier")
					ana2.edit(first, "later")
					stream2.readUntil("later")
					superseded, want = "earlier", `"text":"later"`
				}
				stream1.readUntil(superseded)
				position := stream1.lastID
				stream1.Close()
				c.isolateAll(false)
				ana1.post(id, "from n1")
				stream3.awaitMessage("from n1")
				ana2.post(id, "from n2")
				stream3.awaitMessage("from n2")
				ana3.post(id, "end")
				events := c.as("bo", "n3").stream(position).readUntil(`"end"`)
				if !strings.Contains(events, want) {
					t.Errorf("bo's stream resumed on n3 at %s got\n%s\nwant an event with %s",
						position, events, want)
				}
			})
		})
	}
}
