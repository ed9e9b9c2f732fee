package control

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"dongne/internal/gossip"
	"dongne/internal/wire"
)

const (
	snapshotVersion = 1
	// maxRetained and maxRetainedBytes bound what is kept for peers that are away. Beyond, overtaken entries go even if some
	// peer has not shown that it has them and what overtook them; it will be sent the latter alone.
	maxRetained        = 16_384
	maxRetainedBytes   = 64 << 20
	compactStep        = 256 // entries
	entryOverheadBytes = 32  // bytes that an entry without data counts in a message
)

// retainedEntry is a gossip entry that is not empty, and what its data says.
type retainedEntry struct {
	gossip.Entry
	entry Entry
}

// A history is what this node has of every origin's log: how much, and of which entries more than the number. The log's
// other entries are empty, and read as such. It is gossip's storage.
type history struct {
	state     State
	vector    gossip.Vector
	retained  map[gossip.Origin][]retainedEntry // by sequence number
	count     int
	bytes     int // of data
	compactAt int // count at which to compact
}

func newHistory() *history {
	return &history{vector: gossip.Vector{}, retained: map[gossip.Origin][]retainedEntry{}, compactAt: compactStep}
}

// add takes in its origin's next entry. It returns what the entry says, and whether a register has its value from it
// now.
func (h *history) add(g gossip.Entry) (e Entry, current bool, err error) {
	if g.Seq != h.vector[g.Origin]+1 {
		return e, false, fmt.Errorf("control: entry %d of %v does not follow entry %d",
			g.Seq, g.Origin, h.vector[g.Origin])
	}
	if len(g.Data) > 0 {
		if e, err = decodeEntry(g.Data); err != nil {
			return e, false, fmt.Errorf("control: entry %d of %v: %w", g.Seq, g.Origin, err)
		}
		current = h.retain(retainedEntry{g, e})
	}
	h.vector[g.Origin] = g.Seq
	return e, current, nil
}

func (h *history) retain(k retainedEntry) (current bool) {
	k.Data = bytes.Clone(k.Data) // it is a part of a whole slot, or snapshot
	h.retained[k.Origin] = append(h.retained[k.Origin], k)
	h.count++
	h.bytes += len(k.Data)
	return h.state.Apply(k.entry)
}

// Entries implements gossip.Storage.
func (h *history) Entries(o gossip.Origin, after uint64, maxBytes int) []gossip.Entry {
	var entries []gossip.Entry
	log := h.retained[o]
	i, _ := slices.BinarySearchFunc(log, after+1, func(k retainedEntry, seq uint64) int { return cmp.Compare(k.Seq, seq) })
	for seq := after + 1; seq <= h.vector[o]; seq++ {
		e := gossip.Entry{Origin: o, Seq: seq, Deps: gossip.Vector{}}
		if i < len(log) && log[i].Seq == seq {
			e = log[i].Entry
			i++
		}
		if maxBytes -= len(e.Data) + entryOverheadBytes; maxBytes < 0 && len(entries) > 0 {
			break
		}
		entries = append(entries, e)
	}
	return entries
}

// compact forgets what nobody needs any more, once enough has come. stable says what every peer has shown that it has.
func (h *history) compact(stableVector func() gossip.Vector) {
	if h.count < h.compactAt && h.bytes < maxRetainedBytes {
		return
	}
	isObsolete := h.obsoleteFilter(stableVector())
	count, size := 0, 0
	for o, log := range h.retained {
		log = slices.DeleteFunc(log, func(k retainedEntry) bool { return isObsolete(k) && !h.state.inAudit(k.entry) })
		for i, k := range log {
			if k.entry.Value != nil && isObsolete(k) {
				log[i].entry = k.entry.withoutValue()
				log[i].Data = log[i].entry.encode()
			}
			count++
			size += len(log[i].Data)
		}
		h.retained[o] = log
	}
	h.count, h.bytes = count, size
	h.compactAt = count + max(count, compactStep)
}

// obsoleteFilter returns what says of which entries nobody needs the value: every peer has them, and one that overtook them.
func (h *history) obsoleteFilter(stable gossip.Vector) func(retainedEntry) bool {
	if h.count > maxRetained || h.bytes > maxRetainedBytes {
		stable = h.vector
	}
	newestStable := map[register]Entry{} // the newest that every peer has
	for o, log := range h.retained {
		for _, k := range log {
			if previous, ok := newestStable[k.entry.register()]; k.Seq <= stable[o] && k.entry.Value != nil && (!ok || previous.compare(k.entry) < 0) {
				newestStable[k.entry.register()] = k.entry
			}
		}
	}
	return func(k retainedEntry) bool {
		newer, ok := newestStable[k.entry.register()]
		return k.Seq <= stable[k.Origin] && ok && k.entry.compare(newer) < 0
	}
}

// snapshot returns the history's bytes:
//
//	n(version 1) n(length of vector) vector n(count) { n(length) entry }
//
// n is an unsigned varint, vector and entry as package gossip writes them, entries by origin and sequence number.
func (h *history) snapshot() []byte {
	b := binary.AppendUvarint(nil, snapshotVersion)
	b = wire.AppendString(b, h.vector.AppendBinary(nil))
	b = binary.AppendUvarint(b, uint64(h.count))
	for _, o := range h.vector.Origins() {
		for _, k := range h.retained[o] {
			b = wire.AppendString(b, k.AppendBinary(nil))
		}
	}
	return b
}

// restoreHistory decodes what snapshot returned. It fails if the data is damaged or too new.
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
	h.compactAt = h.count + max(h.count, compactStep)
	return h, nil
}

// restoreEntry adds an entry of a snapshot. It fails unless the entry is in order and in h.have.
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
