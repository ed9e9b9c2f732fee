//go:build system

package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dongne/internal/bucket/s3test"
	"dongne/internal/serve/servetest"
	"dongne/internal/testsize"
)

// member is one of the processes that share a bucket.
type member struct {
	*servetest.Process
	url atomic.Value // a string; of the last start
}

func (m *member) start(t *testing.T) {
	t.Helper()
	m.Start(t)
	m.url.Store(m.URL())
}

// compact makes it publish and merge far more often than it would by itself.
func (m *member) compact(stop <-chan struct{}) {
	for {
		if resp, err := http.Post(m.url.Load().(string)+"/admin/compact", "", nil); err == nil {
			resp.Body.Close()
		}
		select {
		case <-stop:
			return
		case <-time.After(10 * soakPause):
		}
	}
}

// client sends to one member, and knows how much of it was acknowledged.
type client struct {
	sender
	to           *member
	acknowledged atomic.Int64 // lines
	again        int          // times that a batch was sent once more
}

func (c *client) run(luck *rand.Rand, stop <-chan struct{}) {
	for {
		if c.send(c.to.url.Load().(string), luck) {
			c.acknowledged.Store(int64(c.sent))
		} else {
			c.again++
		}
		select {
		case <-stop:
			return
		case <-time.After(soakPause):
		}
	}
}

// prefixes asks a member how many lines it finds of each client. A client numbers its lines and sends them one batch after the other, and its
// member publishes them in that order. So whatever is found is the first so many of them, each once, and the answer has enough to tell. An
// error that is not nil is a fault of the store; ok is false when there was no whole answer, which may be.
func prefixes(url string) (found map[string]int64, ok bool, err error) {
	resp, err := http.Get(url + "/aggregate?by=sender&of=n")
	if err != nil {
		return nil, false, nil
	}
	defer resp.Body.Close()
	var answer struct {
		Items []struct {
			By            struct{ Sender string }
			Count         int64
			Min, Max, Sum float64
		}
		Coverage struct{ Complete bool }
	}
	if json.NewDecoder(resp.Body).Decode(&answer) != nil || resp.StatusCode != http.StatusOK || !answer.Coverage.Complete {
		return nil, false, nil
	}
	found = map[string]int64{}
	for _, g := range answer.Items {
		if g.Min != 0 || g.Max != float64(g.Count-1) || g.Sum != float64(g.Count*(g.Count-1)/2) {
			return nil, false, fmt.Errorf("of %s there are %d lines, numbers %v to %v, sum %v: some are missing or there twice",
				g.By.Sender, g.Count, g.Min, g.Max, g.Sum)
		}
		found[g.By.Sender] = g.Count
	}
	return found, true, nil
}

// watch asks a member all the time. What it found once it finds again, and what its own clients were told is kept it finds at once.
func watch(t *testing.T, m *member, clients []*client, stop <-chan struct{}) (answers int) {
	last := map[string]int64{}
	for {
		want := map[string]int64{}
		for _, c := range clients {
			if want[c.name] = last[c.name]; c.to == m {
				want[c.name] = c.acknowledged.Load()
			}
		}
		found, ok, err := prefixes(m.url.Load().(string))
		if err != nil {
			t.Error(err)
			return answers
		}
		if ok {
			answers++
			for name, n := range want {
				if found[name] < n {
					t.Errorf("%d lines of %s, and there were %d before", found[name], name, n)
				}
			}
			last = found
		}
		select {
		case <-stop:
			return answers
		case <-time.After(soakPause):
		}
	}
}

// Two writers and two searchers share a bucket behind a bad network, while the writers are killed, publish, and merge each other's files.
// DONGNE_SOAK says for how long, such as 5m (1s), DONGNE_SEED which luck.
func TestSoak(t *testing.T) {
	length, err := time.ParseDuration(cmp.Or(os.Getenv("DONGNE_SOAK"), fmt.Sprint(testsize.Fewer(8), "s")))
	if err != nil {
		t.Fatalf("DONGNE_SOAK: %v", err)
	}
	seed := uint64(testsize.Number(t, "DONGNE_SEED", 1))
	t.Logf("DONGNE_SEED=%d", seed)
	luck := rand.New(rand.NewPCG(seed, 0))
	server := s3test.Run(t, seed)
	server.Fail(0.05)
	binary, dir := servetest.Build(t), t.TempDir()
	members := make([]*member, 4) // the first two are written to
	var clients []*client
	for i := range members {
		env := append(server.Environ(), "STORAGE="+server.Spec("&timeout=1s"), "PUBLISH_AFTER=500ms",
			"DATA_DIR="+filepath.Join(dir, strconv.Itoa(i)))
		members[i] = &member{Process: &servetest.Process{Binary: binary, Env: env}}
		members[i].start(t)
	}
	for i := range 4 {
		clients = append(clients, &client{sender: sender{t: t, name: "c" + strconv.Itoa(i), client: &http.Client{Timeout: 10 * time.Second}}, to: members[i%2]})
	}
	stop := make(chan struct{})
	var group sync.WaitGroup
	var answers atomic.Int64
	for i, c := range clients {
		own := rand.New(rand.NewPCG(seed, uint64(i+1)))
		group.Go(func() { c.run(own, stop) })
	}
	for _, m := range members {
		group.Go(func() { answers.Add(int64(watch(t, m, clients, stop))) })
	}
	for _, m := range members[:2] {
		group.Go(func() { m.compact(stop) })
	}
	kills := 0
	for began := time.Now(); time.Since(began) < length && !t.Failed(); kills++ {
		time.Sleep(time.Duration(luck.IntN(1500)) * time.Millisecond) // at no moment in particular
		m := members[luck.IntN(2)]
		m.Kill()
		m.start(t)
	}
	close(stop)
	group.Wait()
	server.Fail(0)
	settle(t, members, clients, luck)
	sent, again := 0, 0
	for _, c := range clients {
		sent, again = sent+c.sent, again+c.again
	}
	counts := server.Counts()
	t.Logf("%v, %d kills: %d lines, %d times a batch was sent again, %d whole answers, requests %v, faults %v", length, kills, sent, again, answers.Load(),
		counts.Requests, counts.Faults)
}

// settle lets everything arrive, and counts every single line at both searchers.
func settle(t *testing.T, members []*member, clients []*client, luck *rand.Rand) {
	t.Helper()
	for _, c := range clients {
		await(t, "the last batch is taken", func() bool { return c.body == nil || c.send(c.to.URL(), luck) })
	}
	for _, m := range members[:2] {
		await(t, "everything is published", func() bool { // the storage may be too slow for that, once or twice
			resp, err := http.Post(m.URL()+"/admin/compact", "", nil)
			if err != nil {
				t.Fatal(err)
			}
			resp.Body.Close()
			return resp.StatusCode == http.StatusOK
		})
	}
	for _, m := range members[2:] {
		await(t, "a searcher finds everything", func() bool {
			found, _, err := prefixes(m.URL())
			if err != nil {
				t.Fatal(err)
			}
			return !slices.ContainsFunc(clients, func(c *client) bool { return found[c.name] != int64(c.sent) })
		})
		for _, c := range clients {
			if different, all := countOf(t, m.URL(), c.name); different != c.sent || all != c.sent {
				t.Errorf("%s: %d lines, %d different ones, want %d", c.name, all, different, c.sent)
			}
		}
	}
}
