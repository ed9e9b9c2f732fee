package segment

import (
	"encoding/binary"
	"errors"
	"math"

	"dongne/full/internal/wire"
)

// Document is one listing.
type Document struct {
	ID       string // 1 to 128 bytes, chosen by the client
	Title    string // 1 to 500 bytes
	Body     string // at most 20,000 bytes
	Category string // at most 100 bytes
	Region   string // 1 to 100 bytes
	Price    int64  // in minor units of the installation's currency, or -1 if there is no price
	Placed   bool   // Lon and Lat are set
	Lon, Lat float64
	Derived  bool    // Region was looked up from Lon and Lat, and changes with the borders
	Created  int64   // Unix time in milliseconds
	Fields   []Field // sorted by name
}

// Field is a custom attribute of a listing. Filters and facets use it, but queries do not.
type Field struct{ Name, Value string }

const (
	// MaxTermBytes is the length of the longest field value that is indexed.
	MaxTermBytes = 100

	// LongValue is indexed in place of a longer value, so that a facet still counts the listing.
	LongValue = "(longer than 100 bytes)"
)

// Term returns the value that filters and facets use. It is the field's value, or LongValue if that
// value is longer than MaxTermBytes.
func (f Field) Term() string {
	if len(f.Value) > MaxTermBytes {
		return LongValue
	}
	return f.Value
}

// ErrDocument means that the bytes are not an encoded document.
var ErrDocument = errors.New("invalid document encoding")

// Append appends the document's encoding to buf. A string is its length as a uvarint, followed by
// its bytes. The encoding consists of:
//
//   - the ID, title, body, category and region
//   - the price plus 1, as a uvarint
//   - a byte that is 0 (no location), 1 (placed) or 2 (placed, with a derived region); unless it is
//     0, the longitude and the latitude follow as little-endian float64 values
//   - the creation time, as a varint
//   - the number of fields, and the name and value of each
func (d *Document) Append(buf []byte) []byte {
	for _, s := range [...]string{d.ID, d.Title, d.Body, d.Category, d.Region} {
		buf = wire.AppendString(buf, s)
	}
	buf = binary.AppendUvarint(buf, uint64(d.Price+1))
	if d.Placed {
		buf = append(buf, withLocation)
		if d.Derived {
			buf[len(buf)-1] = withDerivedRegion
		}
		buf = binary.LittleEndian.AppendUint64(buf, math.Float64bits(d.Lon))
		buf = binary.LittleEndian.AppendUint64(buf, math.Float64bits(d.Lat))
	} else {
		buf = append(buf, 0)
	}
	buf = binary.AppendVarint(buf, d.Created)
	buf = binary.AppendUvarint(buf, uint64(len(d.Fields)))
	for _, f := range d.Fields {
		buf = wire.AppendString(wire.AppendString(buf, f.Name), f.Value)
	}
	return buf
}

// The values of the byte that precedes a document's coordinates.
const (
	withLocation      = 1
	withDerivedRegion = 2
)

// Decode returns the document that Append encoded, or ErrDocument. All strings in the document
// share one copy of the input.
func Decode(data []byte) (Document, error) {
	r, encoded := wire.NewReader(data), string(data)
	readString := func() string {
		length := len(r.Bytes())
		return encoded[r.Offset()-length : r.Offset()]
	}
	d := Document{
		ID:       readString(),
		Title:    readString(),
		Body:     readString(),
		Category: readString(),
		Region:   readString(),
	}
	d.Price = int64(r.Uvarint()) - 1
	kind := r.Byte()
	d.Placed, d.Derived = kind == withLocation || kind == withDerivedRegion, kind == withDerivedRegion
	if d.Placed {
		d.Lon, d.Lat = math.Float64frombits(r.Uint64()), math.Float64frombits(r.Uint64())
	}
	d.Created = r.Varint()
	for range r.Count(2) { // a field takes at least 2 bytes
		d.Fields = append(d.Fields, Field{readString(), readString()})
	}
	if r.Close() != nil {
		return Document{}, ErrDocument
	}
	return d, nil
}
