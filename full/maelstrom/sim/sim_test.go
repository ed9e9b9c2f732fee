package sim

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

var (
	seedFlag  = flag.Uint64("seed", 1, "the first seed of TestPartitions")
	seedsFlag = flag.Uint64("seeds", 20, "number of seeds for TestPartitions, at most 1000")
)

func TestEventsRunInOrder(t *testing.T) {
	w := New(1)
	var got []string
	note := func(label string) func() {
		return func() { got = append(got, fmt.Sprintf("%v %s", w.Now(), label)) }
	}
	w.At(2, note("c"))
	w.At(1, note("a"))
	w.At(2, func() {
		note("d")()
		w.At(0, note("late")) // this time has passed, so the event runs now
		w.After(1, note("f"))
	})
	w.At(1, note("b"))
	w.At(9, note("never"))
	w.Run(5)
	want := []string{"1ns a", "1ns b", "2ns c", "2ns d", "2ns late", "3ns f"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("order mismatch (-want +got):\n%s", diff)
	}
	if w.Now() != 5 {
		t.Errorf("Now() = %v after Run(5), want 5ns", w.Now())
	}
}

func TestRandDependsOnSeedAndLabel(t *testing.T) {
	draw := func(seed uint64, label string) uint64 { return New(seed).Rand(label).Uint64() }
	if first, again := draw(1, "a"), draw(1, "a"); first != again {
		t.Errorf("the same seed and label gave %d and then %d, want equal values", first, again)
	}
	if draw(1, "a") == draw(1, "b") || draw(1, "a") == draw(2, "a") {
		t.Error("different labels or seeds gave the same value, want different values")
	}
}

func TestHashCoversEveryField(t *testing.T) {
	hash := func(at time.Duration, kind, from, to, content string) uint64 {
		w := New(1)
		w.Run(at)
		w.Note(kind, from, to, []byte(content))
		return w.Hash()
	}
	base := hash(1, "send", "a", "b", "x")
	if base != hash(1, "send", "a", "b", "x") {
		t.Error("equal notes have different hashes")
	}
	for _, other := range []uint64{
		hash(2, "send", "a", "b", "x"),
		hash(1, "drop", "a", "b", "x"),
		hash(1, "send", "b", "a", "x"),
		hash(1, "send", "ab", "", "x"),
		hash(1, "send", "a", "b", "y"),
		New(1).Hash(),
	} {
		if other == base {
			t.Error("different notes have equal hashes")
		}
	}
}

// countCutLinks returns the number of ordered pairs of nodes that c cuts, and whether every link is
// cut in both directions.
func countCutLinks(c Cut) (pairs int, symmetric bool) {
	symmetric = true
	for to, senders := range c {
		pairs += len(senders)
		for _, from := range senders {
			symmetric = symmetric && from != to && slices.Contains(c[from], to)
		}
	}
	return pairs, symmetric
}

func TestPartitions(t *testing.T) {
	for seed := *seedFlag; seed < *seedFlag+min(*seedsFlag, 1000); seed++ {
		r := rand.New(rand.NewPCG(seed, 0))
		for n := 1; n <= 25; n++ {
			var nodes []string
			for i := range n {
				nodes = append(nodes, fmt.Sprintf("n%d", i))
			}
			for name, c := range map[string]struct {
				cut  Cut
				side int // nodes on the smaller side
			}{
				"one":            {CutOne(r, nodes), 1},
				"minority-third": {CutMinorityThird(r, nodes), (n - 1) / 3},
				"majority":       {CutMajority(r, nodes), n / 2},
			} {
				pairs, symmetric := countCutLinks(c.cut)
				if want := 2 * c.side * (n - c.side); pairs != want || !symmetric {
					t.Fatalf("%s of %d nodes, seed %d: %d pairs cut, symmetric %v; want %d and true: %v",
						name, n, seed, pairs, symmetric, want, c.cut)
				}
			}
			if n >= 2 {
				if pairs, _ := countCutLinks(CutOneWay(r, nodes)); pairs != 1 {
					t.Fatalf("CutOneWay of %d nodes cuts %d pairs, want 1", n, pairs)
				}
			}
			checkRing(t, CutMajoritiesRing(r, nodes), n)
		}
	}
}

// checkRing checks that every node receives from a majority of the nodes, counting itself. With up
// to five nodes, that majority must be as small as possible. Links must be cut in both directions,
// except in the ring of three nodes.
func checkRing(t *testing.T, c Cut, n int) {
	t.Helper()
	pairs, symmetric := countCutLinks(c)
	maxBlocked := n - n/2 - 1 // per node; blocking more senders would leave it without a majority
	wrongCount := n <= 5 && pairs != n*maxBlocked
	wantSymmetric := n != 3
	if wrongCount || symmetric != wantSymmetric {
		t.Fatalf("ring of %d nodes has the wrong shape: %d pairs cut, symmetric %v: %v", n, pairs, symmetric, c)
	}
	for node, blocked := range c {
		if len(blocked) > maxBlocked {
			t.Fatalf("ring of %d nodes: %s receives from %d, want a majority", n, node, n-len(blocked))
		}
	}
}

