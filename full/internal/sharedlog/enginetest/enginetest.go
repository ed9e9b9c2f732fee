// Package enginetest provides test helpers for shared logs. Start reading at [Run], the conformance
// suite that every engine must pass. [Memory] is an in-memory engine. To test a log under faults,
// run the state machine [Journal] on it, record the requests in a [History], and call [Check].
package enginetest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"

	"github.com/google/go-cmp/cmp"
)

const (
	creators    = 8   // goroutines that race to create the same slot
	raceSlots   = 10  // slots that they race for
	modelSteps  = 300 // random operations in testLikeAMap
	callers     = 8   // goroutines that propose in testConcurrentProposals
	callsEach   = 25
	maxAttempts = 20 // for an operation whose outcome is unknown
)

// Trimmer is an engine that can delete old slots. floor is the lowest slot that remains.
type Trimmer interface {
	Trim(ctx context.Context, floor uint64) error
}

// Run runs the conformance suite. newLog must create an empty log and return a function that opens
// it. Each call of the returned function must return another engine for the same log.
//
// Run closes all engines that implement io.Closer when the test ends. It closes a live.Exclusive
// engine earlier, before it opens the same log again.
func Run(t *testing.T, newLog func(t *testing.T) (open func(t *testing.T) live.Engine)) {
	runSuite(t, newLog, func(t *testing.T, test func(*testing.T)) { test(t) })
}

// RunVirtual is like [Run], but runs each test in a testing/synctest bubble. It is for engines with
// fixed timeouts, which a slow machine could exceed.
func RunVirtual(t *testing.T, newLog func(t *testing.T) (open func(t *testing.T) live.Engine)) {
	runSuite(t, newLog, synctest.Test)
}

func runSuite(t *testing.T, newLog func(*testing.T) func(*testing.T) live.Engine,
	runTest func(*testing.T, func(*testing.T))) {
	for _, test := range []struct {
		name string
		run  func(*testing.T, *fixture)
	}{
		{"SlotIsCreatedOnce", testSlotIsCreatedOnce},
		{"AbsentSlots", testAbsentSlots},
		{"OneCreatorWins", testOneCreatorWins},
		{"BigSlots", testBigSlots},
		{"LikeAMap", testLikeAMap},
		{"Trimmed", testTrimmed},
		{"Snapshots", testSnapshots},
		{"CatchUpFromSnapshot", testCatchUpFromSnapshot},
		{"ReadsWriteNothing", testReadsWriteNothing},
		{"ConcurrentProposals", testConcurrentProposals},
	} {
		t.Run(test.name, func(t *testing.T) {
			runTest(t, func(t *testing.T) {
				fx := &fixture{opener: newLog(t)}
				t.Cleanup(func() { fx.close(t) })
				test.run(t, fx)
			})
		})
	}
}

// fixture is one log under test, with the engines that are open on it.
type fixture struct {
	opener  func(*testing.T) live.Engine
	engines []live.Engine
}

// engine opens another engine for the log. If an exclusive engine is already open, it returns that
// one.
func (fx *fixture) engine(t *testing.T) live.Engine {
	t.Helper()
	if len(fx.engines) > 0 && isExclusive(fx.engines[0]) {
		return fx.engines[0]
	}
	fx.engines = append(fx.engines, fx.opener(t))
	return fx.engines[len(fx.engines)-1]
}

// reopen closes all engines and opens a new one.
func (fx *fixture) reopen(t *testing.T) live.Engine {
	t.Helper()
	fx.close(t)
	return fx.engine(t)
}

func (fx *fixture) close(t *testing.T) {
	t.Helper()
	for _, e := range fx.engines {
		if c, ok := e.(io.Closer); ok {
			if err := c.Close(); err != nil {
				t.Errorf("Close: %v", err)
			}
		}
	}
	fx.engines = nil
}

func isExclusive(e live.Engine) bool {
	x, ok := e.(live.Exclusive)
	return ok && x.Exclusive()
}

// Create creates a slot. Like a live.Log, it retries while the outcome is Unknown.
func Create(t *testing.T, e live.Engine, slot uint64, data []byte) sharedlog.Outcome {
	t.Helper()
	originalHash := sharedlog.Sum(data)
	for range maxAttempts {
		outcome, err := e.Create(t.Context(), slot, data)
		if sharedlog.Sum(data) != originalHash {
			t.Fatalf("Create(%d) changed its argument", slot)
		}
		if outcome != sharedlog.Unknown {
			return outcome
		}
		t.Logf("Create(%d): unknown: %v", slot, err)
	}
	t.Fatalf("Create(%d): the outcome of %d tries is unknown", slot, maxAttempts)
	return 0
}

