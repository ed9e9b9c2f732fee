package network

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// checkSequential runs the operations, and returns an error unless the store's sequence of states
// explains them. Every reply must be the one that the model gives in the state that the store
// chose. No client is allowed to go back to an older state.
func checkSequential(s *seqKV, operations []operation) error {
	states := []model{{}}
	for i, o := range operations {
		seen, newest := s.clients[o.src], s.newest
		got := handle(asService(s.execute), o.src, o.body())
		index := s.clients[o.src]
		if index < seen {
			return fmt.Errorf("operation %d: %s goes back from state %d to %d", i, o.src, seen, index)
		}
		changes := s.newest > newest
		if changes && index != s.newest {
			return fmt.Errorf("operation %d created state %d, but %s is at state %d", i, s.newest, o.src, index)
		}
		from := min(index, newest)
		after, want := o.apply(states[from])
		if got != want {
			return fmt.Errorf("operation %d: Handle(%s) = %s, want %s from state %d", i, o.body(), got, want, from)
		}
		if changes {
			states = append(states, after)
		}
		if kept := len(s.versions[spellings[o.key][0]]); kept > maxStates {
			return fmt.Errorf("operation %d: %d versions of a key are kept, at most %d are needed",
				i, kept, maxStates)
		}
	}
	return nil
}

func TestSeqKVIsSequential(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := newSeqKV(newRand(rapid.Uint64().Draw(t, "seed")), false)
		if err := checkSequential(s, genOperations.Draw(t, "operations")); err != nil {
			t.Fatal(err)
		}
	})
}

// Upstream's wraparound bug (see seqKV) lets a client read an older state than it read before.
// checkSequential must catch that.
func TestCheckSequentialCatchesWraparound(t *testing.T) {
	var operations []operation
	for i := range 300 {
		operations = append(operations, operation{src: "n0", kind: "write", key: 3, value: i % 4},
			operation{src: fmt.Sprint("late", i), kind: "read", key: 3})
	}
	if err := checkSequential(newSeqKV(newRand(1), false), operations); err != nil {
		t.Errorf("checkSequential() without wraparound = %v, want nil", err)
	}
	if err := checkSequential(newSeqKV(newRand(1), true), operations); err == nil {
		t.Error("checkSequential() with wraparound = nil, want an error")
	}
}

// storeAfterWrites returns a store in which n0 has written to the key x the given number of times.
// The values are 1, 2, 3 and so on.
func storeAfterWrites(rng *rand.Rand, wraps bool, writes int) *seqKV {
	s := newSeqKV(rng, wraps)
	for i := range writes {
		s.execute("n0", request{kind: "write", key: `"x"`, value: strconv.Itoa(i + 1)})
	}
	return s
}

// readX returns the value of x that n1 reads, or 0 if the key does not exist.
func readX(t *testing.T, s *seqKV) int {
	reply := string(s.execute("n1", request{kind: "read", key: `"x"`}))
	if reply == keyMissing {
		return 0
	}
	v, err := strconv.Atoi(strings.TrimSuffix(strings.TrimPrefix(reply, `{"type":"read_ok","value":`), "}"))
	if err != nil {
		t.Fatalf("a read returned %s, want an integer: %v", reply, err)
	}
	return v
}

// With wraparound, some clients read an older value than they read before. About as many clients do
// so as in upstream, where the counts were measured with 1,000 trials each. Without wraparound, no
// client does.
func TestReadsGoBackAsOftenAsUpstream(t *testing.T) {
	const trials, reads, tolerance = 1000, 20, 60 // 60 is almost 4 standard deviations of the difference
	rng := newRand(1)
	for _, c := range []struct {
		writes, upstreamCount int
	}{
		{writes: 31, upstreamCount: 0},
		{writes: 40, upstreamCount: 187},
		{writes: 100, upstreamCount: 493},
	} {
		regressions := map[bool]int{}
		for _, wraps := range []bool{false, true} {
			for range trials {
				s := storeAfterWrites(rng, wraps, c.writes)
				last, wentBack := 0, false
				for range reads {
					v := readX(t, s)
					wentBack = wentBack || v < last
					last = v
				}
				if wentBack {
					regressions[wraps]++
				}
			}
		}
		if regressions[false] != 0 {
			t.Errorf("after %d writes %d of %d clients went back, want none", c.writes, regressions[false], trials)
		}
		got := regressions[true]
		outsideTolerance := got < c.upstreamCount-tolerance || got > c.upstreamCount+tolerance
		if outsideTolerance || c.upstreamCount == 0 && got != 0 {
			t.Errorf("after %d writes, with wraparound, %d of %d clients went back, want %d±%d",
				c.writes, got, trials, c.upstreamCount, tolerance)
		}
	}
}