// arrivalTimes sends a message from a to b every millisecond for a second, and returns the times at
// which messages arrived. The faults last from 200 ms to 700 ms, which affects 500 messages.
func arrivalTimes(faults ...Fault) []time.Duration {
	w := New(1)
	n := NewNetwork(w, Constant(10*time.Millisecond))
	var arrivals []time.Duration
	n.Listen("b", func(string, []byte) { arrivals = append(arrivals, w.Now()) })
	for i := range 1000 {
		w.At(time.Duration(i)*time.Millisecond, func() { n.Send("a", "b", []byte{byte(i)}) })
	}
	for _, f := range faults {
		w.At(200*time.Millisecond, func() { n.Begin(&f) })
		w.At(700*time.Millisecond, func() { n.End(&f) })
	}
	w.Run(time.Minute)
	return arrivals
}

func TestNetworkFaults(t *testing.T) {
	wantCount := func(name string, got []time.Duration, low, high int) {
		t.Helper()
		if len(got) < low || len(got) > high {
			t.Errorf("%s: %d messages arrived, want %d to %d", name, len(got), low, high)
		}
	}
	wantCount("no fault", arrivalTimes(), 1000, 1000)
	wantCount("partition", arrivalTimes(Fault{Kind: Partition, Cut: Cut{"b": {"a"}}}), 500, 500)
	wantCount("opposite partition", arrivalTimes(Fault{Kind: Partition, Cut: Cut{"a": {"b"}}}), 1000, 1000)
	wantCount("loss", arrivalTimes(Fault{Kind: Loss, Probability: 0.5}), 700, 800)
	wantCount("duplication", arrivalTimes(Fault{Kind: Duplication, Probability: 0.5}), 1200, 1300)
	partitioned := arrivalTimes(Fault{Kind: Partition, Cut: Cut{"b": {"a"}}})
	i := slices.IndexFunc(partitioned, func(at time.Duration) bool { return at >= 200*time.Millisecond })
	if partitioned[i] != 700*time.Millisecond {
		t.Errorf("the first message after the partition arrived at %v, want 700ms, "+
			"because messages in flight at its end are delivered", partitioned[i])
	}
	slow := arrivalTimes(Fault{Kind: Slowness, Probability: 1, Delay: time.Second})
	if slow[len(slow)-1] != 1710*time.Millisecond {
		t.Errorf("slowness: the last message arrived at %v, want 1.71s", slow[len(slow)-1])
	}
	late := arrivalTimes(Fault{Kind: Reordering, Probability: 0.5, Delay: time.Second})
	if len(late) != 1000 || late[999] < 1100*time.Millisecond {
		t.Errorf("reordering: %d messages arrived, the last at %v; want 1000, the last at 1.1s or later",
			len(late), late[len(late)-1])
	}
}

// A link's random latencies do not depend on the traffic on other links, and they are uniformly
// distributed.
func TestLinksHaveIndependentRandomness(t *testing.T) {
	arrivals := func(otherTraffic bool) (times []time.Duration) {
		w := New(1)
		n := NewNetwork(w, Uniform(time.Second))
		n.Listen("b", func(from string, _ []byte) {
			if from == "a" {
				times = append(times, w.Now())
			}
		})
		for range 10_000 {
			if otherTraffic {
				n.Send("c", "b", nil)
			}
			n.Send("a", "b", nil)
		}
		w.Run(time.Minute)
		return times
	}
	alone := arrivals(false)
	if diff := cmp.Diff(alone, arrivals(true)); diff != "" {
		t.Errorf("arrival times changed with traffic on another link (-without +with):\n%s", diff)
	}
	// The latencies are uniform from 0 to 2 s. Compare the middle of each tenth of the arrivals
	// with the expected time: 100 ms, 300 ms, and so on.
	for i := range 10 {
		at := alone[i*1000+500]
		want := time.Duration(2*i+1) * 100 * time.Millisecond
		if (at - want).Abs() > 50*time.Millisecond {
			t.Errorf("message %d of 10,000 arrived after %v, want about %d ms", i*1000+500, at, (2*i+1)*100)
		}
	}
}

func TestLatencyDistributions(t *testing.T) {
	for name, l := range map[string]Latency{
		"constant": Constant(time.Second), "uniform": Uniform(time.Second), "exponential": Exponential(time.Second),
	} {
		r, sum, longest := rand.New(rand.NewPCG(1, 1)), time.Duration(0), time.Duration(0)
		for range 10_000 {
			d := l(r, Message{})
			sum, longest = sum+d, max(longest, d)
		}
		if mean := sum / 10_000; mean < 950*time.Millisecond || mean > 1050*time.Millisecond {
			t.Errorf("%s: mean %v, want 1s", name, mean)
		}
		plausibleMax := map[string]bool{
			"constant":    longest == time.Second,
			"uniform":     longest < 2*time.Second && longest > 1900*time.Millisecond,
			"exponential": longest > 5*time.Second,
		}
		if !plausibleMax[name] {
			t.Errorf("%s: the longest latency is %v, which does not fit the distribution", name, longest)
		}
	}
}
