package split

import (
	"bytes"
	"compress/flate"
	"encoding/binary"
	"encoding/hex"
	"io"
	"math"
	"slices"
	"strconv"
	"sync"

	"dongne/full/internal/wire"
)

// texts is a list of strings. It is safe for concurrent use.
type texts interface {
	len() int
	// text returns a string. It may use buf to assemble it.
	text(i int, buf []byte) []byte
	// bytes returns the approximate size in memory.
	bytes() int
}

// values is a list of strings that are stored consecutively.
type values struct {
	data []byte
	ends []uint32 // the end of each string in data
}

func (v *values) len() int { return len(v.ends) }

func (v *values) at(i int) []byte {
	start := uint32(0)
	if i > 0 {
		start = v.ends[i-1]
	}
	return v.data[start:v.ends[i]:v.ends[i]]
}

func (v *values) text(i int, _ []byte) []byte { return v.at(i) }

func (v *values) bytes() int { return len(v.data) + 4*len(v.ends) }

func (v *values) add(text []byte) {
	v.data = append(v.data, text...)
	v.endString()
}

// endString completes a string that was appended to data.
func (v *values) endString() { v.ends = append(v.ends, uint32(len(v.data))) }

// These are the encodings of a list of strings, which its first byte selects. The package comment
// describes them.
const (
	asText      = iota // lengths and packed bytes
	asNumbers          // decimal numbers with a common prefix
	asHex              // hexadecimal IDs with a common pattern
	asWords            // tokens of version 1; see oldWords
	asTemplates        // templates and variables; see appendTemplated
)

// appendPatterned appends strings that are all numbers or all hexadecimal IDs. It returns false if
// they are not.
func (e *encoder) appendPatterned(dst []byte, v *values) ([]byte, bool) {
	if out, ok := e.appendNumbers(dst, v); ok {
		return out, true
	}
	return appendHex(dst, v)
}

// values reads a list of n strings in any encoding. l is the field's lexicon, or nil if it has
// none.
func (r *reader) values(n int, l *lexicon) texts {
	switch encoding := r.Byte(); encoding {
	case asText:
		return r.texts(n)
	case asNumbers:
		return &numbers{prefix: r.Bytes(), scales: r.ints(n), digits: r.ints(n)}
	case asHex:
		return r.hexes(n)
	case asWords, asTemplates:
		// Only a version 1 lexicon has a Huffman code, and only asWords uses one.
		if l == nil || (l.code != nil) != (encoding == asWords) {
			r.Failf("string encoding %d does not match the field's templates or words", encoding)
			return &values{ends: make([]uint32, n)}
		}
		if encoding == asWords {
			return r.oldWords(l, n)
		}
		return r.templated(l, n)
	default:
		r.Failf("unknown string encoding %d", encoding)
		return &values{ends: make([]uint32, n)}
	}
}

// minCompressBytes is the smallest size for which compression is tried.
const minCompressBytes = 64

func (e *encoder) appendText(dst []byte, v *values) []byte {
	lengths, last := e.ints[:0], uint32(0)
	for _, end := range v.ends {
		lengths = append(lengths, int64(end-last))
		last = end
	}
	e.ints = lengths
	return e.appendPacked(e.appendInts(append(dst, asText), lengths), v.data)
}

// appendPacked appends the size of data and its bytes, which are deflated if that makes them
// shorter.
func (e *encoder) appendPacked(dst, data []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(data)))
	if len(data) >= minCompressBytes {
		deflated := e.compress(data)
		if len(deflated) < len(data) {
			return wire.AppendString(append(dst, 1), deflated)
		}
	}
	return append(append(dst, 0), data...)
}

// compress returns data deflated. The result is valid until the next call.
func (e *encoder) compress(data []byte) []byte {
	e.deflated.Reset()
	e.deflate.Reset(&e.deflated)
	e.deflate.Write(data) // writing to memory cannot fail
	e.deflate.Close()
	return e.deflated.Bytes()
}

// packed is the output of appendPacked.
type packed struct {
	data     []byte
	size     int // uncompressed
	deflated bool
}

func (r *reader) packed() packed {
	p := packed{size: r.upTo(math.MaxInt32)}
	p.deflated = r.Byte() == 1
	if p.deflated {
		p.data = r.Bytes()
	} else {
		p.data = r.Next(p.size)
	}
	return p
}

func (p *packed) open() ([]byte, error) {
	if !p.deflated {
		return p.data, nil
	}
	return inflate(p.data, p.size)
}

var inflaters = sync.Pool{New: func() any { return flate.NewReader(bytes.NewReader(nil)) }}

// inflate reads deflated data of a known size.
func inflate(data []byte, size int) ([]byte, error) {
	f := inflaters.Get().(io.ReadCloser)
	defer inflaters.Put(f)
	if err := f.(flate.Resetter).Reset(bytes.NewReader(data), nil); err != nil {
		return nil, err
	}
	out := make([]byte, size)
	_, err := io.ReadFull(f, out)
	return out, err
}

// texts reads n strings that appendText encoded, after the encoding byte.
func (r *reader) texts(n int) *values {
	v := &values{ends: make([]uint32, n)}
	end := int64(0)
	for i, length := range r.ints(n).all() {
		end += length
		if length < 0 || end > math.MaxUint32 {
			r.Failf("invalid string length %d", length)
			return v
		}
		v.ends[i] = uint32(end)
	}
	p := r.packed()
	if int64(p.size) != end {
		r.Failf("the string lengths add up to %d bytes, but the data has %d", end, p.size)
		return v
	}
	var err error
	if v.data, err = p.open(); err != nil {
		r.Failf("decompress strings: %v", err)
	}
	return v
}

// maxDigits is the number of decimal digits that always fit into an int64.
const maxDigits = 18

