package control

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"dongne/full/internal/gossip"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/wait"
)

// machine implements the shared log's state machine. It is a separate type so that Node does not
// export these methods.
type machine struct{ *Node }

// Prepare converts local changes and peers' messages to commands for the next slot.
func (m machine) Prepare(_ sharedlog.Position, requests []*request) []sharedlog.Prepared[result] {
	m.mu.Lock()
	defer m.mu.Unlock()
	prepared := make([]sharedlog.Prepared[result], len(requests))
	// changed holds the registers that this slot changes. A further local change to one of them
	// must wait for a later slot.
	changed := map[register]bool{}
	for i, req := range requests {
		if req.message != nil {
			prepared[i] = m.prepareMessage(req, changed)
		} else {
			prepared[i] = m.prepareChange(req, changed)
		}
	}
	return prepared
}

// prepareMessage passes a peer's message to gossip, and returns its new entries as commands.
func (m machine) prepareMessage(req *request, changed map[register]bool) (p sharedlog.Prepared[result]) {
	for _, e := range m.gossip.Receive(m.driver.Elapsed(), req.from, *req.message) {
		if entry, err := decodeEntry(e.Data); err == nil {
			changed[entry.register()] = true
		}
		p.Commands = append(p.Commands, e.AppendBinary(nil))
	}
	m.recordPeerVector(req.from, req.message)
	p.Done = len(p.Commands) == 0
	return p
}

// prepareChange validates a local change and returns the entry to write. It returns a final result
// instead if the change is rejected or is a retry. It defers the change to a later slot if this
// slot already changes the register.
func (m machine) prepareChange(req *request, changed map[register]bool) (p sharedlog.Prepared[result]) {
	key := register{req.route, req.kind}
	if changed[key] {
		return sharedlog.Prepared[result]{Later: true}
	}
	reject := func(err error) sharedlog.Prepared[result] {
		return sharedlog.Prepared[result]{Done: true, Result: result{err: err}}
	}
	current := m.history.state.registers[key]
	isRetry := req.ID != "" && req.ID == current.RequestID &&
		req.By == current.By && req.description == current.What
	if req.idempotent && isRetry {
		return sharedlog.Prepared[result]{Done: true, Result: result{entry: current}}
	}
	isConditional := req.Unset || !req.Expect.IsZero()
	if isConditional && req.Expect != current.Stamp {
		return reject(fmt.Errorf("%w: the %s of %s has the stamp %q, not %q; read it again",
			ErrChanged, req.kind, req.route, current.Stamp, req.Expect))
	}
	value, err := req.nextValue(current.Value, m.options.Rand.Uint64())
	if err != nil {
		return reject(err)
	}
	now := m.cluster.Now()
	m.clock = m.clock.next(now, m.cluster.Self)
	e := Entry{
		Stamp:     m.clock,
		At:        now.UTC().Truncate(time.Millisecond),
		By:        req.By,
		RequestID: req.ID,
		Route:     req.route,
		Kind:      req.kind,
		What:      req.description,
	}
	e.Value, err = json.Marshal(value)
	if err != nil {
		panic(fmt.Sprintf("control: cannot encode a value: %v", err))
	}
	changed[key] = true
	entry := m.gossip.Append(m.driver.Elapsed(), e.encode())
	return sharedlog.Prepared[result]{Commands: [][]byte{entry.AppendBinary(nil)}}
}

// Abandon discards the prepared entries, which could not be written because the disk is full.
func (m machine) Abandon() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.gossip.Discard()
}

// Apply adds the entries of a persisted slot to the history.
func (m machine) Apply(b *sharedlog.Batch) []result {
	m.mu.Lock()
	defer m.mu.Unlock()
	results := make([]result, len(b.Commands))
	changedRoutes := map[string]bool{}
	for i, c := range b.Commands {
		e, err := gossip.ParseEntry(c.Data)
		if err == nil {
			var isCurrent bool
			results[i].entry, isCurrent, err = m.history.add(e)
			if isCurrent {
				changedRoutes[results[i].entry.Route] = true
			}
		}
		if err != nil {
			b.Unreadable = err
			return nil
		}
	}
	if m.gossip != nil { // nil while Open replays the log
		m.publish(changedRoutes, len(b.Commands))
	}
	return results
}

// publish makes the newly applied entries visible. It rebuilds the changed routes in the table,
// triggers the check for automatic rollbacks, and allows gossip to send the entries to the peers.
func (m machine) publish(changedRoutes map[string]bool, entryCount int) {
	if newest := m.history.state.Newest(); m.clock.Compare(newest) < 0 {
		m.clock = newest
	}
	table := m.Table()
	for name := range changedRoutes {
		table = table.withRoute(name, &m.history.state, m.cluster.Now())
	}
	m.table.Store(table)
	wait.Wake(m.guardDue)
	m.gossip.Persisted(m.driver.Elapsed(), entryCount)
	m.history.compact(m.gossip.Stable)
	m.checkSynced()
	m.driver.Kick()
}

// Snapshot implements sharedlog.Machine.
func (m machine) Snapshot() ([]byte, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.history.snapshot(), true
}

// Restore implements sharedlog.Machine. It fails if the node has already started.
func (m machine) Restore(b []byte) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.gossip != nil {
		return errors.New("control: cannot restore a snapshot while the node is running")
	}
	h, err := restoreHistory(b)
	if err == nil {
		m.history = h
	}
	return err
}

// storage implements gossip.Storage with the node's current history. Gossip calls it with Node.mu
// held.
type storage struct{ *Node }

// Entries implements gossip.Storage.
func (s storage) Entries(o gossip.Origin, after uint64, maxBytes int) []gossip.Entry {
	return s.history.Entries(o, after, maxBytes)
}
