package sharedlog_test

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testcheck"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

// randomSource provides the random choices of a simulation.
type randomSource interface{ IntN(n int) int }

// simulate performs random steps, such as requests, retries, faults and restarts. It then runs
// without faults until all requests have completed, and returns the first violation.
func (w *world) simulate(rng randomSource, steps int) error {
	lastID := 0
	for range steps {
		w.now += int64(rng.IntN(3)) - 1 // the clock can also go backward
		i := rng.IntN(len(w.nodes))
		// Occasionally the node's clock is ahead for one step, and the node then corrects the log's
		// clock.
		if rng.IntN(50) == 0 {
			w.step(i, noFault)
			w.now += 1000
			w.step(i, noFault)
			w.now -= 1000
			w.nodes[i].replica.CorrectClock()
		}
		switch percent := rng.IntN(100); {
		case percent < 15:
			lastID++
			w.sendRequest(i, lastID)
		case percent < 20:
			w.sendRequest(i, freshReadID)
		case percent < 24 && lastID > 0: // a client retries its request, possibly on another node
			w.sendRequest(i, 1+rng.IntN(lastID))
		case percent < 26:
			w.restart(i, engineFault(rng.IntN(int(faultCount))))
		case percent < 27:
			w.trim(i)
		case percent < 32 && len(w.delayed) > 0:
			w.applyDelayed(rng.IntN(len(w.delayed)))
		case percent < 35:
			w.readDuringCreate(i)
		case percent < 50:
			w.step(i, engineFault(rng.IntN(int(faultCount))))
		default:
			w.step(i, noFault)
		}
	}
	w.runUntilIdle()
	return w.check()
}

func runSeed(seed uint64, m mutant) (*world, error) {
	rng := rand.New(rand.NewPCG(seed, 0))
	nodes := 1 + rng.IntN(4)
	if m != noMutant {
		nodes = 3
	}
	// Without a mutant, half of the runs use a linearizable engine. Of the mutants, only endIsEarly
	// needs one.
	linearizable := m == noMutant && rng.IntN(2) == 0 || m == endIsEarly
	w := newWorld(nodes, linearizable, m)
	return w, w.simulate(rng, 100+rng.IntN(400))
}

// TestSimulation runs one to four replicas on an engine that loses requests and responses, delays
// or rejects creates, and serves stale reads. Replicas also restart, and slots are trimmed. A run
// is cheap, so the test uses 15 times as many seeds as DONGNE_SEEDS specifies.
func TestSimulation(t *testing.T) {
	seeds := testsize.Seeds(t, 20, math.MaxInt)
	first, seedCount := seeds[0], 15*uint64(len(seeds))
	var outcomeCounts [sharedlog.Applied + 1]int
	corrected := 0
	for seed := first; seed < first+seedCount; seed++ {
		w, err := runSeed(seed, noMutant)
		if err != nil {
			t.Fatalf("%v\nreplay: DONGNE_SEED=%d go test -run TestSimulation ./internal/sharedlog", err, seed)
		}
		for _, call := range w.calls {
			outcomeCounts[call.outcome]++
		}
		corrected += len(w.nodes[0].replica.Clock())
	}
	t.Logf("%d seeds: %d requests applied, %d rejected, %d unknown; %d clock corrections",
		seedCount, outcomeCounts[sharedlog.Applied], outcomeCounts[sharedlog.NotApplied],
		outcomeCounts[sharedlog.Unknown], corrected)
	coversAllCases := outcomeCounts[sharedlog.Applied] >= int(seedCount) &&
		outcomeCounts[sharedlog.NotApplied] > 0 &&
		outcomeCounts[sharedlog.Unknown] > 0 &&
		corrected > 0
	if seedCount >= 100 && !coversAllCases {
		t.Errorf("the outcome counts are %v, want every outcome and a clock correction", outcomeCounts)
	}
}

// The same seed produces exactly the same slots.
func TestSimulationIsDeterministic(t *testing.T) {
	for seed := range uint64(20) {
		a, errA := runSeed(seed, noMutant)
		b, errB := runSeed(seed, noMutant)
		if diff := cmp.Diff(a.slots, b.slots); diff != "" || errors.Join(errA, errB) != nil {
			t.Fatalf("seed %d: two runs differ: %v %v\n%s", seed, errA, errB, diff)
		}
	}
}

