package journal

import (
	"fmt"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
	"time"

	"dongne/full/internal/sharedlog"
)

// A stopError explains why the journal accepts no changes. It matches sharedlog.ErrStopped.
type stopError struct{ reason error }

// Error returns the reason on one line.
func (e stopError) Error() string {
	return "journal: " + strings.ReplaceAll(e.reason.Error(), "\n", " ")
}

func (e stopError) Is(target error) bool { return target == sharedlog.ErrStopped }

// A blockedError is a stopError that is resolved when a skip record arrives.
type blockedError struct {
	stopError
	entry string // the ID of the entry that needs a skip record
	since time.Time
}

// A failedRequest is the error of a request that was not applied because of a panic.
type failedRequest struct {
	panic       *applyPanic
	causedPanic bool // the request's own change panicked
}

func (e *failedRequest) Error() string { return "journal: " + e.panic.String() }

func (e *failedRequest) Is(target error) bool { return target == sharedlog.ErrStopped }

// An applyPanic is a panic of the service's apply function.
type applyPanic struct {
	id        string // the entry's ID
	value     string
	source    string // file and line
	stack     string
	at        time.Time
	withdrawn bool // its writer, this process, has discarded the entry and the rest of its slot
}

// newApplyPanic describes the panic in progress. Call it from the deferred function that recovered.
func newApplyPanic(e *entry, value any) *applyPanic {
	return &applyPanic{
		id:     e.id(),
		value:  fmt.Sprint(value),
		source: panicSource(),
		stack:  string(debug.Stack()),
		at:     time.Now(),
	}
}

// panicSource returns the file and line of the innermost panicking function outside the runtime.
func panicSource() string {
	const ownFrames = 4 // Callers, panicSource, newApplyPanic and the deferred function
	callers := make([]uintptr, 16)
	frames := runtime.CallersFrames(callers[:runtime.Callers(ownFrames, callers)])
	for {
		frame, more := frames.Next()
		inRuntime := strings.HasPrefix(frame.Function, "runtime.") ||
			strings.HasPrefix(frame.Function, "internal/")
		if !inRuntime || !more {
			return fmt.Sprintf("%s:%d", filepath.Base(frame.File), frame.Line)
		}
	}
}

func (p *applyPanic) String() string {
	return fmt.Sprintf("entry %s panics at %s: %s", p.id, p.source, p.value)
}

// skipAdviceError returns the error for an entry that panics and that its writer has not discarded.
// skipVarIDs has the IDs that are already in JOURNAL_SKIP.
func (p *applyPanic) skipAdviceError(skipVarIDs map[string]bool) error {
	return fmt.Errorf("%s; it may have been acknowledged, so fix the apply function, "+
		"or discard the entry by starting once with %s", p, skipSetting(skipVarIDs, p.id))
}

// catchPanic calls f, which runs the service's code. If f panics, catchPanic returns the panic as
// an error.
func catchPanic(f func() error) (err error) {
	defer func() {
		if value := recover(); value != nil {
			err = fmt.Errorf("panic: %v", value)
		}
	}()
	return f()
}
