//go:build system

package catalog

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"dongne/internal/bucket"
	"dongne/internal/bucket/s3test"
	"dongne/internal/testutil/testcheck"
)

// Two writers, a merger and a collector on a real S3 server while one request in twenty fails.
func TestS3(t *testing.T) {
	const each = 25
	server := s3test.Run(t, 1)
	process := func() *Catalog {
		b, err := bucket.Open(server.Spec("&timeout=1s"), "", server.Getenv)
		testcheck.NoError(t, err)
		return opened(t, b, Options{Grace: 30 * time.Second})
	}
	processes := []*Catalog{process(), process(), process()}
	server.Fail(0.05)
	var writers, merger sync.WaitGroup
	for i, c := range processes[:2] {
		writers.Go(func() {
			for slot := uint64(0); slot < each; {
				err := c.Publish(t.Context(), fmt.Sprint("w", i), slot, slot+1, []New{split(fmt.Sprintf("w%d:%d ", i, slot+1))})
				if slot = c.Manifest().Published[fmt.Sprint("w", i)]; err != nil {
					t.Logf("writer %d: %v", i, err)
				}
			}
		})
	}
	done := make(chan struct{})
	merger.Go(func() {
		chance := rand.New(rand.NewPCG(1, 1))
		for !closed(done) {
			mergeTwo(t, processes[2], chance)
			if _, err := processes[2].Collect(t.Context()); err != nil {
				t.Logf("collect: %v", err)
			}
		}
	})
	writers.Wait()
	close(done)
	merger.Wait()
	server.Fail(0)
	c := process()
	got := strings.Fields(rows(t, c))
	if seen := unique(got); len(got) != 2*each || len(seen) != 2*each {
		t.Errorf("%d rows, %d different ones, want %d: %v", len(got), len(seen), 2*each, got)
	}
	t.Logf("%d swaps, %d splits, %+v", c.Manifest().Version, len(c.Manifest().Splits), server.Counts())
}

func mergeTwo(t *testing.T, c *Catalog, chance *rand.Rand) {
	m, err := c.Refresh(t.Context())
	if err != nil || len(m.Splits) < 2 {
		return
	}
	from := chance.IntN(len(m.Splits) - 1)
	var old []string
	var all string
	for _, s := range m.Splits[from : from+2] {
		data, err := c.Read(t.Context(), s.ID, 0, -1)
		if err != nil || int64(len(data)) != s.Bytes { // half a body that calls itself complete is for the reader to find out
			return
		}
		old, all = append(old, s.ID), all+string(data)
	}
	if err := c.Replace(t.Context(), old, []New{split(all)}); err != nil {
		t.Logf("merge: %v", err)
	}
}

func unique(all []string) map[string]bool {
	seen := map[string]bool{}
	for _, s := range all {
		seen[s] = true
	}
	return seen
}
