package enginetest

import (
	"context"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/live"
)

// Guesser is an engine with a deliberate bug. It reports Guess whenever the outcome of a Create is
// Unknown.
type Guesser struct {
	live.Engine
	Guess sharedlog.Outcome
}

// Create calls the wrapped engine, and replaces an Unknown outcome with Guess.
func (b Guesser) Create(ctx context.Context, slot uint64, data []byte) (sharedlog.Outcome, error) {
	o, err := b.Engine.Create(ctx, slot, data)
	if o == sharedlog.Unknown {
		return b.Guess, err
	}
	return o, err
}
