package node

import (
	"log/slog"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dongne/full/chat/room"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"
)

var now = time.Date(2026, 11, 22, 0, 0, 0, 0, time.UTC)

// testConfig returns the configuration of a single node with a very high rate limit.
func testConfig(dir string) Config {
	return Config{
		Name: "n1", Dir: dir, Now: time.Now, Rand: rand.New(rand.NewPCG(1, 2)), SendsPerSecond: 1_000_000,
		StoreTimeout: testwait.Timeout, Logger: slog.New(slog.DiscardHandler),
	}
}

func open(t testing.TB, dir string) *Node { return openWith(t, testConfig(dir)) }

func openWith(t testing.TB, config Config) *Node {
	t.Helper()
	n, err := Open(t.Context(), config)
	testcheck.NoError(t, err)
	return n
}

// group returns a request to create a group, sent by its first member.
func group(members ...string) room.Event {
	return room.Event{Kind: room.Created, By: members[0], RoomKind: room.Group, Members: members}
}

func post(by string, id room.ID, text string) room.Event {
	return room.Event{Kind: room.Posted, By: by, Room: id, Text: text}
}

// write writes a request without a key, and returns the ID of its room or message.
func write(t testing.TB, n *Node, event room.Event) room.ID {
	t.Helper()
	result, err := n.Write(t.Context(), event, "")
	testcheck.NoError(t, err)
	return result.ID
}

// writeMany writes count requests from the given number of goroutines. Each request has its own
// idempotency key.
func writeMany(t testing.TB, n *Node, callers, count int, request func(i int) room.Event) {
	var next atomic.Int64
	var writing sync.WaitGroup
	for range callers {
		writing.Go(func() {
			for i := int(next.Add(1)); i <= count; i = int(next.Add(1)) {
				if _, err := n.Write(t.Context(), request(i), strconv.Itoa(i)); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	writing.Wait()
}
