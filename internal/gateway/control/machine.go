package control

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"dongne/internal/gossip"
	"dongne/internal/sharedlog"
	"dongne/internal/wait"
)

// machine is what the log drives: it is the node, without showing these methods to its users.
type machine struct{ *Node }

// Prepare decides on changes, and takes in peers' messages.
func (m machine) Prepare(_ sharedlog.Position, requests []*request) []sharedlog.Prepared[result] {
	m.mu.Lock()
	defer m.mu.Unlock()
	prepared := make([]sharedlog.Prepared[result], len(requests))
	changed := map[register]bool{} // what the slot changes already: who comes after it decides on what it made
	for i, req := range requests {
		if req.message != nil {
			prepared[i] = m.prepareMessage(req, changed)
		} else {
			prepared[i] = m.prepareChange(req, changed)
		}
	}
	return prepared
}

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

// prepareChange turns a change into the entry to write, or says why there is none.
func (m machine) prepareChange(req *request, changed map[register]bool) (p sharedlog.Prepared[result]) {
	key := register{req.route, req.kind}
	if changed[key] {
		return sharedlog.Prepared[result]{Later: true}
	}
	reject := func(err error) sharedlog.Prepared[result] {
		return sharedlog.Prepared[result]{Done: true, Result: result{err: err}}
	}
	current := m.history.state.registers[key]
	if req.idempotent && req.ID != "" && req.ID == current.RequestID && req.By == current.By && req.description == current.What {
		return sharedlog.Prepared[result]{Done: true, Result: result{entry: current}}
	}
	if (req.Unset || !req.Expect.IsZero()) && req.Expect != current.Stamp {
		return reject(fmt.Errorf("%w: the %s of %s has the stamp %q, not %q; read it again",
			ErrChanged, req.kind, req.route, current.Stamp, req.Expect))
	}
	value, err := req.nextValue(current.Value, m.options.Rand.Uint64())
	if err != nil {
		return reject(err)
	}
	now := m.cluster.Now()
	m.clock = m.clock.next(now, m.cluster.Self)
	e := Entry{Stamp: m.clock, At: now.UTC().Truncate(time.Millisecond), By: req.By, RequestID: req.ID,
		Route: req.route, Kind: req.kind, What: req.description}
	if e.Value, err = json.Marshal(value); err != nil {
		panic(fmt.Sprintf("control: cannot encode a value: %v", err))
	}
	changed[key] = true
	entry := m.gossip.Append(m.driver.Elapsed(), e.encode())
	return sharedlog.Prepared[result]{Commands: [][]byte{entry.AppendBinary(nil)}}
}

// Abandon forgets what was accepted: the disk was full.
func (m machine) Abandon() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.gossip.Discard()
}

// Apply takes in a slot that is on disk.
func (m machine) Apply(b *sharedlog.Batch) []result {
	m.mu.Lock()
	defer m.mu.Unlock()
	results := make([]result, len(b.Commands))
	routes := map[string]bool{}
	for i, c := range b.Commands {
		e, err := gossip.ParseEntry(c.Data)
		if err == nil {
			var current bool
			if results[i].entry, current, err = m.history.add(e); current {
				routes[results[i].entry.Route] = true
			}
		}
		if err != nil {
			b.Unreadable = err
			return nil
		}
	}
	if m.gossip != nil {
		m.publish(routes, len(b.Commands))
	}
	return results
}

// publish lets the world know of what was applied: requests, watchers and peers.
func (m machine) publish(routes map[string]bool, count int) {
	if newest := m.history.state.Newest(); m.clock.Compare(newest) < 0 {
		m.clock = newest
	}
	table := m.Table()
	for name := range routes {
		table = table.withRoute(name, &m.history.state, m.cluster.Now())
	}
	m.table.Store(table)
	wait.Wake(m.guardDue)
	m.gossip.Persisted(m.driver.Elapsed(), count)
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

// Restore implements sharedlog.Machine. It is called before anything else is.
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

// storage is the history as gossip reads it, while the node's lock is held.
type storage struct{ *Node }

// Entries implements gossip.Storage.
func (s storage) Entries(o gossip.Origin, after uint64, maxBytes int) []gossip.Entry {
	return s.history.Entries(o, after, maxBytes)
}
