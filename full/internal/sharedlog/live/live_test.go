package live_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/filelog"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/testutil/testcheck"

	"github.com/google/go-cmp/cmp"
)

// list is a machine that stores each string once. The result of a request is the position of its
// string, starting at 1.
type list struct {
	mu     sync.RWMutex
	items  []string
	stored []commandLocation
}

// commandLocation is the location of a command in the log.
type commandLocation struct {
	slot           uint64
	offset, length int
}

func (m *list) Prepare(_ sharedlog.Position, requests []string) []sharedlog.Prepared[int] {
	prepared := make([]sharedlog.Prepared[int], len(requests))
	for i, q := range requests {
		if position := slices.Index(m.items, q) + 1; position > 0 {
			prepared[i] = sharedlog.Prepared[int]{Done: true, Result: position}
		} else {
			prepared[i].Commands = [][]byte{[]byte(q)}
		}
	}
	return prepared
}

func (m *list) Apply(b *sharedlog.Batch) []int {
	m.mu.Lock()
	defer m.mu.Unlock()
	var positions []int
	for _, c := range b.Commands {
		m.stored = append(m.stored, commandLocation{b.Slot, c.Offset, len(c.Data)})
		if !slices.Contains(m.items, string(c.Data)) {
			m.items = append(m.items, string(c.Data))
		}
		positions = append(positions, slices.Index(m.items, string(c.Data))+1)
	}
	return positions
}

func (m *list) Abandon() {}

func (m *list) Snapshot() ([]byte, bool) {
	state, err := json.Marshal(m.items)
	return state, err == nil
}

func (m *list) Restore(state []byte) error { return json.Unmarshal(state, &m.items) }

func (m *list) all() []string {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return slices.Clone(m.items)
}

// fakeEngine is an in-memory engine that any number of logs can share. Its hooks inject faults.
type fakeEngine struct {
	mu       sync.Mutex
	slots    map[uint64][]byte
	floor    uint64
	snapshot []byte
	// beforeCreate can override a create. If overridden is true, the create has no effect, and
	// returns the given outcome and error.
	beforeCreate func(slot uint64) (overridden bool, outcome sharedlog.Outcome, err error)
	afterCreate  func(slot uint64) error // an error simulates a lost response
	beforeGet    func(slot uint64) error // an error fails the get
}

func newFakeEngine() *fakeEngine { return &fakeEngine{slots: map[uint64][]byte{}, floor: 1} }

func (e *fakeEngine) Create(_ context.Context, slot uint64, data []byte) (sharedlog.Outcome, error) {
	if e.beforeCreate != nil {
		if overridden, outcome, err := e.beforeCreate(slot); overridden {
			return outcome, err
		}
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if _, ok := e.slots[slot]; ok || slot < e.floor {
		return sharedlog.Taken, nil
	}
	e.slots[slot] = bytes.Clone(data)
	if e.afterCreate != nil {
		if err := e.afterCreate(slot); err != nil {
			return sharedlog.Unknown, err
		}
	}
	return sharedlog.Created, nil
}

func (e *fakeEngine) Get(_ context.Context, slot uint64) ([]byte, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.beforeGet != nil {
		if err := e.beforeGet(slot); err != nil {
			return nil, err
		}
	}
	if slot < e.floor {
		return nil, sharedlog.ErrTrimmed
	}
	if data, ok := e.slots[slot]; ok {
		return data, nil
	}
	return nil, sharedlog.ErrAbsent
}

func (e *fakeEngine) SaveSnapshot(_ context.Context, slot uint64, data []byte) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.snapshot = data
	return nil
}

func (e *fakeEngine) LoadSnapshot(context.Context) ([]byte, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.snapshot == nil {
		return nil, sharedlog.ErrAbsent
	}
	return e.snapshot, nil
}

// trim removes the slots below floor.
func (e *fakeEngine) trim(floor uint64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for ; e.floor < floor; e.floor++ {
		delete(e.slots, e.floor)
	}
}

func open(t *testing.T, e live.Engine, m sharedlog.Machine[string, int], o live.Options) *live.Log[string, int] {
	t.Helper()
	log, err := live.Open(t.Context(), e, m, o)
	must(t, err)
	t.Cleanup(func() { log.Close() })
	return log
}

