package history

import (
	"cmp"
	"slices"
)

// A buffer holds the entries of an index that are not in a run yet.
type buffer struct {
	// groups maps the hash of each group to the group's entries, which are sorted by item.
	groups     map[uint64][]entry
	values     []byte
	valueBytes int
	entryCount int
}

// An entry is an item, and the offset of its value in buffer.values.
type entry struct {
	item   uint64
	offset int
}

// These are estimates of the memory that a buffer uses in addition to its values.
const (
	groupOverheadBytes = 64
	entryOverheadBytes = 24
)

func newBuffer(valueBytes int) *buffer {
	return &buffer{groups: map[uint64][]entry{}, valueBytes: valueBytes}
}

func (b *buffer) reset() {
	clear(b.groups)
	b.values = b.values[:0]
	b.entryCount = 0
}

func (b *buffer) put(hash, item uint64, value []byte) {
	entries := b.groups[hash]
	i, found := searchEntries(entries, item)
	e := entry{item: item, offset: len(b.values)}
	b.values = append(b.values, value...) // keep the old value, which a reader might be using
	if found {
		entries[i] = e
		return
	}
	b.groups[hash] = slices.Insert(entries, i, e)
	b.entryCount++
}

// moveTo moves all entries to an older buffer.
func (b *buffer) moveTo(older *buffer) {
	for hash, entries := range b.groups {
		for _, e := range entries {
			older.put(hash, e.item, b.value(e))
		}
	}
	b.reset()
}

func (b *buffer) value(e entry) []byte { return b.values[e.offset:][:b.valueBytes:b.valueBytes] }

// searchEntries returns the position of an item among the entries, and true. If the item is absent,
// it returns the position at which to insert the item, and false.
func searchEntries(entries []entry, item uint64) (int, bool) {
	if len(entries) == 0 || entries[len(entries)-1].item < item {
		return len(entries), false // the common case: a new item belongs at the end
	}
	return slices.BinarySearchFunc(entries, item, func(e entry, item uint64) int {
		return cmp.Compare(e.item, item)
	})
}

func (b *buffer) memoryBytes() int {
	return len(b.groups)*groupOverheadBytes + b.entryCount*entryOverheadBytes + len(b.values)
}

// writeTo adds all entries to a run.
func (b *buffer) writeTo(w *runWriter) {
	type hashedEntry struct {
		hash uint64
		entry
	}
	// Copy all entries into one slice and sort that. Sorting only the hashes and then looking up
	// each group in the map would be slower, because the lookups miss the CPU's cache.
	sorted := make([]hashedEntry, 0, b.entryCount)
	for hash, entries := range b.groups {
		for _, e := range entries {
			sorted = append(sorted, hashedEntry{hash, e})
		}
	}
	slices.SortFunc(sorted, func(a, b hashedEntry) int {
		if a.hash != b.hash {
			return cmp.Compare(a.hash, b.hash)
		}
		return cmp.Compare(a.item, b.item)
	})
	for _, e := range sorted {
		w.add(e.hash, e.item, b.value(e.entry))
	}
}
