package history

import (
	"fmt"
	"iter"
	"slices"
)

// A Key identifies a value in an Index. Keys with the same Group can be scanned in the order of
// their Item. For example, the group is a room and the item is a message ID.
type Key struct{ Group, Item uint64 }

// An Index maps keys to values of a fixed size. Keys cannot be deleted.
//
// It is a log-structured merge tree (O'Neil and others, 1996). New entries go to a buffer in
// memory, which is later saved as an immutable sorted file, called a run. Runs of similar size are
// merged, so their number grows only logarithmically. A lookup searches the buffers and then the
// runs, newest first. Each run has a Bloom filter of its groups, so a lookup in an unknown group
// reads only 64 bytes per run.
type Index struct {
	name       string
	valueBytes int
	runs       []*run    // oldest first
	buffers    []*buffer // oldest first; all but the last are being saved
	spare      *buffer   // a saved buffer whose memory can be reused, or nil
}

// Index declares an index whose values all have the size valueBytes, which can be 0. Call it once
// for each name. The name must be valid as a file name.
func (s *Store) Index(name string, valueBytes int) *Index {
	x := &Index{name: name, valueBytes: valueBytes, buffers: []*buffer{newBuffer(valueBytes)}}
	for _, f := range s.takeFiles(name) {
		x.runs = append(x.runs, newRun(f, s.salt))
	}
	s.indexes = append(s.indexes, x)
	return x
}

// Put sets the value of a key to a copy of value. It panics if the value has the wrong size. Do not
// call it during a scan of the same index.
func (x *Index) Put(key Key, value []byte) {
	if len(value) != x.valueBytes {
		panic(fmt.Sprintf("history: a value of %s has %d bytes, want %d", x.name, len(value), x.valueBytes))
	}
	x.buffers[len(x.buffers)-1].put(hashGroup(key.Group), key.Item, value)
}

// freezeBuffer sets the current buffer aside to be saved, and starts a new one. It does nothing if
// the current buffer is empty. If a failed Flush has left a frozen buffer behind, freezeBuffer
// moves the current entries into that buffer instead, so that an index never has more than two
// buffers.
func (x *Index) freezeBuffer() {
	current := x.buffers[len(x.buffers)-1]
	if len(current.groups) == 0 {
		return
	}
	if len(x.buffers) > 1 {
		current.moveTo(x.buffers[0])
		return
	}
	next := x.spare
	x.spare = nil
	if next == nil {
		next = newBuffer(x.valueBytes)
	}
	next.reset()
	x.buffers = append(x.buffers, next)
}

// dropBuffers removes the oldest n buffers, which have been saved.
func (x *Index) dropBuffers(n int) {
	if n > 0 {
		x.spare = x.buffers[0]
	}
	x.buffers = slices.Delete(x.buffers, 0, n)
}

// Get returns the value of a key, and reports whether the key exists.
func (x *Index) Get(key Key) ([]byte, bool) {
	hash := hashGroup(key.Group)
	for _, b := range slices.Backward(x.buffers) {
		entries := b.groups[hash]
		i, found := searchEntries(entries, key.Item)
		if found {
			return b.value(entries[i]), true
		}
	}
	for _, r := range slices.Backward(x.runs) {
		start, end := r.candidates(hash)
		i, found := r.search(start, end, hash, key.Item)
		if found {
			return r.row(i).value(), true
		}
	}
	return nil, false
}

// Ascend returns the items of the group from.Group, with their values, in ascending order. It skips
// items that are less than from.Item.
func (x *Index) Ascend(from Key) iter.Seq2[uint64, []byte] {
	return func(yield func(uint64, []byte) bool) { x.scan(from, ascending, yield) }
}

// Descend returns the items of the group from.Group, with their values, in descending order. It
// skips items that are greater than from.Item.
func (x *Index) Descend(from Key) iter.Seq2[uint64, []byte] {
	return func(yield func(uint64, []byte) bool) { x.scan(from, descending, yield) }
}

// These are the directions of a scan. Each value is the step from one position to the next.
const (
	ascending  = 1
	descending = -1
)

// scan implements Ascend and Descend. It merges the entries that the buffers and runs have for the
// group, and passes the newest value of each item to yield.
func (x *Index) scan(from Key, step int, yield func(uint64, []byte) bool) {
	cursors := x.seek(make([]cursor, 0, 8), from, step)
	for len(cursors) > 0 {
		// Find the cursor whose item comes next. If several cursors are at that item, choose the
		// first one, which has the newest value.
		next := &cursors[0]
		for i := range cursors {
			c := &cursors[i]
			if step == ascending && c.item < next.item || step == descending && c.item > next.item {
				next = c
			}
		}
		item := next.item
		if !yield(item, next.value) {
			return
		}
		for i := len(cursors) - 1; i >= 0; i-- {
			if cursors[i].item != item {
				continue
			}
			ok := cursors[i].moveTo(cursors[i].position + step)
			if !ok {
				cursors = slices.Delete(cursors, i, i+1)
			}
		}
	}
}

// seek appends a cursor for each buffer and run that has entries for the scan, starting with the
// newest buffer. Each cursor points to the first entry that the scan must visit there.
func (x *Index) seek(cursors []cursor, from Key, step int) []cursor {
	hash := hashGroup(from.Group)
	add := func(c cursor, position int, found bool) {
		if step == descending && !found {
			position--
		}
		ok := c.moveTo(position)
		if ok {
			cursors = append(cursors, c)
		}
	}
	for _, b := range slices.Backward(x.buffers) {
		entries := b.groups[hash]
		position, found := searchEntries(entries, from.Item)
		add(cursor{buffer: b, entries: entries, end: len(entries)}, position, found)
	}
	for _, r := range slices.Backward(x.runs) {
		start, end := r.candidates(hash)
		position, found := r.search(start, end, hash, from.Item)
		add(cursor{run: r, hash: hash, start: start, end: end}, position, found)
	}
	return cursors
}

// A cursor is a position among the entries of one group. A cursor in a buffer has the fields buffer
// and entries set. A cursor in a run has the fields run and hash set, where hash is the hash of the
// group.
type cursor struct {
	buffer  *buffer
	entries []entry
	run     *run
	hash    uint64

	start, end int // the range of positions that might belong to the group
	position   int
	item       uint64
	value      []byte
}

// moveTo loads the entry at the given position. It returns false if the position is outside the
// group.
func (c *cursor) moveTo(position int) bool {
	if position < c.start || position >= c.end {
		return false
	}
	c.position = position
	if c.run == nil {
		c.item = c.entries[position].item
		c.value = c.buffer.value(c.entries[position])
		return true
	}
	row := c.run.row(position)
	c.item = row.item()
	c.value = row.value()
	return row.hash() == c.hash
}

// hashGroup distributes groups evenly. It is the output function of SplitMix64 (Steele, Lea and
// Flood, 2014), which is a bijection, so different groups never have the same hash.
func hashGroup(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