func wantError(t *testing.T, label string, err error, outcome sharedlog.Outcome, cause error) {
	t.Helper()
	if sharedlog.OutcomeOf(err) != outcome || !errors.Is(err, cause) {
		t.Errorf("%s: error %v, want %v: %v", label, err, outcome, cause)
	}
}

// blockCreates makes every Create of the engine wait until release is called.
func blockCreates(e *fakeEngine) (release func()) {
	c := make(chan struct{})
	e.beforeCreate = func(uint64) (bool, sharedlog.Outcome, error) {
		<-c
		return false, 0, nil // the create proceeds
	}
	return func() { close(c) }
}

// Requests that arrive while a slot is being written share the next slot, in the order of their
// arrival.
func TestGroupCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newFakeEngine()
		release := blockCreates(e)
		log := open(t, e, &list{}, live.Options{})
		var waits []func(context.Context) (int, error)
		for i := range 64 {
			wait, err := log.Enqueue(fmt.Sprint(i))
			must(t, err)
			waits = append(waits, wait)
			if i == 0 {
				synctest.Wait() // the first request gets a slot to itself
			}
		}
		release()
		for i, wait := range waits {
			if position, err := wait(t.Context()); position != i+1 || err != nil {
				t.Errorf("request %d = %d, %v; want position %d", i, position, err, i+1)
			}
		}
		if len(e.slots) != 2 {
			t.Errorf("the log has %d slots, want 2", len(e.slots))
		}
	})
}

func TestFullQueueIsBusy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newFakeEngine()
		release := blockCreates(e)
		log := open(t, e, &list{}, live.Options{QueueMax: 3})
		// The first request is being written, the next three fill the queue, and the fifth is
		// rejected.
		for i := range 5 {
			_, err := log.Enqueue(fmt.Sprint(i))
			if i < 4 && err != nil {
				t.Fatal(err)
			}
			if i == 4 {
				wantError(t, "Enqueue with a full queue", err, sharedlog.NotApplied, sharedlog.ErrBusy)
			}
			synctest.Wait() // lets the first request leave the queue
		}
		release()
	})
}

// A request that is canceled while it is queued is NotApplied. Once it is in a batch, its outcome
// is Unknown.
func TestCanceledRequestOutcome(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newFakeEngine()
		release := blockCreates(e)
		m := &list{}
		log := open(t, e, m, live.Options{})
		first, _ := log.Enqueue("first")
		synctest.Wait()
		second, _ := log.Enqueue("second")
		third, _ := log.Enqueue("third")
		canceled, cancel := context.WithCancel(t.Context())
		cancel()
		_, err := first(canceled)
		wantError(t, "request in progress", err, sharedlog.Unknown, context.Canceled)
		_, err = second(canceled)
		wantError(t, "waiting", err, sharedlog.NotApplied, context.Canceled)
		release()
		if position, err := third(t.Context()); position != 2 || err != nil {
			t.Errorf("the third request = %d, %v; want position 2", position, err)
		}
		if diff := cmp.Diff([]string{"first", "third"}, m.all()); diff != "" {
			t.Errorf("list mismatch (-want +got)\n%s", diff)
		}
	})
}

// Close completes the queued requests.
func TestCloseDrains(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newFakeEngine()
		release := blockCreates(e)
		m := &list{}
		log := open(t, e, m, live.Options{BatchRequestsMax: 3})
		var waits []func(context.Context) (int, error)
		for i := range 10 {
			wait, _ := log.Enqueue(fmt.Sprint(i))
			waits = append(waits, wait)
		}
		closed := make(chan error)
		go func() { closed <- log.Close() }()
		synctest.Wait()
		_, err := log.Propose(t.Context(), "late")
		wantError(t, "after Close", err, sharedlog.NotApplied, sharedlog.ErrClosed)
		release()
		if err := <-closed; err != nil {
			t.Error(err)
		}
		for i, wait := range waits {
			if position, err := wait(t.Context()); position != i+1 || err != nil {
				t.Errorf("request %d = %d, %v; want position %d", i, position, err, i+1)
			}
		}
	})
}

