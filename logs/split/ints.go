package split

import (
	"encoding/binary"
	"math"
	"math/bits"
	"sync/atomic"
)

// groupInts is the number of integers that share a base and a width.
const groupInts = 128

// These are the encodings of a list of integers, which its first byte selects.
const (
	asNumbered    = iota // groups of integers; see packGroups
	asDifferences        // groups of the differences between consecutive integers
	asVarints            // those differences as packed zigzag varints, for bursts of times
)

// packedFrom is the size in bytes from which asVarints is tried.
const packedFrom = 128

// appendInts appends integers in the shortest encoding. It does not store their count.
func (e *encoder) appendInts(dst []byte, values []int64) []byte {
	differences := make([]int64, len(values))
	for i, v := range values {
		differences[i] = v
		if i > 0 {
			differences[i] = v - values[i-1]
		}
	}
	start := len(dst)
	if packedBits(differences) < packedBits(values) {
		dst = packGroups(append(dst, asDifferences), differences)
	} else {
		dst = packGroups(append(dst, asNumbered), values)
	}
	if len(dst)-start < packedFrom {
		return dst
	}
	e.varints = e.varints[:0]
	for _, v := range differences {
		e.varints = binary.AppendVarint(e.varints, v)
	}
	if out := e.appendPacked(append(dst, asVarints), e.varints); len(out)-len(dst) < (len(dst)-start)*7/8 { // a small saving is not worth the slower decoding
		return append(dst[:start], out[len(dst):]...)
	}
	return dst
}

func frame(values []int64) (least int64, width int) {
	least, most := values[0], values[0]
	for _, v := range values {
		least, most = min(least, v), max(most, v)
	}
	return least, bits.Len64(uint64(most - least))
}

func packedBits(values []int64) (n int) {
	for len(values) > 0 {
		group := values[:min(groupInts, len(values))]
		values = values[len(group):]
		least, width := frame(group)
		n += width*len(group) + bits.Len64(uint64(least<<1^least>>63))
	}
	return n
}

// packGroups encodes each group of groupInts integers as its minimum (a zigzag varint), a width in
// bits (one byte), and each integer's distance from the minimum.
func packGroups(dst []byte, values []int64) []byte {
	for len(values) > 0 {
		group := values[:min(groupInts, len(values))]
		values = values[len(group):]
		least, width := frame(group)
		dst = append(binary.AppendVarint(dst, least), byte(width))
		w := bitWriter{dst: dst}
		for _, v := range group {
			w.write(uint64(v-least), width)
		}
		dst = w.close()
	}
	return dst
}

// ints is a list of integers that are decoded on demand. It is safe for concurrent use.
type ints struct {
	n      int
	groups []intGroup
	summed atomic.Pointer[[]int64] // the result of all
	differ bool
}

type intGroup struct {
	least int64
	width int
	data  []byte
}

// ints reads a list of n integers without decoding them.
func (r *reader) ints(n int) *ints {
	how := r.Byte()
	if how == asVarints {
		return r.varints(n)
	}
	l := &ints{n: n, differ: how == asDifferences, groups: make([]intGroup, 0, (n+groupInts-1)/groupInts)}
	for at := 0; at < n; at += groupInts {
		least, width := r.Varint(), int(r.Byte())
		if width > 64 {
			r.Failf("invalid integer width of %d bits", width)
		}
		data := r.Next((width*min(groupInts, n-at) + 7) / 8)
		if r.Err() != nil { // the caller needs only their number
			return &ints{n: n, groups: make([]intGroup, (n+groupInts-1)/groupInts)}
		}
		l.groups = append(l.groups, intGroup{least, width, data})
	}
	return l
}

// varints decodes n integers from packed differences.
func (r *reader) varints(n int) *ints {
	l, all, packed := &ints{n: n}, make([]int64, n), r.packed()
	l.summed.Store(&all)
	data, err := packed.open()
	if err != nil {
		r.Failf("decode integers: %v", err)
		return l
	}
	in, last := newReader(data), int64(0)
	for i := range all {
		last += in.Varint()
		all[i] = last
	}
	if in.Err() != nil {
		r.Failf("decode %d integers: %v", n, in.Err())
	}
	return l
}

