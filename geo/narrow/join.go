package narrow

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"dongne/geo/outline"
	"dongne/geo/region"
)

const (
	bridgeMetres = 10.0 // a bridge is worth as much as so long an open border
	thinMetres   = 25.0 // what is narrower than this on the mean is no place to live
)

// settle makes neighbourhoods of pieces: those with few people, or too thin, become part of the one with which they have the longest open
// border. Where nobody lives and nobody comes, the longest border of any kind decides.
func (l *land) settle(people []float64) {
	small := func(p *piece) bool { return p.people < people[p.region]/2 || 2*p.size < thinMetres*p.rim }
	l.absorb(small, func(b link) float64 {
		if b.bridge {
			b.open += bridgeMetres
		}
		return b.open
	})
	l.absorb(func(p *piece) bool { return p.people == 0 }, func(b link) float64 { return b.open + b.closed })
}

// absorb joins pieces, the smallest first, with the neighbour that is worth most, until none is left that is small and has a neighbour that
// is worth something.
func (l *land) absorb(small func(p *piece) bool, worth func(b link) float64) {
	for joined := true; joined; {
		joined = false
		for _, i := range l.bySize() {
			best, most := int32(none), 0.0
			if l.root(i) != i || !small(&l.pieces[i]) {
				continue
			}
			for j, between := range l.pieces[i].next {
				if w := worth(between); w > most || w == most && w > 0 && j < best {
					best, most = j, w
				}
			}
			if best != none {
				l.merge(i, best)
				joined = true
			}
		}
	}
}

// bySize returns the pieces of regions, those with the fewest people first.
func (l *land) bySize() (all []int32) {
	for i := range l.pieces {
		if l.root(int32(i)) == int32(i) && l.pieces[i].region != none {
			all = append(all, int32(i))
		}
	}
	slices.SortFunc(all, func(i, j int32) int {
		a, b := &l.pieces[i], &l.pieces[j]
		return cmp.Or(cmp.Compare(a.people, b.people), cmp.Compare(a.size, b.size), cmp.Compare(i, j))
	})
	return all
}

// merge makes a piece a part of another one.
func (l *land) merge(i, into int32) {
	p, q := &l.pieces[i], &l.pieces[into]
	between := q.next[i]
	q.people, q.size, q.rim = q.people+p.people, q.size+p.size, q.rim+p.rim-2*(between.open+between.closed)
	for j, b := range p.next {
		delete(l.pieces[j].next, i)
		if j != into {
			l.tie(into, j, b)
		}
	}
	p.next = nil
	l.sets.join(into, i)
}

// coverage returns c with a layer of neighbourhoods before its own.
func (l *land) coverage(c *region.Coverage) (*region.Coverage, error) {
	of := map[int32][]int32{} // region → pieces
	for _, i := range slices.Backward(l.bySize()) {
		r := l.pieces[i].region
		if l.pieces[i].people == 0 && len(of[r]) > 0 { // an island where nobody lives
			l.join(of[r][0], i)
			continue
		}
		of[r] = append(of[r], i)
	}
	layer, roots := region.Layer{Name: Layer}, map[string]int32{}
	for _, r := range slices.Sorted(maps.Keys(of)) {
		from := c.Region(0, r)
		for n, root := range of[r] {
			block := region.Region{ID: from.ID + "-" + strconv.Itoa(n+1), Name: from.Name, Parent: r}
			if len(of[r]) > 1 {
				block.Name += " " + strconv.Itoa(n+1)
			}
			layer.Regions, roots[block.ID] = append(layer.Regions, block), root
		}
	}
	slices.SortFunc(layer.Regions, func(a, b region.Region) int { return cmp.Compare(a.ID, b.ID) })
	labelOf := map[int32]int32{}
	for i, b := range layer.Regions {
		labelOf[roots[b.ID]] = int32(i)
	}
	labels := make([]int32, len(l.Faces))
	for i := range labels {
		labels[i] = none
		if label, ok := labelOf[l.root(int32(i))]; ok {
			labels[i] = label
		}
	}
	return outline.Coverage(l.Arrangement, labels, append([]region.Layer{layer}, c.Layers()...)...)
}
