package split

import (
	"encoding/binary"
	"math"
	"math/bits"
	"slices"
	"sync/atomic"
)

// intsPerGroup is the number of integers that are stored relative to the same minimum (the base),
// and with the same number of bits (the width).
const intsPerGroup = 128

// These are the encodings of a list of integers, which its first byte selects.
const (
	asGroups      = iota // groups of integers; see packGroups
	asDifferences        // groups of the differences between consecutive integers
	asVarints            // the differences as deflated varints, which suits times that come in bursts
)

// minVarintsBytes is the smallest encoded size for which asVarints is tried.
const minVarintsBytes = 128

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
		dst = packGroups(append(dst, asGroups), values)
	}
	if len(dst)-start < minVarintsBytes {
		return dst
	}
	e.varints = e.varints[:0]
	for _, v := range differences {
		e.varints = binary.AppendVarint(e.varints, v)
	}
	out := e.appendPacked(append(dst, asVarints), e.varints)
	groupsBytes, varintsBytes := len(dst)-start, len(out)-len(dst)
	if varintsBytes < groupsBytes*7/8 { // a small saving is not worth the slower decoding
		return append(dst[:start], out[len(dst):]...)
	}
	return dst
}

// baseAndWidth returns the minimum of values, and the number of bits needed for their distances
// from it.
func baseAndWidth(values []int64) (base int64, width int) {
	base, highest := values[0], values[0]
	for _, v := range values {
		base, highest = min(base, v), max(highest, v)
	}
	return base, bits.Len64(uint64(highest - base))
}

// packedBits estimates the size of the output of packGroups, in bits.
func packedBits(values []int64) (n int) {
	for group := range slices.Chunk(values, intsPerGroup) {
		base, width := baseAndWidth(group)
		zigzagBase := uint64(base<<1 ^ base>>63)
		n += width*len(group) + bits.Len64(zigzagBase)
	}
	return n
}

// packGroups encodes each group of intsPerGroup integers as its minimum (a zigzag varint), a width in
// bits (one byte), and each integer's distance from the minimum.
func packGroups(dst []byte, values []int64) []byte {
	for group := range slices.Chunk(values, intsPerGroup) {
		base, width := baseAndWidth(group)
		dst = append(binary.AppendVarint(dst, base), byte(width))
		w := bitWriter{dst: dst}
		for _, v := range group {
			w.write(uint64(v-base), width)
		}
		dst = w.close()
	}
	return dst
}

// ints is a list of integers that are decoded on demand. It is safe for concurrent use.
type ints struct {
	n             int
	groups        []intGroup
	decoded       atomic.Pointer[[]int64] // caches the result of the method all
	isDifferences bool
}

type intGroup struct {
	base  int64
	width int
	data  []byte
}

// ints reads a list of n integers without decoding them.
func (r *reader) ints(n int) *ints {
	encoding := r.Byte()
	if encoding == asVarints {
		return r.varints(n)
	}
	l := &ints{
		n:             n,
		isDifferences: encoding == asDifferences,
		groups:        make([]intGroup, 0, (n+intsPerGroup-1)/intsPerGroup),
	}
	for start := 0; start < n; start += intsPerGroup {
		base, width := r.Varint(), int(r.Byte())
		if width > 64 {
			r.Failf("invalid integer width of %d bits", width)
		}
		data := r.Next((width*min(intsPerGroup, n-start) + 7) / 8)
		if r.Err() != nil { // return n zeros, so that the caller can continue
			return &ints{n: n, groups: make([]intGroup, (n+intsPerGroup-1)/intsPerGroup)}
		}
		l.groups = append(l.groups, intGroup{base, width, data})
	}
	return l
}

// varints decodes n integers from packed differences.
func (r *reader) varints(n int) *ints {
	l := &ints{n: n}
	all := make([]int64, n)
	packed := r.packed()
	l.decoded.Store(&all)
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

// stored returns the integer that is stored at position i. If isDifferences is set, the result is
// the difference between element i and the element before it.
func (l *ints) stored(i int) int64 {
	g := &l.groups[i/intsPerGroup]
	return g.base + int64(bitsAt(g.data, i%intsPerGroup*g.width, g.width))
}

func (l *ints) at(i int) int64 {
	if l.groups != nil && !l.isDifferences {
		return l.stored(i)
	}
	return l.all()[i]
}

// all returns all integers. The caller must not modify them.
func (l *ints) all() []int64 {
	if decoded := l.decoded.Load(); decoded != nil {
		return *decoded
	}
	values := make([]int64, l.n)
	for i := range values {
		values[i] = l.stored(i)
		if l.isDifferences && i > 0 {
			values[i] += values[i-1]
		}
	}
	l.decoded.Store(&values)
	return values
}

// bitsAt returns a range of bits from data. The offset and the width of the range are measured in
// bits. Bits beyond the end of data are zero.
func bitsAt(data []byte, offset, width int) uint64 {
	r := bitReader{data, offset}
	return r.read(width)
}

// bitWriter appends bits to dst. It fills each byte from the lowest bit.
type bitWriter struct {
	dst  []byte
	word uint64
	n    int // the number of bits in word, which is less than 64
}

// write appends v as a number with the given width in bits. The higher bits of v must be zero.
func (w *bitWriter) write(v uint64, width int) {
	w.word |= v << w.n
	if w.n+width < 64 {
		w.n += width
		return
	}
	w.dst = binary.LittleEndian.AppendUint64(w.dst, w.word)
	w.word = v >> (64 - w.n) // the bits that did not fit; a shift by 64 yields 0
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
	data   []byte
	offset int // in bits
}

// read consumes and returns a number with the given width in bits.
func (r *bitReader) read(width int) uint64 {
	if width == 0 {
		return 0
	}
	byteOffset, shift := r.offset/8, r.offset%8
	r.offset += width
	var v uint64
	if byteOffset+8 <= len(r.data) {
		v = binary.LittleEndian.Uint64(r.data[byteOffset:]) >> shift
	} else {
		for i := byteOffset; i < len(r.data); i++ {
			v |= uint64(r.data[i]) << (8 * (i - byteOffset))
		}
		v >>= shift
	}
	if shift+width > 64 && byteOffset+8 < len(r.data) {
		v |= uint64(r.data[byteOffset+8]) << (64 - shift)
	}
	return v & (1<<width - 1) // for a width of 64, 1<<64 is 0, and 0-1 is all ones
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

// rice reads a Rice code with the parameter k. It returns math.MaxUint32 if the data ends first.
func (r *bitReader) rice(k int) uint64 {
	quotient := uint64(0)
	for r.offset < 8*len(r.data) {
		n := bits.TrailingZeros64(^r.peek())
		if n < 32 {
			r.offset += n + 1
			return (quotient+uint64(n))<<k | r.read(k)
		}
		r.offset += 32
		quotient += 32
	}
	return math.MaxUint32
}

// peek returns at least the next 57 bits without consuming them.
func (r *bitReader) peek() uint64 {
	if byteOffset := r.offset / 8; byteOffset+8 <= len(r.data) {
		return binary.LittleEndian.Uint64(r.data[byteOffset:]) >> (r.offset % 8)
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
