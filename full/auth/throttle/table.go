package throttle

import "time"

// A table is an LRU cache of buckets. Its entries form a circular doubly linked list.
type table struct {
	capacity int
	index    map[key]int32
	entries  []entry // entries[0] is the head: its next is the newest entry, and its prev is the oldest
	free     []int32 // indexes of unused entries
}

type entry struct {
	key        key
	prev, next int32
	bucket     bucket
}

// maxIdleEvictions is the maximum number of idle buckets that the touch method evicts for each new
// bucket. It is more than 1, so that a table shrinks after an attack.
const maxIdleEvictions = 2

func newTable(capacity int) table {
	return table{capacity: capacity, index: map[key]int32{}, entries: make([]entry, 1)}
}

// find returns the bucket for k, or nil. The pointer is valid until the next call of touch.
func (t *table) find(k key) *bucket {
	if i, ok := t.index[k]; ok {
		return &t.entries[i].bucket
	}
	return nil
}

// wait returns how long the next attempt for k must wait, which is 0 if k has no bucket.
func (t *table) wait(k key, l Limit, nowNanos int64) time.Duration {
	if b := t.find(k); b != nil {
		return b.wait(l, nowNanos)
	}
	return 0
}

// touch returns the bucket for k and marks it as the most recently used. It creates the bucket if
// necessary, and evicts the oldest one if the table is full.
func (t *table) touch(k key, nowNanos int64) *bucket {
	i, ok := t.index[k]
	if ok {
		t.unlink(i)
	} else {
		for n := 0; n < maxIdleEvictions && len(t.index) > 0 && t.oldest().bucket.isIdle(nowNanos); n++ {
			t.remove(t.oldest().key)
		}
		if len(t.index) >= t.capacity {
			t.remove(t.oldest().key)
		}
		i = t.allocateEntry()
		t.entries[i] = entry{key: k}
		t.index[k] = i
	}
	head := &t.entries[0]
	t.entries[i].prev, t.entries[i].next = 0, head.next
	t.entries[head.next].prev = i
	head.next = i
	return &t.entries[i].bucket
}

// oldest returns the least recently used entry.
func (t *table) oldest() *entry { return &t.entries[t.entries[0].prev] }

func (t *table) removeIfIdle(k key, nowNanos int64) {
	if b := t.find(k); b != nil && b.isIdle(nowNanos) {
		t.remove(k)
	}
}

// remove deletes the bucket for k, which must exist.
func (t *table) remove(k key) {
	i := t.index[k]
	t.unlink(i)
	delete(t.index, k)
	t.free = append(t.free, i)
}

// allocateEntry returns the index of an unused entry.
func (t *table) allocateEntry() int32 {
	if n := len(t.free); n > 0 {
		i := t.free[n-1]
		t.free = t.free[:n-1]
		return i
	}
	t.entries = append(t.entries, entry{})
	return int32(len(t.entries) - 1)
}

func (t *table) unlink(i int32) {
	e := &t.entries[i]
	t.entries[e.prev].next, t.entries[e.next].prev = e.next, e.prev
}