// If the engine only returns Unknown, Close still returns immediately, and every request completes.
func TestCloseWithUnknownOutcome(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newFakeEngine()
		lost := errors.New("connection lost")
		e.beforeCreate = func(uint64) (bool, sharedlog.Outcome, error) { return true, sharedlog.Unknown, lost }
		log := open(t, e, &list{}, live.Options{})
		first, _ := log.Enqueue("first")
		synctest.Wait()
		second, _ := log.Enqueue("second")
		start := time.Now()
		if err := log.Close(); err != nil {
			t.Errorf("Close: %v", err)
		}
		if waited := time.Since(start); waited != 0 {
			t.Errorf("Close took %v, want 0", waited)
		}
		_, err := first(t.Context())
		wantError(t, "request in progress", err, sharedlog.Unknown, sharedlog.ErrClosed)
		_, err = second(t.Context())
		wantError(t, "waiting", err, sharedlog.NotApplied, sharedlog.ErrClosed)
	})
}

// The store goes down during a create and then refuses all connections. The log retries with
// increasing pauses, and stops retrying once it is closed.
func TestCloseWithoutStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newFakeEngine()
		errDown := errors.New("connection refused")
		attempts := 0
		e.beforeCreate = func(uint64) (bool, sharedlog.Outcome, error) {
			attempts++
			switch {
			case attempts == 1:
				return true, sharedlog.Unknown, errDown
			case attempts > 1000: // stops a log that would retry forever
				return true, sharedlog.Unknown, sharedlog.ErrStopped
			}
			return true, sharedlog.NotApplied, errDown
		}
		log := open(t, e, &list{}, live.Options{})
		wait, _ := log.Enqueue("a")
		time.Sleep(10*time.Second + time.Millisecond) // in virtual time
		// Wait tells the race detector that the log's writes to attempts happen before the read
		// below.
		synctest.Wait()
		// After the first attempt, 7 follow with pauses of 10 to 640 ms, and then 8 with pauses of
		// 1 s.
		if attempts != 1+7+8 {
			t.Errorf("%d attempts within 10 s, want 16", attempts)
		}
		start := time.Now()
		if err := log.Close(); err != nil {
			t.Errorf("Close: %v", err)
		}
		if waited := time.Since(start); waited != 0 || attempts > 17 {
			t.Errorf("Close() took %v and made %d more attempts, want no time and at most 1", waited, attempts-16)
		}
		_, err := wait(t.Context())
		wantError(t, "request in progress", err, sharedlog.Unknown, sharedlog.ErrClosed)
	})
}

// If the engine stops, so does the log. The request in progress gets the engine's outcome, and
// later ones are NotApplied. All errors include the cause.
func TestEngineStops(t *testing.T) {
	for _, outcome := range []sharedlog.Outcome{sharedlog.Unknown, sharedlog.NotApplied} {
		e := newFakeEngine()
		errStopped := fmt.Errorf("%w: disk died", sharedlog.ErrStopped)
		e.beforeCreate = func(uint64) (bool, sharedlog.Outcome, error) { return true, outcome, errStopped }
		log := open(t, e, &list{}, live.Options{})
		_, err := log.Propose(t.Context(), "a")
		wantError(t, "request in progress", err, outcome, errStopped)
		_, err = log.Propose(t.Context(), "b")
		wantError(t, "afterwards", err, sharedlog.NotApplied, errStopped)
		wantError(t, "fresh read", log.Fresh(t.Context()), sharedlog.NotApplied, errStopped)
		if err := log.Close(); !errors.Is(err, errStopped) {
			t.Errorf("Close: %v, want the cause", err)
		}
	}
}

func TestWritesResumeAfterFullStore(t *testing.T) {
	e := newFakeEngine()
	full := true
	e.beforeCreate = func(uint64) (bool, sharedlog.Outcome, error) {
		return full, sharedlog.NotApplied, sharedlog.ErrFull
	}
	m := &list{}
	log := open(t, e, m, live.Options{})
	_, err := log.Propose(t.Context(), "a")
	wantError(t, "full", err, sharedlog.NotApplied, sharedlog.ErrFull)
	if len(m.all()) != 0 {
		t.Errorf("the machine has %v, want no items", m.all())
	}
	full = false
	if position, err := log.Propose(t.Context(), "b"); position != 1 || err != nil {
		t.Errorf("Propose() after space was freed = %d, %v; want 1", position, err)
	}
}

