package service

import (
	"testing"
	"time"
)

// Messages that are older than the retention period of their room's kind disappear from the
// history, search, unread counts and exports. Other messages stay.
func TestRetention(t *testing.T) { onEachLog(t, testRetention) }

func testRetention(t *testing.T, c *cluster) {
	c.env["MESSAGE_RETENTION"] = "group=90d"
	c.start("n1")
	// advanceDays lets time pass while the node is stopped, so that its timers do not run.
	advanceDays := func(days time.Duration) {
		c.restart("n1", func(string) error {
			time.Sleep(days * 24 * time.Hour)
			return nil
		})
	}
	minji, junho := c.as("minji", "n1"), c.as("junho", "n1")
	direct, group := minji.createRoom("direct", "junho"), minji.createRoom("group", "junho")
	old := minji.post(group, "old")
	minji.post(direct, "old of us")
	advanceDays(80)
	minji.post(group, "new")
	// verify checks the group's texts, the results of a search for "old", junho's unread count, and
	// the number of messages in minji's export.
	verify := func(texts, found string, unread, exported int) {
		t.Helper()
		junho.wantTexts(group, texts)
		if got := junho.searchTexts("old", 50); got != found {
			t.Errorf("junho finds %q, want %q", got, found)
		}
		if r := junho.room(group); r.Unread != unread {
			t.Errorf("%d messages are unread, want %d", r.Unread, unread)
		}
		if e := minji.export(""); e.messageCount != exported {
			t.Errorf("minji's export has %d messages, want %d", e.messageCount, exported)
		}
	}
	verify("old new", "old of us; old", 2, 3)
	advanceDays(11) // the message "old" is now 91 days old
	verify("new", "old of us", 1, 2)
	minji.Patch(old.path(), `{"text":"x"}`).WantProblem(404, "message-unknown")
}
