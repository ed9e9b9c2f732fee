// Package journal keeps the state of a small service: every change is written down before it is answered, and the state is what
// the changes made, in their order. It is package live over package store with the simplest of machines.
//
// The log holds each change as JSON, and is read from its beginning at every start: some 100,000 changes a second. A state that
// takes too long so, or wants to refuse a change by what others wrote a moment before, has a machine of its own: see package live.
package journal

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"dongne/internal/sharedlog"
	"dongne/internal/sharedlog/live"
	"dongne/internal/sharedlog/store"
)

// openMax is how long an etcd may take to answer at the start.
const openMax = 30 * time.Second

// Journal accepts changes through Propose. Read runs a function while apply does not run. Fresh and
// PollEvery bring in the changes of other processes.
type Journal[C, R any] struct {
	*live.Log[C, R]
}

// Open reads the journal of a service, where the variables STORE and DATA_DIR say. It calls apply for every change that is in
// it, in order, and from then on for each new one, those of other processes too, one call at a time; what apply returns is the
// answer of Propose. The state must come from these calls alone: at is when the change was written, and the same at every start.
func Open[C, R any](ctx context.Context, getenv func(string) string, service string, apply func(at time.Time, change C) R) (*Journal[C, R], error) {
	place, err := store.Open(store.Where(getenv), getenv("DATA_DIR"), service)
	if err != nil {
		return nil, fmt.Errorf("STORE: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, openMax)
	defer cancel()
	if err := place.Await(ctx, slog.New(slog.DiscardHandler)); err != nil {
		return nil, err
	}
	name, err := place.JournalName(ctx)
	if err != nil {
		return nil, err
	}
	engine, _, err := place.Log(ctx, name)
	if err != nil {
		return nil, err
	}
	log, err := live.Start(ctx, engine, machine[C, R]{apply}, live.Options{})
	if err != nil {
		return nil, err
	}
	return &Journal[C, R]{log}, nil
}

// Close lets the changes under way finish.
func (j *Journal[C, R]) Close() error { return j.Log.Close() }

type machine[C, R any] struct {
	apply func(at time.Time, change C) R
}

// Prepare implements sharedlog.StateMachine: each request is a command.
func (machine[C, R]) Prepare(_ sharedlog.Position, changes []C) []sharedlog.Prepared[R] {
	prepared := make([]sharedlog.Prepared[R], len(changes))
	for i, change := range changes {
		data, err := json.Marshal(change)
		if err != nil {
			panic("journal: a change has no JSON: " + err.Error())
		}
		prepared[i].Commands = [][]byte{data}
	}
	return prepared
}

// Apply implements sharedlog.StateMachine.
func (m machine[C, R]) Apply(b *sharedlog.Batch) []R {
	answers := make([]R, len(b.Commands))
	for i, command := range b.Commands {
		var change C
		if err := json.Unmarshal(command.Data, &change); err != nil {
			panic(fmt.Sprintf("journal: slot %d holds no change: %v", b.Slot, err)) // its checksum holds: other code wrote it
		}
		answers[i] = m.apply(time.Unix(0, b.Time).UTC(), change)
	}
	return answers
}

// Snapshot implements sharedlog.StateMachine: there are none.
func (machine[C, R]) Snapshot() ([]byte, bool) { return nil, false }

// Restore implements sharedlog.StateMachine.
func (machine[C, R]) Restore([]byte) error {
	return errors.New("journal: there are no snapshots to restore")
}