// The checks must catch every mutant within 300 seeds.
func TestSimulationCatchesMutants(t *testing.T) {
	for m := noMutant + 1; m < mutantCount; m++ {
		t.Run(mutantNames[m], func(t *testing.T) {
			for seed := range uint64(300) {
				if err := runMutant(seed, m); err != nil {
					t.Logf("seed %d: %v", seed, err)
					return
				}
			}
			t.Error("300 seeds found no violation, want the mutant to be caught")
		})
	}
}

// runMutant runs a mutant with one seed. It converts a panic to an error, because a panic also
// counts as catching the mutant.
func runMutant(seed uint64, m mutant) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("panic: %v", p)
		}
	}()
	_, err = runSeed(seed, m)
	return err
}

// TestStateMachine runs the simulation with choices from rapid, so that a failure shrinks to a
// short history.
func TestStateMachine(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld(rapid.IntRange(1, 3).Draw(t, "nodes"), rapid.Bool().Draw(t, "linearizable"), noMutant)
		node := rapid.IntRange(0, len(w.nodes)-1)
		anyFault := rapid.Map(rapid.IntRange(0, int(faultCount)-1), func(i int) engineFault {
			return engineFault(i)
		})
		lastID := 0
		t.Repeat(map[string]func(*rapid.T){
			"request": func(t *rapid.T) {
				lastID++
				w.sendRequest(node.Draw(t, "node"), lastID)
			},
			"retry": func(t *rapid.T) {
				w.sendRequest(node.Draw(t, "node"), rapid.IntRange(1, lastID+1).Draw(t, "id"))
				lastID++
			},
			"fresh":              func(t *rapid.T) { w.sendRequest(node.Draw(t, "node"), freshReadID) },
			"faulty step":        func(t *rapid.T) { w.step(node.Draw(t, "node"), anyFault.Draw(t, "fault")) },
			"step":               func(t *rapid.T) { w.step(node.Draw(t, "node"), noFault) },
			"restart":            func(t *rapid.T) { w.restart(node.Draw(t, "node"), anyFault.Draw(t, "fault")) },
			"read during create": func(t *rapid.T) { w.readDuringCreate(node.Draw(t, "node")) },
			"trim":               func(t *rapid.T) { w.trim(node.Draw(t, "node")) },
			"apply delayed": func(t *rapid.T) {
				if len(w.delayed) > 0 {
					w.applyDelayed(rapid.IntRange(0, len(w.delayed)-1).Draw(t, "late"))
				}
			},
			// rapid runs the action with the empty name after every other action.
			"": func(t *rapid.T) {
				w.now++
				if w.violation != "" {
					t.Fatal(w.violation)
				}
			},
		})
		w.runUntilIdle()
		testcheck.NoError(t, w.check())
	})
}

// newScriptedReplica returns a replica that has read an empty log, for a test that calls its
// methods one by one.
func newScriptedReplica(exclusive bool, maxBatchBytes int) (*sharedlog.Replica[int, int], *idSet) {
	m := newIDSet()
	r := sharedlog.NewReplica(m, sharedlog.Config{
		Writer: sharedlog.Writer{1}, BatchBytesMax: maxBatchBytes, BatchRequestsMax: 100, Exclusive: exclusive,
	})
	r.Next(0)
	r.Absent()
	return r, m
}

func wantResponses(t *testing.T, got []sharedlog.Response[int], want ...sharedlog.Response[int]) {
	t.Helper()
	sameError := cmp.Comparer(func(a, b error) bool {
		sameCause := errors.Is(a, errors.Unwrap(b)) || errors.Is(b, errors.Unwrap(a))
		return sharedlog.OutcomeOf(a) == sharedlog.OutcomeOf(b) && sameCause
	})
	// Copy both, so that a nil slice equals an empty one.
	want = append([]sharedlog.Response[int]{}, want...)
	got = append([]sharedlog.Response[int]{}, got...)
	if diff := cmp.Diff(want, got, sameError); diff != "" {
		t.Fatalf("Responses() mismatch (-want +got)\n%s", diff)
	}
}

func failedResponse(tag string, o sharedlog.Outcome, err error) sharedlog.Response[int] {
	return sharedlog.Response[int]{Tag: tag, Err: &sharedlog.Error{Outcome: o, Err: err}}
}

