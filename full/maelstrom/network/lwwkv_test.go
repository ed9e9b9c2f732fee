package network

import (
	"maps"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	_ "dongne/full/internal/testsize" // fixes the seed of rapid
)

// A client's read misses its own write if the other replica handles the read (probability 1/2) and
// has not just merged the write (probability 3/4). So 3/8 of the reads miss. If the replicas never
// merge, as in upstream, half of the reads miss. In a measurement of upstream, 486 of 1,000 reads
// missed.
func TestLWWKVMissesOwnWritesAtExpectedRate(t *testing.T) {
	const trials, tolerance = 2000, 80
	for neverMerge, want := range map[bool]int{false: trials * 3 / 8, true: trials / 2} {
		missed, rng := 0, newRand(1)
		for range trials {
			service := asService(newLWWKV(rng, neverMerge).execute)
			handle(service, "n1", write(`"x"`, `1`))
			if handle(service, "n1", read(`"x"`)) == keyMissing {
				missed++
			}
		}
		if missed < want-tolerance || missed > want+tolerance {
			t.Errorf("neverMerge %v: reads missed %d of %d writes, want %d±%d",
				neverMerge, missed, trials, want, tolerance)
		}
	}
}

// naiveMerge merges entire maps. The higher timestamp wins, and the first map wins a tie.
func naiveMerge(from, to map[string]stampedValue) map[string]stampedValue {
	after := maps.Clone(to)
	for key, theirs := range from {
		if ours, ok := to[key]; !ok || theirs.timestamp >= ours.timestamp {
			after[key] = theirs
		}
	}
	return after
}

// merge checks only the dirty keys, but must agree with naiveMerge. Merging in both directions
// makes the replicas equal.
func TestMergeMatchesNaiveMerge(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := newLWWKV(newRand(rapid.Uint64().Draw(t, "seed")), false)
		service := asService(s.execute)
		mergeBothWays := func() {
			for i := range s.replicas {
				from, to := &s.replicas[i], &s.replicas[1-i]
				want, clock := naiveMerge(from.values, to.values), max(from.clock, to.clock)
				s.merge(from, to)
				diff := cmp.Diff(want, to.values, cmp.AllowUnexported(stampedValue{}))
				if diff != "" || to.clock != clock {
					t.Fatalf("merge: clock %d, want %d, values mismatch (-want +got):\n%s", to.clock, clock, diff)
				}
			}
		}
		for i, o := range genOperations.Draw(t, "operations") {
			handle(service, o.src, o.body())
			if i%5 == 4 {
				mergeBothWays()
			}
		}
		mergeBothWays()
		if a, b := s.replicas[0], s.replicas[1]; !maps.Equal(a.values, b.values) || len(s.dirtyKeys) != 0 {
			t.Errorf("after merging both ways, the replicas are %v and %v with dirty keys %q; "+
				"want equal replicas and no dirty keys", a, b, s.dirtyKeys)
		}
	})
}

// Reads are enough to make the replicas converge, unless neverMerge is set.
func TestReadsMakeReplicasConverge(t *testing.T) {
	for _, neverMerge := range []bool{false, true} {
		s := newLWWKV(newRand(1), neverMerge)
		service, missed := asService(s.execute), 0
		handle(service, "n1", write(`"x"`, `1`))
		for i := range 200 {
			if got := handle(service, "n1", read(`"x"`)); i >= 100 && got == keyMissing {
				missed++
			}
		}
		if (missed > 0) != neverMerge || len(s.dirtyKeys) != 0 {
			t.Errorf("neverMerge %v: %d of the last 100 reads missed the write, and the dirty keys are %q; "+
				"want misses only with neverMerge, and no dirty keys", neverMerge, missed, s.dirtyKeys)
		}
	}
}

func TestLastWriteWins(t *testing.T) {
	s := newLWWKV(newRand(1), false)
	a, b := &s.replicas[0], &s.replicas[1]
	put := func(target *replica, ts int, value string) {
		target.values["x"] = stampedValue{ts, value}
		s.dirtyKeys = append(s.dirtyKeys, "x")
	}
	// Each value is {timestamp, text}. The higher timestamp wins, and the source of the merge wins
	// a tie.
	for i, c := range []struct{ from, to, want stampedValue }{
		{stampedValue{1, "from"}, stampedValue{2, "to"}, stampedValue{2, "to"}},
		{stampedValue{2, "from"}, stampedValue{1, "to"}, stampedValue{2, "from"}},
		{stampedValue{1, "from"}, stampedValue{1, "to"}, stampedValue{1, "from"}},
	} {
		put(a, c.from.timestamp, c.from.value)
		put(b, c.to.timestamp, c.to.value)
		s.merge(a, b)
		if got := b.values["x"]; got != c.want || a.values["x"] != c.from {
			t.Errorf("case %d: merging %v into %v gave %v, want %v; the source is now %v",
				i, c.from, c.to, got, c.want, a.values["x"])
		}
	}
}

// If the replicas are merged before every request, the store behaves like a map that ignores
// create_if_not_exists. The clock then equals the number of successful write and cas requests.
func TestLWWKVIsAMapOnceMerged(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s, state, stored := newLWWKV(newRand(rapid.Uint64().Draw(t, "seed")), false), model{}, 0
		a, b := &s.replicas[0], &s.replicas[1]
		for _, o := range genOperations.Draw(t, "operations") {
			s.merge(a, b)
			s.merge(b, a)
			got := handle(asService(s.execute), o.src, o.body())
			o.create = false
			var want string
			state, want = o.apply(state)
			if want == writeOK || want == casOK {
				stored++
			}
			if clock := max(a.clock, b.clock); got != want || clock != stored {
				t.Fatalf("Handle(%s) = %s, want %s; clock = %d, want %d", o.body(), got, want, clock, stored)
			}
		}
	})
}
