package topic

import (
	"cmp"
	"context"
	"sync/atomic"

	"dongne/full/internal/queue"
	"dongne/full/internal/sharedlog/filelog"
	"dongne/full/internal/sharedlog/live"
)

const (
	maxSlotBytes = 8 << 20 // the maximum encoded size of a request's messages
	// snapshotIntervalBytes is the number of bytes of messages that can be added or deleted before
	// the next snapshot is taken. A log is trimmed after each snapshot, so this constant limits how
	// much disk space the log uses beyond the size of its retained messages.
	snapshotIntervalBytes = 64 << 20
)

// topicLog is the log of one topic or of the committed offsets, with the queue.State that is built
// from it.
type topicLog struct {
	dir           string
	engine        *filelog.Log
	log           *live.Log[[]byte, queue.Result]
	state         *queue.State  // access it only through the method read
	nextPartition atomic.Uint32 // the partition for the next messages without a key
	// Only applyRetention uses these two fields.
	churnAtSnapshot  int64 // bytes added or deleted up to the last snapshot
	snapshotInterval int64 // snapshotIntervalBytes, or less in tests

	closed    context.Context // done after close is called
	setClosed context.CancelFunc
}

func openTopicLog(ctx context.Context, dir string, options Options) (*topicLog, error) {
	fileOptions := filelog.Options{SegmentBytes: options.segmentBytes, NoRepair: true}
	engine, report, err := filelog.Open(dir, fileOptions)
	if err != nil {
		return nil, err
	}
	if report.Cut.Bytes > 0 {
		options.Logger.Warn(
			"truncated an incomplete write at the end of a queue log",
			"dir", dir, "found", report.String())
	}
	t := &topicLog{
		dir:              dir,
		engine:           engine,
		state:            queue.NewState(),
		snapshotInterval: cmp.Or(options.segmentBytes, snapshotIntervalBytes),
	}
	t.closed, t.setClosed = context.WithCancel(context.Background())
	t.log, err = live.Start(ctx, engine, queue.Machine{State: t.state},
		live.Options{Name: dir, Now: options.Now, BatchBytesMax: maxSlotBytes, Logger: options.Logger})
	if err != nil {
		return nil, err
	}
	return t, nil
}

func (t *topicLog) close() error {
	t.setClosed()
	return t.log.Close()
}

// read calls f with the state, under the log's lock. f must not retain any part of the state,
// except for the runs that State.Find returns.
func (t *topicLog) read(f func(s *queue.State)) { t.log.Read(func() { f(t.state) }) }

// config returns the settings of the topic.
func (t *topicLog) config() (c queue.Config) {
	t.log.Read(func() { c = t.state.Config() })
	return c
}

// propose applies a request, and returns when it is on disk. The error is a serve.Problem or a
// *sharedlog.Error.
func (t *topicLog) propose(ctx context.Context, request *queue.Request) (queue.Result, error) {
	result, err := t.log.Propose(ctx, queue.Encode(request))
	if err == nil && result.Refused != "" {
		err = rejectionProblem(result.Refused)
	}
	return result, err
}

// applyRetention deletes the messages that have expired at the given time (Unix ns), and frees the
// disk space of deleted messages.
func (t *topicLog) applyRetention(ctx context.Context, now int64) error {
	var due bool
	t.read(func(s *queue.State) { due = s.Due(now) })
	if due { // the state expires messages whenever it applies a slot, even an empty one
		if _, err := t.propose(ctx, &queue.Request{}); err != nil {
			return err
		}
	}
	var churnBytes int64
	t.read(func(s *queue.State) { _, churnBytes = s.Size() })
	if churnBytes-t.churnAtSnapshot < t.snapshotInterval {
		return nil
	}
	slot, err := t.log.Snapshot(ctx)
	if err != nil {
		return err
	}
	t.churnAtSnapshot = churnBytes
	// Keep the slots that still hold messages, and those that the snapshot does not cover.
	var oldestNeededSlot uint64
	t.read(func(s *queue.State) { oldestNeededSlot = s.Floor() })
	return t.engine.Trim(min(oldestNeededSlot, slot+1))
}