// If the response to a create was lost, a rejection of the retry must not fail the request, because
// the first attempt might have succeeded.
func TestRejectedRetryDoesNotFailRequest(t *testing.T) {
	r, _ := newScriptedReplica(false, 1000)
	r.Enqueue("a", 1)
	first := r.Next(1)
	r.Created(sharedlog.Unknown, errors.New("lost"))
	again := r.Next(2)
	if diff := cmp.Diff(first, again); diff != "" {
		t.Fatalf("the retry differs from the first attempt (-first +second)\n%s", diff)
	}
	r.Created(sharedlog.NotApplied, sharedlog.ErrFull)
	wantResponses(t, r.Responses())
	r.Next(3)
	r.Created(sharedlog.Taken, nil)
	r.Next(4)
	testcheck.NoError(t, r.Got(first.Data))
	wantResponses(t, r.Responses(), sharedlog.Response[int]{Tag: "a", Result: 1})
}

// A request that exceeds the batch size fails without affecting other requests, which use as many
// batches as they need.
func TestBatchBytesMax(t *testing.T) {
	// A batch has a header of 80 bytes, which leaves 6 bytes for commands.
	r, m := newScriptedReplica(true, 80+2*3)
	for i := range 5 {
		// This ID is not divisible by 3, so it has one command. The command takes 4 bytes with its
		// length, so only one fits in a batch.
		r.Enqueue(i, 100_000+3*i+1)
	}
	// Each of these two commands takes 2 bytes. The first fills the fifth slot, and the second
	// needs a sixth.
	r.Enqueue("small", 1)
	r.Enqueue("small too", 2)
	slots := 0
	for op := r.Next(1); op.Kind != sharedlog.OpNone; op = r.Next(1) {
		if len(op.Data) > 80+6 {
			t.Fatalf("slot %d has %d bytes, want at most 86", op.Slot, len(op.Data))
		}
		slots++
		r.Created(sharedlog.Created, nil)
	}
	if slots != 6 || len(m.ids) != 7 {
		t.Fatalf("%d slots hold the IDs %v, want 6 slots with 7 IDs", slots, m.ids)
	}
	r.Responses()
	r.Enqueue("too large", 99_999) // divisible by 3, so it has two commands
	r.Enqueue("b", 4)
	for op := r.Next(1); op.Kind != sharedlog.OpNone; op = r.Next(1) {
		r.Created(sharedlog.Created, nil)
	}
	wantResponses(t, r.Responses(), failedResponse("too large", sharedlog.NotApplied, sharedlog.ErrTooLarge),
		sharedlog.Response[int]{Tag: "b", Result: 8})
}

// A full disk fails the requests that write, but not reads.
func TestFullStoreRejectsOnlyWrites(t *testing.T) {
	r, _ := newScriptedReplica(true, 1000)
	r.Enqueue("a", 1)
	r.Next(1)
	r.Created(sharedlog.Created, nil)
	wantResponses(t, r.Responses(), sharedlog.Response[int]{Tag: "a", Result: 1})
	r.Enqueue("write", 2)
	r.Enqueue("read", 1)
	r.EnqueueFresh("fresh")
	r.Next(2)
	wantResponses(t, r.Responses())
	r.Created(sharedlog.NotApplied, sharedlog.ErrFull)
	if op := r.Next(3); op.Kind != sharedlog.OpNone {
		t.Fatalf("Next() = %v, want OpNone", op)
	}
	wantResponses(t, r.Responses(), failedResponse("write", sharedlog.NotApplied, sharedlog.ErrFull),
		sharedlog.Response[int]{Tag: "read", Result: 1}, sharedlog.Response[int]{Tag: "fresh"})
}

// If the engine is neither exclusive nor linearizable, a request without commands completes only
// after a new slot has proved that the state is current.
func TestDoneNeedsASlotWhenShared(t *testing.T) {
	r, _ := newScriptedReplica(false, 1000)
	r.EnqueueFresh("fresh")
	op := r.Next(1)
	if op.Kind != sharedlog.OpCreate {
		t.Fatalf("Next() = %v, want a create", op)
	}
	wantResponses(t, r.Responses())
	r.Created(sharedlog.Created, nil)
	wantResponses(t, r.Responses(), sharedlog.Response[int]{Tag: "fresh"})
}