// After a lost response, the log retries the same slot with increasing pauses, and applies the
// request once.
func TestLostResponseIsRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newFakeEngine()
		lost := errors.New("connection lost")
		attempts := 0
		// The first three attempts have no effect. The fourth writes the slot, but its response is
		// lost. The fifth finds the slot taken.
		e.beforeCreate = func(slot uint64) (bool, sharedlog.Outcome, error) {
			attempts++
			return attempts < 4, sharedlog.Unknown, lost
		}
		e.afterCreate = func(uint64) error { return lost }
		m := &list{}
		log := open(t, e, m, live.Options{})
		start := time.Now()
		if position, err := log.Propose(t.Context(), "a"); position != 1 || err != nil {
			t.Fatalf("Propose() = %d, %v; want 1", position, err)
		}
		if waited := time.Since(start); waited != (10+20+40+80)*time.Millisecond {
			t.Errorf("Propose() took %v, want 150ms for four pauses", waited)
		}
		if attempts != 5 || len(e.slots) != 1 {
			t.Errorf("%d attempts and %d slots, want 5 and 1", attempts, len(e.slots))
		}
	})
}

// A Get that fails temporarily is retried. If a Get finds a damaged slot, the log stops, and the
// outcome of the request in progress is Unknown.
func TestGetFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newFakeEngine()
		lost := errors.New("connection lost")
		e.afterCreate = func(uint64) error { return lost } // so that the retry is Taken and must be read
		log := open(t, e, &list{}, live.Options{})
		gets := 0
		e.beforeGet = func(uint64) error {
			gets++
			if gets < 3 {
				return lost
			}
			return nil
		}
		if position, err := log.Propose(t.Context(), "a"); position != 1 || err != nil || gets != 3 {
			t.Errorf("Propose() = %d, %v after %d gets; want position 1 after 3", position, err, gets)
		}
		e.beforeGet = func(uint64) error { return sharedlog.ErrDamaged }
		_, err := log.Propose(t.Context(), "b")
		wantError(t, "slot damaged", err, sharedlog.Unknown, sharedlog.ErrDamaged)
		_, err = log.Propose(t.Context(), "c")
		wantError(t, "afterwards", err, sharedlog.NotApplied, sharedlog.ErrDamaged)
		if _, err := live.Open(t.Context(), e, &list{}, live.Options{}); !errors.Is(err, sharedlog.ErrDamaged) {
			t.Errorf("Open: %v, want ErrDamaged", err)
		}
		log.Close()
		if _, err := log.Snapshot(t.Context()); !errors.Is(err, sharedlog.ErrClosed) {
			t.Errorf("Snapshot after Close: %v, want ErrClosed", err)
		}
	})
}

// If a shared engine fails temporarily, Open retries until its context is done.
func TestOpenRetriesTemporaryErrors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newFakeEngine()
		log := open(t, e, &list{}, live.Options{})
		propose(t, log, "a")
		errNoLeader, gets := errors.New("no leader"), 0
		e.beforeGet = func(uint64) error {
			gets++
			if gets < 5 {
				return errNoLeader
			}
			return nil
		}
		m := &list{}
		open(t, e, m, live.Options{})
		if diff := cmp.Diff([]string{"a"}, m.all()); diff != "" || gets < 5 {
			t.Errorf("after %d gets the machine has (-want +got)\n%s", gets, diff)
		}
		e.beforeGet = func(uint64) error { return errNoLeader }
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		_, err := live.Open(ctx, e, &list{}, live.Options{})
		if !errors.Is(err, errNoLeader) || ctx.Err() == nil {
			t.Errorf("Open() without a leader = %v with context error %v, "+
				"want the engine's error after the deadline", err, ctx.Err())
		}
	})
}

