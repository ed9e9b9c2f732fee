//go:build system

package enginetest_test

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/sharedlog/live"
)

// mutants lists engines with a deliberate bug, each with the subtest of the suite that must catch
// it.
var mutants = map[string]struct {
	test string
	wrap func(*enginetest.Memory) live.Engine
}{
	"overwrites": {"SlotIsCreatedOnce", func(m *enginetest.Memory) live.Engine {
		return newOverwrites(m)
	}},
	"caches absence": {"AbsentSlots", func(m *enginetest.Memory) live.Engine {
		return &cachesAbsence{Memory: m}
	}},
	"every creator wins":  {"OneCreatorWins", func(m *enginetest.Memory) live.Engine { return alwaysCreated{m} }},
	"truncates":           {"BigSlots", func(m *enginetest.Memory) live.Engine { return truncates{m} }},
	"creates below floor": {"Trimmed", func(m *enginetest.Memory) live.Engine { return noFloor{m} }},
	"old snapshots":       {"Snapshots", func(m *enginetest.Memory) live.Engine { return oldSnapshots{m} }},
	"always created": {"ConcurrentProposals", func(m *enginetest.Memory) live.Engine {
		return alwaysCreated{m}
	}},
}

// overwrites is an engine in which a second create of a slot replaces its content.
type overwrites struct {
	*enginetest.Memory
	own map[uint64][]byte
}

func newOverwrites(m *enginetest.Memory) overwrites { return overwrites{m, map[uint64][]byte{}} }

func (o overwrites) Create(ctx context.Context, slot uint64, data []byte) (sharedlog.Outcome, error) {
	o.own[slot] = data
	return o.Memory.Create(ctx, slot, data)
}

func (o overwrites) Get(ctx context.Context, slot uint64) ([]byte, error) {
	if data, ok := o.own[slot]; ok {
		return data, nil
	}
	return o.Memory.Get(ctx, slot)
}

// cachesAbsence is an engine that never reads a slot again after it was absent.
type cachesAbsence struct {
	*enginetest.Memory
	absent sync.Map
}

func (r *cachesAbsence) Get(ctx context.Context, slot uint64) ([]byte, error) {
	if err, ok := r.absent.Load(slot); ok {
		return nil, err.(error)
	}
	data, err := r.Memory.Get(ctx, slot)
	if err != nil {
		r.absent.Store(slot, err)
	}
	return data, err
}

// alwaysCreated is an engine that reports Created even if the slot was taken.
type alwaysCreated struct{ *enginetest.Memory }

func (e alwaysCreated) Create(ctx context.Context, slot uint64, data []byte) (sharedlog.Outcome, error) {
	e.Memory.Create(ctx, slot, data)
	return sharedlog.Created, nil
}

// truncates is an engine that stores only the first 64 KiB of a slot.
type truncates struct{ *enginetest.Memory }

func (c truncates) Create(ctx context.Context, slot uint64, data []byte) (sharedlog.Outcome, error) {
	return c.Memory.Create(ctx, slot, data[:min(len(data), 64<<10)])
}

// noFloor is an engine that reports Created for a trimmed slot.
type noFloor struct{ *enginetest.Memory }

func (n noFloor) Create(ctx context.Context, slot uint64, data []byte) (sharedlog.Outcome, error) {
	outcome, err := n.Memory.Create(ctx, slot, data)
	if _, getErr := n.Memory.Get(ctx, slot); errors.Is(getErr, sharedlog.ErrTrimmed) {
		return sharedlog.Created, nil
	}
	return outcome, err
}

// oldSnapshots is an engine that silently drops the snapshot of any slot after slot 1.
type oldSnapshots struct{ *enginetest.Memory }

func (o oldSnapshots) SaveSnapshot(ctx context.Context, slot uint64, data []byte) error {
	if slot > 1 {
		return nil
	}
	return o.Memory.SaveSnapshot(ctx, slot, data)
}

// Each mutant runs in its own process, and must fail the subtest that checks for its bug.
func TestMutants(t *testing.T) {
	const variable = "ENGINETEST_MUTANT"
	if name := os.Getenv(variable); name != "" {
		enginetest.Run(t, func(*testing.T) func(*testing.T) live.Engine {
			m := enginetest.NewMemory()
			return func(*testing.T) live.Engine { return mutants[name].wrap(m.Another()) }
		})
		return
	}
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	for name, mutant := range mutants {
		t.Run(name, func(t *testing.T) {
			cmd := exec.Command(program, "-test.run", "^TestMutants$/^"+mutant.test+"$", "-test.timeout", "5m")
			cmd.Env = append(os.Environ(), variable+"="+name)
			out, err := cmd.CombinedOutput()
			if want := "--- FAIL: TestMutants/" + mutant.test; err == nil || !strings.Contains(string(out), want) {
				t.Errorf("the suite returned %v, want the subtest to fail:\n%s", err, out)
			}
		})
	}
}
