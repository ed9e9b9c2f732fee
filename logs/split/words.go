package split

import (
	"slices"

	"dongne/logs/line"
	"dongne/logs/query"
)

// searchable says whether words are looked for in a column when no field is named.
func (f field) searchable() bool { return f.indexed() && f != levelField }

// indexed says whether the index knows the words of a column: not those of fields that tell the line's time, which are as good as unique, and so
// would be half of it.
func (f field) indexed() bool { return f.form == wholeLine || !isTime(f.path) }

func isTime(path string) bool { return slices.Contains(line.TimeFields, path) }

// addWords notes the words of a column and the granules they are in. ids say which of the values each cell has; nil: its own.
func (e *encoder) addWords(c *column, v *values, ids []uint16) {
	if !c.indexed() {
		return
	}
	granules := make([]uint8, v.len()) // by value: its granules
	for i := range max(len(ids), v.len()) {
		value := i
		if ids != nil {
			value = int(ids[i])
		}
		granules[value] |= c.granule(i)
	}
	for i := range v.ends {
		if c.form != wholeLine {
			e.words.addText(line.Plain(v.at(i), nil), granules[i])
			continue
		}
		eachCell(v.at(i), func(f field, text []byte) {
			if f.searchable() {
				e.words.addText(line.Plain(text, nil), granules[i])
			}
		})
	}
}

// eachCell calls do with each scalar of a line.
func eachCell(raw []byte, visit func(f field, text []byte)) {
	cells, err := line.Scan(raw, nil)
	if err != nil {
		return // it was checked when it came, and its sum when it was read
	}
	for i, path := range line.Paths(raw, cells) {
		visit(field{path, formOf(cells[i].Kind)}, raw[cells[i].Start:cells[i].End])
	}
}

// wordTable is a set of words' hashes with the granules they are in: open addressing, hash << 8 | granules, 0 for a free place.
type wordTable struct {
	slots  []uint64
	n      int
	filter []byte // a filter in which what is added is noted; nil: in none
}

// filterBit returns the place of a word in a filter: a byte, and a bit of it.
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
			query.Beginnings(word, func(prefix []byte) { t.add(line.Hash(prefix), granules) })
		}
	}
}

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
			if t.n++; t.n > len(t.slots)*3/4 {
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
	t.slots, t.n, t.filter = make([]uint64, 2*len(old)), 0, nil
	for _, slot := range old {
		if slot != 0 {
			t.add(uint32(slot>>8), uint8(slot))
		}
	}
	t.filter = filter
}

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
