package check

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"dongne/full/internal/testsize"
	"dongne/full/maelstrom/edn"
	"dongne/full/maelstrom/history"

	"github.com/anishathalye/porcupine"
	"github.com/google/go-cmp/cmp"
)

// Each case has a history that is not linearizable, and a valid history that differs as little as
// possible. See parseScript for the notation. A value is [key, value], or [key, [from, to]] for a
// cas.
func TestLinKVRules(t *testing.T) {
	for _, c := range []struct{ name, bad, reason, good string }{
		{
			name: "stale read",
			bad:  "n1 write [0,1]\nn1 write [0,2]\nn2 read [0,1]",
			reason: "key 0 is not linearizable: n2's read at 0.021 s returned 1, " +
				"but after the earlier replies the value could only be 2",
			good: "n1 write [0,1]\nn1 begin write [0,2]\nn2 read [0,1]\nn1 end write [0,2]",
		},
		{
			name:   "a later read returns an older value",
			bad:    "n1 write [0,1]\nn1 begin write [0,2]\nn2 read [0,2]\nn3 read [0,1]\nn1 end write [0,2]",
			reason: "n3's read at 0.031 s returned 1, ",
			good:   "n1 write [0,1]\nn1 begin write [0,2]\nn2 read [0,1]\nn3 read [0,2]\nn1 end write [0,2]",
		},
		{
			name:   "null after a write",
			bad:    "n1 write [0,1]\nn2 read [0,null]",
			reason: "returned null, but after the earlier replies the value could only be 1",
			good:   "n2 read [0,null]\nn1 write [0,1]\nn2 read [0,1]",
		},
		{
			name:   "never written",
			bad:    "n1 write [0,1]\nn2 read [0,3]",
			reason: "returned 3, ",
			good:   "n1 write [0,1]\nn2 info write net-timeout [0,3]\nn2 read [0,3]",
		},
		{
			name: "wrong cas",
			bad:  "n1 write [0,1]\nn2 cas [0,[2,3]]\nn1 read [0,3]",
			reason: "n2's cas from 2 to 3 at 0.011 s succeeded, " +
				"but after the earlier replies the value could only be 1",
			good: "n1 write [0,1]\nn2 cas [0,[1,3]]\nn1 read [0,3]",
		},
		{
			name:   "a failed write is visible",
			bad:    "n1 write [0,1]\nn2 fail write abort [0,3]\nn1 read [0,3]",
			reason: "returned 3, ",
			good:   "n1 write [0,1]\nn2 fail write abort [0,3]\nn1 read [0,1]",
		},
		{
			name: "an unknown write takes effect twice",
			bad: "n1 info write crash [0,2]\nn1 write [0,1]\nn1 read [0,2]\nn1 write [0,3]\n" +
				"n1 read [0,2]",
			reason: "n1's read at 0.041 s",
			good: "n1 info write crash [0,2]\nn1 write [0,1]\nn1 read [0,1]\nn1 write [0,3]\n" +
				"n1 read [0,2]",
		},
		{
			name:   "two possible values",
			bad:    "n1 write [0,1]\nn1 begin write [0,2]\nn2 read [0,3]\nn1 end write [0,2]",
			reason: "could only be 1 or 2",
			good:   "n1 write [0,1]\nn1 write [1,2]\nn2 read [1,2]\nn2 read [0,1]",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			wantVerdict(t, parseScript("lin-kv", c.bad), Options{}, False, c.reason)
			wantNoNote(t, wantVerdict(t, parseScript("lin-kv", c.good), Options{}, True, ""))
		})
	}
	wantVerdict(t, parseScript("lin-kv", "n1 write [0,1]\nn1 begin read"), Options{}, Unknown, "no read succeeded")
	wantVerdict(t, parseScript("lin-kv", "n1 read [0,null]"), Options{}, Unknown, "no write was acknowledged")
	wantVerdict(t, parseScript("lin-kv", "n1 write [0,1]\nn1 read [0,1]\nn1 read 7"), Options{}, Unknown,
		"the operation at 0.02 s is not a lin-kv operation: read 7")
}

// An error reply can imply a key's value. If that value is impossible, Check adds a note, but
// neither our verdict nor upstream's changes.
func TestImpossibleErrorReplyIsNoted(t *testing.T) {
	for bad, note := range map[string]string{
		"n2 fail cas precondition-failed [0,[1,3]]": "n2's cas from 1 to 3 at 0.011 s was rejected with precondition-failed, but after the earlier replies the value could only be 1",
		"n2 fail read key-does-not-exist [0,null]":  "n2's read at 0.011 s was rejected with key-does-not-exist, but after the earlier replies the value could only be 1",
	} {
		run := parseScript("lin-kv", "n1 write [0,1]\n"+bad+"\nn2 read [0,1]\nn2 cas [0,[1,2]]")
		wantNote(t, wantVerdict(t, run, Options{}, True, ""), note)
	}
	possibleErrors := parseScript("lin-kv", `n2 fail read key-does-not-exist [0,null]
		n2 fail cas key-does-not-exist [0,[1,2]]
		n1 write [0,1]
		n2 fail cas precondition-failed [0,[2,1]]
		n2 read [0,1]
		n2 cas [0,[1,2]]`)
	wantNoNote(t, wantVerdict(t, possibleErrors, Options{}, True, ""))
}

