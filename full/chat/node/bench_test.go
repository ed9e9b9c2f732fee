package node

import (
	"flag"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"dongne/full/chat/room"
)

var startMessages = flag.Int("messages", 200_000, "number of messages that the benchmarks write")

func heapBytes() uint64 {
	runtime.GC()
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}

// BenchmarkResumeStreams measures the replay for 2,000 clients that reconnect together, each having
// missed 300 messages of 200 bytes. It excludes the cost of their connections.
func BenchmarkResumeStreams(b *testing.B) {
	const clients, messages = 2_000, 300
	n := open(b, b.TempDir())
	defer n.Close()
	users := make([]string, clients)
	for i := range users {
		users[i] = fmt.Sprint("u", i)
	}
	id := write(b, n, group(users...))
	from := cursor{seen: n.journal.have.Clone()}
	for range messages {
		write(b, n, post(users[0], id, strings.Repeat("x", 200)))
	}
	b.ReportAllocs()
	for b.Loop() {
		n.journal.cache = newReplayCache() // empty, as after a restart
		for _, user := range users {
			missed := backlogOf(b, n, user, from).missed
			if _, err := n.replay(user, resumePoint{cursor: from, missed: missed}); err != nil {
				b.Fatal(err)
			}
		}
	}
	b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(b.N)/clients, "µs/client")
}

// BenchmarkSearch pages through 100,000 messages of about 60 bytes in 100 rooms. It searches for a
// word that none of the messages contains.
func BenchmarkSearch(b *testing.B) {
	const messages, rooms = 100_000, 100
	n := open(b, b.TempDir())
	defer n.Close()
	var ids []room.ID
	for range rooms {
		ids = append(ids, write(b, n, group("u")))
	}
	writeMany(b, n, 250, messages, func(i int) room.Event {
		return post("u", ids[i%rooms], fmt.Sprintf("내일 %d시에 역 앞에서 자전거를 받을 수 있을까요?", i%400))
	})
	pages := 0
	for b.Loop() {
		for next, more := "", true; more; more = next != "" {
			found, cursor, err := n.Search(b.Context(), "u", "냉장고", next, 50)
			if err != nil || len(found) > 0 {
				b.Fatalf("Search = %v, %v; want no messages", found, err)
			}
			next = cursor
			pages++
		}
	}
	b.ReportMetric(b.Elapsed().Seconds()*1000/float64(pages), "ms/page")
	b.ReportMetric(float64(pages)/float64(b.N), "pages")
}
