package demo

import (
	"math"
	"math/rand/v2"

	"dongne/full/geo/plane"
	"dongne/full/internal/samplecountry"
)

const (
	halfBridgeKm  = 0.1
	curveSteps    = 5 // the segments of a curve between two control points
	overpassOneIn = 3 // one in this many neighborhoods on a route has a bridge over it
	stationOneIn  = 3 // one in this many districts has a railway station
	minGatePoints = 8 // a route crosses only borders with at least this many points
)

// A gate is the point at which a route crosses a border.
type gate struct {
	border []plane.Point
	index  int
}

// gateAt returns the gate on one side of a cell. With an offset of 0, the gate is roughly where the
// straight line between the two sites crosses the border. A positive offset moves the gate toward
// the border's start, by that fraction of the border's length.
func (l *land) gateAt(cell, side int, offset float64) gate {
	arc, from, to, site := l.arc(cell, side), l.corner(cell, side), l.corner(cell, side+1), l.sites[cell]
	dotProduct := (site.X-from.X)*(to.X-from.X) + (site.Y-from.Y)*(to.Y-from.Y)
	fraction := dotProduct/(from.Km(to)*from.Km(to)) - offset
	return gate{arc, int(min(max(fraction, 0.1), 0.9) * float64(len(arc)-1))}
}

// A network describes the roads or the railways. A route passes through one point in each
// neighborhood, called its hub, and through one gate on each border.
type network struct {
	kind       string
	hubOffset  float64   // a hub's position, as a fraction of the way from the site to the first corner
	gateOffset float64   // the offset for gateAt
	terminals  []float64 // 1 for each neighborhood where a route starts, else 0
	roots      []int     // the neighborhoods that all terminals are connected to
}

// routes returns the roads and railways between districts, and their bridges.
func (l *land) routes(riverBorders map[[2]int]bool) []feature {
	rng, n := l.newRNG(routeStream), len(l.places)
	districts, stations := make([]float64, n), make([]float64, n)
	for i, p := range l.places {
		if i == 0 || p.District != l.places[i-1].District {
			districts[i] = 1
			if rng.IntN(stationOneIn) == 0 {
				stations[i] = 1
			}
		}
	}
	roads := network{kind: "road", terminals: districts, roots: []int{0, n / 6}}
	railways := network{
		kind: "railway", hubOffset: 0.3, gateOffset: 0.2, terminals: stations, roots: []int{n / 10},
	}
	all := l.buildNetwork(rng, roads, riverBorders)
	return append(all, l.buildNetwork(rng, railways, riverBorders)...)
}

// buildNetwork returns the routes of a network, with bridges. No border is crossed twice.
func (l *land) buildNetwork(rng *rand.Rand, net network, riverBorders map[[2]int]bool) (all []feature) {
	graph, gates := make([][]link, len(l.places)), map[[2]int]gate{}
	for i := range graph {
		for s, c := range l.cells[i] {
			if c.Neighbor > i && l.owner[c.Neighbor] != sea && len(l.arc(i, s)) >= minGatePoints {
				km := l.sites[i].Km(l.sites[c.Neighbor].Point) * (1 + rng.Float64())
				graph[i] = append(graph[i], link{c.Neighbor, km})
				graph[c.Neighbor] = append(graph[c.Neighbor], link{i, km})
				gates[[2]int{i, c.Neighbor}] = l.gateAt(i, s, net.gateOffset)
			}
		}
	}
	hub := func(i int) plane.Point {
		return toGrid(interpolate(l.sites[i].Point, l.corner(i, 0), net.hubOffset))
	}
	for _, root := range net.roots {
		for _, chain := range shortestPaths(graph, []int{root}).chains(net.terminals, 1) {
			stops := []plane.Point{hub(chain[0])}
			for i, to := range chain[1:] {
				key := [2]int{min(chain[i], to), max(chain[i], to)}
				g, free := gates[key]
				if !free { // an earlier route already crosses this border
					all = append(all, routeFeatures(rng, net.kind, stops)...)
					stops = []plane.Point{hub(to)}
					continue
				}
				delete(gates, key)
				stops = append(stops, g.border[g.index], hub(to))
				if riverBorders[key] {
					all = append(all, bridge(g.border, g.index))
				}
			}
			all = append(all, routeFeatures(rng, net.kind, stops)...)
		}
	}
	return all
}

// routeFeatures returns a route as a curve through the given stops, followed by some bridges over
// the route. The stops alternate between hubs and gates.
func routeFeatures(rng *rand.Rand, kind string, stops []plane.Point) []feature {
	if len(stops) < 2 {
		return nil
	}
	line := curve(stops...)
	all := []feature{{kind: kind, line: line}}
	for at := curveSteps / 2; at < len(line); at += 2 * curveSteps {
		if rng.IntN(overpassOneIn) == 0 {
			all = append(all, bridge(line, at))
		}
	}
	return all
}

// bridge returns a short road that crosses a line at a right angle, at line[index].
func bridge(line []plane.Point, index int) feature {
	a, b := line[max(index-1, 0)], line[min(index+1, len(line)-1)]
	dx, dy := float64(b.X-a.X)*samplecountry.KmPerLon, float64(b.Y-a.Y)*samplecountry.KmPerLat
	fraction := halfBridgeKm * plane.Unit / math.Hypot(dx, dy)
	x, y := int32(-dy*fraction/samplecountry.KmPerLon), int32(dx*fraction/samplecountry.KmPerLat)
	p := line[index]
	return feature{
		kind:   "road",
		bridge: true,
		line:   []plane.Point{{X: p.X - x, Y: p.Y - y}, p, {X: p.X + x, Y: p.Y + y}},
	}
}

// curve returns a Catmull-Rom spline through points (E. Catmull and R. Rom, A class of local
// interpolating splines, 1974).
func curve(points ...plane.Point) []plane.Point {
	line := points[:1:1]
	for i := range points[1:] {
		a, b, c, d := points[max(i-1, 0)], points[i], points[i+1], points[min(i+2, len(points)-1)]
		for step := 1; step <= curveSteps; step++ {
			t := float64(step) / curveSteps
			spline := func(a, b, c, d int32) int32 {
				p, q, r, s := float64(a), float64(b), float64(c), float64(d)
				return int32(math.Round(q + t*(r-p+t*(2*p-5*q+4*r-s+t*(3*(q-r)+s-p)))/2))
			}
			p := plane.Point{X: spline(a.X, b.X, c.X, d.X), Y: spline(a.Y, b.Y, c.Y, d.Y)}
			if p != line[len(line)-1] {
				line = append(line, p)
			}
		}
	}
	return line
}