// Get reads a slot. Like a live.Log, it retries after temporary errors.
func Get(t *testing.T, e live.Engine, slot uint64) (data []byte, err error) {
	t.Helper()
	for range maxAttempts {
		data, err = e.Get(t.Context(), slot)
		if err == nil || errors.Is(err, sharedlog.ErrAbsent) || errors.Is(err, sharedlog.ErrTrimmed) {
			break
		}
		t.Logf("Get(%d): %v", slot, err)
	}
	return data, err
}

func wantCreate(t *testing.T, e live.Engine, slot uint64, data []byte, want sharedlog.Outcome) {
	t.Helper()
	if got := Create(t, e, slot, data); got != want {
		t.Errorf("Create(%d) = %v, want %v", slot, got, want)
	}
}

func wantGet(t *testing.T, e live.Engine, slot uint64, want []byte) {
	t.Helper()
	if got, err := Get(t, e, slot); err != nil || !bytes.Equal(got, want) {
		t.Errorf("Get(%d) = %d bytes, %v; want %d bytes (-want +got)\n%s",
			slot, len(got), err, len(want), cmp.Diff(preview(want), preview(got)))
	}
}

func preview(data []byte) string { return string(data[:min(len(data), 100)]) }

func wantGetError(t *testing.T, e live.Engine, slot uint64, want error) {
	t.Helper()
	data, err := Get(t, e, slot)
	if !errors.Is(err, want) {
		t.Errorf("Get(%d) = %q, %v; want %v", slot, preview(data), err, want)
	} else if !strings.Contains(err.Error(), strconv.FormatUint(slot, 10)) {
		t.Errorf("Get(%d): error %q does not name the slot", slot, err)
	}
}

// A slot keeps its first content, even if another engine tries to create it or the log is reopened.
func testSlotIsCreatedOnce(t *testing.T, fx *fixture) {
	a, b := fx.engine(t), fx.engine(t)
	first := []byte("first \x00\xff")
	wantCreate(t, a, 1, first, sharedlog.Created)
	wantGet(t, a, 1, first)
	wantGet(t, b, 1, first)
	wantCreate(t, a, 1, []byte("second"), sharedlog.Taken)
	wantCreate(t, b, 1, []byte("third"), sharedlog.Taken)
	// A Create with the same bytes is a retry. The engine is allowed to recognize that and report
	// Created.
	if got := Create(t, b, 1, first); got != sharedlog.Taken && got != sharedlog.Created {
		t.Errorf("Create(1) with the same data = %v, want taken or created", got)
	}
	wantCreate(t, b, 2, []byte("next"), sharedlog.Created)
	wantGet(t, a, 1, first)
	wantGet(t, b, 1, first)
	c := fx.reopen(t)
	wantGet(t, c, 1, first)
	wantGet(t, c, 2, []byte("next"))
	wantCreate(t, c, 2, []byte("other"), sharedlog.Taken)
	wantCreate(t, c, 3, []byte("third"), sharedlog.Created)
}

// An engine must not cache the absence of a slot.
func testAbsentSlots(t *testing.T, fx *fixture) {
	a, b := fx.engine(t), fx.engine(t)
	for slot := uint64(1); slot < 5; slot++ {
		wantGetError(t, a, slot, sharedlog.ErrAbsent)
		wantGetError(t, b, slot, sharedlog.ErrAbsent)
		wantGetError(t, b, slot+100, sharedlog.ErrAbsent)
		data := fmt.Append(nil, "slot ", slot)
		wantCreate(t, a, slot, data, sharedlog.Created)
		wantGet(t, b, slot, data)
	}
}

