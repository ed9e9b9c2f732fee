//go:build system

package etcdlog_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/sharedlog/etcdlog"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/testserver/etcd"
	"dongne/full/internal/testserver/etcd/etcdtest"
	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testwait"
)

const acksBetweenFaults = 30

// load is a group of goroutines that propose to several replicas of one log until they are stopped.
type load struct {
	t       *testing.T
	ctx     context.Context
	engines []*etcdlog.Log
	logs    []*live.Log[string, int]
	history enginetest.History
	stop    context.CancelFunc
	callers sync.WaitGroup
}

func startLoad(t *testing.T, c *etcd.Cluster, prefix string) *load {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testwait.Timeout)
	t.Cleanup(cancel)
	l := &load{t: t, ctx: ctx}
	for range 3 {
		e := openWithTimeout(t, c.Endpoints(), prefix, time.Second)
		log, err := live.Open(ctx, e, &enginetest.Journal{}, live.Options{})
		must(t, err)
		t.Cleanup(func() { log.Close() })
		l.engines, l.logs = append(l.engines, e), append(l.logs, log)
	}
	running, stop := context.WithCancel(ctx)
	l.stop = stop
	for caller := range 6 {
		l.callers.Go(func() {
			for i := 0; running.Err() == nil; i++ {
				// The timeout causes some calls to have an unknown outcome.
				ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
				l.history.Propose(ctx, l.logs[(caller+i)%len(l.logs)], fmt.Sprint(caller, " ", i))
				cancel()
			}
		})
	}
	return l
}

// awaitAcks waits until count more requests have been acknowledged.
func (l *load) awaitAcks(count int) {
	l.t.Helper()
	want := l.history.Count(sharedlog.Applied) + count
	testwait.Eventually(l.t, "more requests are acknowledged", func() bool {
		return l.history.Count(sharedlog.Applied) >= want
	})
}

// stopAndCheck stops the load, and checks the responses that the callers got against the content of
// the log.
func (l *load) stopAndCheck() {
	l.t.Helper()
	l.stop()
	l.callers.Wait()
	for i, log := range l.logs {
		if err := log.Fresh(l.ctx); err != nil {
			l.t.Errorf("log %d: a fresh read: %v", i, err)
		}
		if err := log.Close(); err != nil {
			l.t.Errorf("log %d: %v", i, err)
		}
	}
	items, tail, err := enginetest.Replay(l.ctx, l.engines[0])
	must(l.t, err)
	if err := enginetest.Check(l.history.Calls(), items); err != nil {
		l.t.Error(err)
	}
	l.t.Logf("%d slots, %d applied, %d unknown, %d not applied", tail, l.history.Count(sharedlog.Applied),
		l.history.Count(sharedlog.Unknown), l.history.Count(sharedlog.NotApplied))
}

// The test kills and pauses the servers of a real three-node cluster while callers keep writing. It
// also kills enough servers for the cluster to lose its majority.
func TestRealClusterUnderFaults(t *testing.T) {
	t.Parallel() // each of these tests has its own servers, and mostly waits for them
	c := etcdtest.StartWith(t, etcd.Config{Nodes: 3})
	t.Run("Suite", func(t *testing.T) { runSuite(t, c.Endpoints()) })
	t.Run("LeaderKilled", func(t *testing.T) {
		l := startLoad(t, c, "killed")
		for range testsize.Fewer(2) {
			l.awaitAcks(acksBetweenFaults)
			leader, err := c.Leader(l.ctx)
			must(t, err)
			must(t, c.Kill(leader))
			l.awaitAcks(acksBetweenFaults)
			must(t, c.Restart(l.ctx, leader))
		}
		l.awaitAcks(acksBetweenFaults)
		l.stopAndCheck()
	})
	t.Run("LeaderPaused", func(t *testing.T) {
		l := startLoad(t, c, "paused")
		l.awaitAcks(acksBetweenFaults)
		leader, err := c.Leader(l.ctx)
		must(t, err)
		must(t, c.Pause(leader))
		l.awaitAcks(acksBetweenFaults)
		must(t, c.Resume(leader))
		l.awaitAcks(acksBetweenFaults)
		l.stopAndCheck()
	})
	t.Run("QuorumLost", func(t *testing.T) { testQuorumLost(t, c) })
	t.Run("WriterPaused", func(t *testing.T) { testWriterPaused(t, c) })
}

