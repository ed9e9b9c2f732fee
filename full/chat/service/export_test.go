package service

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"dongne/full/chat/room"
)

// exportData holds the parsed lines of an export.
type exportData struct {
	rooms        map[string]exportedRoom
	blocks       []string
	messages     map[string][]messageJSON
	messageCount int
}

type exportedRoom struct {
	ID       string
	Left     bool // the user has left the room
	Members  []string
	Read     string
	Settings room.Settings
}

// export requests an export and parses it. It fails the test unless the last line has the correct
// totals.
func (a userClient) export(query string) exportData {
	a.T.Helper()
	got := a.Get("/export" + query).Want(200)
	e := exportData{rooms: map[string]exportedRoom{}, messages: map[string][]messageJSON{}}
	ended := false
	for line := range strings.Lines(got.Body) {
		var record struct {
			Export, Block *struct{ User string }
			Room          *exportedRoom
			Message       *messageJSON
			End           *struct{ Rooms, Blocks, Messages int }
		}
		if err := json.Unmarshal([]byte(line), &record); err != nil || ended {
			a.T.Fatalf("the export has an invalid line (error %v), or a line after its end: %s", err, line)
		}
		switch {
		case record.Room != nil:
			e.rooms[record.Room.ID] = *record.Room
		case record.Block != nil:
			e.blocks = append(e.blocks, record.Block.User)
		case record.Message != nil:
			e.messages[record.Message.Room] = append(e.messages[record.Message.Room], *record.Message)
			e.messageCount++
		case record.End != nil:
			ended = record.End.Rooms == len(e.rooms) && record.End.Blocks == len(e.blocks) &&
				record.End.Messages == e.messageCount
		}
	}
	if !ended {
		a.T.Fatalf("the export does not end with the correct totals:\n%.2000s", got.Body)
	}
	return e
}

// An export contains all of a user's data, including rooms that they have left, but no messages
// from other users.
func TestExport(t *testing.T) { onEachLog(t, testExport) }

func testExport(t *testing.T, c *cluster) {
	c.start("n1")
	minji, junho := c.as("minji", "n1"), c.as("junho", "n1")
	direct, group := minji.createRoom("direct", "junho"), junho.createRoom("group", "minji")
	const messageCount = 210 // more than the export reads in one batch
	for i := range messageCount {
		minji.post(direct, fmt.Sprint(i))
	}
	junho.post(direct, "of junho")
	last := minji.post(group, "<동네>")
	path := "/rooms/" + group
	deleted := minji.post(group, "gone")
	minji.deleteMessage(deleted)
	minji.Put(path+"/settings", `{"muted":true}`).Want(204)
	minji.Delete(path + "/members/minji").Want(204)
	minji.Put("/blocks/eve", nil).Want(204)

	e := minji.export("")
	directMessages := e.messages[direct]
	if len(directMessages) != messageCount ||
		directMessages[messageCount-1].Text != fmt.Sprint(messageCount-1) || len(e.blocks) != 1 {
		t.Errorf("minji's export has %d messages of the direct room and the blocks %v, "+
			"want 210 messages in order and one block", len(directMessages), e.blocks)
	}
	messages := e.messages[group]
	if len(messages) != 2 || messages[0].ID != last.ID || messages[0].Text != "<동네>" ||
		!messages[1].Deleted || messages[1].Text != "" {
		t.Errorf("minji's export has %+v for the group, "+
			"want the posted message and a deleted one without text", messages)
	}
	left := e.rooms[group]
	if !left.Left || !left.Settings.Muted || len(left.Members) > 0 || len(e.rooms[direct].Members) != 2 {
		t.Errorf("minji's export has the rooms %+v, want the group as left, muted and without members, "+
			"and the direct room with 2 members", e.rooms)
	}
	if e := junho.export(""); e.messageCount != 1 || len(e.rooms) != 2 {
		t.Errorf("junho's export is %+v, want 1 message and 2 rooms", e)
	}
	if e := c.as("nobody", "n1").export(""); e.messageCount != 0 {
		t.Errorf("the export of an unknown user is %+v, want no messages", e)
	}
	minji.Get("/export?user=%20").WantProblem(400, "request-invalid")
}

func TestExportOfAnotherUserNeedsAdmin(t *testing.T) {
	c := withAuth(t).start("n1")
	minji, root := c.as("minji", "n1"), c.as("root", "n1")
	minji.post(minji.createRoom("group"), "hello")
	root.Get("/export?user=minji").WantProblem(403, "scope-missing")
	root.Client = root.Bearer(c.auth.Token("root", "admin"))
	if e := root.export("?user=minji"); e.messageCount != 1 {
		t.Errorf("minji's export, requested by an administrator, is %+v, want 1 message", e)
	}
	if e := minji.export("?user=minji"); e.messageCount != 1 {
		t.Errorf("minji's own export is %+v, want 1 message", e)
	}
}