func testOneCreatorWins(t *testing.T, fx *fixture) {
	var engines []live.Engine
	for range creators {
		engines = append(engines, fx.engine(t))
	}
	for slot := uint64(1); slot <= raceSlots; slot++ {
		outcomes := make([]sharedlog.Outcome, creators)
		start := make(chan struct{})
		var wg sync.WaitGroup
		for i, e := range engines {
			wg.Go(func() {
				<-start
				for range maxAttempts {
					outcomes[i], _ = e.Create(t.Context(), slot, fmt.Append(nil, "creator ", i))
					if outcomes[i] != sharedlog.Unknown {
						return
					}
				}
			})
		}
		close(start)
		wg.Wait()
		winner := slices.Index(outcomes, sharedlog.Created)
		taken := 0
		for _, o := range outcomes {
			if o == sharedlog.Taken {
				taken++
			}
		}
		if winner < 0 || taken != creators-1 {
			t.Fatalf("slot %d: outcomes %v, want one created, all others taken", slot, outcomes)
		}
		for _, e := range engines {
			wantGet(t, e, slot, fmt.Append(nil, "creator ", winner))
		}
	}
}

func testBigSlots(t *testing.T, fx *fixture) {
	e := fx.engine(t)
	rng := rand.New(rand.NewPCG(1, 1))
	var all [][]byte
	for i, size := range []int{1, 1 << 10, 64<<10 + 1, live.BatchBytesMax, 7, live.BatchBytesMax - 1} {
		data := make([]byte, size)
		for j := range data {
			data[j] = byte(rng.Uint32())
		}
		all = append(all, data)
		wantCreate(t, e, uint64(i+1), data, sharedlog.Created)
	}
	for range 2 {
		for i, data := range all {
			wantGet(t, e, uint64(i+1), data)
		}
		e = fx.reopen(t)
	}
}

// Random calls of Create and Get on several engines give the same results as a map.
func testLikeAMap(t *testing.T, fx *fixture) {
	rng := rand.New(rand.NewPCG(testsize.Seed(t), 0))
	engines := []live.Engine{fx.engine(t), fx.engine(t), fx.engine(t)}
	model := map[uint64][]byte{}
	for step := range modelSteps {
		e := engines[rng.IntN(len(engines))]
		slot := uint64(1 + rng.IntN(len(model)+1)) // an existing slot, or the first absent one
		if rng.IntN(8) == 0 {
			slot = uint64(len(model)) + 1
		}
		stored, exists := model[slot]
		switch {
		case rng.IntN(2) == 0 && exists:
			wantGet(t, e, slot, stored)
		case rng.IntN(2) == 0 && !exists:
			wantGetError(t, e, slot, sharedlog.ErrAbsent)
		case exists:
			wantCreate(t, e, slot, fmt.Append(nil, "again ", step), sharedlog.Taken)
		default:
			model[slot] = fmt.Append(nil, "step ", step)
			wantCreate(t, e, slot, model[slot], sharedlog.Created)
		}
		if t.Failed() {
			return
		}
	}
}

// A slot below the floor is never created again.
func testTrimmed(t *testing.T, fx *fixture) {
	a, b := fx.engine(t), fx.engine(t)
	trimmer, ok := a.(Trimmer)
	if !ok {
		t.Log("this engine cannot be trimmed")
		return
	}
	const tail, floor = 10, 6
	for slot := uint64(1); slot <= tail; slot++ {
		wantCreate(t, a, slot, fmt.Append(nil, slot), sharedlog.Created)
	}
	wantGet(t, b, 2, []byte("2"))
	if s, ok := a.(live.SnapshotStore); ok {
		testcheck.NoError(t, s.SaveSnapshot(t.Context(), floor-1, snapshot(floor-1, []byte("state"))))
	}
	for _, f := range []uint64{floor, floor, 2, 0} { // the floor never decreases
		trim(t, trimmer, f)
	}
	check := func(e live.Engine) {
		t.Helper()
		for slot := uint64(1); slot < floor; slot++ {
			wantCreate(t, e, slot, []byte("late"), sharedlog.Taken)
			wantGetError(t, e, slot, sharedlog.ErrTrimmed)
		}
		for slot := uint64(floor); slot <= tail; slot++ {
			wantGet(t, e, slot, fmt.Append(nil, slot))
			wantCreate(t, e, slot, []byte("late"), sharedlog.Taken)
		}
	}
	check(a)
	c := fx.reopen(t)
	check(c)
	wantGetError(t, c, tail+1, sharedlog.ErrAbsent)
	wantCreate(t, c, tail+1, []byte("next"), sharedlog.Created)
}

