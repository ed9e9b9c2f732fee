package password

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"dongne/full/internal/testutil/testwait"
)

// A gatedHasher lets a test control when each key derivation finishes. A derivation sends on the
// entered channel when it starts, and then blocks until it receives from the proceed channel.
type gatedHasher struct {
	*Hasher
	entered, proceed chan struct{}
	active, peak     atomic.Int32
	calls            atomic.Int32
}

// newGatedHasher returns a gatedHasher that stops blocking when the test ends, so that a failed
// test does not hang.
func newGatedHasher(t *testing.T) *gatedHasher {
	g := &gatedHasher{Hasher: must(New(Config{Rounds: 1})), entered: make(chan struct{}, 1000),
		proceed: make(chan struct{}, 1000)}
	realDerive := g.derive
	g.derive = func(password string, salt []byte, rounds int) []byte {
		g.calls.Add(1)
		active := g.active.Add(1)
		defer g.active.Add(-1)
		// Raise g.peak to the current number of active derivations.
		for peak := g.peak.Load(); active > peak && !g.peak.CompareAndSwap(peak, active); {
			peak = g.peak.Load()
		}
		g.entered <- struct{}{}
		select {
		case <-g.proceed:
		case <-t.Context().Done():
		}
		return realDerive(password, salt, rounds)
	}
	return g
}

func newWorkers(t *testing.T, h *Hasher, n, queue int) *Workers {
	w := NewWorkers(h, n, queue)
	t.Cleanup(w.Close)
	return w
}

func TestWorkersHashAndVerify(t *testing.T) {
	h := must(New(Config{Rounds: cheapRounds}))
	w := newWorkers(t, h, 2, 0)
	stored := must(w.Hash(t.Context(), "pass"))
	for password, want := range map[string]bool{"pass": true, "word": false} {
		if valid, err := w.Verify(t.Context(), stored, password); valid != want || err != nil {
			t.Errorf("Verify(%q) = %v, %v; want %v", password, valid, err, want)
		}
	}
	if err := w.VerifyUnknown(t.Context(), "pass"); err != nil {
		t.Errorf("VerifyUnknown: %v", err)
	}
	if _, err := w.Verify(t.Context(), "none", "pass"); !errors.Is(err, ErrHash) {
		t.Errorf("Verify(invalid hash) = %v, want ErrHash", err)
	}
	if w.NeedsRehash(stored) {
		t.Error("NeedsRehash(new hash) = true, want false")
	}
}

func TestFullQueueReturnsErrBusy(t *testing.T) {
	g := newGatedHasher(t)
	w := newWorkers(t, g.Hasher, 1, 2)
	results := make(chan error, 3)
	verify := func() { results <- w.VerifyUnknown(t.Context(), "pass") }
	go verify()
	<-g.entered // wait until the first job has left the queue
	go verify()
	go verify()
	testwait.Eventually(t, "two jobs are queued", func() bool { return len(w.jobs) == 2 })
	if err := w.VerifyUnknown(t.Context(), "pass"); !errors.Is(err, ErrBusy) {
		t.Errorf("VerifyUnknown with a full queue = %v, want ErrBusy", err)
	}
	if _, err := w.Hash(t.Context(), "pass"); !errors.Is(err, ErrBusy) {
		t.Errorf("Hash with a full queue = %v, want ErrBusy", err)
	}
	for range 3 {
		g.proceed <- struct{}{}
		if err := <-results; err != nil {
			t.Errorf("queued VerifyUnknown = %v, want nil", err)
		}
	}
	g.proceed <- struct{}{}
	if err := w.VerifyUnknown(t.Context(), "pass"); err != nil {
		t.Errorf("VerifyUnknown after the queue drained = %v, want nil", err)
	}
}

