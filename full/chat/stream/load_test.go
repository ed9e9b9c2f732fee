//go:build system

package stream

import (
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"dongne/full/internal/testutil/testwait"
)

// TestOrderUnderLoad publishes, subscribes and reads concurrently on real sockets. Half of the
// clients read nothing until the end, so their sockets fill up. Each stream must contain exactly
// the events that were published while it was subscribed, in order, with only complete heartbeats
// between them.
func TestOrderUnderLoad(t *testing.T) {
	forEachSocketType(t, func(t *testing.T, cfg Config) {
		cfg.QueueBytes = 1 << 30
		cfg.Heartbeat = heartbeatGroups * time.Millisecond
		cfg.Window = time.Millisecond
		cfg.WindowBytes = 64 << 10
		fx := newFixture(t, cfg)
		const streams, topics, publishers, rounds = deliveriesPerChunk + 2, 5, 4, 300
		var conns [streams]*Conn
		var got [streams]strings.Builder
		var readers sync.WaitGroup
		published := make(chan struct{}) // half of the readers start only after this is closed
		for i := range conns {
			c, client := fx.start()
			conns[i] = c
			readers.Go(func() {
				if i%2 == 0 {
					<-published
				}
				io.Copy(&got[i], client.buf)
			})
		}

		var mu sync.Mutex // serializes the operations, so that want has the same order as the hub
		var subscribed [streams][topics]bool
		var want [streams][]string
		var publishing sync.WaitGroup
		for p := range publishers {
			publishing.Go(func() {
				rng := rand.New(rand.NewPCG(uint64(p), 7))
				for n := range rounds {
					mu.Lock()
					s, k := rng.IntN(streams), rng.IntN(topics)
					topic := Topic(strconv.Itoa(k))
					text := fmt.Sprintf("%d.%d %s", p, n, strings.Repeat("x", rng.IntN(4000)))
					switch rng.IntN(10) {
					case 0, 1, 2:
						fx.hub.Subscribe(conns[s], topic)
						subscribed[s][k] = true
					case 3:
						fx.hub.Unsubscribe(conns[s], topic)
						subscribed[s][k] = false
					case 4:
						fx.hub.Send(conns[s], data(text))
						want[s] = append(want[s], text)
					default:
						fx.hub.Publish([]Event{{topic, data(text)}})
						for i := range want {
							if subscribed[i][k] {
								want[i] = append(want[i], text)
							}
						}
					}
					mu.Unlock()
				}
			})
		}
		publishing.Wait()
		for _, c := range conns {
			c.End(nil)
		}
		anySocketFull := func() bool {
			return slices.ContainsFunc(conns[:], func(c *Conn) bool {
				c.mu.Lock()
				defer c.mu.Unlock()
				return c.queuedBytes > 0
			})
		}
		// Only the poller limits the kernel's buffer. Without that limit, no socket might fill up.
		if fx.hub.poll != nil {
			testwait.Eventually(t, "a socket is full", anySocketFull)
		}
		close(published)
		readers.Wait()
		for i := range got {
			var frames []string
			for frame := range strings.SplitSeq(got[i].String(), "\n\n") {
				if frame != ":" && frame != "" {
					frames = append(frames, strings.TrimPrefix(frame, "data: "))
				}
			}
			if !slices.Equal(frames, want[i]) {
				t.Errorf("stream %d: got %.20q, want %.20q", i, frames, want[i])
			}
		}
	})
}
