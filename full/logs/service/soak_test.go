//go:build system

package service

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dongne/full/internal/bucket/s3test"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testwait"
	"dongne/full/internal/wait"
)

const soakPause = 20 * time.Millisecond // between two requests of a client

// client sends lines to one process, and records how many were acknowledged.
type client struct {
	*sender
	process      *servetest.Process
	acknowledged atomic.Int64 // lines
}

// countLinesBySender returns how many lines of each client a process finds. A client numbers its
// lines and sends one batch at a time, and the lines are published in that order. The lines found
// must therefore be numbered from 0 without gaps or duplicates. The function checks this with the
// count, minimum, maximum and sum of the numbers, and fails the test otherwise. ok is false if the
// result was incomplete, which is not a test failure.
func countLinesBySender(c servetest.Client) (found map[string]int64, ok bool) {
	reply, _ := c.Try("GET", "/aggregate?by=sender&of=n", nil)
	var response struct {
		Items []struct {
			By            struct{ Sender string }
			Count         int64
			Min, Max, Sum float64
		}
		Coverage struct{ Complete bool }
	}
	if json.Unmarshal([]byte(reply.Body), &response) != nil || !response.Coverage.Complete {
		return nil, false
	}
	found = map[string]int64{}
	for _, g := range response.Items {
		if g.Min != 0 || g.Max != float64(g.Count-1) || g.Sum != float64(g.Count*(g.Count-1)/2) {
			c.T.Errorf("sender %s has %d lines numbered %v to %v with the sum %v, want no gaps or duplicates",
				g.By.Sender, g.Count, g.Min, g.Max, g.Sum)
		}
		found[g.By.Sender] = g.Count
	}
	return found, true
}

// watchCounts repeatedly asks a process how many lines it finds from each client. The counts must
// never decrease, and must include all lines that this process has acknowledged.
func watchCounts(ctx context.Context, t *testing.T, process *servetest.Process, clients []*client) {
	last := map[string]int64{}
	wait.Every(ctx, soakPause, func(context.Context) {
		want := maps.Clone(last)
		for _, c := range clients {
			if c.process == process {
				want[c.name] = c.acknowledged.Load()
			}
		}
		found, ok := countLinesBySender(process.Client(t))
		if !ok {
			return
		}
		for name, n := range want {
			if found[name] < n {
				t.Errorf("found %d lines of %s, want at least %d", found[name], name, n)
			}
		}
		last = found
	})
}

// TestSoak runs two writers and two searchers on one bucket behind an unreliable network. The
// writers are killed while they publish and merge each other's files. DONGNE_SOAK sets the
// duration, such as 5m (default 1s), and DONGNE_SEED sets the seed.
func TestSoak(t *testing.T) {
	length, err := time.ParseDuration(cmp.Or(os.Getenv("DONGNE_SOAK"), fmt.Sprint(testsize.Fewer(8), "s")))
	if err != nil {
		t.Fatalf("DONGNE_SOAK: %v", err)
	}
	seed := testsize.Seed(t)
	rng := rand.New(rand.NewPCG(seed, 0))
	server := s3test.Run(t, seed)
	server.Fail(0.05)
	processes := make([]*servetest.Process, 4) // the first two are the writers
	var clients []*client
	for i := range processes {
		env := append(server.Environ(),
			"STORAGE="+server.Spec("&timeout=1s"), "PUBLISH_AFTER=500ms", "DEMO=true", "DATA_DIR="+t.TempDir())
		processes[i] = &servetest.Process{Binary: servetest.Program(t, ".."), Env: env}
		processes[i].Start(t)
		clients = append(clients, &client{sender: newSender(t, i), process: processes[i%2]})
	}
	ctx, stop := context.WithCancel(t.Context())
	var group sync.WaitGroup
	defer group.Wait()
	defer stop()
	for i, c := range clients {
		clientRNG := rand.New(rand.NewPCG(seed, uint64(i+1)))
		group.Go(func() {
			wait.Every(ctx, soakPause, func(context.Context) {
				c.send(c.process.URL(), clientRNG)
				c.acknowledged.Store(int64(c.sentLines))
			})
		})
		group.Go(func() { watchCounts(ctx, t, processes[i], clients) })
	}
	for _, process := range processes[:2] { // compact far more often than the writers would on their own
		group.Go(func() { wait.Every(ctx, 10*soakPause, func(context.Context) { compact(process.Client(t)) }) })
	}
	for start := time.Now(); time.Since(start) < length && !t.Failed(); {
		time.Sleep(time.Duration(rng.IntN(1500)) * time.Millisecond) // kill at a random moment
		process := processes[rng.IntN(2)]
		process.Kill()
		process.Start(t)
	}
	stop()
	group.Wait()
	server.Fail(0)
	t.Logf("the bucket: %+v", server.Counts())

	for _, c := range clients {
		c.finish(c.process.URL())
	}
	for _, process := range processes[:2] {
		testwait.Eventually(t, "everything is published", func() bool { return compact(process.Client(t)) })
	}
	for _, process := range processes[2:] {
		testwait.Eventually(t, "a searcher finds everything", func() bool {
			found, _ := countLinesBySender(process.Client(t))
			return !slices.ContainsFunc(clients, func(c *client) bool { return found[c.name] != int64(c.sentLines) })
		})
		for _, c := range clients {
			c.checkLines(process.Client(t))
		}
	}
}
