package node

import (
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"dongne/full/chat/room"
	"dongne/full/internal/history"
	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/testutil/testcheck"
)

// A retry in the same slot as the first attempt is deferred to the next slot, where it gets the
// first attempt's result.
func TestRetryInSameSlotWaits(t *testing.T) {
	n := &Node{state: room.New(history.New())}
	req := &request{event: group("ana"), key: "k"}
	clock := room.NewClock("n1")
	batch := newBatchState(now, clock)
	first, _ := n.accept(req, batch)
	if first == nil {
		t.Fatal("accept rejected the first attempt")
	}
	if event, prepared := n.accept(req, batch); event != nil || !prepared.Later {
		t.Errorf("accept of a retry in the same slot = %+v, %+v; want it deferred", event, prepared)
	}
	n.state.Apply(0, first)
	event, prepared := n.accept(req, newBatchState(now, clock))
	if event != nil || !prepared.Done || !prepared.Result.Replayed || prepared.Result.ID != first.Room {
		t.Errorf("accept of a retry in the next slot = %+v, %+v; want a replay of room %v",
			event, prepared, first.Room)
	}
}

// Several users can join a room in one slot. A request is deferred if it depends on another
// membership change in that slot, or could exceed MaxMembers.
func TestMembershipChangesInOneSlot(t *testing.T) {
	n := &Node{state: room.New(history.New())}
	clock := room.NewClock("n1")
	members := []string{"ana"}
	for len(members) < room.MaxMembers-2 {
		members = append(members, fmt.Sprint("u", len(members)))
	}
	channel := room.Event{Kind: room.Created, By: "ana", RoomKind: room.Channel, Members: members}
	created, _ := n.accept(&request{event: channel}, newBatchState(now, clock))
	n.state.Apply(0, created)
	batch := newBatchState(now, clock)
	join := func(user string) room.Event { return room.Event{Kind: room.Joined, By: user, Target: user} }
	// The channel has space for two more members. All of these requests are in one batch.
	for _, test := range []struct {
		event    room.Event
		deferred bool
	}{
		{event: join("bo")},
		{event: room.Event{Kind: room.Posted, By: "ana", Text: "welcome"}},
		// These two depend on whether bo has joined.
		{event: room.Event{Kind: room.Left, By: "bo", Target: "bo"}, deferred: true},
		{event: room.Event{Kind: room.Left, By: "ana", Target: "bo"}, deferred: true},
		// chae takes the last free place, so dan has to wait.
		{event: join("chae")},
		{event: join("dan"), deferred: true},
		// ana removes u1, so u1's own request has to wait.
		{event: room.Event{Kind: room.Left, By: "ana", Target: "u1"}},
		{event: room.Event{Kind: room.Left, By: "u1", Target: "u1"}, deferred: true},
	} {
		test.event.Room = created.Room
		event, prepared := n.accept(&request{event: test.event}, batch)
		if prepared.Later != test.deferred || (event == nil) != test.deferred {
			t.Errorf("accept(%+v) = %+v with Later = %v, want %v",
				test.event, prepared, prepared.Later, test.deferred)
		}
	}
}

// Each user has one rate limit for messages, and another for all other writes.
func TestMessagesAndOtherWritesHaveSeparateLimits(t *testing.T) {
	config := testConfig(t.TempDir())
	config.Now = func() time.Time { return now }
	config.SendsPerSecond = 1 // so the burst is 2
	n := openWith(t, config)
	defer n.Close()
	id := write(t, n, group("ana"))
	rename := room.Event{Kind: room.Renamed, By: "ana", Room: id, Name: "x"}
	message := post("ana", id, "x")
	for _, test := range []struct {
		event room.Event
		want  error
	}{
		{rename, nil}, // creating the group was the first change
		{rename, ErrRateLimited},
		{message, nil},
		{message, nil},
		{message, ErrRateLimited},
	} {
		if _, err := n.Write(t.Context(), test.event, ""); !errors.Is(err, test.want) {
			t.Errorf("Write(%+v) = %v, want %v", test.event, err, test.want)
		}
	}
}

// linearizableLog is an in-memory log that claims to have linearizable reads, as etcd does.
type linearizableLog struct{ *enginetest.Memory }

func (linearizableLog) Linearizable() bool { return true }

// If the shared log has linearizable reads, a retry is answered without writing a slot.
func TestRetriesWriteNothing(t *testing.T) {
	log := enginetest.NewMemory()
	var creates atomic.Int64
	log.OnCreate = func(uint64) error { creates.Add(1); return nil }
	config := testConfig(t.TempDir())
	config.Shared = &SharedLogs{Incarnation: 7, Engines: []live.Engine{linearizableLog{log}}}
	n := openWith(t, config)
	defer n.Close()
	for i := range 5 {
		result, err := n.Write(t.Context(), group("ana"), "k")
		if err != nil || result.Replayed != (i > 0) {
			t.Fatalf("Write number %d = %+v, %v; want success, replayed unless it is the first",
				i, result, err)
		}
	}
	if got := creates.Load(); got != 1 {
		t.Errorf("one request and four retries wrote %d slots, want 1", got)
	}
}

// A user can send chat requests to at most StrangersPerDay users in 24 hours. The limit is per
// sender, and a room without other members does not count.
func TestStrangersPerDay(t *testing.T) {
	n := &Node{state: room.New(history.New()), config: Config{StrangersPerDay: 3}}
	clock := room.NewClock("n1")
	createGroup := func(batch *batchState, by string, others ...string) error {
		event, prepared := n.accept(&request{event: group(append([]string{by}, others...)...)}, batch)
		if event != nil {
			n.state.Apply(0, event)
		}
		return prepared.Result.err
	}
	slot := newBatchState(now, clock)
	testcheck.NoError(t, createGroup(slot, "ana", "bo", "chae"))
	// ana has now contacted two of the three strangers that the limit allows per day.
	for _, test := range []struct {
		after  time.Duration
		others []string
		want   error
	}{
		{0, []string{"dan", "eve"}, ErrTooManyStrangers},      // would be the third and the fourth
		{time.Hour, []string{"dan"}, nil},                     // the third
		{2 * time.Hour, []string{"eve"}, ErrTooManyStrangers}, // would be the fourth
		{2 * time.Hour, nil, nil},                             // contacts no stranger
		{25 * time.Hour, []string{"eve"}, nil},                // the earlier requests no longer count
	} {
		err := createGroup(newBatchState(now.Add(test.after), clock), "ana", test.others...)
		if !errors.Is(err, test.want) {
			t.Errorf("creating a group with %v after %v = %v, want %v",
				test.others, test.after, err, test.want)
		}
	}
	if err := createGroup(newBatchState(now, clock), "bo", "ana"); err != nil {
		t.Errorf("creating a group as another user = %v, want success", err)
	}
}
