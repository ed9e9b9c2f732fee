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

// part is a piece of a benchmark that can be measured without the others.
type part struct {
	name   string
	weight int // its share of the time, relative to the others
	run    func(ctx context.Context) error
}

// Part adds a part for Run.
func (r *Report) Part(name string, weight int, run func(ctx context.Context) error) {
	r.parts = append(r.parts, part{name, weight, run})
}

// Run runs the wanted parts in order and then calls Finish. Each gets its share of the remaining
// time and leaves what it does not need to the later ones, so add the longest one last.
func (r *Report) Run(ctx context.Context, o Options) error {
	r.parts = slices.DeleteFunc(r.parts, func(p part) bool { return !o.Wants(p.name) })
	weights := 0
	for _, part := range r.parts {
		weights += part.weight
	}
	for _, part := range r.parts {
		r.part = part.name
		r.run(ctx, part, float64(part.weight)/float64(weights))
		r.part = ""
		weights -= part.weight
	}
	return r.Finish()
}

func (r *Report) run(ctx context.Context, part part, share float64) {
	if ctx.Err() != nil {
		r.missing = append(r.missing, part.name)
		return
	}
	ctx, cancel := Share(ctx, share)
	defer cancel()
	r.doing = ""
	if err := part.run(ctx); over(ctx) && err != nil { // of a connection that was closed, or the like
		r.missing = append(r.missing, strings.TrimSuffix(r.named(r.doing), ": "))
	} else if err != nil {
		r.Failed = errors.Join(r.Failed, fmt.Errorf("%s: %w", part.name, err))
	}
}

// Miss notes something that there was no time for.
func (r *Report) Miss(format string, args ...any) {
	r.missing = append(r.missing, r.named(fmt.Sprintf(format, args...)))
}

// Left is how much time there is until ctx ends by itself.
func Left(ctx context.Context) time.Duration {
	if deadline, ok := ctx.Deadline(); ok {
		return time.Until(deadline)
	}
	return math.MaxInt64
}

// Share gives a share of the time that is left.
func Share(ctx context.Context, share float64) (context.Context, context.CancelFunc) {
	if _, ok := ctx.Deadline(); !ok {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, time.Duration(share*float64(Left(ctx))))
}

// over reports whether ctx has ended or must end now: a connection that knows its deadline may fail a moment before.
func over(ctx context.Context) bool { return ctx.Err() != nil || Left(ctx) <= 0 }
