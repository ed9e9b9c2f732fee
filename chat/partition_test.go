package main

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"
)

// TestCut: both sides of a cut go on, and agree when it heals: messages are merged by id, what was deleted stays
// deleted, and a message that a client sent on both sides with one key is one.
func TestCut(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.start("n1", "n2")
		ana1, ana2, bo2 := c.as("ana", "n1"), c.as("ana", "n2"), c.as("bo", "n2")
		at2 := bo2.stream("")
		id := ana1.create("group", "bo")
		at2.next("room")
		old := ana1.post(id, "old")
		at2.message("old")

		c.link("n1", "n2", false)
		at1 := c.as("bo", "n1").stream("")
		early := ana1.post(id, "early", "Idempotency-Key", "retry")
		first := ana1.post(id, "on-n1")
		ana2.post(id, "early", "Idempotency-Key", "retry") // the client moved, and does not know that n1 took it
		bo2.post(id, "on-n2")
		ana1.remove(old)
		ana2.edit(old, "edited elsewhere")
		ana2.Patch(first.path(), `{"text":"x"}`).WantProblem(404, "message-unknown") // not heard of yet
		c.link("n1", "n2", true)

		at1.message("on-n2")
		at2.message("on-n1")
		at2.until(`"id":"` + old.ID + `"}`)
		want := "early on-n1 on-n2"
		ana1.wantTexts(id, want)
		ana2.wantTexts(id, want)
		if a, b := ana1.history(id), ana2.history(id); len(a) != len(b) || a[1].ID != early.ID || b[1].ID != early.ID {
			t.Errorf("histories differ, or the later copy stayed:\n%v\n%v", a, b)
		}
	})
}

// TestRemovedBehindACut: n1 removes bo, n3 hears of it and takes a message; n2 gets the message without the removal.
// It must not show it: entries take effect in causal order.
func TestRemovedBehindACut(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.start("n1", "n2", "n3")
		ana, bo := c.as("ana", "n1"), c.as("bo", "n2")
		at3 := c.as("ana", "n3").stream("")
		stream := bo.stream("")
		id, rest := ana.create("group", "bo"), ana.create("group", "bo")
		ana.post(rest, "before")
		stream.message("before")
		c.link("n1", "n2", false)
		ana.removeMember(id, "bo")
		at3.until(`"joined":false`)
		c.as("ana", "n3").post(id, "secret")
		c.as("ana", "n3").post(rest, "after")
		if all := stream.until(`"after"`); strings.Contains(all, "secret") || !strings.Contains(all, `"joined":false`) {
			t.Errorf("behind the cut bo hears %s", all)
		}
		bo.Get("/rooms/"+id+"/messages").WantProblem(403, "not-a-member")
	})
}

// TestMoves: a reader that moves to a node which cannot hear of what it saw is to fetch everything anew. It goes on from there, and is told
// the rest when that node catches up.
func TestMoves(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.start("n1", "n2")
		ana1, bo2 := c.as("ana", "n1"), c.as("bo", "n2")
		at2 := bo2.stream("")
		id := ana1.create("group", "bo")
		at2.next("room")
		at1 := c.as("bo", "n1").stream("")
		c.link("n1", "n2", false)
		ana1.post(id, "seen on n1")
		at1.message("seen on n1")
		moved := bo2.stream(at1.id)
		moved.wantReset("node-behind")
		bo2.post(id, "new on n2")
		moved.message("new on n2")
		again := bo2.stream(moved.id) // and once more, still behind the cut
		c.link("n1", "n2", true)
		for _, s := range []*feed{moved, again} {
			s.message("seen on n1")
		}
	})
}

func copyTo(backup string) func(dir string) error {
	return func(dir string) error { return os.CopyFS(backup, os.DirFS(dir)) }
}

func restoreFrom(backup string) func(dir string) error {
	return func(dir string) error { return errors.Join(os.RemoveAll(dir), os.CopyFS(dir, os.DirFS(backup))) }
}

// TestOldBackup: a node whose disk was put back to an old copy gets back from the others what it had told them, and
// numbers nothing new as it numbered what it forgot.
func TestOldBackup(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.start("n1", "n2")
		ana1, ana2 := c.as("ana", "n1"), c.as("ana", "n2")
		at1 := c.as("bo", "n1").stream("")
		id := ana2.create("group", "bo")
		ana2.post(id, "a")
		at1.message("a")
		backup := t.TempDir()
		c.restart("n2", copyTo(backup))
		ana2.post(id, "b")
		at1.message("b")
		c.restart("n2", restoreFrom(backup))
		at2 := c.as("bo", "n2").stream("-")
		at2.message("b")
		ana2.post(id, "c")
		at1.message("c")
		ana1.wantTexts(id, "a b c")
		ana2.wantTexts(id, "a b c")
	})
}

