package history

import (
	"encoding/binary"
	"iter"
	"maps"
	"slices"
)

// All returns every key with its value. The order depends only on the keys, and not on when the
// index was saved or merged. All reads the entire index, so use it only for offline checks.
func (x *Index) All() iter.Seq2[Key, []byte] {
	return func(yield func(Key, []byte) bool) {
		lists := x.rowLists()
		for {
			first := firstRow(lists)
			if first == nil {
				return
			}
			if !yield(Key{Group: unhashGroup(first.hash()), Item: first.item()}, first.value()) {
				return
			}
			// Skip this key in every list, including its older values.
			for _, list := range lists {
				if list.current != nil && list.current.compare(first.hash(), first.item()) == 0 {
					list.advance()
				}
			}
		}
	}
}

// A rowList reads the rows of a buffer or a run in order.
type rowList struct {
	row         func(number int) row
	next, count int
	current     row // nil at the end of the list
}

func (l *rowList) advance() {
	l.current = nil
	if l.next < l.count {
		l.current = l.row(l.next)
		l.next++
	}
}

// rowLists returns a list for each buffer and run, newest first.
func (x *Index) rowLists() []*rowList {
	var lists []*rowList
	for _, b := range slices.Backward(x.buffers) {
		rows := b.sortedRows()
		lists = append(lists, &rowList{row: func(i int) row { return rows[i] }, count: len(rows)})
	}
	for _, r := range slices.Backward(x.runs) {
		lists = append(lists, &rowList{row: r.row, count: r.Rows})
	}
	for _, list := range lists {
		list.advance()
	}
	return lists
}

// firstRow returns the row with the smallest key among the lists' current rows. If several lists
// have that key, it returns the row of the first one, which is the newest. It returns nil if all
// lists have ended.
func firstRow(lists []*rowList) row {
	var first row
	for _, list := range lists {
		if list.current != nil && (first == nil || list.current.compare(first.hash(), first.item()) < 0) {
			first = list.current
		}
	}
	return first
}

// sortedRows returns the buffer's entries in the format and order that the rows of a run have.
func (b *buffer) sortedRows() []row {
	var rows []row
	for _, hash := range slices.Sorted(maps.Keys(b.groups)) {
		for _, e := range b.groups[hash] {
			r := make(row, keyBytes, keyBytes+b.valueBytes)
			binary.LittleEndian.PutUint64(r, hash)
			binary.LittleEndian.PutUint64(r[8:], e.item)
			rows = append(rows, append(r, b.value(e)...))
		}
	}
	return rows
}

// unhashGroup is the inverse of hashGroup.
func unhashGroup(x uint64) uint64 {
	x = (x ^ x>>31 ^ x>>62) * 0x319642b2d24d8ec3
	x = (x ^ x>>27 ^ x>>54) * 0x96de1b173f119089
	return x ^ x>>30 ^ x>>60
}
