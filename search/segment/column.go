package segment

import (
	"encoding/binary"
	"math"
	"math/bits"

	"dongne/search/rank"
)

// row is what is known of a version besides its texts.
type row struct {
	size           int // of the document
	seq            uint64
	lengths        [rank.Fields]uint16
	price, created int64
	idHash         uint32 // its sum
	location       point
}

// rowWriter writes rows, see the package comment.
type rowWriter struct {
	lengths [][rank.Fields]uint16
	rows    []byte
	last    row
}

func (c *rowWriter) add(r row) {
	data := binary.AppendUvarint(c.rows, uint64(r.size))
	data = binary.AppendUvarint(data, c.last.seq-r.seq) // of the first: its negative
	data = binary.AppendUvarint(data, uint64(r.lengths[rank.Title]))
	data = binary.AppendUvarint(data, uint64(r.lengths[rank.Body]))
	data = binary.AppendUvarint(data, uint64(r.price+1))
	data = binary.AppendVarint(data, r.created-c.last.created)
	data = binary.LittleEndian.AppendUint32(data, r.idHash)
	if r.location == noPoint {
		data = append(data, 0)
	} else {
		lon, lat := r.location.units()
		data = binary.LittleEndian.AppendUint32(append(data, 1), uint32(lon))
		data = binary.LittleEndian.AppendUint32(data, uint32(lat))
	}
	c.rows, c.last, c.lengths = data, r, append(c.lengths, r.lengths)
}

// docValues is what columns wrote, by version.
type docValues struct {
	ends      column // of the documents
	seqs      column
	lengths   [][rank.Fields]uint16
	prices    column // + 1
	created   column
	locations column
}

// readRows also returns the sums of the documents' IDs.
func readRows(r *decoder) (s docValues, idHashes []uint32) {
	n := r.count()
	s = docValues{newColumn(n), newColumn(n), make([][rank.Fields]uint16, n), newColumn(n), newColumn(n), newColumn(n)}
	idHashes = make([]uint32, n)
	end, seq, created := uint64(0), uint64(0), int64(0)
	for i := range n {
		end += r.uvarint()
		seq -= r.uvarint()
		s.ends.set(i, end)
		s.seqs.set(i, seq)
		s.lengths[i] = [...]uint16{uint16(r.uvarint()), uint16(r.uvarint())}
		s.prices.set(i, r.uvarint())
		zigzag := r.uvarint()
		created += int64(zigzag>>1) ^ -int64(zigzag&1)
		s.created.set(i, uint64(created))
		idHashes[i] = binary.LittleEndian.Uint32(r.readBytes(4))
		location := noPoint
		if r.readBytes(1)[0] == 1 {
			coordinates := r.readBytes(8)
			location = pointAt(int32(binary.LittleEndian.Uint32(coordinates)), int32(binary.LittleEndian.Uint32(coordinates[4:])))
		}
		s.locations.set(i, uint64(location))
	}
	return s, idHashes
}

// documentRange is where a document begins and ends.
func (s *docValues) documentRange(n uint32) (start, end uint32) {
	if n > 0 {
		start = uint32(s.ends.get(n - 1))
	}
	return start, uint32(s.ends.get(n))
}

// price is -1 if there is none.
func (s *docValues) price(n uint32) int64 { return int64(s.prices.get(n)) - 1 }

func (s *docValues) createdAt(n uint32) int64 { return int64(s.created.get(n)) }

// column is a number of each version, in as few whole bytes as the largest needs: in none if all are 0.
type column struct {
	data  []byte // and readAhead bytes
	count int
	width int    // bytes of each
	mask  uint64 // that so many bytes hold
}

func newColumn(count int) column { return column{data: make([]byte, readAhead), count: count} }

func (c *column) get(n uint32) uint64 {
	return binary.LittleEndian.Uint64(c.data[int(n)*c.width:]) & c.mask
}

// set is called for each version in turn.
func (c *column) set(n int, v uint64) {
	if v > c.mask {
		c.widen(n, (bits.Len64(v)+7)/8)
	}
	binary.LittleEndian.PutUint64(c.data[n*c.width:], v)
}

// widen makes room for numbers of so many bytes, and keeps the first n.
func (c *column) widen(n, width int) {
	wide := column{make([]byte, c.count*width+readAhead), c.count, width, 1<<(8*width) - 1}
	for i := range n {
		binary.LittleEndian.PutUint64(wide.data[i*width:], c.get(uint32(i)))
	}
	*c = wide
}

// point is a longitude (the upper half) and a latitude, each in units of 1/pointUnits degree, about a centimetre, and moved by 1<<31.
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
