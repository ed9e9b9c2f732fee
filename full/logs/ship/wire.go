package ship

import (
	"encoding/binary"
	"errors"

	"dongne/full/internal/wire"
)

var (
	errInvalidProtobuf = errors.New("invalid protobuf data")
	errInvalidSnappy   = errors.New("invalid Snappy data")
)

// forEachField calls f for each field of a protobuf message, until f fails. f receives the field's
// number and its value. The value is in the []byte argument if it is length-delimited, and
// otherwise in the uint64 argument.
func forEachField(message []byte, f func(field int, number uint64, data []byte) error) error {
	for r := wire.NewReader(message); r.Len() > 0; {
		var number uint64
		var data []byte
		tag := r.Uvarint()
		// The low three bits of a tag are the wire type, and the rest is the field number.
		switch tag & 7 {
		case 0: // a varint
			number = r.Uvarint()
		case 1: // 8 bytes
			number = r.Uint64()
		case 2: // length-delimited
			data = r.Bytes()
		case 5: // 4 bytes
			number = uint64(r.Uint32())
		default:
			return errInvalidProtobuf
		}
		if r.Err() != nil {
			return errInvalidProtobuf
		}
		if err := f(int(tag>>3), number, data); err != nil {
			return err
		}
	}
	return nil
}

func appendVarintField(dst []byte, field int, number uint64) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(dst, uint64(field)<<3), number)
}

func appendBytesField(dst []byte, field int, data []byte) []byte {
	return wire.AppendString(binary.AppendUvarint(dst, uint64(field)<<3|2), data)
}

// decodeSnappy decompresses a Snappy block (github.com/google/snappy, format_description.txt).
// Before it allocates the output, it calls reserve with the decompressed length, and returns any
// error from that call.
func decodeSnappy(data []byte, reserve func(n int) error) ([]byte, error) {
	length, n := binary.Uvarint(data)
	if n <= 0 || length > maxBodyBytes {
		return nil, errInvalidSnappy
	}
	if err := reserve(int(length)); err != nil {
		return nil, err
	}
	out := make([]byte, 0, length)
	for data = data[n:]; len(data) > 0; {
		size, offset, rest := parseSnappyElement(data)
		if rest == nil || size > cap(out)-len(out) || offset > len(out) {
			return nil, errInvalidSnappy
		}
		isLiteral := offset == 0
		if isLiteral && size > len(rest) {
			return nil, errInvalidSnappy
		}
		data = rest
		if isLiteral {
			out, data = append(out, rest[:size]...), rest[size:]
			continue
		}
		for size > 0 { // the source of a copy may overlap its destination
			n := min(size, offset)
			out = append(out, out[len(out)-offset:][:n]...)
			size -= n
		}
	}
	if len(out) != int(length) {
		return nil, errInvalidSnappy
	}
	return out, nil
}

// parseSnappyElement parses the header of the element at the start of data. It returns the
// element's decompressed size, its offset, and the data after the header. The offset is how far
// back in the output the element's bytes are copied from. An offset of 0 means a literal, whose
// bytes are at the start of the remaining data. If the element is invalid, the remaining data is
// nil.
func parseSnappyElement(data []byte) (size, offset int, rest []byte) {
	tag := data[0]
	size, extra := int(tag>>2)+1, 0 // extra is the number of length or offset bytes after the tag
	switch tag & 3 {
	case 0: // a literal; a size above 60 is in the following bytes
		extra = max(0, size-60)
	case 1: // a copy with an 11-bit offset
		size, extra = int(tag>>2&7)+4, 1
	case 2: // a copy with a 2-byte offset
		extra = 2
	case 3: // a copy with a 4-byte offset
		extra = 4
	}
	if len(data) < 1+extra {
		return 0, 0, nil
	}
	var number [8]byte
	copy(number[:], data[1:1+extra])
	value := int(binary.LittleEndian.Uint64(number[:]))
	rest = data[1+extra:]
	switch {
	case tag&3 == 0 && extra > 0:
		return value + 1, 0, rest
	case tag&3 == 0:
		return size, 0, rest
	case tag&3 == 1:
		value |= int(tag>>5) << 8
	}
	if value == 0 {
		return 0, 0, nil
	}
	return size, value, rest
}