// Without a majority, the outcome of a Create is Unknown, because the write may be in the leader's
// log and commit when the majority returns. If all servers are down, nothing is sent, so the
// outcome is NotApplied.
func testQuorumLost(t *testing.T, c *etcd.Cluster) {
	l := startLoad(t, c, "quorum")
	l.awaitAcks(acksBetweenFaults)
	must(t, c.Kill(0))
	must(t, c.Kill(1))
	engine := openWithTimeout(t, c.Endpoints(), "quorum alone", time.Second)
	payload := []byte("ours")
	for range 2 {
		outcome, err := engine.Create(l.ctx, 1, payload)
		// On a busy machine, the attempt may time out before it is sent.
		for outcome == sharedlog.NotApplied && l.ctx.Err() == nil {
			outcome, err = engine.Create(l.ctx, 1, payload)
		}
		if outcome != sharedlog.Unknown || err == nil {
			t.Errorf("Create() without a majority = %v, %v; want unknown", outcome, err)
		}
		if data, err := engine.Get(l.ctx, 1); err == nil || errors.Is(err, sharedlog.ErrAbsent) {
			t.Errorf("Get() without a majority = %q, %v; want an error other than ErrAbsent", data, err)
		}
	}
	must(t, c.Kill(2))
	if outcome, err := engine.Create(l.ctx, 1, payload); outcome != sharedlog.NotApplied || err == nil {
		t.Errorf("Create() with no server = %v, %v; want not_applied", outcome, err)
	}
	for node := range 3 {
		must(t, c.Launch(node))
	}
	for node := range 3 {
		if c.Await(l.ctx, node) != nil { // an outgoing connection may briefly occupy the server's port
			must(t, c.Restart(l.ctx, node))
		}
	}
	l.awaitAcks(acksBetweenFaults)
	l.stopAndCheck()
	// No other writer uses this log, so a retry succeeds whether or not the earlier attempts were
	// applied.
	if outcome, err := engine.Create(l.ctx, 1, payload); outcome != sharedlog.Created {
		t.Errorf("Create() retried with a majority = %v, %v; want created", outcome, err)
	}
}

// stallingEngine blocks before or after each Create. It simulates a paused process or a hanging
// connection.
type stallingEngine struct {
	live.Engine
	before, after chan struct{} // gates that Create waits on; nil means no wait
	reached       chan struct{} // receives a value when a Create reaches a gate
}

func (s *stallingEngine) wait(gate chan struct{}) {
	if gate != nil {
		s.reached <- struct{}{}
		<-gate
	}
}

func (s *stallingEngine) Create(ctx context.Context, slot uint64, data []byte) (sharedlog.Outcome, error) {
	s.wait(s.before)
	o, err := s.Engine.Create(ctx, slot, data)
	s.wait(s.after)
	return o, err
}

// A writer is paused during a Create, either before the request is sent or after it was applied.
// Meanwhile another writer continues, and in some cases trims the log. After the first writer
// resumes, its request must be in the log at most once, and the outcome that it reports must agree
// with the log.
func testWriterPaused(t *testing.T, c *etcd.Cluster) {
	for _, pausePoint := range []string{"before", "after"} {
		for _, trims := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/trims=%v", pausePoint, trims), func(t *testing.T) {
				prefix := fmt.Sprint("writer/", pausePoint, trims)
				pauseWriter(t, openWithTimeout(t, c.Endpoints(), prefix, time.Second),
					openWithTimeout(t, c.Endpoints(), prefix, time.Second), pausePoint, trims)
			})
		}
	}
}

func pauseWriter(t *testing.T, pausedEngine, otherEngine *etcdlog.Log, pausePoint string, trims bool) {
	ctx, cancel := context.WithTimeout(t.Context(), testwait.Timeout)
	defer cancel()
	gate := make(chan struct{}, 100)
	paused := &stallingEngine{Engine: withSnapshots{pausedEngine, &snapshotStore{}}, reached: make(chan struct{}, 100)}
	if pausePoint == "before" {
		paused.before = gate
	} else {
		paused.after = gate
	}
	sharedSnapshots := paused.Engine.(withSnapshots).snapshotStore
	other, err := live.Open(ctx, withSnapshots{otherEngine, sharedSnapshots}, &enginetest.Journal{}, live.Options{})
	must(t, err)
	defer other.Close()
	pausedWriter, err := live.Open(ctx, stalledWithSnapshots{paused, sharedSnapshots}, &enginetest.Journal{},
		live.Options{})
	must(t, err)
	defer pausedWriter.Close()
	release := sync.OnceFunc(func() { close(gate) })
	defer release() // otherwise Close would block forever if the test fails
	var h enginetest.History
	done := make(chan struct{})
	go func() {
		defer close(done)
		h.Propose(ctx, pausedWriter, "the paused writer's first")
	}()
	<-paused.reached
	for i := range 20 {
		must(t, h.Propose(ctx, other, fmt.Sprint("other ", i)))
	}
	slot, err := other.Snapshot(ctx)
	must(t, err)
	items, tail, err := enginetest.Replay(ctx, otherEngine)
	must(t, err)
	if trims {
		must(t, otherEngine.Trim(ctx, slot+1))
	}
	release()
	<-done
	must(t, h.Propose(ctx, other, "after"))
	// After a trim, this outcome may be unknown too, because the slots that would show it are gone.
	// The request after it must succeed.
	if err := h.Propose(ctx, pausedWriter, "the paused writer's second"); err != nil && !trims {
		t.Error(err)
	}
	must(t, h.Propose(ctx, pausedWriter, "the paused writer's third"))
	items = append(items, commandsAfter(t, ctx, otherEngine, tail)...)
	if err := enginetest.Check(h.Calls(), items); err != nil {
		t.Error(err)
	}
	call := h.Calls()[0]
	want := sharedlog.Applied
	if trims && pausePoint == "before" {
		want = sharedlog.Unknown
	}
	if call.Outcome != want {
		t.Errorf("the paused request is %v (%v), want %v", call.Outcome, call.Err, want)
	}
}

