package realm

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"reflect"
	"unicode/utf8"

	"dongne/full/internal/wire"
)

// commandVersion is the first byte of a command. The second byte is the kind, and the fields follow
// in the order of the request's fields method. Numbers are minimal uvarints. Strings, byte slices
// and lists are prefixed with their length. Every request therefore has exactly one encoding.
const commandVersion = 1

// Encode returns the command for a request. It fails if a field exceeds its limit or is not UTF-8,
// and the error names that field.
func Encode(req Request) ([]byte, error) {
	k, known := kindOf[reflect.TypeOf(req)]
	if !known {
		panic(fmt.Sprintf("realm: %T is missing from requestTypes", req))
	}
	c := &coder{out: append(make([]byte, 0, 256), commandVersion, byte(k))}
	req.fields(c)
	if err := c.finish(); err != nil {
		return nil, err
	}
	return c.out, nil
}

// Decode is the inverse of Encode. It returns an error for a malformed command.
func Decode(command []byte) (Request, error) {
	if len(command) < 2 || command[0] != commandVersion {
		return nil, fmt.Errorf("realm: the %d bytes are not a command of version %d",
			len(command), commandVersion)
	}
	req := emptyRequest(kind(command[1]))
	if req == nil {
		return nil, fmt.Errorf("realm: command of unknown kind %d", command[1])
	}
	c := newDecoder(command[2:])
	req.fields(c)
	if err := c.finish(); err != nil {
		return nil, err
	}
	return req, nil
}

// A coder either encodes or decodes, so one function can describe a format for both directions.
// Functions whose names start with "code" do whichever applies. After the first error, the results
// must not be used.
type coder struct {
	wire.Reader        // the input when decoding; it also holds the first error when encoding
	out         []byte // the output
	reading     bool
}

func newDecoder(data []byte) *coder {
	return &coder{Reader: *wire.NewStrictReader(data), reading: true}
}

// decoded reports whether c is decoding and has had no error so far.
func (c *coder) decoded() bool { return c.reading && c.Err() == nil }

// finish returns the first error. Leftover input is an error too.
func (c *coder) finish() error {
	err := c.Close()
	if err == nil {
		return nil
	}
	if !c.reading {
		err = errors.Unwrap(err) // drop the input offset, which has no meaning when encoding
	}
	return fmt.Errorf("realm: %w", err)
}

// codeNumber encodes or decodes a uvarint. A negative number takes ten bytes.
func codeNumber[T ~uint8 | ~uint32 | ~uint64 | ~int64](c *coder, p *T) {
	if !c.reading {
		c.out = binary.AppendUvarint(c.out, uint64(*p))
		return
	}
	value := c.Uvarint()
	if uint64(T(value)) != value {
		c.Failf("the number %d is too large", value)
	}
	*p = T(value)
}

func (c *coder) flag(p *bool) {
	var value uint8
	if *p {
		value = 1
	}
	codeNumber(c, &value)
	if c.reading {
		*p = value == 1
	}
	if value > 1 {
		c.Failf("invalid boolean value %d", value)
	}
}

// fixed encodes or decodes a byte array of fixed length.
func (c *coder) fixed(b []byte) {
	if !c.reading {
		c.out = append(c.out, b...)
		return
	}
	copy(b, c.Next(len(b)))
}

// length encodes or decodes the length of a string or list, and fails if it exceeds limit.
func (c *coder) length(n int, field string, limit int) int {
	size := uint64(n)
	if c.reading {
		size = c.Uvarint()
	}
	if size > uint64(limit) {
		c.Failf("%s has the size %d; the maximum is %d", field, size, limit)
		return 0
	}
	if !c.reading {
		c.out = binary.AppendUvarint(c.out, size)
	}
	return int(size)
}

func (c *coder) text(p *string, field string, maxBytes int) {
	n := c.length(len(*p), field, maxBytes)
	if c.reading {
		*p = string(c.Next(n))
	} else {
		c.out = append(c.out, *p...)
	}
	if !utf8.ValidString(*p) {
		c.Failf("%s is not UTF-8", field)
	}
}

func (c *coder) bytes(p *[]byte, field string, maxBytes int) {
	n := c.length(len(*p), field, maxBytes)
	if !c.reading {
		c.out = append(c.out, *p...)
	} else if n > 0 {
		*p = bytes.Clone(c.Next(n))
	}
}

// codeList encodes or decodes a slice, and calls the row function for each element. minRowBytes is
// the smallest encoded size of an element. The decoder uses that size to reject a corrupt length,
// which could otherwise allocate much more memory than the size of the input.
func codeList[T any](c *coder, p *[]T, field string, maxRows, minRowBytes int, row func(*coder, *T)) {
	n := c.length(len(*p), field, maxRows)
	if c.reading {
		*p = nil
		if n > c.Len()/minRowBytes {
			c.Failf("%s has %d entries, more than the remaining bytes can hold", field, n)
		}
		if c.Err() == nil && n > 0 {
			*p = make([]T, n)
		}
	}
	for i := range *p {
		if c.Err() != nil {
			return
		}
		row(c, &(*p)[i])
	}
}

// codePointerList is like codeList, but for a slice of pointers. It has no maxRows parameter, so
// only the size of the input limits the slice's length.
func codePointerList[T any](c *coder, p *[]*T, field string, minRowBytes int, row func(*coder, *T)) {
	codeList(c, p, field, math.MaxInt32, minRowBytes, func(c *coder, item **T) {
		if c.reading {
			*item = new(T)
		}
		row(c, *item)
	})
}

func (c *coder) groups(p *[]string) {
	codeList(c, p, "groups", MaxGroups, 1, func(c *coder, g *string) { c.text(g, "group", MaxGroupBytes) })
}

func (c *coder) recovery(p *[]Hash) {
	codeList(c, p, "recovery codes", MaxRecoveryCodes, len(Hash{}), func(c *coder, h *Hash) { c.fixed(h[:]) })
}

func (c *coder) user(p *string)    { c.text(p, "user", MaxUserBytes) }
func (c *coder) by(p *string)      { c.text(p, "by", MaxUserBytes) }
func (c *coder) address(p *string) { c.text(p, "address", MaxAddressBytes) }

// byAndAddress encodes or decodes the sender and the IP address, which are the last two fields of
// most requests.
func (c *coder) byAndAddress(by, address *string) {
	c.by(by)
	c.address(address)
}