func trim(t *testing.T, trimmer Trimmer, floor uint64) {
	t.Helper()
	err := trimmer.Trim(t.Context(), floor)
	for tries := 1; err != nil && tries < maxAttempts; tries++ { // Trim is idempotent
		err = trimmer.Trim(t.Context(), floor)
	}
	if err != nil {
		t.Fatalf("Trim(%d): %v", floor, err)
	}
}

// snapshot returns an encoded snapshot at the given slot. It assumes a log in which each slot
// contains its own number, and consecutive slots are an hour apart.
func snapshot(slot uint64, state []byte) []byte {
	s := sharedlog.Snapshot{
		Position: sharedlog.Position{Slot: slot, Time: int64(slot) * int64(time.Hour)},
		Hash:     sharedlog.Sum(fmt.Append(nil, slot)),
		State:    state,
	}
	return s.Encode()
}

// A replica that needs slots that have been trimmed continues from another replica's snapshot. The
// test checks two such replicas: one that stayed open without reading, and one that is opened after
// the trim.
func testCatchUpFromSnapshot(t *testing.T, fx *fixture) {
	first := fx.engine(t)
	trimmer, trims := first.(Trimmer)
	if _, keepsSnapshots := first.(live.SnapshotStore); !trims || !keepsSnapshots {
		t.Log("this engine keeps no snapshots, or all slots")
		return
	}
	writer, _ := openJournal(t, first)
	// An exclusive engine allows no second replica, so there is no lagging journal to check.
	lagging, journal := writer, (*Journal)(nil)
	if !isExclusive(first) {
		lagging, journal = openJournal(t, fx.engine(t))
	}
	var want []string
	write := func() {
		for range 5 {
			want = append(want, fmt.Sprint("item ", len(want)))
			if _, err := writer.Propose(t.Context(), want[len(want)-1]); err != nil {
				t.Fatal(err)
			}
		}
	}
	write()
	slot, err := writer.Snapshot(t.Context())
	testcheck.NoError(t, err)
	write()
	trim(t, trimmer, slot)
	err = lagging.Fresh(t.Context())
	// On some engines, Fresh writes a slot. That write can fail because the slot was trimmed, so
	// retry.
	for tries := 1; err != nil && tries < maxAttempts; tries++ {
		err = lagging.Fresh(t.Context())
	}
	testcheck.NoError(t, err)
	if journal != nil && !slices.Equal(journal.Items(), want) {
		t.Errorf("the lagging replica has %q, want %q", journal.Items(), want)
	}
	testcheck.NoError(t, errors.Join(writer.Close(), lagging.Close()))
	wantGetError(t, first, 1, sharedlog.ErrTrimmed)
	reopened, journal := openJournal(t, fx.reopen(t))
	if !slices.Equal(journal.Items(), want) {
		t.Errorf("the reopened replica has %q, want %q", journal.Items(), want)
	}
	testcheck.NoError(t, reopened.Close())
}

// LoadSnapshot returns the newest snapshot, also after the log is reopened.
func testSnapshots(t *testing.T, fx *fixture) {
	e := fx.engine(t)
	store, ok := e.(live.SnapshotStore)
	if !ok {
		t.Log("this engine keeps no snapshots")
		return
	}
	if _, err := store.LoadSnapshot(t.Context()); !errors.Is(err, sharedlog.ErrAbsent) {
		t.Errorf("LoadSnapshot of a new log: %v, want %v", err, sharedlog.ErrAbsent)
	}
	for slot := uint64(1); slot <= 3; slot++ {
		wantCreate(t, e, slot, fmt.Append(nil, slot), sharedlog.Created)
	}
	for i, size := range []int{3 << 20, 10} {
		data := snapshot(uint64(i+1), bytes.Repeat([]byte{byte(i)}, size))
		testcheck.NoError(t, store.SaveSnapshot(t.Context(), uint64(i+1), data))
		for range 2 {
			if got, err := store.LoadSnapshot(t.Context()); err != nil || !bytes.Equal(got, data) {
				t.Errorf("LoadSnapshot() = %d bytes, %v; want the %d saved bytes", len(got), err, len(data))
			}
			store = fx.reopen(t).(live.SnapshotStore)
		}
	}
}

