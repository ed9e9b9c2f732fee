package enginetest

import (
	"bytes"
	"context"
	"fmt"
	"sync"

	"dongne/full/internal/sharedlog"
)

// Memory is an in-memory engine for tests. Any number of replicas can use one Memory, or several
// that share their slots (see Another).
//
// Set the hooks before you use the engine. Each is called once per operation with no lock held, so
// it can block to delay that operation.
type Memory struct {
	// OnCreate is called before a Create takes effect. If it returns an error, the Create has no
	// effect and its outcome is Unknown.
	OnCreate func(slot uint64) error
	// OnCreated is called after a Create has taken effect. An error simulates a lost response, so
	// the outcome is Unknown.
	OnCreated func(slot uint64) error
	// OnGet is called before a Get. If it returns an error, the Get fails with it.
	OnGet func(slot uint64) error

	slots *slots
}

type slots struct {
	mu       sync.Mutex
	data     map[uint64][]byte // guarded by mu
	floor    uint64            // guarded by mu
	snapshot []byte            // guarded by mu
}

// NewMemory returns an empty log.
func NewMemory() *Memory { return &Memory{slots: &slots{data: map[uint64][]byte{}, floor: 1}} }

// Another returns another engine for the same log, with its own hooks.
func (m *Memory) Another() *Memory { return &Memory{slots: m.slots} }

// Create implements live.Engine.
func (m *Memory) Create(_ context.Context, slot uint64, data []byte) (sharedlog.Outcome, error) {
	if err := callHook(m.OnCreate, slot); err != nil {
		return sharedlog.Unknown, err
	}
	outcome := m.slots.create(slot, data)
	if err := callHook(m.OnCreated, slot); err != nil {
		return sharedlog.Unknown, err
	}
	return outcome, nil
}

func (s *slots) create(slot uint64, data []byte) sharedlog.Outcome {
	s.mu.Lock()
	defer s.mu.Unlock()
	stored, exists := s.data[slot]
	if exists && bytes.Equal(stored, data) {
		return sharedlog.Created // by an earlier attempt, whose response was lost
	}
	if exists || slot < s.floor {
		return sharedlog.Taken
	}
	s.data[slot] = bytes.Clone(data)
	return sharedlog.Created
}

// Get implements live.Engine.
func (m *Memory) Get(_ context.Context, slot uint64) ([]byte, error) {
	if err := callHook(m.OnGet, slot); err != nil {
		return nil, err
	}
	m.slots.mu.Lock()
	defer m.slots.mu.Unlock()
	if data, ok := m.slots.data[slot]; ok {
		return data, nil
	}
	if slot < m.slots.floor {
		return nil, fmt.Errorf("memory: slot %d: %w", slot, sharedlog.ErrTrimmed)
	}
	return nil, fmt.Errorf("memory: slot %d: %w", slot, sharedlog.ErrAbsent)
}

// Trim moves the floor up and removes the slots below it.
func (m *Memory) Trim(_ context.Context, floor uint64) error {
	m.slots.mu.Lock()
	defer m.slots.mu.Unlock()
	for ; m.slots.floor < floor; m.slots.floor++ {
		delete(m.slots.data, m.slots.floor)
	}
	return nil
}

// SaveSnapshot implements live.SnapshotStore.
func (m *Memory) SaveSnapshot(_ context.Context, _ uint64, data []byte) error {
	m.slots.mu.Lock()
	defer m.slots.mu.Unlock()
	m.slots.snapshot = bytes.Clone(data)
	return nil
}

// LoadSnapshot implements live.SnapshotStore.
func (m *Memory) LoadSnapshot(context.Context) ([]byte, error) {
	m.slots.mu.Lock()
	defer m.slots.mu.Unlock()
	if m.slots.snapshot == nil {
		return nil, fmt.Errorf("memory: %w: no snapshot", sharedlog.ErrAbsent)
	}
	return m.slots.snapshot, nil
}

func callHook(hook func(uint64) error, slot uint64) error {
	if hook == nil {
		return nil
	}
	return hook(slot)
}
