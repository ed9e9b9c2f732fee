package blocks

import (
	"math"

	"dongne/full/geo/plane"
)

// A pieceMap holds the pieces into which barriers and the lines between clusters divide the
// regions. A piece is a set of faces.
type pieceMap struct {
	*plane.Arrangement
	disjointSets
	pieces []piece // indexed by the root face of each set
}

type piece struct {
	region    int32 // the region's number, or none
	people    float64
	area      float64        // in square meters
	perimeter float64        // in meters
	links     map[int32]link // to adjacent pieces of the same region
}

// A link describes the border between two pieces.
type link struct {
	openMeters, barrierMeters float64 // the length of the border without a barrier, and with one
	bridge                    bool    // a bridge connects the pieces
}

// unionConnectedFaces merges adjacent faces of the same region, unless a barrier or a line between
// clusters separates them. open[i] is false if edge i is part of a line between clusters.
func (l *pieceMap) unionConnectedFaces(edgeKinds []edgeKind, open []bool) {
	for i, e := range l.Edges {
		if open[i] && !edgeKinds[i].barrier && l.pieces[e.Left].region == l.pieces[e.Right].region {
			l.union(min(l.root(e.Left), l.root(e.Right)), max(l.root(e.Left), l.root(e.Right)))
		}
	}
}

// measurePieces computes each piece's area and perimeter, and its links to adjacent pieces.
func (l *pieceMap) measurePieces(edgeKinds []edgeKind) {
	bridges := map[int32]map[int32]bool{} // the pieces from which each bridge can be entered
	for i, e := range l.Edges {
		a, b, kind := l.root(e.Left), l.root(e.Right), edgeKinds[i]
		if kind.bridge != none && !kind.barrier {
			if bridges[kind.bridge] == nil {
				bridges[kind.bridge] = map[int32]bool{}
			}
			bridges[kind.bridge][a], bridges[kind.bridge][b] = true, true
		}
		if a == b {
			continue
		}
		length := distanceMeters(l.Points[e.From], l.Points[e.To])
		l.pieces[a].perimeter += length
		l.pieces[b].perimeter += length
		switch {
		case l.pieces[a].region != l.pieces[b].region: // pieces of different regions are never linked
		case kind.barrier:
			l.addLink(a, b, link{barrierMeters: length})
		default:
			l.addLink(a, b, link{openMeters: length})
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
		l.pieces[l.root(int32(i))].area += f.Size * lonScale[i] * plane.UnitMeters * plane.UnitMeters
	}
}

// addLink adds a part of a border to the link between pieces a and b.
func (l *pieceMap) addLink(a, b int32, added link) {
	sum := l.pieces[a].links[b]
	sum.openMeters += added.openMeters
	sum.barrierMeters += added.barrierMeters
	sum.bridge = sum.bridge || added.bridge
	l.pieces[a].links[b], l.pieces[b].links[a] = sum, sum
}

// distanceMeters returns the distance between two nearby points.
func distanceMeters(a, b plane.Point) float64 {
	lonScale := projectionAt((float64(a.Y) + float64(b.Y)) / 2).lonScale
	return math.Hypot((float64(a.X)-float64(b.X))*lonScale, float64(a.Y)-float64(b.Y)) * plane.UnitMeters
}