// Many callers use several replicas of one log, with lost responses and canceled requests. All
// replicas must end with the same list, which has every applied request and none that was
// NotApplied.
func TestConcurrentReplicasAgree(t *testing.T) {
	e := newFakeEngine()
	creates := 0
	e.afterCreate = func(uint64) error {
		creates++
		if creates%3 == 0 {
			return errors.New("connection lost")
		}
		return nil
	}
	pause := func(context.Context, int) {}
	var machines []*list
	var logs []*live.Log[string, int]
	for range 3 {
		machines = append(machines, &list{})
		logs = append(logs, open(t, e, machines[len(machines)-1], live.Options{Pause: pause, BatchRequestsMax: 5}))
	}
	var mu sync.Mutex
	outcomes := map[string]sharedlog.Outcome{}
	var wg sync.WaitGroup
	for caller := range 12 {
		wg.Go(func() {
			for i := range 20 {
				item := fmt.Sprint(caller, " ", i)
				ctx, cancel := context.WithCancel(context.Background())
				// Cancel some of the requests before they are proposed.
				if i%7 == 3 {
					cancel()
				}
				_, err := logs[(caller+i)%3].Propose(ctx, item)
				cancel()
				mu.Lock()
				outcomes[item] = sharedlog.OutcomeOf(err)
				mu.Unlock()
			}
		})
	}
	wg.Wait()
	for i, log := range logs {
		must(t, log.Fresh(t.Context()))
		for item, outcome := range outcomes {
			if outcome == sharedlog.Applied && !slices.Contains(machines[i].all(), item) {
				t.Errorf("log %d does not have %q, which was applied before a fresh read", i, item)
			}
		}
	}
	for _, log := range logs {
		log.Close()
	}
	final := &list{}
	open(t, e, final, live.Options{})
	for i, m := range machines {
		if n := min(len(m.items), len(final.items)); !slices.Equal(m.items, final.items[:n]) {
			t.Errorf("log %d differs from a replay\n%s", i, cmp.Diff(final.items, m.items))
		}
	}
	for item, outcome := range outcomes {
		if outcome == sharedlog.NotApplied && slices.Contains(final.items, item) {
			t.Errorf("%q returned not_applied but is in the log", item)
		}
	}
}

// Loading a snapshot and then the later slots produces the same state as a replay of all slots.
// Open fails if the log is trimmed and lacks its snapshot, or if the log has lost a slot.
func TestSnapshotAndTailEqualReplay(t *testing.T) {
	dir := t.TempDir()
	engine, _, err := filelog.Open(dir, filelog.Options{SegmentBytes: 4096})
	must(t, err)
	defer engine.Close()
	log := open(t, engine, &list{}, live.Options{})
	for i := range 100 {
		propose(t, log, fmt.Sprint(i))
		if i == 60 {
			if slot, err := log.Snapshot(t.Context()); slot != 61 || err != nil {
				t.Fatalf("Snapshot() = slot %d, %v; want slot 61", slot, err)
			}
		}
	}
	log.Close()
	stateHash := func(e live.Engine) sharedlog.Hash {
		m := &list{}
		open(t, e, m, live.Options{}).Close()
		state, _ := m.Snapshot()
		return sharedlog.Sum(state)
	}
	withoutSnapshots := struct{ live.Engine }{engine} // the embedded interface hides the snapshot methods
	replayedHash := stateHash(withoutSnapshots)
	if stateHash(engine) != replayedHash {
		t.Error("snapshot and tail differ from a replay of all slots")
	}
	must(t, engine.Trim(62))
	if stateHash(engine) != replayedHash {
		t.Error("snapshot and trimmed log differ from a replay of all slots")
	}
	_, err = live.Open(t.Context(), withoutSnapshots, &list{}, live.Options{})
	if !errors.Is(err, sharedlog.ErrTrimmed) {
		t.Errorf("Open() of a trimmed log without its snapshot = %v, want ErrTrimmed", err)
	}
	_, err = live.Open(t.Context(), missingSlotEngine{engine, 80}, &list{}, live.Options{})
	if !errors.Is(err, sharedlog.ErrDamaged) || !strings.Contains(err.Error(), "slot 80") {
		t.Errorf("Open() of a log that lost slot 80 = %v, want ErrDamaged for that slot", err)
	}
}

// missingSlotEngine is an engine that has lost a slot, so that all later slots move down by one.
type missingSlotEngine struct {
	*filelog.Log
	slot uint64
}

