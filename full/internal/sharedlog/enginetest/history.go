package enginetest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/live"
)

// Journal is a state machine that records every request that is applied to it, including
// duplicates. The response to a request is its position, starting at 1.
type Journal struct {
	mu    sync.Mutex
	items []string // guarded by mu
}

// Prepare implements sharedlog.Machine.
func (j *Journal) Prepare(_ sharedlog.Position, requests []string) []sharedlog.Prepared[int] {
	prepared := make([]sharedlog.Prepared[int], len(requests))
	for i, q := range requests {
		prepared[i].Commands = [][]byte{[]byte(q)}
	}
	return prepared
}

// Apply implements sharedlog.Machine.
func (j *Journal) Apply(b *sharedlog.Batch) (positions []int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, c := range b.Commands {
		j.items = append(j.items, string(c.Data))
		positions = append(positions, len(j.items))
	}
	return positions
}

// Abandon implements sharedlog.Machine.
func (j *Journal) Abandon() {}

// Snapshot implements sharedlog.Machine.
func (j *Journal) Snapshot() ([]byte, bool) {
	state, err := json.Marshal(j.Items())
	return state, err == nil
}

// Restore implements sharedlog.Machine.
func (j *Journal) Restore(state []byte) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	return json.Unmarshal(state, &j.items)
}

// RestoreFrom implements sharedlog.Streamed.
func (j *Journal) RestoreFrom(state io.Reader, _ int64) error {
	data, err := io.ReadAll(state)
	if err != nil {
		return err
	}
	return j.Restore(data)
}

// Items returns the requests in the order of the log.
func (j *Journal) Items() []string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.Clone(j.items)
}

// History records the requests to one or more replicas of a log, and their responses. It is safe
// for concurrent use.
type History struct {
	mu    sync.Mutex
	clock int // logical time, which advances when a call starts or returns; guarded by mu
	calls []*Call
}

// Call is one request and its outcome.
type Call struct {
	Item       string // unique among the calls
	Position   int    // position in the log, if the request was applied
	Outcome    sharedlog.Outcome
	Err        error
	Start, End int // logical times of the History; End is 0 until the call returns
}

// Propose proposes an item to a log and records the outcome. Each item may be proposed only once.
func (h *History) Propose(ctx context.Context, log *live.Log[string, int], item string) error {
	h.mu.Lock()
	h.clock++
	c := &Call{Item: item, Start: h.clock}
	h.calls = append(h.calls, c)
	h.mu.Unlock()
	position, err := log.Propose(ctx, item)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.clock++
	c.Position = position
	c.Outcome = sharedlog.OutcomeOf(err)
	c.Err = err
	c.End = h.clock
	return err
}

// Calls returns the recorded calls in the order in which they started.
func (h *History) Calls() []Call {
	h.mu.Lock()
	defer h.mu.Unlock()
	calls := make([]Call, len(h.calls))
	for i, c := range h.calls {
		calls[i] = *c
	}
	return calls
}

// Count returns the number of calls that returned with the given outcome.
func (h *History) Count(outcome sharedlog.Outcome) (n int) {
	for _, c := range h.Calls() {
		if c.End > 0 && c.Outcome == outcome {
			n++
		}
	}
	return n
}

// Check compares the calls with the items of the complete log, and returns all violations of these
// rules:
//   - An applied item appears once, at the position that its call returned.
//   - An item that was not applied does not appear. One with an unknown outcome appears at most
//     once.
//   - Every item in the log was proposed.
//   - If one call returned before another started, its item comes first.
func Check(calls []Call, items []string) error {
	var problems []error
	report := func(format string, args ...any) { problems = append(problems, fmt.Errorf(format, args...)) }
	positions := map[string]int{}
	for i, item := range items {
		if before := positions[item]; before > 0 {
			report("%q is at both position %d and position %d", item, before, i+1)
		}
		positions[item] = i + 1
	}
	byItem := map[string]Call{}
	for _, c := range calls {
		byItem[c.Item] = c
		switch position := positions[c.Item]; {
		case c.End == 0: // the call has not returned, so any outcome is valid
		case c.Outcome == sharedlog.Applied && position == 0:
			report("%q was acknowledged at position %d but is lost", c.Item, c.Position)
		case c.Outcome == sharedlog.Applied && position != c.Position:
			report("%q was acknowledged at position %d but is at %d", c.Item, c.Position, position)
		case c.Outcome == sharedlog.NotApplied && position > 0:
			report("%q was reported as not_applied (%v) but is at position %d", c.Item, c.Err, position)
		}
	}
	lastStarted := Call{} // the most recently started call among the items so far
	for _, item := range items {
		c, ok := byItem[item]
		if !ok {
			report("%q is at position %d but was never proposed", item, positions[item])
			continue
		}
		if c.Outcome == sharedlog.Applied && c.End > 0 && c.End < lastStarted.Start {
			report("%q comes after %q, which started after it returned", c.Item, lastStarted.Item)
		}
		if c.Start > lastStarted.Start {
			lastStarted = c
		}
	}
	return errors.Join(problems...)
}

// Replay reads the entire log, verifies that each slot follows from the previous one, and returns
// the commands and the number of slots. It retries a Get that fails with a temporary error until
// ctx is done.
func Replay(ctx context.Context, engine live.Engine) (items []string, tail uint64, err error) {
	var last sharedlog.Position
	var hash sharedlog.Hash
	for {
		data, err := engine.Get(ctx, last.Slot+1)
		switch {
		case errors.Is(err, sharedlog.ErrAbsent):
			return items, last.Slot, nil
		case errors.Is(err, sharedlog.ErrTrimmed), ctx.Err() != nil:
			return nil, 0, err
		case err != nil:
			continue
		}
		b, err := sharedlog.DecodeBatch(data)
		if err != nil {
			return nil, 0, fmt.Errorf("slot %d: %w", last.Slot+1, err)
		}
		if b.Slot != last.Slot+1 || b.Prev != hash || b.Time <= last.Time && last.Slot > 0 {
			return nil, 0, fmt.Errorf("slot %d does not follow from the one before", last.Slot+1)
		}
		for _, c := range b.Commands {
			items = append(items, string(c.Data))
		}
		last = sharedlog.Position{Slot: b.Slot, Time: b.Time}
		hash = sharedlog.Sum(data)
	}
}