func TestUpstreamLinKV(t *testing.T) {
	r := Check(parseScript("lin-kv",
		"n1 write [0,1]\nn1 write [1,1]\nn1 write [2,1]\nn2 read [0,1]\nn2 read [1,null]\nn2 read [2,4]"), Options{})
	wantFields(t, r.Fields.Get("workload"), map[string]string{"valid?": "false", "failures": "[2]"})
	results := r.Fields.Get("workload").(edn.Map).Get("results").(edn.Map)
	var got []string
	for _, p := range results {
		result := p.Value.(edn.Map)
		configs := result.Get("linearizable").(edn.Map).Get("configs")
		got = append(got, ednText(p.Key)+" "+ednText(result.Get("valid?"))+" "+ednText(configs))
	}
	// Each string has a key, its verdict and its possible values.
	want := []string{"0 true nil", "1 true [{:model {:value 1}}]", "2 false [{:model {:value 1}}]"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("results mismatch (-want +got):\n%s", diff)
	}
	var names []string
	for _, e := range r.Attachments {
		names = append(names, e.Name)
		if !bytes.HasPrefix(e.Content, []byte("<!doctype html>")) || !bytes.Contains(e.Content, []byte("read ")) {
			t.Errorf("attachment %s starts with %.100s, want an HTML page that shows a read",
				e.Name, e.Content)
		}
	}
	if diff := cmp.Diff([]string{"independent/1/linear.html", "independent/2/linear.html"}, names); diff != "" {
		t.Errorf("attachments mismatch (-want +got):\n%s", diff)
	}
}

// With more open operations than the search has slots, the verdict is unknown.
func TestTooManyOpenAccessesIsUnknown(t *testing.T) {
	lines := "n1 write [0,1]\nn1 read [0,1]\n"
	for i := range maxOpenAccesses + 1 {
		lines += fmt.Sprintf("n1/%d info write net-timeout [0,%d]\n", i, i)
	}
	r := wantVerdict(t, parseScript("lin-kv", lines+"n1 read [0,2]"), Options{}, Unknown,
		"key 0 could not be checked")
	wantFields(t, r.Fields.Get("workload"), map[string]string{"valid?": ":unknown", "failures": "[0]"})
}

// randomAccesses simulates concurrent clients of a linearizable register, and returns count
// accesses. Each access takes effect atomically or not at all. At the end, randomAccesses applies
// numMutations random changes, which may make the history invalid.
func randomAccesses(rng *rand.Rand, count, clients, numMutations int) []*access {
	var accesses []*access
	var open [8]*access
	var applied [8]bool
	value, now := 0, 0
	for invoked := 0; ; now++ {
		c := rng.IntN(clients)
		switch a := open[c]; {
		case a == nil && invoked == count:
			if !slices.ContainsFunc(open[:], func(a *access) bool { return a != nil }) {
				for range numMutations {
					mutateAccesses(rng, accesses)
				}
				return accesses
			}
		case a == nil:
			open[c] = &access{
				kind: accessKind(rng.IntN(4)), from: rng.IntN(4), to: 1 + rng.IntN(3), invoked: now,
				done: neverCompleted,
			}
			applied[c] = false
			accesses = append(accesses, open[c])
			invoked++
		case !applied[c] && rng.IntN(8) > 0:
			applied[c] = true
			if a.kind == accessRead {
				a.from = value
			} else if after, ok := a.apply(value); ok {
				value = after
			} else {
				// The access is impossible with this value, so turn it into a read.
				a.kind, a.from = accessRead, value
			}
		default:
			open[c] = nil
			if applied[c] && rng.IntN(6) > 0 { // otherwise the outcome stays unknown
				a.done = now
			}
		}
	}
}

func mutateAccesses(rng *rand.Rand, accesses []*access) {
	if len(accesses) == 0 {
		return
	}
	a := accesses[rng.IntN(len(accesses))]
	switch b := accesses[rng.IntN(len(accesses))]; rng.IntN(4) {
	case 0:
		a.from = rng.IntN(4)
	case 1:
		a.from, b.from = b.from, a.from
	case 2:
		a.to = 1 + rng.IntN(3)
	case 3:
		a.kind, b.kind = b.kind, a.kind
	}
}

// isLinearizableNaive tries every order of the accesses, starting from the given value.
func isLinearizableNaive(value int, rest []*access) bool {
	if !slices.ContainsFunc(rest, func(a *access) bool { return a.done != neverCompleted }) {
		return true
	}
	for i, a := range rest {
		after, ok := a.apply(value)
		mayGoFirst := !slices.ContainsFunc(rest, func(b *access) bool { return b.done < a.invoked })
		if ok && mayGoFirst && isLinearizableNaive(after, slices.Delete(slices.Clone(rest), i, i+1)) {
			return true
		}
	}
	return false
}

