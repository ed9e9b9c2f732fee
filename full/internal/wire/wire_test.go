package wire

import (
	"encoding/binary"
	"errors"
	"io"
	"math"
	"slices"
	"testing"
)

func TestRoundTrip(t *testing.T) {
	b := AppendBool(AppendBool(nil, true), false)
	b = binary.AppendUvarint(b, math.MaxUint64)
	b = binary.AppendVarint(b, math.MinInt64)
	b = AppendString(b, "동네")
	b = binary.LittleEndian.AppendUint16(b, 2)
	b = binary.LittleEndian.AppendUint32(b, 4)
	b = binary.LittleEndian.AppendUint64(b, 8)
	// The test reads the first boolean with Byte and the second with UvarintBelow, so their types differ.
	want := []any{byte(1), 0, uint64(math.MaxUint64), int64(math.MinInt64), "동네", uint16(2), uint32(4), uint64(8)}

	for size := range len(b) + 1 {
		r := NewStrictReader(b[:size])
		got := []any{r.Byte(), r.UvarintBelow(1), r.Uvarint(), r.Varint(), r.Text(),
			r.Uint16(), r.Uint32(), r.Uint64()}
		whole := size == len(b)
		if err := r.Close(); (err == nil) != whole || slices.Equal(got, want) != whole {
			t.Errorf("reading %d of %d bytes returned %v, %v; "+
				"want the values only from complete data, and otherwise an error", size, len(b), got, err)
		}
	}
}

func TestReaderErrorsReportOffsets(t *testing.T) {
	for _, c := range []struct {
		data string
		read func(*Reader)
		want string
	}{
		{"ab", func(r *Reader) { r.Byte() }, "offset 1: 1 unexpected bytes at the end"},
		{"ab", func(r *Reader) { r.Next(-1) }, "offset 0: need -1 bytes, have 2"},
		{"\x80", func(r *Reader) { r.Uvarint() }, "offset 0: truncated or oversized varint"},
		{"\x80\x00", func(r *Reader) { r.Uvarint() }, "offset 0: varint is not in its shortest form"},
		{"\x03", func(r *Reader) { r.UvarintBelow(3) }, "offset 1: 3 is not less than 3"},
		{"\x00", func(r *Reader) { r.UvarintBelow(-1) }, "offset 1: 0 is not less than -1"},
		{"\x02abc", func(r *Reader) { r.Count(2) }, "offset 1: 2 items cannot fit into 3 bytes"},
	} {
		r := NewStrictReader([]byte(c.data))
		c.read(r)
		if err := r.Close(); err == nil || err.Error() != c.want {
			t.Errorf("%q: got %v, want %s", c.data, err, c.want)
		}
	}
}

func TestFirstErrorStays(t *testing.T) {
	r := NewReader([]byte("\x81\x00abc"))
	if x := r.Uvarint(); x != 1 || r.Err() != nil {
		t.Fatalf("Uvarint of a padded varint = %d, %v; want 1", x, r.Err())
	}
	r.FailAt(0, "first: %w", io.EOF)
	r.Failf("second")
	if r.Byte() != 0 || r.Len() != 0 || r.Offset() != 2 {
		t.Error("the reader continued after a failure")
	}
	if err := r.Close(); !errors.Is(err, io.EOF) || err.Error() != "offset 0: first: EOF" {
		t.Errorf("Close() = %v, want the first failure", err)
	}
}

func TestChecksum(t *testing.T) {
	// The checksum starts at offset 1, so it does not cover the dash.
	b := AppendChecksum([]byte("-123456789"), 1)[1:]
	if string(b) != "123456789\x83\x92\x06\xe3" { // the check value of CRC-32C
		t.Errorf("AppendChecksum() = %q, want the standard check value of CRC-32C at the end", b)
	}
	if body, ok := CutChecksum(b); !ok || string(body) != "123456789" {
		t.Errorf("CutChecksum() = %q, %t; want the original data", body, ok)
	}
	for size := range len(b) {
		if _, ok := CutChecksum(b[:size]); ok {
			t.Errorf("CutChecksum accepted the first %d bytes, want only the complete data", size)
		}
	}
}