// With a linearizable engine, a read does not create a slot. It needs only a get that started after
// the read arrived.
func TestReadsWriteNothing(t *testing.T) {
	m := newIDSet()
	r := sharedlog.NewReplica(m, sharedlog.Config{
		Writer: sharedlog.Writer{1}, BatchBytesMax: 1000, BatchRequestsMax: 100, Linearizable: true,
	})
	r.Next(0)
	r.EnqueueFresh("early")
	r.Absent() // this get started before the read arrived
	wantResponses(t, r.Responses())
	if op := r.Next(1); op.Kind != sharedlog.OpGet || op.Slot != 1 {
		t.Fatalf("Next() = %v, want a get of slot 1", op)
	}
	r.EnqueueFresh("late")
	// Another writer adds the ID 7, which is encoded as the byte 14 (a zigzag varint).
	other := &sharedlog.Batch{
		Slot: 1, Time: 5, Writer: sharedlog.Writer{9}, N: 1, Commands: []sharedlog.Command{{Data: []byte{14}}},
	}
	testcheck.NoError(t, r.Got(other.Encode()))
	r.Enqueue("known", 7)
	if op := r.Next(1); op.Kind != sharedlog.OpGet || op.Slot != 2 {
		t.Fatalf("Next() = %v, want a get of slot 2", op)
	}
	r.Absent()
	wantResponses(t, r.Responses(), sharedlog.Response[int]{Tag: "known", Result: 1},
		sharedlog.Response[int]{Tag: "early"}, sharedlog.Response[int]{Tag: "late"})

	r.EnqueueFresh("fresh")
	r.Enqueue("new", 8)
	r.Next(2)
	r.Created(sharedlog.NotApplied, sharedlog.ErrFull) // does not fail the fresh read
	wantResponses(t, r.Responses(), failedResponse("new", sharedlog.NotApplied, sharedlog.ErrFull))
	r.Next(2)
	r.Absent()
	wantResponses(t, r.Responses(), sharedlog.Response[int]{Tag: "fresh"})
}

// After Stop, the requests of the batch in progress have the outcome Unknown, and all other
// requests have the outcome NotApplied.
func TestStopReportsOutcomes(t *testing.T) {
	cause := errors.New("disk died")
	r, _ := newScriptedReplica(true, 1000)
	r.Enqueue("in progress", 1)
	r.Next(1)
	r.Enqueue("waiting", 2)
	r.Created(sharedlog.Unknown, cause)
	r.Stop(cause)
	r.Enqueue("afterwards", 3)
	wantResponses(t, r.Responses(), failedResponse("in progress", sharedlog.Unknown, cause),
		failedResponse("waiting", sharedlog.NotApplied, cause),
		failedResponse("afterwards", sharedlog.NotApplied, cause))
	if op := r.Next(2); op.Kind != sharedlog.OpNone {
		t.Fatalf("Next() after Stop = %v, want OpNone", op)
	}
}

// A slot that does not follow from the one before it stops the replica.
func TestGotRejectsInconsistentSlot(t *testing.T) {
	good := func() *sharedlog.Batch {
		return &sharedlog.Batch{Slot: 1, Time: 5, Writer: sharedlog.Writer{9}, N: 1}
	}
	// The key names the field that is wrong. With "", the batch is valid.
	for name, change := range map[string]func(*sharedlog.Batch){
		"":      func(*sharedlog.Batch) {},
		"slot":  func(b *sharedlog.Batch) { b.Slot = 2 },
		"chain": func(b *sharedlog.Batch) { b.Prev[0] = 1 },
	} {
		r, _ := newScriptedReplica(false, 1000)
		r.Catchup()
		r.Next(1)
		b := good()
		change(b)
		err := r.Got(b.Encode())
		if (name != "") != errors.Is(err, sharedlog.ErrDamaged) {
			t.Errorf("with wrong field %q, Got() = %v; want ErrDamaged only if a field is wrong", name, err)
		}
		if name != "" {
			// Without ErrStopped, clients would mistake the damage for a temporary outage.
			if !errors.Is(r.Stopped(), sharedlog.ErrStopped) {
				t.Errorf("wrong %s: Stopped() = %v, want %v", name, r.Stopped(), sharedlog.ErrStopped)
			}
			continue
		}
		r.Next(1)
		sameTime := &sharedlog.Batch{Slot: 2, Time: b.Time, Prev: sharedlog.Sum(b.Encode())}
		if err := r.Got(sameTime.Encode()); !errors.Is(err, sharedlog.ErrDamaged) {
			t.Errorf("Got() with the same time as the previous slot = %v, want ErrDamaged", err)
		}
	}
}
