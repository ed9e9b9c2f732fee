package node

import (
	"slices"
	"testing"

	"dongne/full/chat/room"
	"dongne/full/internal/testutil/testcheck"
)

func backlogOf(t testing.TB, n *Node, user string, from cursor) *backlog {
	t.Helper()
	b, err := n.findBacklog(t.Context(), user, 0, from)
	testcheck.NoError(t, err)
	return b
}

// A backlog has exactly the records that a replay of all records would send, however many others
// there are.
func TestBacklogOmitsOtherUsers(t *testing.T) {
	n := open(t, t.TempDir())
	defer n.Close()
	quiet, busy := write(t, n, group("ana", "bo")), write(t, n, group("chae", "ana", "bo"))
	from := cursor{seen: n.journal.have.Clone()}
	write(t, n, room.Event{Kind: room.Left, By: "ana", Room: busy, Target: "ana"})
	for author, id := range map[string]room.ID{"ana": quiet, "chae": busy} {
		message := write(t, n, post(author, id, "hello"))
		testcheck.NoError(t, n.MarkRead(room.ReadPosition{User: "bo", Room: id, Message: message}))
		n.flushReads(t.Context())
		write(t, n, room.Event{Kind: room.Blocked, By: author, Target: "eve"})
	}
	writeMany(t, n, 500, maxReplayRecords, func(int) room.Event { return post("chae", busy, "x") })
	write(t, n, post("bo", quiet, "last"))

	var want []uint32
	all, _ := n.journal.recordsAfter(from.seen, maxBacklogScan)
	for _, number := range all {
		e, err := n.cachedEvent(number)
		testcheck.NoError(t, err)
		if len(n.state.Replay("ana", e)) > 0 {
			want = append(want, number)
		}
	}
	if got := backlogOf(t, n, "ana", from); !slices.Equal(got.missed, want) {
		t.Errorf("ana's backlog = %v, reset %+v; want %v", got.missed, got.reset, want)
	}
	if got := backlogOf(t, n, "bo", from); got.reset == nil {
		t.Errorf("bo's backlog has %d records, want a reset", len(got.missed))
	}
	changes, err := n.ChangesSince(t.Context(), quiet, "bo", from.String(), 10)
	if err != nil || len(changes.Messages) != 2 {
		t.Errorf("ChangesSince in the quiet room = %+v, %v; want 2 messages", changes, err)
	}
}
