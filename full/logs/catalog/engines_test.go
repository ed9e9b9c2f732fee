//go:build system

package catalog

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"dongne/full/internal/bucket"
	"dongne/full/internal/bucket/s3test"
	"dongne/full/internal/testutil/testcheck"
)

// TestS3 runs two writers, a merger and a collector on a real S3 server while one request in twenty
// fails.
func TestS3(t *testing.T) {
	const slotsPerWriter = 25
	server := s3test.Run(t, 1)
	newProcess := func() *Catalog {
		b, err := bucket.Open(server.Spec("&timeout=1s"), "", server.Getenv)
		testcheck.NoError(t, err)
		return mustOpen(t, b, Options{Grace: 30 * time.Second})
	}
	processes := []*Catalog{newProcess(), newProcess(), newProcess()}
	server.Fail(0.05)
	var writers, merger sync.WaitGroup
	for i, c := range processes[:2] {
		writers.Go(func() {
			for slot := uint64(0); slot < slotsPerWriter; {
				err := c.Publish(t.Context(), fmt.Sprint("w", i), slot, slot+1,
					[]PendingSplit{splitOf(fmt.Sprintf("w%d:%d ", i, slot+1))})
				slot = c.Manifest().Published[fmt.Sprint("w", i)]
				if err != nil {
					t.Logf("writer %d: %v", i, err)
				}
			}
		})
	}
	done := make(chan struct{})
	merger.Go(func() {
		rng := rand.New(rand.NewPCG(1, 1))
		for !isClosed(done) {
			mergeTwo(t, processes[2], rng)
			if _, err := processes[2].Collect(t.Context()); err != nil {
				t.Logf("collect: %v", err)
			}
		}
	})
	writers.Wait()
	close(done)
	merger.Wait()
	server.Fail(0)
	c := newProcess()
	got := strings.Fields(allContents(t, c))
	if seen := unique(got); len(got) != 2*slotsPerWriter || len(seen) != 2*slotsPerWriter {
		t.Errorf("the splits contain %d rows, of which %d are distinct, want %d of each: %v",
			len(got), len(seen), 2*slotsPerWriter, got)
	}
	t.Logf("%d swaps, %d splits, %+v", c.Manifest().Version, len(c.Manifest().Splits), server.Counts())
}

// mergeTwo tries to merge two adjacent splits, and gives up on any error.
func mergeTwo(t *testing.T, c *Catalog, rng *rand.Rand) {
	m, err := c.Refresh(t.Context())
	if err != nil || len(m.Splits) < 2 {
		return
	}
	from := rng.IntN(len(m.Splits) - 1)
	var old []string
	var all string
	for _, s := range m.Splits[from : from+2] {
		data, err := c.Read(t.Context(), s.ID, 0, -1)
		// A simulated failure can truncate the body without an error, so check its length.
		if err != nil || int64(len(data)) != s.Bytes {
			return
		}
		old = append(old, s.ID)
		all += string(data)
	}
	if err := c.Replace(t.Context(), old, []PendingSplit{splitOf(all)}); err != nil {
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
