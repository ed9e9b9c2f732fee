package narrow

import (
	"math"

	"dongne/geo/plane"
)

// pieceMap is the pieces into which barriers and the lines between clusters divide the regions. A piece is a set of faces.
type pieceMap struct {
	*plane.Arrangement
	disjointSets
	pieces []piece // by their roots
}

type piece struct {
	region    int32 // or none
	people    float64
	area      float64        // square metres
	perimeter float64        // metres
	links     map[int32]link // pieces of the same region
}

// link is what two pieces have between them.
type link struct {
	open, closed float64 // metres of their border
	bridge       bool    // over it
}

// unionConnectedFaces makes one piece of what nothing divides.
func (l *pieceMap) unionConnectedFaces(edgeKinds []edgeKind, open []bool) {
	for i, e := range l.Edges {
		if open[i] && !edgeKinds[i].barrier && l.pieces[e.Left].region == l.pieces[e.Right].region {
			l.union(min(l.root(e.Left), l.root(e.Right)), max(l.root(e.Left), l.root(e.Right)))
		}
	}
}

// measurePieces finds out which pieces are next to each other, and how long their borders are.
func (l *pieceMap) measurePieces(edgeKinds []edgeKind) {
	bridges := map[int32]map[int32]bool{} // → pieces where one can get on it
	for i, e := range l.Edges {
		a, b, w := l.root(e.Left), l.root(e.Right), edgeKinds[i]
		if w.bridge != none && !w.barrier {
			if bridges[w.bridge] == nil {
				bridges[w.bridge] = map[int32]bool{}
			}
			bridges[w.bridge][a], bridges[w.bridge][b] = true, true
		}
		if a == b {
			continue
		}
		length := distanceMeters(l.Points[e.From], l.Points[e.To])
		l.pieces[a].perimeter, l.pieces[b].perimeter = l.pieces[a].perimeter+length, l.pieces[b].perimeter+length
		switch {
		case l.pieces[a].region != l.pieces[b].region:
		case w.barrier:
			l.addLink(a, b, link{closed: length})
		default:
			l.addLink(a, b, link{open: length})
		}
	}
	for _, connected := range bridges {
		for a := range connected {
			for b := range l.pieces[a].links {
				if connected[b] {
					l.addLink(a, b, link{bridge: true})
				}
			}
		}
	}
	lonScale := make([]float64, len(l.Faces))
	for _, e := range l.Edges {
		lonScale[e.Left] = projectionAt(float64(l.Points[e.From].Y)).lonScale
		lonScale[e.Right] = lonScale[e.Left]
	}
	for i, f := range l.Faces {
		l.pieces[l.root(int32(i))].area += f.Size * lonScale[i] * plane.UnitMetres * plane.UnitMetres
	}
}

// addLink adds to what is between two pieces.
func (l *pieceMap) addLink(a, b int32, added link) {
	sum := l.pieces[a].links[b]
	sum = link{sum.open + added.open, sum.closed + added.closed, sum.bridge || added.bridge}
	l.pieces[a].links[b], l.pieces[b].links[a] = sum, sum
}

// distanceMeters is how far two places next to each other are apart.
func distanceMeters(a, b plane.Point) float64 {
	lonScale := projectionAt((float64(a.Y) + float64(b.Y)) / 2).lonScale
	return math.Hypot((float64(a.X)-float64(b.X))*lonScale, float64(a.Y)-float64(b.Y)) * plane.UnitMetres
}
