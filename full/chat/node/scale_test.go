package node

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"dongne/full/chat/room"
	"dongne/full/internal/testserver/etcd/etcdtest"
	"dongne/full/internal/testutil/testcheck"
)

// shardedConfig returns the configuration of a node on a new shared store, or with files for 0.
func shardedConfig(t testing.TB, shards int) Config {
	config := testConfig(t.TempDir())
	if shards > 0 {
		config.Store = "etcd://" + etcdtest.Start(t, 1).Endpoints()[0]
		config.Shards = shards
	}
	return config
}

// busyRooms creates 1,000 rooms, and returns a function that makes messages for them.
func busyRooms(b *testing.B, n *Node) func(int) room.Event {
	writeMany(b, n, 100, 1000, func(int) room.Event { return group("creator") })
	ids := n.state.RoomIDs("creator")
	user := func(i int) string { return fmt.Sprint("u", i%len(ids)) }
	for i, id := range ids {
		write(b, n, room.Event{Kind: room.Joined, By: "creator", Room: id, Target: user(i)})
	}
	return func(i int) room.Event { return post(user(i), ids[i%len(ids)], strings.Repeat("x", 100)) }
}

// BenchmarkQuietUser measures a user with 20 rooms who has missed only other users' messages, on a
// node that has restarted since. It excludes the cost of the connection.
func BenchmarkQuietUser(b *testing.B) {
	dir := b.TempDir()
	n := open(b, dir)
	var quiet room.ID
	for range 20 {
		quiet = write(b, n, group("ana", "bo"))
	}
	writeMany(b, n, 1, 20, func(int) room.Event { return post("ana", quiet, "hello") })
	from := cursor{seen: n.journal.have.Clone()}
	writeMany(b, n, 256, *startMessages, busyRooms(b, n))
	write(b, n, group("bo"))
	testcheck.NoError(b, n.Close())
	n = open(b, dir)
	defer n.Close()
	start := time.Now()
	backlogOf(b, n, "ana", from)
	first := time.Since(start)
	b.Run("resume", func(b *testing.B) {
		for b.Loop() {
			backlogOf(b, n, "ana", from)
		}
		b.ReportMetric(first.Seconds()*1000, "first-ms")
	})
	b.Run("resume after a missed event", func(b *testing.B) {
		for b.Loop() {
			backlogOf(b, n, "bo", from)
		}
	})
	b.Run("poll", func(b *testing.B) {
		for b.Loop() {
			_, err := n.ChangesSince(b.Context(), quiet, "ana", from.String(), 50)
			testcheck.NoError(b, err)
		}
	})
	b.Run("history", func(b *testing.B) {
		for b.Loop() {
			_, _, err := n.History(quiet, "ana", "", "", 50)
			testcheck.NoError(b, err)
		}
	})
}

// BenchmarkRoomMemory reports the heap for a direct room about a listing, in which both users have
// written and one has read. It includes one user for every 20 rooms.
func BenchmarkRoomMemory(b *testing.B) {
	const rooms, users = 40_000, 2_000
	for b.Loop() {
		dir := b.TempDir()
		n := open(b, dir)
		writeMany(b, n, 256, rooms, func(i int) room.Event {
			buyer, seller := fmt.Sprintf("u_%020d", i%users), fmt.Sprintf("u_%020d", (i+1)%users)
			create := group(buyer, seller)
			create.RoomKind = room.Direct
			create.Item = &room.Item{
				ID: fmt.Sprint(i), Title: strings.Repeat("t", 40), Image: "/" + strings.Repeat("i", 59),
			}
			id := write(b, n, create)
			read := room.ReadPosition{User: seller, Room: id, Message: write(b, n, post(buyer, id, "hi"))}
			testcheck.NoError(b, n.MarkRead(read))
			return post(seller, id, "hello")
		})
		testcheck.NoError(b, n.Close())
		before := heapBytes()
		restarted := open(b, dir)
		backlogOf(b, restarted, "ana", cursor{})
		b.ReportMetric(float64(heapBytes()-before)/rooms, "heap-B/room")
		runtime.KeepAlive(n)
		testcheck.NoError(b, restarted.Close())
	}
}