// TestClockThatWasAhead: n2 was once nine hours ahead. When its clock is right again, n1 hears what was written there, new messages
// come after that on both nodes, and have their own time.
func TestClockThatWasAhead(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.off = map[string]time.Duration{"n2": 9 * time.Hour}
		c.start("n1", "n2")
		ana2 := c.as("ana", "n2")
		id := ana2.create("group", "bo")
		ahead := ana2.post(id, "ahead")
		c.off = nil
		c.restart("n2", nil)

		began := time.Now()
		at1 := c.as("bo", "n1").stream("-")
		at1.message("ahead")
		c.as("ana", "n1").post(id, "on-n1")
		c.as("bo", "n2").stream("-").message("on-n1")
		last := ana2.post(id, "on-n2")
		ana2.edit(last, "edited")
		at1.next("edited")
		for _, name := range []string{"n1", "n2"} {
			bo := c.as("bo", name)
			bo.wantTexts(id, "ahead on-n1 edited")
			for _, m := range bo.history(id) {
				if m.ID != ahead.ID && (m.At.Before(began.Truncate(time.Millisecond)) || m.At.After(time.Now())) {
					t.Errorf("%s says that %q is of %v; it was written after %v", name, m.Text, m.At, began)
				}
			}
		}
	})
}

// TestRestartsLeaveNoTrace: however often nodes restart, a position names one log of each.
func TestRestartsLeaveNoTrace(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.start("n1", "n2")
		id := c.as("ana", "n1").create("group", "bo")
		for i := range 6 {
			name := []string{"n1", "n2"}[i%2]
			c.restart(name, nil)
			c.as("ana", name).post(id, fmt.Sprint("after restart ", i))
		}
		at := c.as("bo", "n1").stream("")
		c.as("ana", "n1").post(id, "last")
		if last := at.next("message"); strings.Count(last.ID, "n1.") != 1 || strings.Count(last.ID, "n2.") > 1 {
			t.Errorf("the position is %s", last.ID)
		}
	})
}

// TestBackupOfOneNode: a node without peers is restored from a backup, and writes on. A client that comes back with a position of before
// must fetch everything anew: under the numbers that it knows there are other messages now.
func TestBackupOfOneNode(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.start("n1")
		ana := c.as("ana", "n1")
		id := ana.create("group", "bo")
		ana.post(id, "old")
		backup := t.TempDir()
		c.restart("n1", copyTo(backup))
		seen := c.as("bo", "n1").stream("-")
		for i := range 3 {
			ana.post(id, fmt.Sprint("lost ", i))
		}
		seen.message("lost 2")
		c.restart("n1", restoreFrom(backup))
		for i := range 4 {
			ana.post(id, fmt.Sprint("new ", i))
		}
		at := c.as("bo", "n1").stream(seen.id)
		if e := at.next("message", "reset"); e.Name != "reset" || !strings.Contains(e.Data, `"code":"history-`) {
			t.Errorf("first event = %s %s, want a reset because of a different history", e.Name, e.Data)
		}
		ana.post(id, "after")
		last := at.next("message")
		ana.post(id, "more")
		e := c.as("bo", "n1").stream(last.ID).next("message", "reset")
		if e.Name != "message" || !strings.Contains(e.Data, "more") {
			t.Errorf("from its new position it is told %s %s", e.Name, e.Data)
		}
	})
}

// apart cuts, or heals, every link between n1, n2 and n3.
func (c *cluster) apart(cut bool) {
	for _, l := range [][2]string{{"n1", "n2"}, {"n1", "n3"}, {"n2", "n3"}} {
		c.link(l[0], l[1], !cut)
	}
}

// TestMovedOn: a reader sees on n1 what something on n2 contradicts, and moves on to n3 before n1 could correct it. n3 knows both, and does.
func TestMovedOn(t *testing.T) {
	for _, what := range []string{"a copy", "an edit"} {
		t.Run(what, func(t *testing.T) {
			simulate(t, func(t *testing.T, c *cluster) {
				c.start("n1", "n2", "n3")
				ana1, ana2, ana3 := c.as("ana", "n1"), c.as("ana", "n2"), c.as("ana", "n3")
				at1, at2, at3 := c.as("bo", "n1").stream(""), c.as("bo", "n2").stream(""), c.as("bo", "n3").stream("")
				id := ana1.create("group", "bo")
				first := ana1.post(id, "first")
				for _, s := range []*feed{at1, at2, at3} {
					s.message("first")
				}
				c.apart(true)
				var wrong, want string
				if what == "a copy" {
					ana2.post(id, "once", "Idempotency-Key", "retry")
					at2.message("once")
					wrong = ana1.post(id, "once", "Idempotency-Key", "retry").ID
					want = `"id":"` + wrong + `","stays":`
				} else {
					ana1.edit(first, "earlier")
					ana2.edit(first, "later")
					at2.until("later")
					wrong, want = "earlier", `"text":"later"`
				}
				at1.until(wrong)
				position := at1.id
				at1.Close()
				c.apart(false)
				ana1.post(id, "from n1")
				at3.message("from n1")
				ana2.post(id, "from n2")
				at3.message("from n2")
				ana3.post(id, "end")
				if told := c.as("bo", "n3").stream(position).until(`"end"`); !strings.Contains(told, want) {
					t.Errorf("moved on to n3 with position %s, bo is told\n%s\nand nothing with %s",
						position, told, want)
				}
			})
		})
	}
}
