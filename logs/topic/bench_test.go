package topic

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

const benchLine = `{"time":"2026-01-02T03:04:05.678Z","level":"info","service":"pay","trace_id":"4bf92f3577b34da6a3ce929d0e0e4736","msg":"request","status":200,"duration_ms":1.25,"path":"/transfers"}`

// BenchmarkSend measures durable sends over HTTP, for different numbers of clients and messages per
// request. To run it along with BenchmarkPoll, use:
//
//	go test -run '^$' -bench . -benchtime 2s ./logs/topic
func BenchmarkSend(b *testing.B) {
	cases := []struct{ clients, messages int }{
		{clients: 1, messages: 1},
		{clients: 64, messages: 1},
		{clients: 8, messages: 1000},
	}
	for _, c := range cases {
		b.Run(fmt.Sprintf("clients=%d/messages=%d", c.clients, c.messages), func(b *testing.B) {
			srv := startServer(b)
			srv.Post("/queue/t", "x")
			body := strings.TrimSpace(strings.Repeat(benchLine+"\n", c.messages))
			b.SetBytes(int64(len(body)))
			b.ResetTimer()
			var group sync.WaitGroup
			var done atomic.Int64
			for range c.clients {
				group.Go(func() {
					for done.Add(1) <= int64(b.N) {
						if reply, err := srv.Try("POST", "/queue/t", body); reply.Status != 200 {
							b.Errorf("POST /queue/t = %v, %v, want status 200", reply, err)
							return
						}
					}
				})
			}
			group.Wait()
			b.ReportMetric(float64(b.N*c.messages)/b.Elapsed().Seconds(), "messages/s")
		})
	}
}

func BenchmarkPoll(b *testing.B) {
	for _, messagesPerSend := range []int{1, 1000} {
		b.Run(fmt.Sprintf("sent=%d", messagesPerSend), func(b *testing.B) {
			srv := startServer(b)
			for range 1000 / messagesPerSend {
				srv.Post("/queue/t", strings.Repeat(benchLine+"\n", messagesPerSend))
			}
			b.SetBytes(int64(len(benchLine) * 1000))
			for b.Loop() {
				if reply := srv.Get("/queue/t?limit=1000"); len(reply.Body) < 1000*len(benchLine) {
					b.Fatalf("GET /queue/t = %v, want 1000 messages", reply)
				}
			}
			b.ReportMetric(float64(b.N*1000)/b.Elapsed().Seconds(), "messages/s")
		})
	}
}
