package plane

import (
	"math/bits"
	"slices"
)

// fanout is the number of children of an rtree node.
const fanout = 8

// An rtree is a packed R-tree (Kamel and Faloutsos 1993). Its leaves are sorted along a Z-order
// curve, so that nearby boxes usually share a parent.
type rtree struct {
	order  []int32 // the input index of each leaf
	levels [][]Box // levels[0] holds the leaves; box i's children start at i*fanout one level down
}

func newRTree(boxes []Box) *rtree {
	bounds := EmptyBox
	for _, b := range boxes {
		bounds = bounds.Add(b.Min, b.Max)
	}
	// Scale the centers to 16 bits per axis.
	extent := max(int64(bounds.Max.X)-int64(bounds.Min.X), int64(bounds.Max.Y)-int64(bounds.Min.Y))
	shift := max(0, bits.Len64(uint64(extent))-16)
	keys := make([]uint64, len(boxes)) // the Z-order code in the high half, the index in the low half
	for i, b := range boxes {
		x := (int64(b.Min.X)+int64(b.Max.X))/2 - int64(bounds.Min.X)
		y := (int64(b.Min.Y)+int64(b.Max.Y))/2 - int64(bounds.Min.Y)
		keys[i] = (spreadBits(uint32(x>>shift))|spreadBits(uint32(y>>shift))<<1)<<32 | uint64(i)
	}
	slices.Sort(keys)
	t := &rtree{order: make([]int32, len(boxes))}
	level := make([]Box, len(boxes))
	for i, k := range keys {
		t.order[i] = int32(uint32(k))
		level[i] = boxes[t.order[i]]
	}
	t.levels = [][]Box{level}
	for len(level) > fanout {
		level = Enclose(level, fanout)
		t.levels = append(t.levels, level)
	}
	return t
}

// appendIntersecting appends the indexes of the boxes that intersect b.
func (t *rtree) appendIntersecting(found []int32, b Box) []int32 {
	return t.descend(found, b, len(t.levels)-1, 0)
}

// descend appends the matches under one group of sibling boxes, which starts at the index from of
// the given level.
func (t *rtree) descend(found []int32, b Box, level, from int) []int32 {
	boxes := t.levels[level]
	for i := from; i < min(from+fanout, len(boxes)); i++ {
		switch {
		case !boxes[i].Intersects(b): // skip this subtree
		case level == 0:
			found = append(found, t.order[i])
		default:
			found = t.descend(found, b, level-1, i*fanout)
		}
	}
	return found
}
