package segment

import (
	"encoding/binary"
	"math"
	"math/bits"

	"dongne/full/search/rank"
)

// A row holds the numeric attributes of one version.
type row struct {
	size           int // length of the encoded document in bytes
	seq            uint64
	lengths        [rank.Fields]uint16
	price, created int64
	idHash         uint32 // see hashID
	location       point
}

// A rowWriter encodes the rows of the columns section. The package comment describes the format.
type rowWriter struct {
	lengths [][rank.Fields]uint16
	rows    []byte
	last    row
}

func (w *rowWriter) add(r row) {
	data := binary.AppendUvarint(w.rows, uint64(r.size))
	data = binary.AppendUvarint(data, w.last.seq-r.seq) // wraps around for the first row
	data = binary.AppendUvarint(data, uint64(r.lengths[rank.Title]))
	data = binary.AppendUvarint(data, uint64(r.lengths[rank.Body]))
	data = binary.AppendUvarint(data, uint64(r.price+1))
	data = binary.AppendVarint(data, r.created-w.last.created)
	data = binary.LittleEndian.AppendUint32(data, r.idHash)
	if r.location == noPoint {
		data = append(data, 0)
	} else {
		lon, lat := r.location.units()
		data = binary.LittleEndian.AppendUint32(append(data, 1), uint32(lon))
		data = binary.LittleEndian.AppendUint32(data, uint32(lat))
	}
	w.rows, w.last = data, r
	w.lengths = append(w.lengths, r.lengths)
}

// docValues holds the decoded columns section. Each column is indexed by version number.
type docValues struct {
	ends      column // the offset at which each encoded document ends
	seqs      column
	lengths   [][rank.Fields]uint16
	prices    column // the price plus 1
	created   column
	locations column
}

// readRows decodes the columns section. It also returns the hash of each version's ID.
func readRows(r *decoder) (values docValues, idHashes []uint32) {
	n := r.count()
	values = docValues{
		ends:      newColumn(n),
		seqs:      newColumn(n),
		lengths:   make([][rank.Fields]uint16, n),
		prices:    newColumn(n),
		created:   newColumn(n),
		locations: newColumn(n),
	}
	idHashes = make([]uint32, n)
	end, seq, created := uint64(0), uint64(0), int64(0)
	for i := range n {
		end += r.uvarint()
		seq -= r.uvarint()
		values.ends.set(i, end)
		values.seqs.set(i, seq)
		values.lengths[i] = [...]uint16{uint16(r.uvarint()), uint16(r.uvarint())}
		values.prices.set(i, r.uvarint())
		// Decode a signed varint, which encoding/binary stores in zigzag encoding.
		zigzag := r.uvarint()
		created += int64(zigzag>>1) ^ -int64(zigzag&1)
		values.created.set(i, uint64(created))
		idHashes[i] = binary.LittleEndian.Uint32(r.readBytes(4))
		location := noPoint
		if r.readBytes(1)[0] == 1 {
			lon := int32(binary.LittleEndian.Uint32(r.readBytes(4)))
			lat := int32(binary.LittleEndian.Uint32(r.readBytes(4)))
			location = pointAt(lon, lat)
		}
		values.locations.set(i, uint64(location))
	}
	return values, idHashes
}

// documentRange returns the start and end offsets of version n's encoded document.
func (v *docValues) documentRange(n uint32) (start, end uint32) {
	if n > 0 {
		start = uint32(v.ends.get(n - 1))
	}
	return start, uint32(v.ends.get(n))
}

// price returns the price of version n, or -1 if it has none.
func (v *docValues) price(n uint32) int64 { return int64(v.prices.get(n)) - 1 }

func (v *docValues) createdAt(n uint32) int64 { return int64(v.created.get(n)) }

// A column stores one number per version. All numbers have the same width, which is the smallest
// number of bytes that can hold the largest number. The width is 0 if all numbers are 0.
type column struct {
	data  []byte // followed by readAhead bytes of padding
	count int
	width int    // bytes per number
	mask  uint64 // the largest number that fits in width bytes
}

func newColumn(count int) column { return column{data: make([]byte, readAhead), count: count} }

// get returns the value for version n. It loads 8 bytes, and masks off the bytes that belong to
// later versions.
func (c *column) get(n uint32) uint64 {
	return binary.LittleEndian.Uint64(c.data[int(n)*c.width:]) & c.mask
}

// set stores the value for version n. It must be called in ascending order of n, because it writes
// 8 bytes, and so overwrites the values of later versions.
func (c *column) set(n int, v uint64) {
	if v > c.mask {
		c.widen(n, (bits.Len64(v)+7)/8)
	}
	binary.LittleEndian.PutUint64(c.data[n*c.width:], v)
}

// widen changes the width of the column, and preserves its first n numbers.
func (c *column) widen(n, width int) {
	wide := column{make([]byte, c.count*width+readAhead), c.count, width, 1<<(8*width) - 1}
	for i := range n {
		binary.LittleEndian.PutUint64(wide.data[i*width:], c.get(uint32(i)))
	}
	*c = wide
}

// A point packs a longitude (upper 32 bits) and a latitude (lower 32 bits). Each is in units of
// 1/pointUnits degree, which is about a centimeter. Both are offset by 1<<31, so that zero is not a
// valid point.
type point uint64

const (
	pointUnits = 1e7
	noPoint    = point(0)
)

func pointAt(lon, lat int32) point {
	return point(uint32(lon)^1<<31)<<32 | point(uint32(lat)^1<<31)
}

func (p point) units() (lon, lat int32) {
	return int32(p>>32) ^ math.MinInt32, int32(p) ^ math.MinInt32
}

func pointOf(d *Document) point {
	if !d.Placed {
		return noPoint
	}
	return pointAt(int32(math.Round(d.Lon*pointUnits)), int32(math.Round(d.Lat*pointUnits)))
}