func (l *ints) raw(i int) int64 {
	g := &l.groups[i/groupInts]
	return g.least + int64(bitsAt(g.data, i%groupInts*g.width, g.width))
}

func (l *ints) at(i int) int64 {
	if l.groups != nil && !l.differ {
		return l.raw(i)
	}
	return l.all()[i]
}

// all returns all integers. The caller must not modify them.
func (l *ints) all() []int64 {
	if summed := l.summed.Load(); summed != nil {
		return *summed
	}
	values := make([]int64, l.n)
	for i := range values {
		values[i] = l.raw(i)
		if l.differ && i > 0 {
			values[i] += values[i-1]
		}
	}
	l.summed.Store(&values)
	return values
}

// bitsAt returns width bits from a bit offset. Bits beyond the end of data are zero.
func bitsAt(data []byte, at, width int) uint64 {
	r := bitReader{data, at}
	return r.read(width)
}

// bitWriter appends bits to dst, the lowest first.
type bitWriter struct {
	dst  []byte
	word uint64
	n    int // bits in word; below 64
}

func (w *bitWriter) write(v uint64, width int) {
	w.word |= v << w.n
	if w.n+width < 64 {
		w.n += width
		return
	}
	w.dst = binary.LittleEndian.AppendUint64(w.dst, w.word)
	w.word = v >> (64 - w.n) // 0 for a shift by 64
	w.n += width - 64
}

// close pads the last byte, and returns the output.
func (w *bitWriter) close() []byte {
	for ; w.n > 0; w.n -= 8 {
		w.dst = append(w.dst, byte(w.word))
		w.word >>= 8
	}
	return w.dst
}

// bitReader reads the output of a bitWriter. Bits beyond the end are zero.
type bitReader struct {
	data []byte
	at   int // in bits
}

func (r *bitReader) read(width int) uint64 {
	if width == 0 {
		return 0
	}
	at, shift := r.at/8, r.at%8
	r.at += width
	var v uint64
	if at+8 <= len(r.data) {
		v = binary.LittleEndian.Uint64(r.data[at:]) >> shift
	} else {
		for i := at; i < len(r.data); i++ {
			v |= uint64(r.data[i]) << (8 * (i - at))
		}
		v >>= shift
	}
	if shift+width > 64 && at+8 < len(r.data) {
		v |= uint64(r.data[at+8]) << (64 - shift)
	}
	return v & (1<<width - 1) // 1<<64 is 0, and 0-1 all ones
}

// rice writes v>>k in unary, followed by the k low bits. This code is short for numbers around 1<<k
// (Golomb 1966, Rice 1979).
func (w *bitWriter) rice(v uint64, k int) {
	quotient := v >> k
	for ; quotient >= 32; quotient -= 32 {
		w.write(1<<32-1, 32)
	}
	w.write(1<<quotient-1, int(quotient)+1)
	w.write(v&(1<<k-1), k)
}

func (r *bitReader) rice(k int) uint64 {
	quotient := uint64(0)
	for r.at < 8*len(r.data) {
		n := bits.TrailingZeros64(^r.peek())
		if n < 32 {
			r.at += n + 1
			return (quotient+uint64(n))<<k | r.read(k)
		}
		r.at += 32
		quotient += 32
	}
	return math.MaxUint32
}

// peek returns at least the next 57 bits without consuming them.
func (r *bitReader) peek() uint64 {
	if at := r.at / 8; at+8 <= len(r.data) {
		return binary.LittleEndian.Uint64(r.data[at:]) >> (r.at % 8)
	}
	ahead := *r
	return ahead.read(57)
}

// gamma writes a positive number as its bit length, followed by all bits except the highest (Elias
// 1975).
func (w *bitWriter) gamma(v uint64) {
	n := bits.Len64(v) - 1
	w.rice(uint64(n), 0)
	w.write(v&(1<<n-1), n)
}

func (r *bitReader) gamma() uint64 {
	n := int(min(r.rice(0), 63))
	return 1<<n | r.read(n)
}
