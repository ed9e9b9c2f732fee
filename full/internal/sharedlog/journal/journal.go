package journal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"time"

	"dongne/full/internal/serve"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/sharedlog/store"
	"dongne/full/internal/wait"
)

const (
	connectTimeout = 30 * time.Second // for reaching the store
	openTimeout    = 10 * time.Minute // also includes decoding the state

	// skipTimeout is how long requests wait after a panic in apply. The process that wrote the
	// entry is expected to write a skip record for it within this time.
	skipTimeout      = 2 * time.Second
	skipPollInterval = 10 * time.Millisecond
)

// Vars declares the variable that OpenDB reads in addition to store.Vars.
var Vars = []serve.Var{{
	Name: skipVar,
	Help: "journal entries to discard permanently, separated by commas; a failed start names the entry",
}}

// Journal is a log of changes to a state that the caller owns. Read runs a function while no change
// is being applied. Fresh and PollEvery fetch the changes of other processes.
type Journal[C, R any] struct {
	*live.Log[C, R]

	machine *machine[C, R]
	store   *store.Store
	engine  store.Log
}

// Open opens the journal of a service in the store that STORE and DATA_DIR select. It calls apply for
// every stored change, in order, and then for each new one from any process, one call at a time.
// Propose returns the result of apply. The state must depend only on these calls. The argument at is
// the time when the change was written.
//
// If an entry has a field that C no longer has, Open only logs a warning. If apply panics, the
// request fails and the change is discarded, but whatever apply did before the panic remains until
// the next start. New services should use [OpenDB], which has neither limitation.
func Open[C, R any](ctx context.Context, getenv func(string) string, service string,
	apply func(at time.Time, change C) R) (*Journal[C, R], error) {
	logger := slog.Default()
	m := &machine[C, R]{apply: apply, codec: lenientCodec(logger), logger: logger}
	// Read the variable with os.Getenv, because the callers of Open do not declare Vars, and their
	// getenv panics for an undeclared name.
	return open(ctx, getenv, service, m, os.Getenv(skipVar))
}

