package node

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"dongne/full/chat/room"
	"dongne/full/internal/gossip"
	"dongne/full/internal/history"
)

// When many clients resume from the same position, each message is read only once, and all clients
// share one buffer.
func TestResumedStreamsShareReplay(t *testing.T) {
	n := open(t, t.TempDir())
	defer n.Close()
	users := []string{"owner"}
	for i := range 20 {
		users = append(users, fmt.Sprint("u", i))
	}
	id := write(t, n, group(users...))
	from := cursor{seen: n.journal.have.Clone()}
	const messages = 30
	for i := range messages {
		write(t, n, post("owner", id, fmt.Sprint("message ", i)))
	}
	replay := func(user string) []byte {
		t.Helper()
		unseen := backlogOf(t, n, user, from)
		missed, reset := unseen.missed, unseen.reset
		b, err := n.replay(user, resumePoint{cursor: from, missed: missed})
		if reset != nil || err != nil {
			t.Fatalf("replay for %s: reset %+v, error %v; want neither", user, reset, err)
		}
		return b
	}
	first := replay("owner")
	for _, user := range users {
		if b := replay(user); &b[0] != &first[0] {
			t.Errorf("the replay for %s is a separate buffer:\n%s\nwant the shared one:\n%s", user, b, first)
		}
	}
	if cached := len(n.journal.cache.events.current); cached != messages {
		t.Errorf("%d events are cached for %d messages and %d clients, want one per message",
			cached, messages, len(users))
	}

	blocker := users[5]
	write(t, n, room.Event{Kind: room.Blocked, By: blocker, Target: "owner"})
	write(t, n, post("owner", id, "not for all"))
	blockerReplay, ownerReplay := replay(blocker), replay("owner")
	if len(blockerReplay) >= len(ownerReplay) {
		t.Errorf("the replay for a user who blocks the author is\n%s\nwant it shorter than\n%s",
			blockerReplay, ownerReplay)
	}
}

func TestCacheKeepsTwoGenerations(t *testing.T) {
	c := cache[int, int]{maxBytes: 3}
	var loaded []int
	get := func(keys ...int) {
		t.Helper()
		for _, key := range keys {
			load := func() (value, size int, err error) {
				loaded = append(loaded, key)
				return -key, 1, nil
			}
			if v, err := c.get(key, load); v != -key || err != nil {
				t.Errorf("get(%d) = %d, %v; want %d", key, v, err, -key)
			}
		}
	}
	get(1, 2, 3, 1, 4, 1, 5, 6) // a generation holds three keys, so 4 starts a new one
	get(1, 2, 3)                // still cached in the previous generation
	get(7)                      // starts another generation, which evicts 1 to 3
	get(1)
	c.rotate()
	c.rotate()
	get(7)
	if want := []int{1, 2, 3, 4, 5, 6, 7, 1, 7}; !slices.Equal(loaded, want) {
		t.Errorf("the cache loaded the keys %v, want %v", loaded, want)
	}
	failure := errors.New("not now")
	if _, err := c.get(9, func() (int, int, error) { return 0, 1, failure }); err != failure {
		t.Errorf("get with a failing load = %v, want that error", err)
	}
	get(9) // the error was not cached
}

// positionAt produces the same text as a cursor for the same vector.
func TestPositionAt(t *testing.T) {
	a, b := gossip.Origin{Node: "n1", Incarnation: 7}, gossip.Origin{Node: "n2", Incarnation: 1 << 40}
	j := newJournal(history.New())
	for i := range 5 {
		// The first four bytes of an event are its checksum, which is all that the journal reads.
		event := []byte{0, 0, 0, byte(i * 7)}
		j.add(entryID{a, uint64(i + 1)}, 0, event, event)
		j.add(entryID{b, uint64(i + 1)}, 0, event, event)
	}
	for _, seen := range []gossip.Vector{{a: 3}, {a: 1, b: 5}} {
		at := j.positionAt(seen)
		got := string(at.appendText(nil))
		want := cursor{seen: seen, sum: j.checksum(seen)}.String()
		if got != want {
			t.Errorf("positionAt(%v) = %s, want %s", seen, got, want)
		}
	}
}
