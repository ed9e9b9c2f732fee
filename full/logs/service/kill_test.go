//go:build system

package service

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testwait"
)

// maxBatchLines keeps batches small, so that merging and counting stay fast after hundreds of
// kills.
const maxBatchLines = 20

// sender sends batches of numbered lines. It retries each batch with the same idempotency key until
// it is acknowledged.
type sender struct {
	name        string
	client      servetest.Client
	sentLines   int // the number of acknowledged lines
	batchNumber int
	body        []byte // the unacknowledged batch, or nil
	batchLines  int
}

// send sends the pending batch, or else a new one, and reports whether it was acknowledged.
func (s *sender) send(url string, rng *rand.Rand) bool {
	if s.body == nil {
		s.batchLines = 1 + rng.IntN(maxBatchLines)
		for i := range s.batchLines {
			unixTime := 1766000000 + rng.IntN(1e6)
			s.body = fmt.Appendf(s.body,
				`{"sender":%q,"n":%d,"time":%d,"msg":"line %d of a batch of %d"}`+"\n",
				s.name, s.sentLines+i, unixTime, i, s.batchLines)
		}
	}
	key := fmt.Sprint(s.name, "-", s.batchNumber)
	reply, err := s.client.Try("POST", url+"/ingest", s.body, "Idempotency-Key", key)
	if reply.Status != http.StatusOK {
		if err == nil && reply.Status < 500 && reply.Status != http.StatusTooManyRequests {
			// A retry would get the same response.
			s.client.T.Errorf("POST /ingest = %v, want success or a retryable error", reply)
		}
		return false
	}
	s.batchNumber++
	s.sentLines += s.batchLines
	s.body = nil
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
	distinct := slices.Compact(slices.Sorted(slices.Values(numbers)))
	if len(numbers) != s.sentLines || len(distinct) != s.sentLines {
		c.T.Errorf("%s: the search found %d lines, of which %d are distinct, want %d of each",
			s.name, len(numbers), len(distinct), s.sentLines)
	}
}

// maxKills caps the kills in TestKilled, because each takes about a quarter of a second.
const maxKills = 200

// TestKilled kills the service at random moments while clients send lines, and while the service
// continuously publishes and merges. Clients retry unacknowledged batches. In the end, every line
// must be stored exactly once. DONGNE_KILLS sets the number of kills (default 1), and DONGNE_SEED
// sets the seed.
func TestKilled(t *testing.T) {
	kills, seed := min(testsize.Kills(t), maxKills), testsize.Seed(t)
	rng := rand.New(rand.NewPCG(seed, 0))
	p := &servetest.Process{
		Binary: servetest.Program(t, ".."),
		Env:    []string{"DEMO=true", "DATA_DIR=" + t.TempDir(), "PUBLISH_AFTER=1s"},
	}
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
		time.Sleep(time.Duration(rng.IntN(300)) * time.Millisecond) // kill at a random moment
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