// If a client is n writes behind, its read picks one of n+1 states uniformly. On average, it
// therefore catches up in 1 + 1/1 + 1/2 + … + 1/n reads, which is 3.93 for n = 10 and 5.03 for n =
// 31.
func TestReadsToCatchUp(t *testing.T) {
	const trials = 2000
	rng := newRand(1)
	for _, n := range []int{1, 10, 31} {
		want := 1.0
		for i := range n {
			want += 1 / float64(i+1)
		}
		reads := 0
		for range trials {
			s := storeAfterWrites(rng, false, n)
			for caughtUp := false; !caughtUp; reads++ {
				caughtUp = readX(t, s) == n
				if caughtUp != (s.clients["n1"] == s.newest) {
					t.Fatalf("read the newest value: %v, but the client is at state %d of %d",
						caughtUp, s.clients["n1"], s.newest)
				}
			}
		}
		if got := float64(reads) / trials; got < want-0.15 || got > want+0.15 {
			t.Errorf("a client that is %d writes behind catches up in %.2f reads, want %.2f", n, got, want)
		}
	}
}

// If the store no longer remembers the last state that a client saw, the client continues from the
// oldest remembered state. A write by the client brings the client up to date.
func TestLaggingClientSkipsForgottenStates(t *testing.T) {
	const writes = 100
	oldest := writes
	for seed := range uint64(200) {
		s := storeAfterWrites(newRand(seed), false, writes)
		oldest = min(oldest, readX(t, s))
		s.execute("n1", request{kind: "write", key: `"unique"`, value: "1"})
		if got := readX(t, s); got != writes {
			t.Fatalf("seed %d: after its own write n1 reads %d, want %d", seed, got, writes)
		}
	}
	if want := writes - maxStates + 1; oldest != want {
		t.Errorf("the oldest value read is %d, want %d", oldest, want)
	}
}

// A request that changes nothing may run on an old state. A cas can therefore fail spuriously, and
// a write of an unchanged value adds no state.
func TestRequestsWithoutEffectMayUseOldState(t *testing.T) {
	expectForSomeSeed := func(request, want string) {
		t.Helper()
		for seed := range uint64(100) {
			s := storeAfterWrites(newRand(seed), false, 1)
			if handle(asService(s.execute), "n1", request) == want && s.newest == 1 {
				return
			}
		}
		t.Errorf("Handle(%s) never returned %s without adding a state", request, want)
	}
	expectForSomeSeed(read(`"x"`), keyMissing)
	expectForSomeSeed(cas(`"x"`, `1`, `2`), keyMissing)
	expectForSomeSeed(cas(`"x"`, `2`, `2`), casMismatch(`1 is not 2`))
	expectForSomeSeed(cas(`"x"`, `1`, `1`), casOK)
	expectForSomeSeed(write(`"x"`, `1`), writeOK)
}

func TestUseOldestStateOnce(t *testing.T) {
	s := Services(rand.New(rand.NewPCG(1, 1)), false)["seq-kv"].(SeqKVService)
	write := func(node string, value int) {
		s.Handle(node, fmt.Appendf(nil, `{"type":"write","key":0,"value":%d}`, value))
	}
	read := []byte(`{"type":"read","key":0}`)
	wantOldest := func(node string, value int) {
		t.Helper()
		s.UseOldestStateOnce()
		got, _ := s.Handle(node, read)
		if want := fmt.Sprintf(`{"type":"read_ok","value":%d}`, value); string(got) != want {
			t.Errorf("%s read %s, want %s", node, got, want)
		}
	}
	for i := range 100 {
		write("n0", i+1)
	}
	wantOldest("n1", 101-maxStates)
	s.UseOldestStateOnce()
	write("n2", 101) // A write still runs on the newest state.
	wantOldest("n2", 101)
	wantOldest("n0", 100)
	for range 40 {
		s.Handle("n1", read) // Later reads catch up.
	}
	wantOldest("n1", 101)
}
