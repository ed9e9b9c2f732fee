package demo

import (
	"iter"
	"math"
	"math/rand/v2"

	"dongne/internal/country"
)

const (
	parkOneIn         = 5   // one of so many neighbourhoods has a park
	hillOneIn         = 12  // one of so many of those in the countryside has a hill at its border
	minHillDistanceKm = 1.5 // from a hill's middle to the nearest neighbourhood, at least
	maxClusters       = 4   // of buildings, in a neighbourhood
	clusterSpread     = 0.6 // spread of a cluster, as a part of the room around the middle
	maxTries          = 10  // to find a place for a building in its cluster
)

// parks returns parks, and hills that lie across borders.
func (l *land) parks() (all []feature) {
	rng := l.newRNG(parkStream)
	for i, p := range l.places {
		side := rng.IntN(len(l.cells[i]))
		if rng.IntN(parkOneIn) == 0 {
			center, radius := l.freeCircle(i, side)
			all = append(all, feature{kind: "park", polygons: []polygon{{blob(rng, center, radius)}}})
		}
		if p.Urban || rng.IntN(hillOneIn) > 0 || l.owner[l.neighborAt(i, side)] == sea || l.owner[l.neighborAt(i, side-1)] == sea {
			continue
		}
		top := l.corner(i, side)
		if km := top.Km(p.Point); km > minHillDistanceKm {
			all = append(all, feature{kind: "forest", polygons: []polygon{{blob(rng, top, km*0.4)}}})
		}
	}
	return all
}

// buildings returns n of them, in clusters, where people live, and how many live there.
func (l *land) buildings(n int) iter.Seq2[country.Point, int] {
	return func(yield func(country.Point, int) bool) {
		rng, totalPeople, earlierPeople := l.newRNG(buildingStream), 0.0, 0.0
		for _, p := range l.places {
			totalPeople += p.People
		}
		for i, p := range l.places {
			count := int((earlierPeople+p.People)/totalPeople*float64(n)) - int(earlierPeople/totalPeople*float64(n))
			earlierPeople += p.People
			centers := l.clusterCenters(rng, i)
			for range count {
				if !yield(l.pointNear(rng, i, centers[rng.IntN(len(centers))]), 1+int(4*math.Exp(1.2*rng.NormFloat64()))) {
					return
				}
			}
		}
	}
}

// clusterCenters returns the middles of a neighbourhood's clusters.
func (l *land) clusterCenters(rng *rand.Rand, i int) []country.Point {
	centers := make([]country.Point, 1+rng.IntN(maxClusters))
	for c := range centers {
		side := rng.IntN(len(l.cells[i]))
		edge := interpolate(l.corner(i, side), l.corner(i, side+1), rng.Float64())
		centers[c] = interpolate(l.sites[i].Point, edge, 0.8*math.Sqrt(rng.Float64()))
	}
	return centers
}

// pointNear returns a dry place around a cluster's middle; where there is none, nearer and nearer to the neighbourhood's.
func (l *land) pointNear(rng *rand.Rand, i int, center country.Point) country.Point {
	for spread, try := l.freeRadius(i)*clusterSpread, 0.0; ; try++ {
		at := interpolate(center, l.sites[i].Point, min(try/maxTries, 1))
		at = country.Point{X: at.X + spread*rng.NormFloat64(), Y: at.Y + spread*rng.NormFloat64()}
		if l.isInland(i, at) {
			return at
		}
	}
}

// isInland says whether a point is in a cell, and far from the sea.
func (l *land) isInland(cell int, p country.Point) bool {
	for _, c := range l.cells[cell] {
		factor := 1.0
		if l.owner[c.Behind] == sea {
			factor = 2
		}
		if p.Km(l.sites[c.Behind].Point) < factor*p.Km(l.sites[cell].Point) {
			return false
		}
	}
	return true
}
