package live

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"dongne/full/internal/sharedlog"
)

// minGapPollInterval limits the rate of gets while the log waits for another writer's slot.
const minGapPollInterval = 500 * time.Microsecond

// A TurnStore is an engine that also stores a sharedlog.TurnRequest, with which a process asks the
// other writers to let it write a slot. Only the newest request is stored. Without a TurnStore, a
// process that writes continuously can keep another process from ever getting its first slot.
type TurnStore interface {
	// SaveTurnRequest replaces the stored request.
	SaveTurnRequest(ctx context.Context, data []byte) error
	// LoadTurnRequest returns the stored request, or an error that wraps sharedlog.ErrAbsent.
	LoadTurnRequest(ctx context.Context) ([]byte, error)
}

// turns provides a sharedlog.Turns with a clock and I/O.
type turns struct {
	*sharedlog.Turns
	store   TurnStore // nil if the engine is not a TurnStore
	started time.Time
	waiting bool // the get in progress waits for another writer's slot

	ctx     context.Context // outlives Log.ctx, because a closing log still writes
	cancel  context.CancelFunc
	busy    atomic.Bool // a call of the store is running
	running sync.WaitGroup
}

func newTurns(engine Engine, writer sharedlog.Writer) *turns {
	t := &turns{Turns: sharedlog.NewTurns(writer), started: time.Now()}
	t.store, _ = engine.(TurnStore)
	t.ctx, t.cancel = context.WithCancel(context.Background())
	return t
}

// now returns the monotonic time since the start. It does not use Options.Now, which may stand
// still or jump.
func (t *turns) now() time.Duration { return time.Since(t.started) }

func (t *turns) close() {
	t.cancel()
	t.running.Wait()
}

// recordWin records a slot that this process has created. From time to time, it also checks whether
// another process has requested a turn.
func (l *Log[Q, R]) recordWin(start time.Duration, slot uint64) {
	t := l.turns
	checkDue := t.RecordWin(start, t.now(), slot)
	if !checkDue {
		return
	}
	l.callTurnStore(func() error {
		data, err := t.store.LoadTurnRequest(t.ctx)
		if err != nil {
			return err
		}
		request, err := sharedlog.DecodeTurnRequest(data)
		if err != nil {
			return err
		}
		return l.scheduleCall(func() { t.Grant(t.now(), request) })
	})
}

// recordLoss records a slot that another process has taken. If the turn policy calls for it,
// recordLoss also asks the other writers for a turn.
func (l *Log[Q, R]) recordLoss(slot uint64) {
	t := l.turns
	request, due := t.RecordLoss(t.now(), slot)
	if due {
		l.callTurnStore(func() error { return t.store.SaveTurnRequest(t.ctx, request.Encode()) })
	}
}

// callTurnStore runs call in the background, unless the previous call is still running. A skipped or
// failed call only delays a turn, because requests and checks are repeated.
func (l *Log[Q, R]) callTurnStore(call func() error) {
	t := l.turns
	if t.store == nil || t.busy.Load() {
		return
	}
	t.busy.Store(true)
	t.running.Go(func() {
		defer t.busy.Store(false)
		if err := call(); err != nil && !errors.Is(err, sharedlog.ErrAbsent) {
			l.options.Logger.Debug("cannot exchange a turn request", "error", l.withName(err))
		}
	})
}
