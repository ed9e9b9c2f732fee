package control

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/gossip"
	"dongne/full/internal/testsize"
)

// An entryGenerator creates entries from three nodes, with increasing stamps.
type entryGenerator struct {
	rng    *rand.Rand
	clock  Stamp
	vector gossip.Vector
}

func newEntryGenerator(seed uint64) *entryGenerator {
	return &entryGenerator{rng: rand.New(rand.NewPCG(seed, 2)), vector: gossip.Vector{}}
}

// next returns a switch change from a random node, for one of the given number of routes.
func (generator *entryGenerator) next(routes int) gossip.Entry {
	node := []string{"n1", "n2", "n3"}[generator.rng.IntN(3)]
	generator.clock = Stamp{Wall: generator.clock.Wall + 1, Node: node}
	o := gossip.Origin{Node: node, Incarnation: 1}
	generator.vector[o]++
	e := Entry{
		Stamp: generator.clock,
		By:    "ana",
		Route: fmt.Sprintf("r%d", generator.rng.IntN(routes)),
		Kind:  KindSwitch,
		What:  "x",
		Value: mustMarshal(generator.rng.IntN(1000)),
	}
	return gossip.Entry{Origin: o, Seq: generator.vector[o], Deps: gossip.Vector{}, Data: e.encode()}
}

func mustAdd(t *testing.T, h *history, e gossip.Entry) {
	t.Helper()
	if _, _, err := h.add(e); err != nil {
		t.Fatal(err)
	}
}

// catchUp copies the missing entries from one history to another.
func catchUp(t *testing.T, from, to *history) {
	t.Helper()
	for _, o := range from.vector.Origins() {
		for to.vector[o] < from.vector[o] {
			entries := from.Entries(o, to.vector[o], 1000)
			if len(entries) == 0 {
				t.Fatalf("Entries(%v, %d) is empty, want the entries up to %d", o, to.vector[o], from.vector[o])
			}
			for _, e := range entries {
				mustAdd(t, to, e)
			}
		}
	}
}

func observableState(h *history) []any {
	return []any{h.state.Entries(), h.state.Audit(MaxAuditEntries), h.vector}
}

// A compacted history stays small. A node that syncs from it or restores its snapshot gets the same
// state as a node that has seen every entry.
func TestCompactionPreservesState(t *testing.T) {
	const routes = 10
	full, compacted, generator := newHistory(), newHistory(), newEntryGenerator(1)
	for range 2*MaxAuditEntries + testsize.Fewer(16_000) {
		e := generator.next(routes)
		mustAdd(t, full, e)
		mustAdd(t, compacted, e)
		compacted.compact(compacted.vector.Clone)
	}
	if compacted.retainedCount > 2*(MaxAuditEntries+routes) || compacted.retainedCount < MaxAuditEntries {
		t.Errorf("%d entries are kept, want about %d", compacted.retainedCount, MaxAuditEntries)
	}
	fresh := newHistory()
	catchUp(t, compacted, fresh)
	if diff := cmp.Diff(observableState(full), observableState(fresh)); diff != "" {
		t.Errorf("state after syncing from a compacted history (-full +fresh):\n%s", diff)
	}
	restored, err := restoreHistory(compacted.snapshot())
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(observableState(full), observableState(restored)); diff != "" {
		t.Errorf("state after restoring a snapshot (-full +restored):\n%s", diff)
	}
	if !bytes.Equal(compacted.snapshot(), restored.snapshot()) {
		t.Error("the snapshot of a restored history differs")
	}
}

// diffAfterWriterLoss lets a writer compact its history while a peer lags behind. A third node
// receives only the older entries from the writer, and then the writer is lost. The lagging peer
// and the third node then sync with each other. The result is the difference between their states,
// which must be empty.
func diffAfterWriterLoss(t *testing.T, compact func(h *history, stable gossip.Vector)) string {
	generator := newEntryGenerator(2)
	writer, lagging := newHistory(), newHistory()
	for range 40 {
		e := generator.next(2)
		mustAdd(t, writer, e)
		mustAdd(t, lagging, e)
	}
	stable := lagging.vector.Clone()
	for range 3 * compactStep {
		mustAdd(t, writer, generator.next(2))
		compact(writer, stable)
	}
	// The third node gets the entries that the lagging peer also has, in their compacted form.
	third := newHistory()
	for _, o := range writer.vector.Origins() {
		for _, e := range writer.Entries(o, 0, 1<<30) {
			if e.Seq <= lagging.vector[o] {
				mustAdd(t, third, e)
			}
		}
	}
	catchUp(t, lagging, third)
	catchUp(t, third, lagging)
	return cmp.Diff(third.state.Entries(), lagging.state.Entries())
}

func TestCompactionKeepsEntriesThatPeersNeed(t *testing.T) {
	compact := func(h *history, stable gossip.Vector) {
		h.compact(func() gossip.Vector { return stable })
	}
	if diff := diffAfterWriterLoss(t, compact); diff != "" {
		t.Errorf("nodes that have the same entries differ:\n%s", diff)
	}
}

func TestDamagedSnapshotsAreRejected(t *testing.T) {
	h, generator := newHistory(), newEntryGenerator(4)
	for range 5 {
		mustAdd(t, h, generator.next(2))
	}
	good := h.snapshot()
	for cut := range good {
		if _, err := restoreHistory(good[:cut]); err == nil {
			t.Errorf("restoreHistory accepted the first %d of %d bytes, want an error", cut, len(good))
		}
	}
	for i := range good {
		bad := bytes.Clone(good)
		bad[i] ^= 0x10
		if got, err := restoreHistory(bad); err == nil && bytes.Equal(got.snapshot(), good) {
			t.Errorf("restoreHistory ignored a changed bit in byte %d, want an error or a different history", i)
		}
	}
	if _, err := restoreHistory(append(bytes.Clone(good), 0)); err == nil {
		t.Error("restoreHistory accepted a trailing byte, want an error")
	}
	if _, _, err := h.add(gossip.Entry{Origin: gossip.Origin{Node: "n9", Incarnation: 1}, Seq: 2}); err == nil {
		t.Error("add accepted an entry that is out of order, want an error")
	}
}