func (s missingSlotEngine) Get(ctx context.Context, slot uint64) ([]byte, error) {
	if slot >= s.slot {
		slot++
	}
	return s.Log.Get(ctx, slot)
}

// If a replica's next slot has been trimmed, the replica continues from the snapshot. If it was
// trying to write that slot, the outcome of the request is Unknown.
func TestLaggingLogSkipsTrimmedSlots(t *testing.T) {
	e := newFakeEngine()
	ahead, behind := &list{}, &list{}
	slow := open(t, e, behind, live.Options{})
	fast := open(t, e, ahead, live.Options{})
	for i := range 10 {
		propose(t, fast, fmt.Sprint(i))
	}
	slot, err := fast.Snapshot(t.Context())
	must(t, err)
	e.trim(slot + 1)
	_, err = slow.Propose(t.Context(), "late")
	wantError(t, "proposed below the floor", err, sharedlog.Unknown, sharedlog.ErrTrimmed)
	if position, err := slow.Propose(t.Context(), "later"); position != 11 || err != nil {
		t.Errorf("Propose() after the snapshot = %d, %v; want 11", position, err)
	}
}

// Open rejects a snapshot that is from another log or is ahead of the log. It does so for a shared
// log too, because continuing from such a snapshot would fork the log.
func TestMismatchedSnapshotIsRejected(t *testing.T) {
	engine := newFakeEngine()
	log := open(t, engine, &list{}, live.Options{})
	for i := range 3 {
		propose(t, log, fmt.Sprint(i))
	}
	log.Close()
	foreign := &sharedlog.Snapshot{Position: sharedlog.Position{Slot: 2, Time: 1}, State: []byte("[]")}
	ahead := &sharedlog.Snapshot{Position: sharedlog.Position{Slot: 4, Time: 1}, State: []byte("[]")}
	for want, s := range map[error]*sharedlog.Snapshot{sharedlog.ErrDamaged: foreign, sharedlog.ErrAhead: ahead} {
		engine.snapshot = s.Encode()
		_, err := live.Open(t.Context(), engine, &list{}, live.Options{})
		if !errors.Is(err, want) || !strings.Contains(fmt.Sprint(err), fmt.Sprint("slot ", s.Slot)) {
			t.Errorf("Open() with a snapshot of slot %d = %v, want %v", s.Slot, err, want)
		}
	}
}

// With a file log, proposed items survive a reopen, and fresh reads write no slot.
func TestOverFilelog(t *testing.T) {
	dir := t.TempDir()
	for round := range 3 {
		engine, report, err := filelog.Open(dir, filelog.Options{})
		must(t, err)
		m := &list{}
		log := open(t, engine, m, live.Options{})
		if len(m.items) != round*50 {
			t.Fatalf("round %d: replayed %d items from %v, want 50 for each earlier round",
				round, len(m.items), report)
		}
		var wg sync.WaitGroup
		for i := range 50 {
			wg.Go(func() {
				if _, err := log.Propose(t.Context(), fmt.Sprint(round, " ", i)); err != nil {
					t.Error(err)
				}
			})
		}
		wg.Wait()
		tail := engine.Tail()
		must(t, log.Fresh(t.Context()))
		if position, err := log.Propose(t.Context(), m.all()[0]); position != 1 || err != nil {
			t.Errorf("Propose() of an existing item = %d, %v; want 1", position, err)
		}
		if engine.Tail() != tail {
			t.Errorf("the reads created %d slots, want 0", engine.Tail()-tail)
		}
		log.Close()
		for i, p := range m.stored { // each command can be read on its own
			if data, err := engine.ReadAt(p.slot, p.offset, p.length); err != nil || string(data) != m.items[i] {
				t.Errorf("ReadAt(%+v) = %q, %v; want %q", p, data, err, m.items[i])
			}
		}
		engine.Close()
	}
}

var must = testcheck.NoError

// propose appends items one by one.
func propose[Q any](t *testing.T, log *live.Log[Q, int], items ...Q) {
	t.Helper()
	for _, item := range items {
		_, err := log.Propose(t.Context(), item)
		must(t, err)
	}
}
