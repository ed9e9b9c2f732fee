package segment

import (
	"encoding/binary"
	"math"
	"slices"
)

// decoder reads off the front of bytes. After the first that is not there it is bad, and everything is zero.
type decoder struct {
	data    []byte
	invalid bool

	pages  *pageReader // where more is read, from next on; nil: data is all
	next   int64
	buffer []byte
	err    error // why that could not be read
}

// remaining is how many bytes there are.
func (r *decoder) remaining() int64 {
	if r.pages == nil || r.invalid {
		return int64(len(r.data))
	}
	return int64(len(r.data)) + r.pages.length - r.next
}

// fill sees to it that data has so many bytes, if so many are left.
func (r *decoder) fill(n int) {
	if len(r.data) >= n || int64(len(r.data)) == r.remaining() {
		return
	}
	start := r.next - int64(len(r.data))
	r.next = min(start+int64(max(n, bufferBytes)), r.pages.length)
	if r.buffer, r.data, r.err = r.pages.read(r.buffer, start, r.next); r.err != nil {
		r.fail()
	}
}

// fail makes it bad.
func (r *decoder) fail() { r.invalid, r.data = true, nil }

func (r *decoder) uvarint() uint64 {
	if len(r.data) > 0 && r.data[0] < 0x80 {
		v := uint64(r.data[0])
		r.data = r.data[1:]
		return v
	}
	r.fill(binary.MaxVarintLen64)
	v, n := binary.Uvarint(r.data)
	if n <= 0 {
		r.fail()
		return 0
	}
	r.data = r.data[n:]
	return v
}

// count is a number of things that take a byte each, or more.
func (r *decoder) count() int {
	n := r.uvarint()
	if n > uint64(r.remaining()) {
		r.fail()
		return 0
	}
	return int(n)
}

// readBytes returns bytes that stay as they are until more is read.
func (r *decoder) readBytes(n int) []byte {
	r.fill(n)
	if n < 0 || n > len(r.data) {
		r.fail()
		return make([]byte, min(max(n, 0), math.MaxUint8))
	}
	result := r.data[:n:n]
	r.data = r.data[n:]
	return result
}

// appendBytes copies the next n bytes.
func (r *decoder) appendBytes(to []byte, n int) []byte {
	if n < 0 || int64(n) > r.remaining() {
		r.fail()
		return to
	}
	to = slices.Grow(to, n)
	for n > 0 && !r.invalid {
		piece := r.readBytes(min(n, bufferBytes))
		to, n = append(to, piece...), n-len(piece)
	}
	return to
}
