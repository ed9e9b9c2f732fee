package index

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	diff "github.com/google/go-cmp/cmp"

	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/search/query"
	"dongne/full/search/segment"
)

func open(t testing.TB, dir string, o Options) *Index {
	t.Helper()
	x, err := Open(dir, o)
	testcheck.NoError(t, err)
	return x
}

func checkpoint(t testing.TB, x *Index) {
	t.Helper()
	_, err := x.Checkpoint()
	testcheck.NoError(t, err)
}

// collectorAt returns a collector that matches all documents at a position.
func collectorAt(t testing.TB, position uint64) *segment.Collector {
	t.Helper()
	collector, err := segment.NewCollector(&segment.Request{
		Query: &query.Query{}, Limit: 100_000, Count: true, At: position,
	})
	testcheck.NoError(t, err)
	return collector
}

// titlesAt returns the titles of all documents at a position, by ID.
func titlesAt(t testing.TB, x *Index, position uint64) (map[string]string, error) {
	t.Helper()
	collector := collectorAt(t, position)
	if err := x.Search(t.Context(), collector); err != nil {
		return nil, err
	}
	hits, err := collector.Hits()
	titles := map[string]string{}
	for _, h := range hits {
		titles[h.Document.ID] = h.Document.Title
	}
	if err == nil && (len(titles) != len(hits) || collector.Total() != int64(len(hits))) {
		t.Fatalf("search at position %d returned %d distinct documents in %d hits with total %d, "+
			"want all three equal",
			position, len(titles), len(hits), collector.Total())
	}
	return titles, err
}

func newWrite(seq uint64, id, title string) Write {
	return Write{seq, id, &segment.Document{ID: id, Title: title, Region: "r", Price: -1}}
}

// A simulation holds an index and the log that it was built from.
type simulation struct {
	*testing.T
	*rand.Rand
	dir      string
	options  Options
	index    *Index
	log      []Write
	position uint64
	earliest uint64 // the earliest position that has not been forgotten
	merging  []*part
}

func (sim *simulation) open() {
	sim.index = open(sim, sim.dir, sim.options)
	if d := sim.index.Damaged(); len(d) > 0 {
		sim.Fatalf("Damaged() = %v, want none", d)
	}
	sim.merging = nil
	sim.feed(sim.log)
}

// feed applies writes in batches of random size. The list may include writes that were already
// applied.
func (sim *simulation) feed(writes []Write) {
	for len(writes) > 0 {
		n := 1 + sim.IntN(len(writes))
		sim.index.Apply(writes[n-1].Seq, writes[:n])
		writes = writes[n:]
	}
	sim.index.Apply(sim.position, nil)
}

func (sim *simulation) writeRandom() {
	from := len(sim.log)
	for range 1 + sim.IntN(30) {
		sim.position += 1 + sim.Uint64N(3)
		next := newWrite(sim.position, fmt.Sprint("d", sim.IntN(60)), fmt.Sprint("title ", sim.position))
		if sim.IntN(4) == 0 {
			next.Document = nil
		}
		sim.log = append(sim.log, next)
	}
	sim.position += sim.Uint64N(3)
	sim.feed(sim.log[max(0, from-sim.IntN(3)):])
}

// wantTitles computes the titles at a position from the log.
func (sim *simulation) wantTitles(position uint64) map[string]string {
	titles := map[string]string{}
	for _, e := range sim.log {
		if e.Seq > position {
			break
		}
		delete(titles, e.ID)
		if e.Document != nil {
			titles[e.ID] = e.Document.Title
		}
	}
	return titles
}

// check compares a search at a position with the log. For a forgotten position, it also accepts
// ErrForgotten.
func (sim *simulation) check(position uint64) {
	got, err := titlesAt(sim, sim.index, position)
	if position < sim.earliest && errors.Is(err, ErrForgotten) {
		return
	}
	if d := diff.Diff(sim.wantTitles(position), got); err != nil || d != "" {
		sim.Fatalf("search at position %d of %d: error %v (-want +got):\n%s", position, sim.position, err, d)
	}
}

