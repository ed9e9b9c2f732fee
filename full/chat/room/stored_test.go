package room

import (
	"encoding/json"
	"testing"
)

// These values are stored, so they must never change. Otherwise retries would not be recognized
// after an upgrade, and rooms would get new IDs.
func TestStoredHashes(t *testing.T) {
	event := Event{
		Kind: Posted, Room: 77, Message: 78, ReplyTo: 79, By: "minji", RoomKind: "group",
		Name: "동네", Target: "junho", Text: "on my way",
		Members:     []string{"junho", "minji"},
		Attachments: []Attachment{{URL: "https://example.test/a.jpg", Type: "image/jpeg", Size: 5}},
	}
	event.KeyHash = hashKey("minji", "k")
	for name, c := range map[string]struct{ got, want uint64 }{
		"a key":     {event.KeyHash, 13075251015140328318},
		"a request": {hashRequest(&event), 16751213347324943085},
		"a message": {hashRequest(&Event{Kind: Posted, Room: 77, By: "minji", Text: "hello"}),
			46458807536696401},
		"a message with optional fields": {hashRequest(&Event{Kind: Posted, Room: 77, By: "pay",
			Text: "paid", Type: "paid", Data: json.RawMessage(`{"won":5000}`)}), 7268348115803422853},
		"a room about an item": {uint64(itemRoomID("minji", "junho", "bicycle")), 15384128959455097033},
		"a direct room":        {uint64(directID("minji", "junho")), 18278327944579727065},
		"a node tag":           {uint64(NodeTag("n1")), 1899},
	} {
		if c.got != c.want {
			t.Errorf("hash of %s = %d, want %d", name, c.got, c.want)
		}
	}
}

// A request's hash covers its data as encoding/json writes it, so the escapes must not change with
// the version of Go.
func TestStoredFormOfData(t *testing.T) {
	const data = "{ \"z\": \"<&>\u2028\u2029\ufffd\x7f동\", " + `"a": ["\u0041\/\uD83D\uDE00", 1.0E2, -0] }`
	const want = `{"z":"\u003c\u0026\u003e\u2028\u2029` + "\ufffd\x7f동" +
		`","a":["\u0041\/\uD83D\uDE00",1.0E2,-0]}`
	got, err := normalizeData(json.RawMessage(data))
	if err != nil || string(got) != want {
		t.Errorf("normalizeData(%+q) = %+q, %v; want %+q", data, got, err, want)
	}
}
