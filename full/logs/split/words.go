package split

import (
	"slices"

	"dongne/full/logs/line"
	"dongne/full/logs/query"
)

// searchable reports whether a term without a field name searches the column.
func (f field) searchable() bool { return f.indexed() && f != levelField }

// indexed reports whether the index contains the column's words. Timestamp fields are left out,
// because their values are nearly unique and would take half of the index.
func (f field) indexed() bool { return f.form == wholeLine || !isTime(f.path) }

func isTime(path string) bool { return slices.Contains(line.TimeFields, path) }

// addWords adds a column's words and their granules to the index. v has the column's values, and
// ids has the position of each cell's value in v. If ids is nil, cell i has value i.
func (e *encoder) addWords(c *column, v *values, ids []uint16) {
	if !c.indexed() {
		return
	}
	granules := make([]uint8, v.len()) // by value
	for i := range max(len(ids), v.len()) {
		value := i
		if ids != nil {
			value = int(ids[i])
		}
		granules[value] |= c.granule(i)
	}
	for i := range v.ends {
		if c.form != wholeLine {
			e.words.addText(line.Unescape(v.at(i), nil), granules[i])
			continue
		}
		eachCell(v.at(i), func(f field, text []byte) {
			if f.searchable() {
				e.words.addText(line.Unescape(text, nil), granules[i])
			}
		})
	}
}

// eachCell calls visit with each scalar of a line.
func eachCell(raw []byte, visit func(f field, text []byte)) {
	cells, err := line.Scan(raw, nil)
	if err != nil {
		return // unexpected, because the line was validated and has a checksum
	}
	for i, path := range line.Paths(raw, cells) {
		visit(field{path, formOf(cells[i].Kind)}, raw[cells[i].Start:cells[i].End])
	}
}

// wordTable maps the hashes of words to their granules. It is a hash table with open addressing. A
// slot is hash<<8 | granules, or 0 if it is free.
type wordTable struct {
	slots  []uint64
	n      int
	filter []byte // if not nil, add also records each word in this filter
}

// filterBit returns the index of a word's byte in a filter, and its bit in that byte.
func filterBit(hash uint32) (index int, bit byte) { return int(hash/8) % filterBytes, 1 << (hash % 8) }

func (t *wordTable) reset() {
	if t.slots == nil {
		t.slots = make([]uint64, 1<<13)
	}
	clear(t.slots)
	t.n = 0
}

func (t *wordTable) addText(text []byte, granules uint8) {
	for start, end := line.NextWord(text, 0); start < len(text); start, end = line.NextWord(text, end) {
		word := text[start:end]
		t.add(line.Hash(word), granules)
		if !isASCII(word) {
			query.Prefixes(word, func(prefix []byte) { t.add(line.Hash(prefix), granules) })
		}
	}
}

// add records that the given granules contain the word with the given hash.
func (t *wordTable) add(hash uint32, granules uint8) {
	if t.filter != nil {
		index, bit := filterBit(hash)
		t.filter[index] |= bit
	}
	mask := uint32(len(t.slots) - 1)
	for i := hash & mask; ; i = (i + 1) & mask {
		switch slot := t.slots[i]; {
		case slot == 0:
			t.slots[i] = uint64(hash)<<8 | uint64(granules)
			t.n++
			if t.n > len(t.slots)*3/4 {
				t.grow()
			}
			return
		case uint32(slot>>8) == hash:
			t.slots[i] |= uint64(granules)
			return
		}
	}
}

func (t *wordTable) grow() {
	old, filter := t.slots, t.filter
	t.slots = make([]uint64, 2*len(old))
	t.n = 0
	t.filter = nil
	for _, slot := range old {
		if slot != 0 {
			t.add(uint32(slot>>8), uint8(slot))
		}
	}
	t.filter = filter
}

// sorted returns the occupied slots, sorted by hash.
func (t *wordTable) sorted() []uint64 {
	all := make([]uint64, 0, t.n)
	for _, slot := range t.slots {
		if slot != 0 {
			all = append(all, slot)
		}
	}
	radixSort(all, 8)
	return all
}
