package dataset

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"

	"dongne/full/geo/plane"
	"dongne/full/geo/region"
	"dongne/full/internal/wire"
)

// Mark returns a region's mark.
func (d *Dataset) Mark(layer int, number int32) Mark {
	layers, facts := d.Coverage.Layers(), d.Coverage.Measurements(layer, number)
	r := layers[layer].Regions[number]
	var buf [256]byte // avoids an allocation for most keys
	key := wire.AppendString(buf[:0], layers[layer].Name)
	key = wire.AppendString(key, r.ID)
	key = wire.AppendString(key, r.Name)
	for layer++; r.Parent != region.None; layer++ {
		r = layers[layer].Regions[r.Parent]
		key = wire.AppendString(key, r.ID)
	}
	sum := uint64(14695981039346656037) // FNV-1a
	for _, b := range key {
		sum = (sum ^ uint64(b)) * 1099511628211
	}
	return Mark{sum, region.Measurements{Box: facts.Box, Area: facts.Area, Centroid: facts.Centroid}}
}

// markBytes is the size of an encoded mark: the key, three points, and the area.
const markBytes = 8 + 3*8 + 8

func appendMarks(b []byte, marks []Mark) []byte {
	slices.SortFunc(marks, func(m, n Mark) int { return cmp.Compare(m.Key, n.Key) })
	for _, m := range marks {
		b = binary.LittleEndian.AppendUint64(b, m.Key)
		for _, p := range []plane.Point{m.Box.Min, m.Box.Max, m.Centroid} {
			b = binary.LittleEndian.AppendUint32(b, uint32(p.X))
			b = binary.LittleEndian.AppendUint32(b, uint32(p.Y))
		}
		b = binary.LittleEndian.AppendUint64(b, math.Float64bits(m.Area))
	}
	return b
}

func readMarks(r sectionReader, count int) []Mark {
	if r.Len() != markBytes*count {
		r.Failf("%d bytes for %d regions", r.Len(), count)
		return nil
	}
	point := func() plane.Point {
		return plane.Point{X: int32(r.Uint32()), Y: int32(r.Uint32())}
	}
	marks := make([]Mark, count)
	for i := range marks {
		m := &marks[i]
		m.Key = r.Uint64()
		m.Box.Min, m.Box.Max, m.Centroid = point(), point(), point()
		m.Area = math.Float64frombits(r.Uint64())
	}
	return marks
}
