package node

import (
	"testing"

	"dongne/full/chat/room"
)

// One page scans at most maxSearchMessages messages, and later pages continue back to the oldest
// message.
func TestSearchIsBounded(t *testing.T) {
	n := open(t, t.TempDir())
	defer n.Close()
	id := write(t, n, group("u"))
	write(t, n, post("u", id, "bicycle"))
	writeMany(t, n, 500, maxSearchMessages, func(int) room.Event { return post("u", id, "car") })
	found, next, err := n.Search(t.Context(), "u", "bicycle", "", 1)
	if err != nil || len(found) > 0 || next == "" {
		t.Fatalf("the first page is %v, next %q, error %v; want only a cursor", found, next, err)
	}
	for len(found) == 0 && next != "" && err == nil {
		found, next, err = n.Search(t.Context(), "u", "bicycle", next, 1)
	}
	if err != nil || len(found) != 1 || found[0].Text != "bicycle" {
		t.Errorf("the later pages returned %v, %v; want the message bicycle", found, err)
	}
}
