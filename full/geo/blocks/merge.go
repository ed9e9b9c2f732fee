package blocks

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"dongne/full/geo/outline"
	"dongne/full/geo/region"
)

const (
	bridgeMeters   = 10.0 // a bridge counts as an open border of this length
	minWidthMeters = 25.0 // a piece with a smaller average width is merged
)

// mergeSmallPieces merges each piece that is too thin or has too few people into the neighbor with
// which it shares the longest open border. It then merges each remaining unpopulated piece across
// its longest border, even if that border is a barrier. minPeople holds the minimum population of a
// block for each region.
func (l *pieceMap) mergeSmallPieces(minPeople []float64) {
	isSmall := func(p *piece) bool {
		// Twice the area divided by the perimeter is the average width.
		return p.people < minPeople[p.region]/2 || 2*p.area < minWidthMeters*p.perimeter
	}
	l.mergeRepeatedly(isSmall, func(b link) float64 {
		if b.bridge {
			b.openMeters += bridgeMeters
		}
		return b.openMeters
	})
	l.mergeRepeatedly(func(p *piece) bool { return p.people == 0 }, func(b link) float64 {
		return b.openMeters + b.barrierMeters
	})
}

// mergeRepeatedly merges each small piece into the neighbor whose link has the highest score. It
// starts with the least populous piece, and stops when no small piece has a link with a positive
// score.
func (l *pieceMap) mergeRepeatedly(isSmall func(p *piece) bool, score func(b link) float64) {
	for changed := true; changed; {
		changed = false
		for _, i := range l.byPopulation() {
			best, bestScore := int32(none), 0.0
			if l.root(i) != i || !isSmall(&l.pieces[i]) {
				continue
			}
			for j, between := range l.pieces[i].links {
				// In a tie the lower number wins, so that the map's order does not matter.
				weight := score(between)
				winsTie := weight == bestScore && weight > 0 && j < best
				if weight > bestScore || winsTie {
					best, bestScore = j, weight
				}
			}
			if best != none {
				l.merge(i, best)
				changed = true
			}
		}
	}
}

// byPopulation returns all pieces, except those outside every region, sorted by ascending
// population.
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

// merge merges piece i into another piece.
func (l *pieceMap) merge(i, into int32) {
	p, q := &l.pieces[i], &l.pieces[into]
	between := q.links[i]
	q.people += p.people
	q.area += p.area
	q.perimeter = q.perimeter + p.perimeter - 2*(between.openMeters+between.barrierMeters)
	for j, b := range p.links {
		delete(l.pieces[j].links, i)
		if j != into {
			l.addLink(into, j, b)
		}
	}
	p.links = nil
	l.disjointSets.union(into, i)
}

// coverage returns c with a new first layer, in which each piece is a block. A region's blocks are
// numbered by descending population.
func (l *pieceMap) coverage(c *region.Coverage) (*region.Coverage, error) {
	piecesOf := map[int32][]int32{} // by region
	for _, i := range slices.Backward(l.byPopulation()) {
		r := l.pieces[i].region
		// A piece that is still unpopulated has no neighbor to merge with, so it is an island. It
		// joins the region's most populous block.
		if l.pieces[i].people == 0 && len(piecesOf[r]) > 0 {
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
			layer.Regions = append(layer.Regions, block)
			roots[block.ID] = root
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
