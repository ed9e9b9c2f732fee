// Package wire encodes and decodes the values that the binary formats of this module are made of:
// the varints and little-endian integers of encoding/binary, length-prefixed strings, booleans and
// CRC-32C checksums. It does no I/O.
//
// To encode, use the Append functions here and in encoding/binary. To decode, read
// every field from a [Reader] and check the error once, with [Reader.Close].
package wire

import (
	"encoding/binary"
	"hash/crc32"
)

// AppendString appends the length of s as a uvarint, and then s.
func AppendString[T string | []byte](b []byte, s T) []byte {
	b = binary.AppendUvarint(b, uint64(len(s)))
	return append(b, s...)
}

// AppendBool appends one byte: 1 for true and 0 for false.
func AppendBool(b []byte, v bool) []byte {
	if v {
		return append(b, 1)
	}
	return append(b, 0)
}

// ChecksumBytes is the size of an encoded checksum.
const ChecksumBytes = crc32.Size

// Castagnoli is the CRC-32C table, for callers of crc32.Update and crc32.New.
var Castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Checksum returns the CRC-32C of data.
func Checksum(data []byte) uint32 { return crc32.Checksum(data, Castagnoli) }

// AppendChecksum appends the checksum of b[from:] in little-endian order.
func AppendChecksum(b []byte, from int) []byte {
	return binary.LittleEndian.AppendUint32(b, Checksum(b[from:]))
}

// CutChecksum returns data without the checksum that AppendChecksum put at its end.
// It returns nil and false if the checksum is missing or wrong.
func CutChecksum(data []byte) (body []byte, ok bool) {
	end := len(data) - ChecksumBytes
	if end < 0 || Checksum(data[:end]) != binary.LittleEndian.Uint32(data[end:]) {
		return nil, false
	}
	return data[:end], true
}
