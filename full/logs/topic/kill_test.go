//go:build system

package topic

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"dongne/full/internal/serve"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testsize"
	_ "dongne/full/internal/testutil/testenv" // ignores exported settings
)

// TestMain serves a queue in the processes that TestKilled starts.
func TestMain(m *testing.M) {
	servetest.Main(m, serve.Program{About: "a queue", Vars: serve.Common("logs", 8086), Run: serveQueue}.Main)
}

// serveQueue runs a queue with small log files, and applies retention continuously, so that some
// kills happen while a log is being trimmed.
func serveQueue(ctx context.Context, getenv func(string) string, stdout io.Writer) error {
	q, err := Open(ctx, getenv("DATA_DIR"), Options{segmentBytes: 1 << 14, retentionInterval: time.Millisecond})
	if err != nil {
		return err
	}
	return serve.Run(ctx, getenv, stdout, serve.Service{Name: "logs", Routes: q.Routes()})
}

// sender sends consecutive numbers, two per request. It repeats a request until it is acknowledged.
type sender struct {
	name string
	next int
}

func (s *sender) send(c servetest.Client) bool {
	body := fmt.Sprintf("%d\n%d", s.next, s.next+1)
	reply, _ := c.Try("POST", "/queue/t?key="+s.name, body, "Idempotency-Key", fmt.Sprint(s.name, s.next))
	if reply.Status != 200 {
		return false
	}
	s.next += 2
	return true
}

// TestKilled kills the process at random moments while eight senders send messages. The senders
// retry every request that was not acknowledged. In the end, every message must be stored once, in
// the order in which its sender sent it.
func TestKilled(t *testing.T) {
	rng := rand.New(rand.NewPCG(testsize.Seed(t), 0))
	p := &servetest.Process{Binary: servetest.Build(t), Env: []string{"DEMO=true", "DATA_DIR=" + t.TempDir()}}
	senders := make([]sender, 8)
	for i := range senders {
		senders[i].name = fmt.Sprint("s", i, "-")
	}
	for range min(testsize.Kills(t), 100) {
		p.Start(t)
		var group sync.WaitGroup
		for i := range senders {
			group.Go(func() {
				for senders[i].send(p.Client(t)) {
				}
			})
		}
		time.Sleep(time.Duration(rng.IntN(200)) * time.Millisecond)
		p.Kill()
		group.Wait()
	}
	p.Start(t)
	srv := testServer{Client: p.Client(t)}
	// Retry each sender's last send, whose outcome is unknown. This also creates the topic if it
	// does not exist yet.
	for i := range senders {
		if !senders[i].send(srv.Client) {
			t.Fatalf("sender %d was rejected after a restart, want status 200", i)
		}
	}
	next := map[string]int{}
	for offset := int64(0); ; {
		page := srv.poll(fmt.Sprint("/queue/t?limit=1000&offset=", offset))
		if len(page.Items) == 0 {
			break
		}
		for _, m := range page.Items {
			if m.Offset != offset || string(m.Value) != fmt.Sprint(next[m.Key]) {
				t.Fatalf("offset %d: %s, want number %d at offset %d", m.Offset, m.Value, next[m.Key], offset)
			}
			next[m.Key]++
			offset++
		}
	}
	for _, s := range senders {
		if next[s.name] != s.next {
			t.Errorf("sender %s has %d stored messages, want the %d that were acknowledged",
				s.name, next[s.name], s.next)
		}
	}
}
