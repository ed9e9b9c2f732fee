package main

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"dongne/chat/room"
)

// exported are the lines of an export, as a client reads them.
type exported struct {
	rooms    map[string]exportedRoom
	blocks   []string
	messages map[string][]messageJSON
	count    int
}

type exportedRoom struct {
	ID       string
	Left     bool
	Members  []string
	Read     string
	Settings room.Settings
}

func (a as) export(query string) exported {
	a.T.Helper()
	got := a.Get("/export" + query).Want(200)
	e := exported{rooms: map[string]exportedRoom{}, messages: map[string][]messageJSON{}}
	ended := false
	for line := range strings.Lines(got.Body) {
		var l struct {
			Export, Block *struct{ User string }
			Room          *exportedRoom
			Message       *messageJSON
			End           *struct{ Rooms, Blocks, Messages int }
		}
		if err := json.Unmarshal([]byte(line), &l); err != nil || ended {
			a.T.Fatalf("%v; a line of the export, or one behind its end: %s", err, line)
		}
		switch {
		case l.Room != nil:
			e.rooms[l.Room.ID] = *l.Room
		case l.Block != nil:
			e.blocks = append(e.blocks, l.Block.User)
		case l.Message != nil:
			e.messages[l.Message.Room] = append(e.messages[l.Message.Room], *l.Message)
			e.count++
		case l.End != nil:
			ended = l.End.Rooms == len(e.rooms) && l.End.Blocks == len(e.blocks) && l.End.Messages == e.count
		}
	}
	if !ended {
		a.T.Fatalf("the export ends with another count:\n%.2000s", got.Body)
	}
	return e
}

// TestExport: people get all that chat has of them, also of rooms that they left, and nothing that others wrote.
func TestExport(t *testing.T) { onEachLog(t, export) }

func export(t *testing.T, c *cluster) {
	c.start("n1")
	minji, junho := c.as("minji", "n1"), c.as("junho", "n1")
	direct, group := minji.create("direct", "junho"), junho.create("group", "minji")
	const many = 210 // more than are read at a time
	for i := range many {
		minji.post(direct, fmt.Sprint(i))
	}
	junho.post(direct, "of junho")
	last := minji.post(group, "<동네>")
	path := "/rooms/" + group
	gone := minji.post(group, "gone")
	minji.remove(gone)
	minji.Put(path+"/settings", `{"muted":true}`).Want(204)
	minji.Delete(path + "/members/minji").Want(204)
	minji.Put("/blocks/eve", nil).Want(204)

	e := minji.export("")
	if len(e.messages[direct]) != many || e.messages[direct][many-1].Text != fmt.Sprint(many-1) || len(e.blocks) != 1 {
		t.Errorf("of the direct room minji gets %d messages, and the blocks %v", len(e.messages[direct]), e.blocks)
	}
	if of := e.messages[group]; len(of) != 2 || of[0].ID != last.ID || of[0].Text != "<동네>" || !of[1].Deleted || of[1].Text != "" {
		t.Errorf("of the room that she left minji gets %+v", of)
	}
	if of := e.rooms[group]; !of.Left || !of.Settings.Muted || len(of.Members) > 0 || len(e.rooms[direct].Members) != 2 {
		t.Errorf("minji's rooms are %+v", e.rooms)
	}
	if e := junho.export(""); e.count != 1 || len(e.rooms) != 2 {
		t.Errorf("junho gets %+v", e)
	}
	if e := c.as("nobody", "n1").export(""); e.count != 0 {
		t.Errorf("nobody gets %+v", e)
	}
	minji.Get("/export?user=%20").WantProblem(400, "request-invalid")
}

// TestExportOfOthers: only an administrator gets what chat has of others.
func TestExportOfOthers(t *testing.T) {
	c := withAuth(t).start("n1")
	minji, root := c.as("minji", "n1"), c.as("root", "n1")
	minji.post(minji.create("group"), "hello")
	root.Get("/export?user=minji").WantProblem(403, "scope-missing")
	root.Client = root.Bearer(c.auth.Token("root", "admin"))
	if e := root.export("?user=minji"); e.count != 1 {
		t.Errorf("an administrator gets %+v", e)
	}
	if e := minji.export("?user=minji"); e.count != 1 {
		t.Errorf("minji gets %+v", e)
	}
}
