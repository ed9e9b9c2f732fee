package serve

import (
	"context"
	"errors"
)

type abortKey struct{}

// An abortError wraps the error that was passed to Abort. It is the cause of the canceled context,
// and lets Abortable distinguish an abort from other cancellations.
type abortError struct{ error }

// Abortable calls run with a context that [Abort] can cancel. It returns the error that was passed
// to the first Abort call or, if there was none, the error that run returned. Program.Main calls
// every service this way. Call Abortable yourself only to handle the error instead of exiting.
func Abortable(ctx context.Context, run func(ctx context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	err := run(context.WithValue(ctx, abortKey{}, cancel))
	if aborted, ok := errors.AsType[abortError](context.Cause(ctx)); ok {
		return aborted.error // run's own error usually results from the abort
	}
	return err
}

// Abort stops a service that cannot continue. The service shuts down as it does after SIGTERM, and
// the process then prints err and exits with code 1.
//
// ctx must be derived from the context of the service's run function, and may be done already.
// Abort does not wait. It affects only the innermost [Abortable], and does nothing if there is none.
func Abort(ctx context.Context, err error) {
	if cancel, ok := ctx.Value(abortKey{}).(context.CancelCauseFunc); ok {
		cancel(abortError{err})
	}
}
