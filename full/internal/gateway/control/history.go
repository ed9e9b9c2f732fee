package control

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"dongne/full/internal/gossip"
	"dongne/full/internal/wire"
)

const (
	snapshotVersion = 1
	// maxRetained and maxRetainedBytes limit the entries that are retained for unreachable peers.
	// Normally, a superseded entry is retained until every peer has both that entry and a newer one
	// for the same register. Above these limits, it is dropped without waiting. A peer that returns
	// later then receives only the newer entry.
	maxRetained        = 16_384
	maxRetainedBytes   = 64 << 20
	compactStep        = 256 // the minimum number of new entries between compactions
	entryOverheadBytes = 32  // added to the size of each entry in a message
)

// A retainedEntry is a nonempty gossip entry together with its decoded data.
type retainedEntry struct {
	gossip.Entry
	entry Entry
}

// A history is this node's copy of the gossip logs of all gateways, and implements gossip.Storage.
// It records the length of each log, but retains the data of only some entries. For an entry whose
// data is not retained, the method Entries returns an entry without data.
type history struct {
	state         State
	vector        gossip.Vector
	retained      map[gossip.Origin][]retainedEntry // sorted by sequence number
	retainedCount int
	retainedBytes int // the total size of the retained data
	compactAt     int // the retainedCount that triggers the next compaction
}

func newHistory() *history {
	return &history{
		vector:    gossip.Vector{},
		retained:  map[gossip.Origin][]retainedEntry{},
		compactAt: compactStep,
	}
}

// add appends the next entry to its origin's log. It returns the decoded entry, and reports whether
// that entry now provides its register's current value. It fails if the entry is out of order or
// invalid.
func (h *history) add(g gossip.Entry) (e Entry, isCurrent bool, err error) {
	if g.Seq != h.vector[g.Origin]+1 {
		return e, false, fmt.Errorf("control: entry %d of %v does not follow entry %d",
			g.Seq, g.Origin, h.vector[g.Origin])
	}
	if len(g.Data) > 0 {
		e, err = decodeEntry(g.Data)
		if err != nil {
			return e, false, fmt.Errorf("control: entry %d of %v: %w", g.Seq, g.Origin, err)
		}
		isCurrent = h.retain(retainedEntry{g, e})
	}
	h.vector[g.Origin] = g.Seq
	return e, isCurrent, nil
}

func (h *history) retain(item retainedEntry) (isCurrent bool) {
	item.Data = bytes.Clone(item.Data) // do not keep the entire slot or snapshot in memory
	h.retained[item.Origin] = append(h.retained[item.Origin], item)
	h.retainedCount++
	h.retainedBytes += len(item.Data)
	return h.state.Apply(item.entry)
}

// Entries implements gossip.Storage.
func (h *history) Entries(o gossip.Origin, after uint64, maxBytes int) []gossip.Entry {
	var entries []gossip.Entry
	log := h.retained[o]
	i, _ := slices.BinarySearchFunc(log, after+1, func(item retainedEntry, seq uint64) int {
		return cmp.Compare(item.Seq, seq)
	})
	for seq := after + 1; seq <= h.vector[o]; seq++ {
		e := gossip.Entry{Origin: o, Seq: seq, Deps: gossip.Vector{}}
		if i < len(log) && log[i].Seq == seq {
			e = log[i].Entry
			i++
		}
		maxBytes -= len(e.Data) + entryOverheadBytes
		if maxBytes < 0 && len(entries) > 0 {
			break
		}
		entries = append(entries, e)
	}
	return entries
}

// compact drops the entries whose values are no longer needed. If such an entry is still in the
// audit log, compact removes only its value. compact does nothing until enough entries have
// accumulated. stableVector must return the vector of the entries that every peer has acknowledged.
func (h *history) compact(stableVector func() gossip.Vector) {
	if h.retainedCount < h.compactAt && h.retainedBytes < maxRetainedBytes {
		return
	}
	isObsolete := h.obsoleteFilter(stableVector())
	count, size := 0, 0
	for o, log := range h.retained {
		log = slices.DeleteFunc(log, func(item retainedEntry) bool {
			return isObsolete(item) && !h.state.inAudit(item.entry)
		})
		for i, item := range log {
			if item.entry.Value != nil && isObsolete(item) {
				log[i].entry = item.entry.withoutValue()
				log[i].Data = log[i].entry.encode()
			}
			count++
			size += len(log[i].Data)
		}
		h.retained[o] = log
	}
	h.retainedCount, h.retainedBytes = count, size
	h.compactAt = count + max(count, compactStep)
}

// obsoleteFilter returns a function that reports whether an entry's value is no longer needed. That
// is the case if every peer has both the entry and a newer one for the same register.
func (h *history) obsoleteFilter(stable gossip.Vector) func(retainedEntry) bool {
	if h.retainedCount > maxRetained || h.retainedBytes > maxRetainedBytes {
		stable = h.vector // over the limits, act as if every peer had every entry
	}
	newestStable := map[register]Entry{} // each register's newest entry that every peer has
	for o, log := range h.retained {
		for _, item := range log {
			if item.Seq > stable[o] || item.entry.Value == nil {
				continue
			}
			key := item.entry.register()
			previous, ok := newestStable[key]
			if !ok || previous.compare(item.entry) < 0 {
				newestStable[key] = item.entry
			}
		}
	}
	return func(item retainedEntry) bool {
		newer, ok := newestStable[item.entry.register()]
		return item.Seq <= stable[item.Origin] && ok && item.entry.compare(newer) < 0
	}
}

// snapshot encodes the history in this format:
//
//	n(version 1) n(length of vector) vector n(count) { n(length) entry }
//
// n is an unsigned varint. The vector and the entries use the encoding of package gossip. The
// entries are sorted by origin and sequence number.
func (h *history) snapshot() []byte {
	b := binary.AppendUvarint(nil, snapshotVersion)
	b = wire.AppendString(b, h.vector.AppendBinary(nil))
	b = binary.AppendUvarint(b, uint64(h.retainedCount))
	for _, o := range h.vector.Origins() {
		for _, item := range h.retained[o] {
			b = wire.AppendString(b, item.AppendBinary(nil))
		}
	}
	return b
}

// restoreHistory decodes a snapshot. It fails if the data is damaged or has a newer format version.
func restoreHistory(b []byte) (*history, error) {
	h, r := newHistory(), wire.NewReader(b)
	if version := r.Uvarint(); version != snapshotVersion {
		r.Failf("unsupported version %d, want %d", version, snapshotVersion)
	}
	var err error
	h.vector, err = gossip.ParseBinaryVector(r.Bytes())
	for n := r.Count(1); n > 0 && err == nil; n-- {
		err = h.restoreEntry(r.Bytes())
	}
	if err := cmp.Or(r.Err(), err, r.Close()); err != nil {
		return nil, fmt.Errorf("control: invalid snapshot: %w", err)
	}
	h.compactAt = h.retainedCount + max(h.retainedCount, compactStep)
	return h, nil
}

// restoreEntry adds an entry of a snapshot. It fails unless the entry is in order and h.vector
// covers it.
func (h *history) restoreEntry(data []byte) error {
	g, err := gossip.ParseEntry(data)
	if err != nil {
		return err
	}
	e, err := decodeEntry(g.Data)
	if err != nil {
		return err
	}
	log := h.retained[g.Origin]
	if g.Seq > h.vector[g.Origin] || len(log) > 0 && log[len(log)-1].Seq >= g.Seq {
		return fmt.Errorf("entry %d of %v is out of order", g.Seq, g.Origin)
	}
	h.retain(retainedEntry{g, e})
	return nil
}