// A password that is too long gets ErrTooLong, even if the worker is busy and the queue is full.
func TestLongPasswordIsRejectedBeforeQueueing(t *testing.T) {
	g := newGatedHasher(t)
	w := newWorkers(t, g.Hasher, 1, 1)
	go w.VerifyUnknown(t.Context(), "pass")
	<-g.entered // wait until the first job has left the queue
	go w.VerifyUnknown(t.Context(), "pass")
	testwait.Eventually(t, "one job is queued", func() bool { return len(w.jobs) == 1 })
	long := strings.Repeat("x", 1<<20)
	if _, err := w.Hash(t.Context(), long); !errors.Is(err, ErrTooLong) {
		t.Errorf("Hash = %v, want ErrTooLong", err)
	}
	if _, err := w.Verify(t.Context(), "", long); !errors.Is(err, ErrTooLong) {
		t.Errorf("Verify = %v, want ErrTooLong", err)
	}
	if err := w.VerifyUnknown(t.Context(), long); !errors.Is(err, ErrTooLong) {
		t.Errorf("VerifyUnknown = %v, want ErrTooLong", err)
	}
	g.proceed <- struct{}{}
	g.proceed <- struct{}{}
	<-g.entered
}

func TestWorkersLimitConcurrency(t *testing.T) {
	g := newGatedHasher(t)
	w := newWorkers(t, g.Hasher, 3, 100)
	results := make(chan error)
	for range 20 {
		go func() { results <- w.VerifyUnknown(t.Context(), "pass") }()
	}
	for range 3 {
		<-g.entered
	}
	testwait.Eventually(t, "the other jobs are queued", func() bool { return len(w.jobs) == 17 })
	for range 20 {
		g.proceed <- struct{}{}
		if err := <-results; err != nil {
			t.Error(err)
		}
	}
	if peak := g.peak.Load(); peak != 3 {
		t.Errorf("%d hashes ran concurrently, want 3", peak)
	}
}

// A canceled call returns immediately, and its job is skipped if it has not started.
func TestCanceledJobsAreSkipped(t *testing.T) {
	g := newGatedHasher(t)
	w := newWorkers(t, g.Hasher, 1, 10)
	ctx, cancel := context.WithCancel(t.Context())
	results := make(chan error)
	for range 3 { // one running, two queued
		go func() { results <- w.VerifyUnknown(ctx, "pass") }()
	}
	<-g.entered
	testwait.Eventually(t, "two jobs are queued", func() bool { return len(w.jobs) == 2 })
	cancel()
	for range 3 {
		if err := <-results; !errors.Is(err, context.Canceled) {
			t.Errorf("canceled VerifyUnknown = %v, want context.Canceled", err)
		}
	}
	g.proceed <- struct{}{}
	g.proceed <- struct{}{}
	if err := w.VerifyUnknown(t.Context(), "pass"); err != nil {
		t.Errorf("VerifyUnknown after the cancellation = %v, want nil", err)
	}
	if calls := g.calls.Load(); calls != 2 {
		t.Errorf("%d passwords were hashed, want 2", calls)
	}
}

func TestCloseFailsCallersAndWaitsForRunningJob(t *testing.T) {
	g := newGatedHasher(t)
	w := NewWorkers(g.Hasher, 1, 10)
	results := make(chan error)
	for range 3 {
		go func() { results <- w.VerifyUnknown(t.Context(), "pass") }()
	}
	<-g.entered
	testwait.Eventually(t, "two jobs are queued", func() bool { return len(w.jobs) == 2 })
	closed := make(chan struct{})
	go func() {
		w.Close()
		close(closed)
	}()
	for range 3 {
		if err := <-results; !errors.Is(err, ErrClosed) {
			t.Errorf("VerifyUnknown during Close = %v, want ErrClosed", err)
		}
	}
	select {
	case <-closed:
		t.Error("Close returned before the running job had finished")
	default:
	}
	g.proceed <- struct{}{}
	<-closed
	w.Close()
	if _, err := w.Hash(t.Context(), "pass"); !errors.Is(err, ErrClosed) {
		t.Errorf("Hash after Close = %v, want ErrClosed", err)
	}
	if calls := g.calls.Load(); calls != 1 {
		t.Errorf("%d passwords were hashed, want 1", calls)
	}
}
