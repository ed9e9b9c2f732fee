package node

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"dongne/full/chat/room"
	"dongne/full/internal/testutil/testcheck"

	"github.com/google/go-cmp/cmp"
)

// resumeAll returns what each user gets for resuming a stream, and for polling each of their rooms.
func resumeAll(t *testing.T, n *Node, from cursor) (results []string) {
	for _, user := range people {
		missed := backlogOf(t, n, user, from).missed
		// The IDs of events are left out, because a record without updates also advances them.
		for _, number := range missed {
			e, err := n.cachedEvent(number)
			testcheck.NoError(t, err)
			testcheck.NoError(t, n.view(func() error {
				if len(n.state.Replay(user, e)) > 0 {
					results = append(results, fmt.Sprint(user, number))
				}
				return nil
			}))
		}
		for _, id := range n.state.RoomIDs(user) {
			changes, err := n.ChangesSince(t.Context(), id, user, from.String(), 3)
			results = append(results, fmt.Sprint(string(encodeJSON(changes)), err))
		}
	}
	return results
}

func TestActivityMatchesFullScan(t *testing.T) {
	for _, shards := range []int{0, 3} {
		rng := rand.New(rand.NewPCG(1, uint64(shards)))
		config := shardedConfig(t, shards)
		n := openWith(t, config)
		var cursors []cursor
		for step := range 300 {
			cursors = append(cursors, cursor{seen: n.journal.have.Clone()})
			writeRandomEvent(t, n, rng)
			if rng.IntN(15) == 0 {
				testcheck.NoError(t, n.Close())
				n = openWith(t, config)
			}
			from := cursors[max(0, step-rng.IntN(12))]
			got := resumeAll(t, n, from)
			index := n.activity
			n.activity = newActivity(0)
			for _, user := range people {
				n.activity.userEnds[user] = uint32(n.journal.len()) // forces a full scan
			}
			if diff := cmp.Diff(resumeAll(t, n, from), got); diff != "" {
				t.Errorf("%d shards, step %d (-full scan +index):\n%s", shards, step, diff)
			}
			n.activity = index
		}
		testcheck.NoError(t, n.Close())
	}
}

// writeRandomEvent requests an event of any kind, which the node may reject.
func writeRandomEvent(t *testing.T, n *Node, rng *rand.Rand) {
	order := rng.Perm(4)
	by, other := people[order[0]], people[order[1]]
	choices := []room.Event{
		group(by, other),
		{Kind: room.Created, RoomKind: room.Direct, Members: []string{by, other}},
		{Kind: room.Blocked, Target: other},
		{Kind: room.Unblocked, Target: other},
	}
	rooms, _, err := n.Rooms(by, room.Filter{}, "", 3)
	testcheck.NoError(t, err)
	for _, r := range rooms {
		last := r.Latest.ID
		choices = slices.Concat(choices, []room.Event{
			post(by, r.ID, "one"),
			post(by, r.ID, "two"),
			{Kind: room.Edited, Room: r.ID, Message: last, Text: "three"},
			{Kind: room.Joined, Room: r.ID, Target: other},
			{Kind: room.Left, Room: r.ID, Target: people[rng.IntN(4)]},
			{Kind: room.Read, Reads: []room.ReadPosition{{User: by, Room: r.ID, Message: last}}},
			{Kind: room.DeletedAll, Target: other, ID: r.ID, Shards: n.log.shardCount()},
		})
	}
	event := choices[rng.IntN(len(choices))]
	event.By = by
	_, _ = n.Write(t.Context(), event, "")
}

func TestQuietUserNeedsNoScanAfterRestart(t *testing.T) {
	dir := t.TempDir()
	n := open(t, dir)
	write(t, n, group("ana", "bo"))
	from := cursor{seen: n.journal.have.Clone()}
	busy := write(t, n, group("bo"))
	writeMany(t, n, 100, 3000, func(int) room.Event { return post("bo", busy, "x") })
	testcheck.NoError(t, n.Close())
	n = open(t, dir)
	defer n.Close()
	t.Run("resume", func(t *testing.T) {
		for range 4 {
			t.Run("concurrently", func(t *testing.T) {
				t.Parallel()
				if got := len(backlogOf(t, n, "bo", from).missed); got != 3001 {
					t.Errorf("bo's backlog has %d records, want 3001", got)
				}
			})
		}
	})
	testcheck.NoError(t, n.view(func() error {
		if !n.extendBacklog(&backlog{user: "ana", scanned: from.seen}, 2) {
			t.Error("ana's scan is not done after 2 records")
		}
		return nil
	}))
}