// If an engine is exclusive or linearizable, Fresh writes no slots, and each replica still sees the
// writes of the other.
func testReadsWriteNothing(t *testing.T, fx *fixture) {
	first := fx.engine(t)
	linearizable, ok := first.(live.Linearizable)
	if !isExclusive(first) && !(ok && linearizable.Linearizable()) {
		t.Log("this engine's reads may be stale, so Fresh writes a slot")
		return
	}
	engines := []live.Engine{first}
	if !isExclusive(first) {
		engines = append(engines, fx.engine(t))
	}
	var logs []*live.Log[string, int]
	var journals []*Journal
	for _, e := range engines {
		log, j := openJournal(t, e)
		logs, journals = append(logs, log), append(journals, j)
	}
	const writes, reads = 3, 10
	for i := range writes {
		if _, err := logs[i%len(logs)].Propose(t.Context(), fmt.Sprint(i)); err != nil {
			t.Fatal(err)
		}
		for k := range reads {
			replica := (i + k) % len(logs)
			testcheck.NoError(t, logs[replica].Fresh(t.Context()))
			if got := len(journals[replica].Items()); got != i+1 {
				t.Errorf("after %d writes, replica %d has %d items, want one for each write",
					i+1, replica, got)
			}
		}
	}
	for _, log := range logs {
		testcheck.NoError(t, log.Close())
	}
	if _, tail, err := Replay(t.Context(), first); tail != writes || err != nil {
		t.Errorf("Replay() after %d writes and many reads = %d slots, %v; want one slot for each write",
			writes, tail, err)
	}
}

// Concurrent callers propose to several replicas. No request may be lost or duplicated, and all
// replicas must agree on the order, including one that is reopened from a snapshot or by a full
// replay.
func testConcurrentProposals(t *testing.T, fx *fixture) {
	ctx, cancel := context.WithTimeout(t.Context(), testwait.Timeout)
	defer cancel()
	var engines []live.Engine
	var logs []*live.Log[string, int]
	var journals []*Journal
	for range 3 {
		e := fx.engine(t)
		if len(engines) > 0 && isExclusive(e) {
			break
		}
		j := &Journal{}
		log, err := live.Open(ctx, e, j, live.Options{BatchRequestsMax: 5})
		testcheck.NoError(t, err)
		engines, logs, journals = append(engines, e), append(logs, log), append(journals, j)
	}
	var h History
	var wg sync.WaitGroup
	for caller := range callers {
		wg.Go(func() {
			for i := range callsEach {
				if err := h.Propose(ctx, logs[(caller+i)%len(logs)], fmt.Sprint(caller, " ", i)); err != nil {
					t.Error(err)
				}
			}
		})
	}
	wg.Wait()
	for i, log := range logs {
		testcheck.NoError(t, log.Fresh(ctx))
		if got, want := len(journals[i].Items()), callers*callsEach; got != want {
			t.Errorf("log %d has %d items after a fresh read, want %d", i, got, want)
		}
	}
	if _, ok := engines[0].(live.SnapshotStore); ok {
		if _, err := logs[0].Snapshot(ctx); err != nil {
			t.Fatal(err)
		}
		testcheck.NoError(t, h.Propose(ctx, logs[0], "after the snapshot"))
	}
	for _, log := range logs {
		testcheck.NoError(t, log.Close())
	}
	e := fx.reopen(t)
	items, _, err := Replay(ctx, e)
	testcheck.NoError(t, err)
	if err := Check(h.Calls(), items); err != nil {
		t.Error(err)
	}
	log, j := openJournal(t, e)
	testcheck.NoError(t, log.Close())
	for i, j := range append(journals, j) {
		if got := j.Items(); !slices.Equal(got, items[:len(got)]) {
			t.Errorf("log %d differs from the slots (-slots +log)\n%s", i, cmp.Diff(items, got))
		}
	}
	if got := len(j.Items()); got != len(items) {
		t.Errorf("the reopened log has %d items, want %d", got, len(items))
	}
}

func openJournal(t *testing.T, e live.Engine) (*live.Log[string, int], *Journal) {
	t.Helper()
	j := &Journal{}
	log, err := live.Open(t.Context(), e, j, live.Options{})
	testcheck.NoError(t, err)
	return log, j
}

// MustCreate creates a slot in one attempt, and stops the test unless the outcome is Created.
func MustCreate(t testing.TB, e live.Engine, slot uint64, data []byte) {
	t.Helper()
	if outcome, err := e.Create(t.Context(), slot, data); outcome != sharedlog.Created {
		t.Fatalf("Create(%d) = %v, %v; want created", slot, outcome, err)
	}
}