// open replays a service's log into a machine. The argument skip is the value of JOURNAL_SKIP,
// which lists entries to leave out.
func open[C, R any](ctx context.Context, getenv func(string) string, service string,
	m *machine[C, R], skip string) (*Journal[C, R], error) {
	if err := m.beginReplay(skip); err != nil {
		return nil, err
	}
	st, err := store.Open(store.Where(getenv), getenv("DATA_DIR"), service)
	if err != nil {
		return nil, fmt.Errorf("STORE: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, openTimeout)
	defer cancel()
	connectCtx, cancelConnect := context.WithTimeout(ctx, connectTimeout)
	defer cancelConnect()
	if err := st.Await(connectCtx, m.logger); err != nil {
		return nil, err
	}
	name, err := st.JournalName(ctx)
	if err != nil {
		return nil, err
	}
	if m.state != nil {
		if err := m.codec.readReleases(ctx, st); err != nil {
			return nil, err
		}
	}
	j, err := replay(ctx, st, name, m)
	for err != nil && m.staleBase && st.Shared() {
		m.logger.Warn("the log contradicts the snapshot; rebuilding the state without it")
		if err := st.RejectSnapshot(ctx, name); err != nil {
			return nil, fmt.Errorf("journal: remove a snapshot that the log contradicts: %w", err)
		}
		if err := m.reset(); err != nil {
			return nil, err
		}
		j, err = replay(ctx, st, name, m)
	}
	return j, err
}

// replay opens a log and applies it to the machine. It closes the log if it fails.
func replay[C, R any](ctx context.Context, st *store.Store, name string,
	m *machine[C, R]) (*Journal[C, R], error) {
	var options []store.Option
	if m.state != nil {
		options = append(options, store.Trim)
	}
	engine, _, err := st.Log(ctx, name, options...)
	if err != nil {
		return nil, err
	}
	log, err := live.Start(ctx, engine, m, live.Options{Name: name, Writer: m.writer, Logger: m.logger})
	if err != nil && m.stopped != nil {
		return nil, m.stopped // the same error, without the text that live.Start adds
	}
	if err != nil {
		return nil, err
	}
	j := &Journal[C, R]{Log: log, machine: m, store: st, engine: engine}
	err = log.Update(m.endReplay)
	if err == nil && j.blockedErr() != nil {
		err = j.awaitUnblocked(ctx)
	}
	if err == nil && m.state != nil {
		err = j.recordRelease(ctx)
	}
	if err != nil {
		log.Close() // its error would be the same as err
		return nil, err
	}
	return j, nil
}

// Propose stores a change, applies it and returns the result. A handler can return the error
// unchanged. After an error, sharedlog.OutcomeOf reports whether the change may have been stored.
func (j *Journal[C, R]) Propose(ctx context.Context, change C) (R, error) {
	result, err := j.Log.Propose(ctx, change)
	return j.finishRequest(ctx, change, result, err)
}

// Enqueue is Propose in two steps. Changes are applied in the order in which Enqueue was called,
// except that a panic in apply can reorder the changes that were waiting. Call the returned
// function at most once.
func (j *Journal[C, R]) Enqueue(change C) (wait func(context.Context) (R, error), err error) {
	waitForLog, err := j.Log.Enqueue(change)
	if err != nil {
		return nil, toProblem(err)
	}
	return func(ctx context.Context) (R, error) {
		result, err := waitForLog(ctx)
		return j.finishRequest(ctx, change, result, err)
	}, nil
}

// finishRequest converts the result of a proposed change into the result for the caller. If the
// change failed only because Apply panicked on another change, finishRequest proposes the change
// again, as often as needed.
func (j *Journal[C, R]) finishRequest(ctx context.Context, change C, result R, err error) (R, error) {
	for {
		failed, ok := errors.AsType[*failedRequest](err)
		if !ok {
			return result, toProblem(err)
		}
		waitErr := j.awaitUnblocked(ctx)
		skipped := false
		j.Read(func() { skipped = failed.panic.withdrawn })
		outcome := sharedlog.OutcomeOf(err)
		if skipped {
			outcome = sharedlog.NotApplied
		}
		switch {
		case failed.causedPanic:
			cause := fmt.Errorf("journal: %s", failed.panic)
			return result, internalError(&sharedlog.Error{Outcome: outcome, Err: cause})
		case waitErr != nil || outcome != sharedlog.NotApplied:
			return result, toProblem(&sharedlog.Error{Outcome: outcome, Err: cmp.Or(waitErr, err)})
		}
		result, err = j.Log.Propose(ctx, change)
	}
}

// Fresh returns once the state includes every change that was stored when Fresh was called. It fails
// if the store is unreachable or the journal has stopped.
func (j *Journal[C, R]) Fresh(ctx context.Context) error {
	if err := j.Log.Fresh(ctx); err != nil {
		return toProblem(err)
	}
	if j.blockedErr() == nil {
		return nil
	}
	if err := j.awaitUnblocked(ctx); err != nil {
		return toProblem(&sharedlog.Error{Outcome: sharedlog.NotApplied, Err: err})
	}
	return nil
}

// blockedErr returns why the machine does not apply changes at the moment, or nil.
func (j *Journal[C, R]) blockedErr() error {
	var err error
	j.Read(func() { err = j.machine.blockedErr() })
	return err
}

// awaitUnblocked waits until the skip record that the machine needs is in the log. It fails if the
// machine has stopped, or if the record does not arrive in time.
//
// If this process must write the skip record, it does so before Fresh returns. Waiting is therefore
// needed only on a shared log, where another process may have to write the record. However, another
// entry can panic right after Fresh returns. An entry therefore counts as stuck only if it still
// blocks the machine after a second Fresh.
func (j *Journal[C, R]) awaitUnblocked(ctx context.Context) error {
	lastBlockingEntry := ""
	for {
		if err := j.Log.Fresh(ctx); err != nil {
			return err
		}
		err := j.blockedErr()
		blocked, ok := errors.AsType[*blockedError](err)
		if !ok {
			return err
		}
		if blocked.entry != lastBlockingEntry {
			lastBlockingEntry = blocked.entry
			continue
		}
		if !j.Shared() || time.Since(blocked.since) > skipTimeout {
			return err
		}
		if err := wait.Sleep(ctx, skipPollInterval); err != nil {
			return err
		}
	}
}

// Close lets the changes in progress finish. It returns the error that stopped the journal, if any.
func (j *Journal[C, R]) Close() error {
	if err := j.Log.Close(); err != nil {
		return err
	}
	return j.blockedErr()
}

var (
	journalStopped = live.Failure{
		Err:    sharedlog.ErrStopped,
		Status: http.StatusServiceUnavailable,
		Code:   "log-stopped",
		Detail: "the journal has stopped; the service's log has the reason",
	}
	storeUnreachable = live.Failure{
		Status: http.StatusServiceUnavailable,
		Code:   "store-unreachable",
		Detail: "the store is not responding",
	}
)

// toProblem converts an error from the shared log to the serve.Problem that a client receives. The
// result wraps err.
func toProblem(err error) error {
	if err == nil || errors.Is(err, context.Canceled) {
		return err // package serve recognizes a client that has disconnected
	}
	if problem, ok := errors.AsType[*serve.Error](err); ok {
		return problem.Outcome(sharedlog.OutcomeOf(err).String()).Because(err)
	}
	if problem, ok := live.Problem(err, journalStopped); ok {
		return problem
	}
	if problem, ok := live.Problem(err, storeUnreachable); ok {
		return problem
	}
	return err
}

// internalError returns a 500 response whose cause is logged, but not sent to the client.
func internalError(cause error) *serve.Error {
	problem := serve.Problem(http.StatusInternalServerError, "internal", "")
	return problem.Outcome(sharedlog.OutcomeOf(cause).String()).Because(cause)
}