// checkCurrent looks up a random document by ID, and reads the number of documents. It compares
// both with the state at the end of the log.
func (sim *simulation) checkCurrent() {
	titles := sim.wantTitles(sim.position)
	id := fmt.Sprint("d", sim.IntN(60))
	v, leftAt, err := sim.index.Document(id)
	title, exists := titles[id]
	if err != nil || (v != nil) != exists || exists && v.Document.Title != title {
		sim.Fatalf("Document(%s) = %v, %v, %v; want %q", id, v, leftAt, err, title)
	}
	l, err := sim.index.Lexicon()
	if err != nil || l.Documents() != int64(len(titles)) || sim.index.Stats().Documents != len(titles) {
		sim.Fatalf("%d documents in the lexicon, %v, %+v; want %d",
			l.Documents(), err, sim.index.Stats(), len(titles))
	}
}

func (sim *simulation) randomStep() {
	x := sim.index
	switch percentile := sim.IntN(100); {
	case percentile < 40:
		sim.writeRandom()
	case percentile < 70:
		sim.check(sim.Uint64N(sim.position + 1))
		sim.check(sim.earliest)
	case percentile < 75:
		sim.checkCurrent()
	case percentile < 82 && len(sim.merging) == 0: // start a merge that a later step finishes
		sim.merging = x.reserveMerge()
	case percentile < 90 && len(sim.merging) > 0:
		m := x.mergeParts(sim.merging)
		if sim.IntN(2) == 0 {
			sim.writeRandom()
			x.flushUpTo(sim.position)
		}
		x.partsMu.Lock()
		x.commitMerge(m)
		x.partsMu.Unlock()
		sim.merging = nil
	case percentile < 92:
		sim.earliest += sim.Uint64N(sim.position - sim.earliest + 1)
		x.Forget(sim.earliest)
	case percentile < 94 && len(sim.merging) == 0:
		x.maintain()
	case percentile < 98:
		if position, err := x.Checkpoint(); position != sim.position || err != nil {
			sim.Fatalf("Checkpoint: %d, %v; want %d", position, err, sim.position)
		}
	case percentile < 99:
		testcheck.NoError(sim, x.Close())
		sim.open()
	default: // simulate a crash
		sim.open()
	}
}

// TestSearchMatchesLogAtEveryPosition runs random writes, merges, checkpoints, restarts and
// crashes, and compares searches with the log.
func TestSearchMatchesLogAtEveryPosition(t *testing.T) {
	seeds := testsize.Seeds(t, 2, 300)
	merges := int64(0)
	for _, seed := range seeds {
		t.Run(fmt.Sprint("DONGNE_SEED=", seed), func(t *testing.T) {
			sim := &simulation{
				T:       t,
				Rand:    rand.New(rand.NewPCG(seed, 1)),
				dir:     t.TempDir(),
				options: Options{manual: true, smallBytes: 1},
			}
			if sim.IntN(3) == 0 {
				sim.options.smallBytes = 4096
			}
			sim.open()
			for range 200 {
				sim.randomStep()
			}
			sim.check(sim.position)
			merges += sim.index.merges.Load()
		})
	}
	if merges < int64(len(seeds)) {
		t.Errorf("only %d merges happened, want at least one per seed", merges)
	}
}

func TestSearchRejectsForgottenAndFuturePositions(t *testing.T) {
	x := open(t, t.TempDir(), Options{manual: true})
	x.Apply(10, []Write{newWrite(1, "a", "one"), newWrite(7, "a", "two")})
	x.Forget(5)
	// An empty title means that the search must fail.
	for position, want := range map[uint64]string{4: "", 5: "one", 7: "two", 10: "two", 11: ""} {
		titles, err := titlesAt(t, x, position)
		wantForgotten := position < 5
		wantError := want == ""
		if titles["a"] != want || (err != nil) != wantError || errors.Is(err, ErrForgotten) != wantForgotten {
			t.Errorf("search at position %d = %v, %v; "+
				"want ErrForgotten before 5, an error after 10, and otherwise the title at that position",
				position, titles, err)
		}
	}
}

