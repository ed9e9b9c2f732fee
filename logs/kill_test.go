//go:build system

package main

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"dongne/internal/serve/servetest"
	"dongne/internal/testsize"
	"dongne/internal/testutil/testwait"
)

// maxBatchLines bounds a batch, and with it what hundreds of kills leave to be merged each time and counted in the end.
const maxBatchLines = 20

// sender sends numbered lines in batches of its own, each under its own key until it is acknowledged.
type sender struct {
	name   string
	client servetest.Client
	sent   int // lines, all acknowledged
	batch  int
	body   []byte // of the batch under way
	lines  int
}

func (s *sender) send(url string, rng *rand.Rand) bool {
	if s.body == nil {
		s.lines = 1 + rng.IntN(maxBatchLines)
		for i := range s.lines {
			s.body = fmt.Appendf(s.body, `{"sender":%q,"n":%d,"time":%d,"msg":"line %d of a batch of %d"}`+"\n", s.name, s.sent+i, 1766000000+rng.IntN(1e6), i, s.lines)
		}
	}
	reply, err := s.client.Try("POST", url+"/ingest", s.body, "Idempotency-Key", fmt.Sprint(s.name, "-", s.batch))
	if reply.Status != http.StatusOK {
		if err == nil && reply.Status < 500 && reply.Status != http.StatusTooManyRequests {
			s.client.T.Errorf("%v", reply) // a retry would get the same response
		}
		return false
	}
	s.batch, s.sent, s.body = s.batch+1, s.sent+s.lines, nil
	return true
}

func newSender(t *testing.T, number int) *sender {
	return &sender{name: fmt.Sprint("s", number), client: servetest.NewClient(t, "")}
}

// finish sends the last batch until it is acknowledged.
func (s *sender) finish(url string) {
	testwait.Eventually(s.client.T, "the last batch is acknowledged", func() bool {
		return s.body == nil || s.send(url, nil)
	})
}

// checkLines fails the test unless a search finds each acknowledged line exactly once.
func (s *sender) checkLines(c servetest.Client) {
	c.T.Helper()
	numbers := searchNumbers(c, "q=sender:"+s.name)
	different := slices.Compact(slices.Sorted(slices.Values(numbers)))
	if len(numbers) != s.sent || len(different) != s.sent {
		c.T.Errorf("%s: %d lines, %d different ones, want %d", s.name, len(numbers), len(different), s.sent)
	}
}

// maxKills is how often TestKilled kills at the most: each time takes a quarter of a second.
const maxKills = 200

// TestKilled: a logs is killed at random moments while clients send, and lines are published and merged without a pause. Whatever a client was not
// told about it sends again. In the end every line is there once. DONGNE_KILLS says how often (1), DONGNE_SEED which luck.
func TestKilled(t *testing.T) {
	kills, seed := min(testsize.Kills(t), maxKills), testsize.Seed(t)
	rng := rand.New(rand.NewPCG(seed, 0))
	p := &servetest.Process{Binary: servetest.Build(t), Env: []string{"DATA_DIR=" + t.TempDir(), "PUBLISH_AFTER=1s"}}
	senders := []*sender{newSender(t, 0), newSender(t, 1), newSender(t, 2), newSender(t, 3)}
	for range kills {
		p.Start(t)
		var load sync.WaitGroup // each client stops at its first failure
		for _, s := range senders {
			clientRNG := rand.New(rand.NewPCG(seed, rng.Uint64()))
			load.Go(func() {
				for s.send(p.URL(), clientRNG) {
				}
			})
		}
		load.Go(func() {
			for compact(p.Client(t)) {
			}
		})
		time.Sleep(time.Duration(rng.IntN(300)) * time.Millisecond) // at no moment in particular
		p.Kill()
		load.Wait()
	}
	p.Start(t)
	for _, s := range senders {
		s.finish(p.URL())
		s.checkLines(p.Client(t))
	}
}

// compact publishes and merges the lines of a process, and reports whether that succeeded.
func compact(c servetest.Client) bool {
	reply, _ := c.Try("POST", "/admin/compact", nil)
	return reply.Status == http.StatusOK
}
