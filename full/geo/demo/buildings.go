package demo

import (
	"iter"
	"math"
	"math/rand/v2"

	"dongne/full/internal/samplecountry"
)

const (
	parkOneIn         = 5   // one in this many neighborhoods has a park
	hillOneIn         = 12  // one in this many rural neighborhoods has a hill on its border
	minHillDistanceKm = 1.5 // from a hill's center to the nearest neighborhood
	maxClusters       = 4   // clusters of buildings per neighborhood
	clusterSpread     = 0.6 // a cluster's standard deviation, as a fraction of freeRadius
	maxTries          = 10  // after this many tries, a building is placed near its cell's site
)

// parks returns the parks, and the forested hills that span borders.
func (l *land) parks() (all []feature) {
	rng := l.newRNG(parkStream)
	for i, p := range l.places {
		side := rng.IntN(len(l.cells[i]))
		if rng.IntN(parkOneIn) == 0 {
			center, radius := l.freeCircle(i, side)
			all = append(all, feature{kind: "park", polygons: []polygon{{blob(rng, center, radius)}}})
		}
		if p.Urban || rng.IntN(hillOneIn) > 0 || l.owner[l.neighborAt(i, side)] == sea ||
			l.owner[l.neighborAt(i, side-1)] == sea {
			continue
		}
		top := l.corner(i, side)
		if km := top.Km(p.Point); km > minHillDistanceKm {
			all = append(all, feature{kind: "forest", polygons: []polygon{{blob(rng, top, km*0.4)}}})
		}
	}
	return all
}

// buildings yields the location and population of n buildings. Each neighborhood gets a share that
// is proportional to its population.
func (l *land) buildings(n int) iter.Seq2[samplecountry.Point, int] {
	return func(yield func(samplecountry.Point, int) bool) {
		rng, totalPeople, earlierPeople := l.newRNG(buildingStream), 0.0, 0.0
		for _, p := range l.places {
			totalPeople += p.People
		}
		for i, p := range l.places {
			count := int((earlierPeople+p.People)/totalPeople*float64(n)) -
				int(earlierPeople/totalPeople*float64(n))
			earlierPeople += p.People
			centers := l.clusterCenters(rng, i)
			for range count {
				location := l.pointNear(rng, i, centers[rng.IntN(len(centers))])
				people := 1 + int(4*math.Exp(1.2*rng.NormFloat64())) // log-normal
				if !yield(location, people) {
					return
				}
			}
		}
	}
}

// clusterCenters returns random centers for the clusters of neighborhood i.
func (l *land) clusterCenters(rng *rand.Rand, i int) []samplecountry.Point {
	centers := make([]samplecountry.Point, 1+rng.IntN(maxClusters))
	for c := range centers {
		side := rng.IntN(len(l.cells[i]))
		edge := interpolate(l.corner(i, side), l.corner(i, side+1), rng.Float64())
		centers[c] = interpolate(l.sites[i].Point, edge, 0.8*math.Sqrt(rng.Float64()))
	}
	return centers
}

// pointNear returns a random inland point of neighborhood i near center. After each failed try, it
// moves closer to the neighborhood's site.
func (l *land) pointNear(rng *rand.Rand, i int, center samplecountry.Point) samplecountry.Point {
	for spread, try := l.freeRadius(i)*clusterSpread, 0.0; ; try++ {
		at := interpolate(center, l.sites[i].Point, min(try/maxTries, 1))
		at = samplecountry.Point{X: at.X + spread*rng.NormFloat64(), Y: at.Y + spread*rng.NormFloat64()}
		if l.isInland(i, at) {
			return at
		}
	}
}

// isInland reports whether p is in the given cell and away from the coast. That means that p is at
// least twice as far from the site of each adjacent sea cell as from the site of its own cell.
func (l *land) isInland(cell int, p samplecountry.Point) bool {
	for _, c := range l.cells[cell] {
		factor := 1.0
		if l.owner[c.Neighbor] == sea {
			factor = 2
		}
		if p.Km(l.sites[c.Neighbor].Point) < factor*p.Km(l.sites[cell].Point) {
			return false
		}
	}
	return true
}
