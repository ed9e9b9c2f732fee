package wire

import (
	"encoding/binary"
	"fmt"
)

// Error is the first problem that a Reader found in its data.
type Error struct {
	Offset int // from the start of the data
	Err    error
}

func (e *Error) Error() string { return fmt.Sprintf("offset %d: %v", e.Offset, e.Err) }
func (e *Error) Unwrap() error { return e.Err }

// Reader decodes values from a byte slice. Its error is sticky. After the first failure, the Reader
// has no bytes left, every read returns the zero value, and Err and Close return that failure.
//
// The slices that a Reader returns share memory with its data.
type Reader struct {
	data   []byte
	at     int
	strict bool
	err    error
}

// NewReader returns a Reader that accepts the same varints as binary.Uvarint.
func NewReader(data []byte) *Reader { return &Reader{data: data} }

// NewStrictReader returns a Reader that rejects varints that are not in their shortest form.
// Use it for formats in which every value must have exactly one encoding.
func NewStrictReader(data []byte) *Reader { return &Reader{data: data, strict: true} }

// Offset returns the number of bytes that were read.
func (r *Reader) Offset() int { return r.at }

// Len returns the number of bytes that are left.
func (r *Reader) Len() int { return len(r.data) - r.at }

// Err returns the first failure as an *Error, or nil.
func (r *Reader) Err() error { return r.err }

// Close is like Err, but it also fails if any bytes are left.
func (r *Reader) Close() error {
	if r.Len() > 0 {
		r.Failf("%d unexpected bytes at the end", r.Len())
	}
	return r.err
}

// Failf records a failure at the current offset, unless there already is one.
// Call it when a value was decoded but is not valid.
func (r *Reader) Failf(format string, args ...any) { r.FailAt(r.at, format, args...) }

// FailAt is like Failf, but it reports an earlier offset, such as the start of the invalid value.
func (r *Reader) FailAt(offset int, format string, args ...any) {
	if r.err == nil {
		r.err = &Error{offset, fmt.Errorf(format, args...)}
		r.data = r.data[:r.at]
	}
}

// Uvarint reads an unsigned varint.
func (r *Reader) Uvarint() uint64 {
	// This is the fast path for a varint of one byte.
	if r.at < len(r.data) && r.data[r.at] < 0x80 {
		r.at++
		return uint64(r.data[r.at-1])
	}
	x, n := binary.Uvarint(r.data[r.at:])
	if n <= 0 {
		r.Failf("truncated or oversized varint")
		return 0
	}
	// A final zero byte adds nothing to the value, so a shorter form exists.
	if r.strict && r.data[r.at+n-1] == 0 {
		r.Failf("varint is not in its shortest form")
		return 0
	}
	r.at += n
	return x
}

// Varint reads a signed varint.
func (r *Reader) Varint() int64 {
	x := r.Uvarint()
	return int64(x>>1) ^ -int64(x&1) // undo the zigzag encoding
}

// UvarintBelow reads a uvarint, such as an index, and fails unless it is less than limit.
func (r *Reader) UvarintBelow(limit int) int {
	x := r.Uvarint()
	if x >= uint64(max(limit, 0)) {
		r.Failf("%d is not less than %d", x, limit)
		return 0
	}
	return int(x)
}

// Count reads the length of a list whose items take at least minItemBytes each. It fails if the
// items cannot fit into the rest of the data, so a damaged length cannot cause a huge allocation.
func (r *Reader) Count(minItemBytes int) int {
	n := r.Uvarint()
	if n > uint64(r.Len()/minItemBytes) {
		r.Failf("%d items cannot fit into %d bytes", n, r.Len())
		return 0
	}
	return int(n)
}

// Next reads exactly n bytes. It returns nil if it fails.
func (r *Reader) Next(n int) []byte {
	if n < 0 || n > r.Len() {
		r.Failf("need %d bytes, have %d", n, r.Len())
		return nil
	}
	r.at += n
	return r.data[r.at-n : r.at : r.at]
}

// Bytes reads a value that AppendString wrote.
func (r *Reader) Bytes() []byte { return r.Next(r.Count(1)) }

// Text is like Bytes, but it returns a copy as a string.
func (r *Reader) Text() string { return string(r.Bytes()) }

var zeros [8]byte

// fixed is like Next for at most 8 bytes, but it returns zeros if it fails.
func (r *Reader) fixed(n int) []byte {
	if b := r.Next(n); b != nil {
		return b
	}
	return zeros[:]
}

// Byte reads one byte.
func (r *Reader) Byte() byte { return r.fixed(1)[0] }

// Uint16 reads a little-endian integer of 2 bytes.
func (r *Reader) Uint16() uint16 { return binary.LittleEndian.Uint16(r.fixed(2)) }

// Uint32 reads a little-endian integer of 4 bytes.
func (r *Reader) Uint32() uint32 { return binary.LittleEndian.Uint32(r.fixed(4)) }

// Uint64 reads a little-endian integer of 8 bytes.
func (r *Reader) Uint64() uint64 { return binary.LittleEndian.Uint64(r.fixed(8)) }
