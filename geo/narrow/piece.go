package narrow

import (
	"math"

	"dongne/geo/plane"
)

// land is the pieces into which barriers and the lines between clusters divide the regions. A piece is a set of faces.
type land struct {
	*plane.Arrangement
	sets
	pieces []piece // by their roots
}

type piece struct {
	region int32 // or none
	people float64
	size   float64        // square metres
	rim    float64        // metres
	next   map[int32]link // pieces of the same region
}

// link is what two pieces have between them.
type link struct {
	open, closed float64 // metres of their border
	bridge       bool    // over it
}

// open makes one piece of what nothing divides.
func (l *land) open(ways []way, open []bool) {
	for i, e := range l.Edges {
		if open[i] && !ways[i].barrier && l.pieces[e.Left].region == l.pieces[e.Right].region {
			l.join(min(l.root(e.Left), l.root(e.Right)), max(l.root(e.Left), l.root(e.Right)))
		}
	}
}

// link finds out which pieces are next to each other, and how long their borders are.
func (l *land) link(ways []way) {
	bridges := map[int32]map[int32]bool{} // → pieces where one can get on it
	for i, e := range l.Edges {
		a, b, w := l.root(e.Left), l.root(e.Right), ways[i]
		if w.bridge != none && !w.barrier {
			if bridges[w.bridge] == nil {
				bridges[w.bridge] = map[int32]bool{}
			}
			bridges[w.bridge][a], bridges[w.bridge][b] = true, true
		}
		if a == b {
			continue
		}
		long := metres(l.Points[e.From], l.Points[e.To])
		l.pieces[a].rim, l.pieces[b].rim = l.pieces[a].rim+long, l.pieces[b].rim+long
		switch {
		case l.pieces[a].region != l.pieces[b].region:
		case w.barrier:
			l.tie(a, b, link{closed: long})
		default:
			l.tie(a, b, link{open: long})
		}
	}
	for _, on := range bridges {
		for a := range on {
			for b := range l.pieces[a].next {
				if on[b] {
					l.tie(a, b, link{bridge: true})
				}
			}
		}
	}
	narrower := make([]float64, len(l.Faces))
	for _, e := range l.Edges {
		narrower[e.Left] = flatAt(float64(l.Points[e.From].Y)).narrower
		narrower[e.Right] = narrower[e.Left]
	}
	for i, f := range l.Faces {
		l.pieces[l.root(int32(i))].size += f.Size * narrower[i] * plane.UnitMetres * plane.UnitMetres
	}
}

// tie adds to what is between two pieces.
func (l *land) tie(a, b int32, more link) {
	sum := l.pieces[a].next[b]
	sum = link{sum.open + more.open, sum.closed + more.closed, sum.bridge || more.bridge}
	l.pieces[a].next[b], l.pieces[b].next[a] = sum, sum
}

// metres is how far two places next to each other are apart.
func metres(a, b plane.Point) float64 {
	narrower := flatAt((float64(a.Y) + float64(b.Y)) / 2).narrower
	return math.Hypot((float64(a.X)-float64(b.X))*narrower, float64(a.Y)-float64(b.Y)) * plane.UnitMetres
}
