package demo

import (
	"math"
	"math/rand/v2"
	"slices"

	"dongne/full/geo/plane"
	"dongne/full/internal/samplecountry"
)

const (
	enclaveOneIn    = 120 // one in this many neighborhoods is inside another
	exclaveOneIn    = 150 // one in this many neighborhoods contains an exclave of a neighbor
	lakeOneIn       = 60  // one in this many neighborhoods has a lake
	minHoleRadiusKm = 0.1 // for lakes and exclaves
	junctionOneIn   = 4   // one in this many neighborhoods has an extra vertex (see addJunction)
	islandOneIn     = 3   // one in this many coastal sea cells has an island
)

// A polygon is a counterclockwise shell followed by clockwise holes. All rings are closed.
type polygon [][]plane.Point

// placePolygons returns the polygons of each place.
func (l *land) placePolygons() [][]polygon {
	rng, absorbed := l.newRNG(shapeStream), l.chooseEnclaves()
	shapes := make([][]polygon, len(l.places))
	for i := range shapes {
		if l.owner[i] == i {
			shapes[i] = []polygon{{l.outline(append(absorbed[i], i)...)}}
		}
	}
	// An enclave is a hole in its host.
	for i, host := range l.owner[:len(shapes)] {
		if host != i {
			core := blob(rng, l.sites[i].Point, l.freeRadius(i))
			shapes[i] = []polygon{{core}}
			shapes[host][0] = append(shapes[host][0], reversedRing(core))
		}
	}
	for i := range shapes {
		l.maybeAddHole(rng, i, shapes)
	}
	facesLand := func(c samplecountry.Corner) bool { return c.Neighbor >= 0 && l.owner[c.Neighbor] != sea }
	for i := len(l.places); i < len(l.cells); i++ {
		if at := slices.IndexFunc(l.cells[i], facesLand); at >= 0 && rng.IntN(islandOneIn) == 0 {
			owner := l.owner[l.cells[i][at].Neighbor]
			shapes[owner] = append(shapes[owner], polygon{
				blob(rng, l.sites[i].Point, l.freeRadius(i)*(0.2+0.8*rng.Float64())),
			})
		}
	}
	for i := range shapes {
		if rng.IntN(junctionOneIn) == 0 {
			shapes[i][0][0] = addJunction(rng, shapes[i][0][0])
		}
	}
	return shapes
}

// chooseEnclaves turns some places into enclaves. It gives an enclave's cell to a neighbor, called
// the host, in which placePolygons later cuts a hole for the enclave. The result maps each host to
// the cells that it has received.
func (l *land) chooseEnclaves() map[int][]int {
	rng, absorbed := l.newRNG(enclaveStream), map[int][]int{}
	taken := map[int]bool{}
	for i, cell := range l.cells[:len(l.places)] {
		free := !slices.ContainsFunc(cell, func(c samplecountry.Corner) bool {
			return l.owner[c.Neighbor] == sea || taken[c.Neighbor]
		})
		if rng.IntN(enclaveOneIn) > 0 || !free {
			continue
		}
		host := cell[rng.IntN(len(cell))].Neighbor
		l.owner[i], absorbed[host] = host, []int{i}
		for _, c := range cell {
			taken[c.Neighbor] = true
		}
	}
	return absorbed
}

// outline returns the ring around adjacent cells that have the same owner.
func (l *land) outline(cells ...int) []plane.Point {
	next := map[plane.Point][]plane.Point{}
	var first plane.Point
	for _, cell := range cells {
		for side, c := range l.cells[cell] {
			if l.owner[c.Neighbor] == l.owner[cell] {
				continue
			}
			if arc := l.arc(cell, side); len(arc) > 1 {
				first = arc[0]
				next[first] = arc
			}
		}
	}
	ring := []plane.Point{first}
	for {
		arc := next[ring[len(ring)-1]]
		ring = append(ring, arc[1:]...)
		if arc[len(arc)-1] == first {
			return ring
		}
	}
}

