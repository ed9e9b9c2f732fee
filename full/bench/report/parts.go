package report

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
)

// A part is a section of a benchmark that can run independently.
type part struct {
	name   string
	weight int // the part's share of the time, relative to the other parts
	run    func(ctx context.Context) error
}

// Part registers a part of the benchmark, which Run executes later. The weight determines the
// part's share of the time.
func (r *Report) Part(name string, weight int, run func(ctx context.Context) error) {
	r.parts = append(r.parts, part{name, weight, run})
}

// Run runs the selected parts in order and then calls Finish. Each part gets its share of the
// remaining time. Unused time goes to the later parts, so add the longest part last.
func (r *Report) Run(ctx context.Context, o Options) error {
	r.parts = slices.DeleteFunc(r.parts, func(p part) bool { return !o.Wants(p.name) })
	remainingWeight := 0
	for _, part := range r.parts {
		remainingWeight += part.weight
	}
	for _, part := range r.parts {
		r.currentPart = part.name
		r.runPart(ctx, part, float64(part.weight)/float64(remainingWeight))
		r.currentPart = ""
		remainingWeight -= part.weight
	}
	return r.Finish()
}

// runPart runs a part within a share of the remaining time, and records a timeout or a failure.
func (r *Report) runPart(ctx context.Context, part part, share float64) {
	if ctx.Err() != nil {
		r.skipped = append(r.skipped, part.name)
		return
	}
	ctx, cancel := WithTimeShare(ctx, share)
	defer cancel()
	r.lastStep = ""
	err := part.run(ctx)
	if isExpired(ctx) && err != nil {
		// The deadline caused the error, for example by closing a connection.
		// Report the part's last step as skipped, or the entire part if it has logged no step.
		r.skipped = append(r.skipped, strings.TrimSuffix(r.withPartName(r.lastStep), ": "))
	} else if err != nil {
		r.Failed = errors.Join(r.Failed, fmt.Errorf("%s: %w", part.name, err))
	}
}

// NoteSkipped records a measurement that was skipped for lack of time.
func (r *Report) NoteSkipped(format string, args ...any) {
	r.skipped = append(r.skipped, r.withPartName(fmt.Sprintf(format, args...)))
}

// TimeLeft returns the time until ctx's deadline, or the maximum duration if it has none.
func TimeLeft(ctx context.Context) time.Duration {
	if deadline, ok := ctx.Deadline(); ok {
		return time.Until(deadline)
	}
	return math.MaxInt64
}

// WithTimeShare returns a context that expires after the given fraction (0 to 1) of ctx's remaining
// time.
func WithTimeShare(ctx context.Context, share float64) (context.Context, context.CancelFunc) {
	if _, ok := ctx.Deadline(); !ok {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, time.Duration(share*float64(TimeLeft(ctx))))
}

// isExpired reports whether ctx is done or its deadline has passed. It checks the deadline too,
// because a connection with the same deadline can fail slightly before ctx.Err is set.
func isExpired(ctx context.Context) bool { return ctx.Err() != nil || TimeLeft(ctx) <= 0 }
