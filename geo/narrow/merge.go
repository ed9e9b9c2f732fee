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
	bridgeMeters   = 10.0 // a bridge is worth as much as so long an open border
	minWidthMeters = 25.0 // what is narrower than this on the mean is no place to live
)

// mergeSmallPieces makes neighbourhoods of pieces: those with few people, or too thin, become part of the one with which they have the longest open
// border. Where nobody lives and nobody comes, the longest border of any kind decides.
func (l *pieceMap) mergeSmallPieces(minPeople []float64) {
	isSmall := func(p *piece) bool { return p.people < minPeople[p.region]/2 || 2*p.area < minWidthMeters*p.perimeter }
	l.mergeRepeatedly(isSmall, func(b link) float64 {
		if b.bridge {
			b.open += bridgeMeters
		}
		return b.open
	})
	l.mergeRepeatedly(func(p *piece) bool { return p.people == 0 }, func(b link) float64 { return b.open + b.closed })
}

// mergeRepeatedly joins pieces, the smallest first, with the neighbour that is worth most, until none is left that is small and has a neighbour that
// is worth something.
func (l *pieceMap) mergeRepeatedly(isSmall func(p *piece) bool, score func(b link) float64) {
	for changed := true; changed; {
		changed = false
		for _, i := range l.byPopulation() {
			best, bestScore := int32(none), 0.0
			if l.root(i) != i || !isSmall(&l.pieces[i]) {
				continue
			}
			for j, between := range l.pieces[i].links {
				if w := score(between); w > bestScore || w == bestScore && w > 0 && j < best {
					best, bestScore = j, w
				}
			}
			if best != none {
				l.merge(i, best)
				changed = true
			}
		}
	}
}

// byPopulation returns the pieces of regions, those with the fewest people first.
func (l *pieceMap) byPopulation() (pieces []int32) {
	for i := range l.pieces {
		if l.root(int32(i)) == int32(i) && l.pieces[i].region != none {
			pieces = append(pieces, int32(i))
		}
	}
	slices.SortFunc(pieces, func(i, j int32) int {
		a, b := &l.pieces[i], &l.pieces[j]
		return cmp.Or(cmp.Compare(a.people, b.people), cmp.Compare(a.area, b.area), cmp.Compare(i, j))
	})
	return pieces
}

// merge makes a piece a part of another one.
func (l *pieceMap) merge(i, into int32) {
	p, q := &l.pieces[i], &l.pieces[into]
	between := q.links[i]
	q.people, q.area, q.perimeter = q.people+p.people, q.area+p.area, q.perimeter+p.perimeter-2*(between.open+between.closed)
	for j, b := range p.links {
		delete(l.pieces[j].links, i)
		if j != into {
			l.addLink(into, j, b)
		}
	}
	p.links = nil
	l.disjointSets.union(into, i)
}

// coverage returns c with a layer of neighbourhoods before its own.
func (l *pieceMap) coverage(c *region.Coverage) (*region.Coverage, error) {
	piecesOf := map[int32][]int32{} // region → pieces
	for _, i := range slices.Backward(l.byPopulation()) {
		r := l.pieces[i].region
		if l.pieces[i].people == 0 && len(piecesOf[r]) > 0 { // an island where nobody lives
			l.union(piecesOf[r][0], i)
			continue
		}
		piecesOf[r] = append(piecesOf[r], i)
	}
	layer, roots := region.Layer{Name: Layer}, map[string]int32{}
	for _, r := range slices.Sorted(maps.Keys(piecesOf)) {
		parent := c.Region(0, r)
		for n, root := range piecesOf[r] {
			block := region.Region{ID: parent.ID + "-" + strconv.Itoa(n+1), Name: parent.Name, Parent: r}
			if len(piecesOf[r]) > 1 {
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