// maybeAddHole sometimes gives place i a lake, or an exclave of a neighbor.
func (l *land) maybeAddHole(rng *rand.Rand, i int, shapes [][]polygon) {
	lake, exclave := rng.IntN(lakeOneIn) == 0, rng.IntN(exclaveOneIn) == 0
	if l.owner[i] != i || !lake && !exclave {
		return
	}
	side := rng.IntN(len(l.cells[i]))
	center, radius := l.freeCircle(i, side)
	if radius < minHoleRadiusKm {
		return
	}
	hole := blob(rng, center, radius)
	shapes[i][0] = append(shapes[i][0], reversedRing(hole))
	if lake {
		// Add an island. It fits, because the shore is at least 0.4*radius from the center.
		shapes[i] = append(shapes[i], polygon{blob(rng, center, radius*0.4)})
	} else if owner := l.owner[l.neighborAt(i, side)]; owner != sea && owner != i {
		shapes[owner] = append(shapes[owner], polygon{hole})
	}
}

// freeRadius returns a radius around a cell's site within which there is no border.
func (l *land) freeRadius(cell int) float64 {
	nearest := math.Inf(1)
	for _, c := range l.cells[cell] {
		if c.Neighbor >= 0 {
			nearest = min(nearest, l.sites[cell].Km(l.sites[c.Neighbor].Point)/2)
		}
	}
	return nearest * (1 - maxWander) * 0.9
}

// freeCircle returns a circle that lies between a cell's site and one of its sides, and that
// contains no border. It is the incircle of a triangle whose corners are the site and one point
// toward each end of that side.
func (l *land) freeCircle(cell, side int) (center samplecountry.Point, radius float64) {
	a, fraction := l.sites[cell].Point, (1-maxWander)*0.95
	b, c := interpolate(a, l.corner(cell, side), fraction), interpolate(a, l.corner(cell, side+1), fraction)
	ab, bc, ca := a.Km(b), b.Km(c), c.Km(a)
	perimeter := ab + bc + ca
	center = samplecountry.Point{
		X: (a.X*bc + b.X*ca + c.X*ab) / perimeter,
		Y: (a.Y*bc + b.Y*ca + c.Y*ab) / perimeter,
	}
	return center, math.Abs((b.X-a.X)*(c.Y-a.Y)-(b.Y-a.Y)*(c.X-a.X)) / perimeter
}

// blob returns an irregular ring whose distance from the center varies between 0.4*radius and
// radius.
func blob(rng *rand.Rand, center samplecountry.Point, radius float64) []plane.Point {
	var ring []plane.Point
	heights := fractal(rng, 6, 0.75)
	for i, h := range heights {
		angle := 2 * math.Pi * float64(i) / float64(len(heights)-1)
		r := radius * (0.7 + 0.3*h)
		p := toGrid(samplecountry.Point{X: center.X + r*math.Cos(angle), Y: center.Y + r*math.Sin(angle)})
		if len(ring) == 0 || p != ring[len(ring)-1] {
			ring = append(ring, p)
		}
	}
	ring[len(ring)-1] = ring[0]
	return ring
}

func reversedRing(ring []plane.Point) []plane.Point {
	ring = slices.Clone(ring)
	slices.Reverse(ring)
	return ring
}

// addJunction adds a vertex to a ring without changing the ring's shape. The neighboring region
// lacks that vertex, as is common in real data. The vertex is the midpoint of a random edge, chosen
// among the edges whose midpoint is exactly on the grid.
func addJunction(rng *rand.Rand, ring []plane.Point) []plane.Point {
	for i := 1 + rng.IntN(len(ring)-1); i < len(ring); i++ {
		a, b := ring[i-1], ring[i]
		if dx, dy := b.X-a.X, b.Y-a.Y; dx%2 == 0 && dy%2 == 0 {
			return slices.Insert(ring, i, plane.Point{X: a.X + dx/2, Y: a.Y + dy/2})
		}
	}
	return ring
}