func formatAccesses(accesses []*access) string {
	var b strings.Builder
	for _, a := range accesses {
		fmt.Fprintf(&b, "%+v\n", *a)
	}
	return b.String()
}

// For up to eight accesses, the search agrees with a brute-force search, and identifies the first
// invalid reply.
func TestLinearAgreesWithAllOrders(t *testing.T) {
	tally, seeds := map[searchResult]int{}, testsize.Fewer(20_000)
	for seed := range uint64(seeds) {
		rng := rand.New(rand.NewPCG(seed, 1))
		accesses := randomAccesses(rng, rng.IntN(9), 1+rng.IntN(4), rng.IntN(3))
		culprit, result := firstNonlinearizable(accesses)
		tally[result]++
		if want := isLinearizableNaive(0, accesses); (result == searchValid) != want {
			t.Fatalf("seed %d: firstNonlinearizable = %v, want valid = %v for\n%s",
				seed, result, want, formatAccesses(accesses))
		}
		if culprit == nil {
			continue
		}
		// upTo returns the history up to and including the index end. An access that completes
		// later gets an unknown outcome.
		upTo := func(end int) (before []*access) {
			for _, a := range accesses {
				if b := *a; b.invoked <= end {
					if b.done > end {
						b.done = neverCompleted
					}
					before = append(before, &b)
				}
			}
			return before
		}
		if isLinearizableNaive(0, upTo(culprit.done)) || !isLinearizableNaive(0, upTo(culprit.done-1)) {
			t.Fatalf("seed %d: firstNonlinearizable blamed %+v, want the first invalid reply of\n%s",
				seed, *culprit, formatAccesses(accesses))
		}
	}
	if tally[searchValid] < seeds/4 || tally[searchInvalid] < seeds/10 {
		t.Errorf("generated %d valid and %d invalid histories, want at least a quarter and a tenth of all",
			tally[searchValid], tally[searchInvalid])
	}
}

// On longer histories, the search agrees with porcupine. The accesses that recentAccesses selects
// for the visualization have the same culprit as the whole history.
func TestLinearAgreesWithPorcupine(t *testing.T) {
	tally, shortened, seeds := map[searchResult]int{}, 0, testsize.Fewer(2000)
	model := (&linKVRun{}).porcupineModel(0)
	for seed := range uint64(seeds) {
		rng := rand.New(rand.NewPCG(seed, 2))
		accesses := randomAccesses(rng, 10+rng.IntN(40), 2+rng.IntN(5), rng.IntN(2))
		var operations []porcupine.Operation
		for _, a := range accesses {
			operations = append(operations, porcupine.Operation{
				Input: a, Call: int64(a.invoked), Return: int64(a.done),
			})
		}
		culprit, result := firstNonlinearizable(accesses)
		tally[result]++
		if want := porcupine.CheckOperations(model, operations); (result == searchValid) != want {
			t.Fatalf("seed %d: firstNonlinearizable = %v, want valid = %v for\n%s",
				seed, result, want, formatAccesses(accesses))
		}
		if culprit == nil {
			continue
		}
		value, recent := recentAccesses(accesses, culprit, 5)
		if len(recent) < len(accesses)/2 {
			shortened++
		}
		initialWrite := &access{kind: accessWrite, to: value, invoked: -2, done: -1}
		if got, _ := firstNonlinearizable(append(recent, initialWrite)); got != culprit {
			t.Fatalf("seed %d: recentAccesses returned\n%s\nwant accesses with the same culprit as\n%s",
				seed, formatAccesses(recent), formatAccesses(accesses))
		}
	}
	if tally[searchValid] < seeds/4 || tally[searchInvalid] < seeds/10 || shortened < seeds/100 {
		t.Errorf("generated %d valid and %d invalid histories, and halved %d of them; want more of each",
			tally[searchValid], tally[searchInvalid], shortened)
	}
}

// A few cas operations may all fail by chance. The limit minCASAttempts applies to the number of
// rejected attempts, or to the number of all attempts if none was rejected.
func TestFewCASAttemptsMayAllFail(t *testing.T) {
	for _, c := range []struct {
		f                 string
		rejected, unknown int
		want              bool
	}{
		{f: "cas", rejected: minCASAttempts - 1, unknown: 1000, want: true},
		{f: "cas", rejected: minCASAttempts, want: false},
		{f: "cas", unknown: minCASAttempts - 1, want: true},
		{f: "cas", unknown: minCASAttempts, want: false},
		{f: "write", rejected: 1, want: false},
	} {
		counts := completionCounts{history.Fail: c.rejected, history.Info: c.unknown}
		if got := counts.mayFailByChance(c.f); got != c.want {
			t.Errorf("mayFailByChance(%s) with %d rejected and %d unknown = %v, want %v",
				c.f, c.rejected, c.unknown, got, c.want)
		}
	}
}