// commandsAfter returns the commands of all slots after the given one.
func commandsAfter(t *testing.T, ctx context.Context, e live.Engine, slot uint64) (items []string) {
	t.Helper()
	for {
		slot++
		data, err := e.Get(ctx, slot)
		if errors.Is(err, sharedlog.ErrAbsent) {
			return items
		}
		must(t, err)
		b, err := sharedlog.DecodeBatch(data)
		must(t, err)
		for _, c := range b.Commands {
			items = append(items, string(c.Data))
		}
	}
}

// A snapshotStore keeps the newest snapshot for all writers.
type snapshotStore struct {
	mu   sync.Mutex
	data []byte // guarded by mu
}

func (s *snapshotStore) SaveSnapshot(_ context.Context, _ uint64, data []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.data = bytes.Clone(data)
	return nil
}

func (s *snapshotStore) LoadSnapshot(context.Context) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.data == nil {
		return nil, sharedlog.ErrAbsent
	}
	return s.data, nil
}

type withSnapshots struct {
	live.Engine
	*snapshotStore
}

type stalledWithSnapshots struct {
	*stallingEngine
	*snapshotStore
}

// A full etcd rejects new slots with the correct outcome, and still serves reads.
func TestFullEtcdRejectsWrites(t *testing.T) {
	t.Parallel()
	c := etcdtest.StartWith(t, etcd.Config{Nodes: 1, QuotaBytes: 8 << 20})
	log := open(t, c.Endpoints(), "full")
	data := func(slot uint64) []byte { return bytes.Repeat([]byte{byte(slot)}, 500<<10) }
	slot := uint64(1)
	for ; ; slot++ {
		outcome, err := log.Create(t.Context(), slot, data(slot))
		if outcome == sharedlog.Created {
			continue
		}
		if outcome != sharedlog.NotApplied || !errors.Is(err, sharedlog.ErrFull) {
			t.Fatalf("Create(%d) = %v, %v; want created or %v", slot, outcome, err, sharedlog.ErrFull)
		}
		break
	}
	t.Logf("full at slot %d", slot)
	other := open(t, c.Endpoints(), "full")
	for s := uint64(1); s < slot; s++ {
		if got, err := other.Get(t.Context(), s); err != nil || !bytes.Equal(got, data(s)) {
			t.Errorf("Get(%d) = %d bytes, %v; want the written data", s, len(got), err)
		}
		uncached := open(t, c.Endpoints(), "full")
		if outcome, err := uncached.Create(t.Context(), s, []byte("x")); outcome != sharedlog.Taken {
			t.Errorf("second Create(%d) = %v, %v; want taken", s, outcome, err)
		}
	}
	if got, err := other.Get(t.Context(), slot); !errors.Is(err, sharedlog.ErrAbsent) {
		t.Errorf("Get(%d) of the rejected slot = %d bytes, %v; want ErrAbsent", slot, len(got), err)
	}
}

// A real etcd rejects an oversized request without applying it.
func TestOversizedSlotIsNotApplied(t *testing.T) {
	t.Parallel()
	c := etcdtest.StartWith(t, etcd.Config{Nodes: 1})
	log := open(t, c.Endpoints(), "large")
	// The etcd server rejects the first size. The second is so large that etcd's gRPC layer already
	// rejects it.
	for _, size := range []int{1600 << 10, 3 << 20} {
		o, err := log.Create(t.Context(), 1, make([]byte, size))
		if o != sharedlog.NotApplied || !errors.Is(err, sharedlog.ErrTooLarge) {
			t.Errorf("Create() of %d bytes = %v, %v; want not_applied, %v", size, o, err, sharedlog.ErrTooLarge)
		}
	}
	enginetest.MustCreate(t, log, 1, make([]byte, live.LargeBatchBytes))
}