// parseDecimal parses [-]digits[.digits]. It returns the digits as an integer, and how many of them
// follow the decimal point. It rejects leading zeros and negative zero.
func parseDecimal(text []byte) (n int64, scale int, ok bool) {
	negative := len(text) > 0 && text[0] == '-'
	if negative {
		text = text[1:]
	}
	if len(text) == 0 || len(text) > maxDigits || text[0] == '0' && len(text) > 1 && text[1] != '.' {
		return 0, 0, false
	}
	for i, c := range text {
		if c == '.' && scale == 0 && i > 0 && i < len(text)-1 {
			scale = len(text) - 1 - i
			continue
		}
		digit := c - '0'
		if digit > 9 {
			return 0, 0, false
		}
		n = n*10 + int64(digit)
	}
	if negative {
		n = -n
	}
	return n, scale, !negative || n != 0
}

// appendDecimal is the inverse of parseDecimal.
func appendDecimal(dst []byte, n int64, scale int) []byte {
	if scale == 0 {
		return strconv.AppendInt(dst, n, 10)
	}
	if n < 0 {
		dst, n = append(dst, '-'), -n
	}
	start := len(dst)
	dst = strconv.AppendInt(dst, n, 10)
	for len(dst)-start <= scale { // 0.05 is 5 with two decimal places
		dst = slices.Insert(dst, start, '0')
	}
	return slices.Insert(dst, len(dst)-scale, '.')
}

// prefix returns the start of the first string, up to its first digit or minus sign.
func (v *values) prefix() []byte {
	first := v.at(0)
	if n := bytes.IndexAny(first, "-0123456789"); n >= 0 {
		return first[:n]
	}
	return first
}

// appendNumbers appends strings that all consist of the same prefix and a decimal number. It
// returns false if they do not.
func (e *encoder) appendNumbers(dst []byte, v *values) ([]byte, bool) {
	prefix := v.prefix()
	digits, scales := e.ints[:0], e.scales[:0]
	for i := range v.ends {
		text, ok := bytes.CutPrefix(v.at(i), prefix)
		if !ok {
			return dst, false
		}
		n, scale, ok := parseDecimal(text)
		if !ok {
			return dst, false
		}
		digits = append(digits, n)
		scales = append(scales, int64(scale))
	}
	e.ints, e.scales = digits, scales
	dst = wire.AppendString(append(dst, asNumbers), prefix)
	return e.appendInts(e.appendInts(dst, scales), digits), true
}

// numbers is a list of strings that each consist of a common prefix and a number.
type numbers struct {
	prefix []byte
	scales *ints // the number of decimal places
	digits *ints // the numbers without their decimal point
}

func (n *numbers) len() int   { return n.digits.n }
func (n *numbers) bytes() int { return 8 * n.digits.n }

func (n *numbers) text(i int, buf []byte) []byte {
	return appendDecimal(append(buf[:0], n.prefix...), n.digits.at(i), n.scale(i))
}

// scale returns the decimal places of a number.
func (n *numbers) scale(i int) int { return int(min(uint64(n.scales.at(i)), maxDigits)) }

// float returns number i as a float64. ok is true if the result is the same as the result of
// strconv.ParseFloat. For this, the strings must have no prefix, and a float64 must hold the digits
// exactly, so that only the division rounds.
func (n *numbers) float(i int) (v float64, ok bool) {
	const exact = 1 << 53
	d := n.digits.at(i)
	return float64(d) / math.Pow10(n.scale(i)), len(n.prefix) == 0 && -exact < d && d < exact
}

func isHexDigit(c byte) bool { return c-'0' < 10 || c-'a' < 6 }

// appendHex appends strings such as trace IDs, UUIDs and hashes. The strings must have the same
// length, with lowercase hexadecimal digits in the same positions. At every other position, all
// strings must have the same character. appendHex returns false if they do not.
func appendHex(dst []byte, v *values) ([]byte, bool) {
	const minHexDigits = 8
	mask := bytes.Clone(v.at(0))
	digits := 0
	for i, c := range mask {
		if isHexDigit(c) {
			mask[i] = 0
			digits++
		}
	}
	if digits < minHexDigits || digits%2 != 0 {
		return dst, false
	}
	out := wire.AppendString(append(dst, asHex), mask)
	packed := make([]byte, 0, 2*len(mask))
	for i := range v.ends {
		text := v.at(i)
		if len(text) != len(mask) {
			return dst, false
		}
		packed = packed[:0]
		for k, c := range text {
			switch {
			case mask[k] == 0 && isHexDigit(c):
				packed = append(packed, c)
			case mask[k] != c || mask[k] == 0:
				return dst, false
			}
		}
		out, _ = hex.AppendDecode(out, packed)
	}
	return out, true
}

// hexes is a list of strings that appendHex has encoded.
type hexes struct {
	mask   []byte // the common text of the strings, with a zero byte for each digit
	digits int    // the number of digits in each string
	packed []byte
	n      int
}

func (r *reader) hexes(n int) *hexes {
	mask := r.Bytes()
	digits := bytes.Count(mask, []byte{0})
	return &hexes{mask: mask, digits: digits, packed: r.Next(n * digits / 2), n: n}
}

func (h *hexes) len() int   { return h.n }
func (h *hexes) bytes() int { return len(h.packed) }

// text fills the mask with the hexadecimal digits of string i.
func (h *hexes) text(i int, buf []byte) []byte {
	buf = append(buf[:0], h.mask...)
	packed, digit := h.packed[i*h.digits/2:], 0
	for k, c := range buf {
		if c == 0 {
			shift := 4 * (1 - digit%2) // the high half of a byte comes first
			buf[k] = "0123456789abcdef"[packed[digit/2]>>shift&15]
			digit++
		}
	}
	return buf
}
