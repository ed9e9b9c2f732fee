package segment

import (
	"encoding/binary"
	"math"
	"slices"
)

// A decoder reads numbers and bytes from the content of a segment. After the first read that fails,
// it is invalid and all reads return zeros.
type decoder struct {
	data    []byte
	invalid bool

	pages  *pageReader // supplies more data, starting at offset next; nil if data is the entire input
	next   int64
	buffer []byte
	err    error // the error from pages, if any
}

// remaining returns the number of unread bytes.
func (r *decoder) remaining() int64 {
	if r.pages == nil || r.invalid {
		return int64(len(r.data))
	}
	return int64(len(r.data)) + r.pages.length - r.next
}

// fill reads more input until data has n bytes or the input is exhausted.
func (r *decoder) fill(n int) {
	if len(r.data) >= n || int64(len(r.data)) == r.remaining() {
		return
	}
	start := r.next - int64(len(r.data))
	r.next = min(start+int64(max(n, bufferBytes)), r.pages.length)
	r.buffer, r.data, r.err = r.pages.read(r.buffer, start, r.next)
	if r.err != nil {
		r.fail()
	}
}

// fail marks the decoder as invalid.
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

// count reads the number of elements in a sequence whose elements have at least one byte each. It
// fails if the remaining input has fewer bytes than that number.
func (r *decoder) count() int {
	n := r.uvarint()
	if n > uint64(r.remaining()) {
		r.fail()
		return 0
	}
	return int(n)
}

// readBytes returns the next n bytes, which are valid until the next read. If the read fails, it
// returns zeros, so that callers can index a short result without checking for an error.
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

// appendBytes appends the next n bytes to the given slice.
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
