package enginetest

import (
	"context"

	"dongne/internal/sharedlog"
	"dongne/internal/sharedlog/live"
)

// Guesser is an engine that is wrong on purpose: it takes every unknown outcome for its belief.
type Guesser struct {
	live.Engine
	Guess sharedlog.Outcome
}

// Create is the engine's, but for the outcome.
func (b Guesser) Create(ctx context.Context, slot uint64, data []byte) (sharedlog.Outcome, error) {
	o, err := b.Engine.Create(ctx, slot, data)
	if o == sharedlog.Unknown {
		return b.Guess, err
	}
	return o, err
}
