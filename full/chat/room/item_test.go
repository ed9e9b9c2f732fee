package room

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
)

// Two users have one direct room for each item, and one without an item.
func TestEachItemHasItsOwnRoom(t *testing.T) {
	fx := newFixtureWithBlock(t)
	open := func(by, other string, item *Item) (Result, error) {
		result, _, err := fx.try(Event{
			Kind: Created, By: by, RoomKind: Direct, Members: []string{by, other}, Item: item,
		})
		return result, err
	}
	plain, _ := open("ana", "chae", nil)
	bicycle, _ := open("ana", "chae", &Item{
		ID: "bicycle", Title: "Red bicycle", Image: "https://example.test/a.jpg",
	})
	lamp, _ := open("ana", "chae", &Item{ID: "lamp"})
	if plain.ID != directID("ana", "chae") || bicycle.ID == plain.ID || lamp.ID == bicycle.ID {
		t.Errorf("got the rooms %v, %v and %v; want three different IDs, the first equal to directID",
			plain, bicycle, lamp)
	}
	again, err := open("chae", "ana", &Item{ID: "bicycle", Title: "Stolen bicycle"})
	if !again.NoChange || again.ID != bicycle.ID || err != nil {
		t.Errorf("opening the room as the other user = %+v, %v; want %v unchanged", again, err, bicycle.ID)
	}
	if r, _ := fx.state.Room(bicycle.ID, "chae"); r.Item == nil || r.Item.Title != "Red bicycle" {
		t.Errorf("the room's item is %+v, want the original title Red bicycle", r.Item)
	}
	if _, err := open("ana", "bo", &Item{ID: "bicycle"}); !errors.Is(err, ErrBlocked) {
		t.Errorf("opening a room with a user who blocks the caller = %v, want ErrBlocked", err)
	}
}

// Only a system message can be sent by a non-member. It is rejected in a direct room if either user
// blocks the other.
func TestSystemMessages(t *testing.T) {
	fx := newFixtureWithBlock(t)
	paid := Event{Kind: Posted, By: "pay", Room: fx.group, Text: "paid", Type: "paid",
		Data: json.RawMessage(`{"won":5000}`)}
	id := fx.mustWrite(paid).ID
	if got := paid.ToMessage(id); got.Type != "paid" || string(got.Data) != `{"won":5000}` {
		t.Errorf("ToMessage = %+v, want the event's type and data", got)
	}
	if got := fx.texts("bo"); got != "hello hi paid" {
		t.Errorf("bo sees %q, want hello hi paid", got)
	}
	paid.Type = ""
	fx.wantRejected("without a type", paid, ErrNotMember)
	// No room has the ID 5.
	paid.Type, paid.Room = "paid", 5
	fx.wantRejected("to an unknown room", paid, ErrRoomUnknown)
	paid.Room = fx.mustWrite(create(Direct, "chae", "ana")).ID
	for _, c := range []struct {
		kind Kind
		want error
	}{
		{kind: Blocked, want: ErrBlocked},
		{kind: Unblocked, want: nil},
	} {
		fx.mustWrite(Event{Kind: c.kind, By: "chae", Target: "ana"})
		if _, _, err := fx.try(paid); !errors.Is(err, c.want) {
			t.Errorf("system message to a direct room after an event of kind %v: %v, want %v",
				c.kind, err, c.want)
		}
	}
}

// Fill validates items, data and message types, and stores data as compact JSON.
func TestBodyValidation(t *testing.T) {
	name, long := "x", strings.Repeat("x", MaxDataBytes)
	for testName, test := range map[string]struct {
		body Body
		want error
	}{
		"an item":               {CreateBody{Kind: Direct, Item: &Item{ID: "1"}}, nil},
		"an item of a group":    {CreateBody{Kind: Group, Item: &Item{ID: "1"}}, ErrInvalid},
		"an item without an id": {CreateBody{Kind: Direct, Item: &Item{Title: "x"}}, ErrInvalid},
		"a long id":             {CreateBody{Kind: Direct, Item: &Item{ID: long}}, ErrInvalid},
		"an invalid image URL": {CreateBody{Kind: Direct,
			Item: &Item{ID: "1", Image: "javascript:x"}}, ErrInvalid},
		"data":                  {RenameBody{Data: json.RawMessage(`{ "a": 1 }`)}, nil},
		"data that is a list":   {RenameBody{Data: json.RawMessage(`[1]`)}, ErrInvalid},
		"too much data":         {RenameBody{Data: json.RawMessage(`{"a":"` + long + `"}`)}, ErrInvalid},
		"neither name nor data": {RenameBody{Data: json.RawMessage(`null`)}, ErrInvalid},
		"a name":                {RenameBody{Name: &name}, nil},
		"a system message":      {MessageBody{Type: "price-changed", Text: "x"}, nil},
		"a system message without text": {MessageBody{Type: "paid",
			Attachments: []Attachment{{"https://example.test/a", "a/b", 1}}}, ErrInvalid},
		"a type in Korean": {MessageBody{Type: "결제", Text: "x"}, ErrInvalid},
	} {
		event := Event{Kind: Renamed, By: "ana"}
		if err := test.body.Fill(&event); !errors.Is(err, test.want) {
			t.Errorf("%s: Fill = %v, want %v", testName, err, test.want)
		}
		if testName == "data" && (string(event.Data) != `{"a":1}` || event.Kind != DataChanged) {
			t.Errorf("Fill with only data gives %+v, want a DataChanged event with compact JSON", event)
		}
	}
}

// Any user who is allowed to rename a room can replace its data. In a direct room, either user can
// replace the data, unless the other user blocks them.
func TestRoomData(t *testing.T) {
	fx := newFixtureWithBlock(t)
	direct := fx.mustWrite(Event{Kind: Created, By: "bo", RoomKind: Direct,
		Members: []string{"ana", "bo"}, Data: json.RawMessage(`{"price":1}`)}).ID
	data := func() string {
		r, _ := fx.state.Room(direct, "ana")
		return string(r.Data)
	}
	if got := data(); got != `{"price":1}` {
		t.Errorf("the new room's data is %s, want the price 1", got)
	}
	setData := func(by, data string) Event {
		return Event{Kind: DataChanged, By: by, Room: direct, Data: json.RawMessage(data)}
	}
	fx.wantRejected("a change by the blocked user", setData("ana", `{"price":0}`), ErrBlocked)
	if result := fx.mustWrite(setData("bo", `{"price":1}`)); !result.NoChange {
		t.Error("setting the same data wrote an event, want NoChange")
	}
	_, updates := fx.write(setData("bo", `{}`))
	if got := data(); got != "" || len(updates) != 1 || updates[0].Name != "room" {
		t.Errorf("after removing the data, it is %q with the updates %+v; want none and one room update",
			got, updates)
	}
}
