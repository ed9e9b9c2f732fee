package service

import (
	"net/url"
	"slices"
	"strings"
	"testing"

	"dongne/full/internal/testutil/testwait"
)

// A message that arrives after a partition is unread on both nodes, even though it sorts before the
// user's read position. It stays unread until the user marks the room as read again.
func TestLateMessageIsUnread(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.start("n1", "n2")
		minji1, sora2, junho2 := c.as("minji", "n1"), c.as("sora", "n2"), c.as("junho", "n2")
		stream1, stream2 := c.as("junho", "n1").stream(fromNow), junho2.stream(fromNow)
		id := minji1.createRoom("group", "junho", "sora")
		stream2.next("room")
		c.cutLink("n1", "n2")
		minji1.post(id, "I take it")
		last := sora2.post(id, "hi all")
		stream2.awaitMessage("hi all")
		junho2.markRead(last)
		// Read positions are written in batches, so junho's might still be queued when the link
		// heals.
		c.healLink("n1", "n2")
		stream2.awaitMessage("I take it")
		stream1.next("read")
		awaitUnread := func(want int) {
			t.Helper()
			for _, name := range []string{"n1", "n2"} {
				testwait.Eventually(t, "the expected unread count on "+name, func() bool {
					r := c.as("junho", name).room(id)
					return r.Unread == want && r.Read == last.ID
				})
			}
		}
		awaitUnread(1)
		junho2.markRead(last)
		awaitUnread(0)
		if e := stream2.next("read"); !strings.Contains(e.Data, last.ID) {
			t.Errorf("the read event is %s, want the ID of the last message", e.Data)
		}
	})
}

// The since parameter returns the current state of every message that arrived or changed after a
// stream position, regardless of where it sorts in the history.
func TestMessagesSincePosition(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.start("n1", "n2")
		minji1, sora2 := c.as("minji", "n1"), c.as("sora", "n2")
		stream2 := c.as("junho", "n2").stream(fromNow)
		id := minji1.createRoom("group", "junho", "sora")
		path := "/rooms/" + id + "/messages"
		old := minji1.post(id, "old")
		stream2.awaitMessage("old")
		c.cutLink("n1", "n2")
		minji1.post(id, "late")
		last := sora2.post(id, "last")
		stream2.awaitMessage("last")
		position := stream2.lastID
		c.healLink("n1", "n2")
		stream2.awaitMessage("late")
		deleted := minji1.post(id, "gone")
		minji1.deleteMessage(deleted)
		minji1.edit(old, "new")
		stream2.next("edited")

		listMessages := func(name, query string) pageOf[messageJSON] {
			t.Helper()
			return list[messageJSON](c.as("junho", name), path+"?"+query)
		}
		if after := listMessages("n2", "after="+last.ID).Items; len(after) != 1 || !after[0].Deleted {
			t.Errorf("the messages after the last one are %+v, want only the deleted one", after)
		}
		for _, name := range []string{"n1", "n2"} {
			for _, limit := range []string{"1", "2", "50"} {
				var texts []string
				page := listMessages(name, "limit="+limit+"&since="+url.QueryEscape(position))
				for ; ; page = listMessages(name, "limit="+limit+"&since="+url.QueryEscape(page.Next)) {
					for _, m := range page.Items {
						texts = append(texts, m.Text)
						if want := m.ID == deleted.ID; m.Deleted != want {
							t.Errorf("%s returned %+v, want Deleted = %v", name, m, want)
						}
					}
					if page.Next == "" {
						break
					}
				}
				// The empty text between the two commas is the deleted message.
				if got := strings.Join(slices.Compact(texts), ","); got != "late,,new" {
					t.Errorf("%s with limit=%s returned the texts %q, want late, a deleted message and new", name, limit, got)
				}
				if more := listMessages(name, "since="+url.QueryEscape(page.Position)); len(more.Items) > 0 {
					t.Errorf("%s returned %+v after the final position, want no messages", name, more)
				}
			}
		}
		// The position n7.1:1 refers to a node that does not exist, and "-" is the start of the
		// history.
		c.as("junho", "n2").Get(path+"?since=n7.1:1").WantProblem(410, "position-gone")
		c.as("junho", "n2").Get(path+"?since=%20").WantProblem(400, "position-invalid")
		c.as("eve", "n2").Get(path+"?since=-").WantProblem(403, "not-a-member")
	})
}