// TestManyWritesKeepBufferAndSegmentsBounded checks that the write buffer and the number of
// segments stay within their limits. It also checks that the index merges its segments further once
// the writes stop.
func TestManyWritesKeepBufferAndSegmentsBounded(t *testing.T) {
	x := open(t, t.TempDir(), Options{manual: true})
	const documents = 3 * maxBufferedWrites
	for i := uint64(1); i <= documents; i++ {
		x.Apply(i, []Write{newWrite(i, fmt.Sprint(i%(documents/2)), "bicycle")})
		if s := x.Stats(); s.Buffered > 2*maxBufferedWrites {
			t.Fatalf("after %d writes, Stats() = %+v, want at most 2*maxBufferedWrites buffered", i, s)
		}
	}
	check := func(when string, maxCount int) {
		t.Helper()
		x.maintain()
		if s := x.Stats(); s.Documents != documents/2 || s.Segments > maxCount {
			t.Errorf("%s: %+v; want %d documents, at most %d segments", when, s, documents/2, maxCount)
		}
	}
	check("after many writes", maxSegments)
	for range 2 {
		checkpoint(t, x)
	}
	check("after a quiet period", maxQuietSegments)
	x.Forget(x.Position())
	check("after Forget", maxQuietSegments)
	if s := x.Stats(); s.Versions > documents*3/4 {
		t.Errorf("after Forget, Stats() = %+v, want at least a quarter of the versions removed", s)
	}
}

// TestLargeSegmentsArePrepared checks that the index for partial matches is built when a large
// segment is merged or opened. Otherwise the first search would have to build it.
func TestLargeSegmentsArePrepared(t *testing.T) {
	// With this limit, every segment counts as large.
	dir, options := t.TempDir(), Options{manual: true, smallBytes: 1}
	x := open(t, dir, options)
	for i := uint64(1); i <= 5; i++ {
		x.Apply(i, []Write{newWrite(i, fmt.Sprint(i), "자전거")})
		x.flushUpTo(i)
	}
	for range 3 { // checkpoints without writes in between make the index merge all segments
		checkpoint(t, x)
	}
	x.maintain()
	testcheck.NoError(t, x.Close())
	for when, x := range map[string]*Index{"merged": x, "opened": open(t, dir, options)} {
		if parts := *x.parts.Load(); len(parts) != 1 || !parts[0].Prepared() {
			t.Errorf("%s: %d segments, want one that is prepared", when, len(parts))
		}
	}
}

// TestMergePolicyLimitsWriteAmplification checks that each document is copied only a few times,
// with both small and large segments.
func TestMergePolicyLimitsWriteAmplification(t *testing.T) {
	for _, c := range []struct {
		writes    int
		bytes     int64
		maxCopies float64 // the maximum average number of copies of a document
	}{
		{writes: 25, bytes: 1 << 20, maxCopies: 2},
		{writes: 5000, bytes: 100, maxCopies: 9},
	} {
		var parts []*part
		copiedBytes := int64(0)
		empty := newPart(segment.Build(nil))
		for range c.writes {
			parts = slices.Insert(parts, 0, &part{Segment: empty.Segment, bytes: c.bytes})
			for {
				from, to := chooseMerge(parts, maxSegments, maxSegmentBytes)
				if from == to {
					break
				}
				merged := &part{Segment: empty.Segment}
				for _, p := range parts[from:to] {
					merged.bytes += p.bytes
				}
				copiedBytes += merged.bytes
				parts = slices.Replace(parts, from, to, merged)
			}
		}
		copies := float64(copiedBytes) / float64(c.bytes) / float64(c.writes)
		if copies > c.maxCopies || len(parts) > maxSegments {
			t.Errorf("%d writes of %d bytes were copied %.1f times into %d parts, want at most %v and %d",
				c.writes, c.bytes, copies, len(parts), c.maxCopies, maxSegments)
		}
	}
}
