package index

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"

	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/search/segment"
)

// TestConcurrentUseSeesConsistentSnapshots runs searches, checkpoints, merges and calls to Forget
// while documents change. At every position, a search must find each document once, with the title
// that it had at that position.
func TestConcurrentUseSeesConsistentSnapshots(t *testing.T) {
	const documents, changes = 200, 4000
	x := open(t, t.TempDir(), Options{smallBytes: 1 << 12})
	// The write at position p changes document p%documents, and sets its title to "write p". The
	// function title returns the title that document i has at the given position.
	title := func(position uint64, i int) string {
		return fmt.Sprint("write ", (position-uint64(i))/documents*documents+uint64(i))
	}
	apply := func(seq uint64) {
		id := int(seq % documents)
		x.Apply(seq, []Write{newWrite(seq, fmt.Sprint(id), title(seq, id))})
	}
	for seq := uint64(documents); seq < 2*documents; seq++ {
		apply(seq)
	}
	const lastPosition = 2*documents + changes
	var workers sync.WaitGroup
	for seed := range uint64(3) {
		workers.Go(func() {
			rng := rand.New(rand.NewPCG(seed, 1))
			for x.Position() < lastPosition {
				position := x.Position()
				// Go back by up to 49 positions, but not to a position at which some documents do
				// not exist yet.
				position -= min(rng.Uint64N(50), position-2*documents+1)
				titles, err := titlesAt(t, x, position)
				if errors.Is(err, ErrForgotten) { // the position expired before the search ran
					continue
				}
				if err != nil || len(titles) != documents {
					t.Errorf("search at position %d found %d documents, error %v; want all documents",
						position, len(titles), err)
					return
				}
				for i := range documents {
					if got, want := titles[fmt.Sprint(i)], title(position, i); got != want {
						t.Errorf("at %d: document %d is %q, want %q", position, i, got, want)
						return
					}
				}
				if v, leftAt, err := x.Document("7"); v == nil || err != nil {
					t.Errorf("Document(7) = %v, %v, %v, want a version", v, leftAt, err)
				}
			}
		})
	}
	workers.Go(func() {
		for range 10 {
			if _, err := x.Checkpoint(); err != nil {
				t.Error(err)
			}
			if l, err := x.Lexicon(); err != nil {
				t.Errorf("Lexicon() = %v, %v, want no error", l, err)
			}
			x.Forget(max(x.Position(), 2000) - 2000)
		}
	})
	for seq := uint64(2 * documents); seq <= lastPosition; seq++ {
		apply(seq)
	}
	workers.Wait()
	testcheck.NoError(t, x.Close())
}

// BenchmarkApply indexes 200,000 listings in batches, as a replay of the log does.
func BenchmarkApply(b *testing.B) {
	const documents = 200_000
	writes := make([]Write, documents)
	for i := range writes {
		seq := uint64(i + 1)
		id := fmt.Sprint("listing-", seq)
		writes[i] = Write{Seq: seq, ID: id, Document: &segment.Document{
			ID: id, Title: randomTitle(seq), Region: fmt.Sprint("r", i%500),
			Category: fmt.Sprint("c", i%20), Price: int64(i % 1000), Created: int64(i),
		}}
	}
	start, stats := testsize.CPUTime(b), Stats{}
	for b.Loop() {
		x := open(b, b.TempDir(), Options{})
		for i := 0; i < documents; i += 100 {
			x.Apply(writes[i+99].Seq, writes[i:i+100])
		}
		x.flushUpTo(x.Position())
		testcheck.NoError(b, x.Close())
		stats = x.Stats()
	}
	b.ReportMetric(documents*float64(b.N)/(testsize.CPUTime(b)-start).Seconds(), "documents/cpu-s")
	b.ReportMetric(float64(stats.Segments), "segments")
	b.ReportMetric(float64(stats.Merges), "merges")
	b.ReportMetric(float64(stats.DiskBytes)/documents, "B/document")
}

// randomTitle returns six words from a skewed distribution.
func randomTitle(seed uint64) (title string) {
	rng := rand.New(rand.NewPCG(seed, 1))
	for range 6 {
		title += fmt.Sprintf("말%d ", min(rng.IntN(30_000), rng.IntN(30_000), rng.IntN(30_000)))
	}
	return title
}
