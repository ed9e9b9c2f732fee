package topic

import (
	"cmp"
	"context"
	"sync/atomic"

	"dongne/internal/queue"
	"dongne/internal/sharedlog/filelog"
	"dongne/internal/sharedlog/live"
)

const (
	slotBytesMax = 8 << 20 // so much the messages of a request may have when they are written down
	// turnoverMax is how many bytes may come and be let go between two snapshots. It bounds what a log takes beyond what it keeps.
	turnoverMax = 64 << 20
)

// shelf is a log with the queue.State that it makes.
type shelf struct {
	dir    string
	engine *filelog.Log
	log    *live.Log[[]byte, queue.Result]
	state  *queue.State  // use read
	turn   atomic.Uint32 // which partition gets the next messages without a key
	saved  int64         // turnover at the last snapshot; owned by tidy
	most   int64         // turnoverMax, or less in tests

	closed    context.Context // done when close was called
	setClosed context.CancelFunc
}

func openShelf(ctx context.Context, dir string, options Options) (*shelf, error) {
	engine, report, err := filelog.Open(dir, filelog.Options{SegmentBytes: options.segmentBytes})
	if err != nil {
		return nil, err
	}
	if report.Cut.Bytes > 0 {
		options.Logger.Warn(
			"truncated an incomplete write at the end of a queue log",
			"dir", dir, "found", report.String())
	}
	t := &shelf{dir: dir, engine: engine, state: queue.NewState(), most: cmp.Or(options.segmentBytes, turnoverMax)}
	t.closed, t.setClosed = context.WithCancel(context.Background())
	t.log, err = live.Start(ctx, engine, queue.Machine{State: t.state},
		live.Options{Name: dir, Now: options.Now, BatchBytesMax: slotBytesMax, Logger: options.Logger})
	if err != nil {
		return nil, err
	}
	return t, nil
}

func (t *shelf) close() error {
	t.setClosed()
	return t.log.Close()
}

// read looks at the state; f keeps nothing of it but runs.
func (t *shelf) read(f func(s *queue.State)) { t.log.Read(func() { f(t.state) }) }

// config returns the settings of the topic.
func (t *shelf) config() (c queue.Config) {
	t.log.Read(func() { c = t.state.Config() })
	return c
}

// do does a request, and returns when that is on the disk. The error is a problem or a *sharedlog.Error.
func (t *shelf) do(ctx context.Context, q *queue.Request) (queue.Result, error) {
	result, err := t.log.Propose(ctx, queue.Encode(q))
	if err == nil && result.Refused != "" {
		err = refused(result.Refused)
	}
	return result, err
}

// tidy lets go messages that are too old at a time, and gives back the space of those that went.
func (t *shelf) tidy(ctx context.Context, now int64) error {
	var due bool
	t.read(func(s *queue.State) { due = s.Due(now) })
	if due { // with any slot
		if _, err := t.do(ctx, &queue.Request{}); err != nil {
			return err
		}
	}
	var turnover int64
	t.read(func(s *queue.State) { _, turnover = s.Size() })
	if turnover-t.saved < t.most {
		return nil
	}
	slot, err := t.log.Snapshot(ctx)
	if err != nil {
		return err
	}
	t.saved = turnover
	var floor uint64
	t.read(func(s *queue.State) { floor = s.Floor() })
	return t.engine.Trim(min(floor, slot+1))
}
