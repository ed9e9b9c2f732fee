package demo

import "dongne/full/geo/plane"

const (
	riverRainDivisor = 150.0 // a river carries at least 1/riverRainDivisor of all rain
	mouthOneIn       = 12    // one in this many corners of the coast is a river mouth
	streamOneIn      = 3     // one in this many neighborhoods on a river has a stream
)

// A channel is a border along which a river can flow.
type channel struct{ cell, side int }

// rivers returns rivers that follow borders to the sea. Rain falls on each corner of a cell and
// takes the shortest path to a river mouth. The paths that carry enough rain become rivers. The
// second result holds the pairs of cells that a river separates.
func (l *land) rivers() (rivers []feature, riverBorders map[[2]int]bool) {
	rng := l.newRNG(riverStream)
	number := map[plane.Point]int{}  // each corner's node in the graph
	channels := map[[2]int]channel{} // by the pair of nodes that they connect
	var graph [][]link
	var rain []float64
	var mouths []int
	node := func(p plane.Point) int {
		n, ok := number[p]
		if !ok {
			n = len(graph)
			number[p] = n
			graph = append(graph, nil)
			rain = append(rain, 0)
		}
		return n
	}
	for i := range l.places {
		for s, c := range l.cells[i] {
			arc := l.arc(i, s)
			from, to := node(arc[0]), node(arc[len(arc)-1])
			switch {
			case l.owner[c.Neighbor] == sea:
				if rng.IntN(mouthOneIn) == 0 {
					mouths = append(mouths, from)
				}
			case c.Neighbor > i && from != to:
				km := l.corner(i, s).Km(l.corner(i, s+1))
				cost := km * (0.5 + 2*rng.Float64())
				graph[from] = append(graph[from], link{to, cost})
				graph[to] = append(graph[to], link{from, cost})
				rain[from], rain[to] = rain[from]+km*km, rain[to]+km*km
				channels[[2]int{from, to}], channels[[2]int{to, from}] = channel{i, s}, channel{i, s}
			}
		}
	}
	riverBorders = map[[2]int]bool{}
	totalRain := 0.0
	for _, r := range rain {
		totalRain += r
	}
	for _, chain := range shortestPaths(graph, mouths).chains(rain, totalRain/riverRainDivisor) {
		var line []plane.Point
		for i, to := range chain[1:] {
			c := channels[[2]int{chain[i], to}]
			other := l.neighborAt(c.cell, c.side)
			riverBorders[[2]int{c.cell, other}], riverBorders[[2]int{other, c.cell}] = true, true
			arc := l.arc(c.cell, c.side)
			if number[arc[0]] == to {
				arc = reversedRing(arc)
			}
			line = append(line[:max(len(line)-1, 0)], arc...)
		}
		rivers = append(rivers, feature{kind: "river", line: line})
	}
	return rivers, riverBorders
}

// streams returns streams that flow through a neighborhood into a river. Each has two bridges.
func (l *land) streams(riverBorders map[[2]int]bool) (all []feature) {
	rng := l.newRNG(tributaryStream)
	for i := range l.places {
		for s, c := range l.cells[i] {
			if !riverBorders[[2]int{i, c.Neighbor}] {
				continue
			}
			if rng.IntN(streamOneIn) == 0 {
				spring, side := l.corner(i, s+1+len(l.cells[i])/2), l.corner(i, s)
				mouth := l.gateAt(i, s, 0.1)
				line := curve(toGrid(spring), toGrid(interpolate(l.sites[i].Point, side, 0.2)),
					mouth.border[mouth.index])
				all = append(all, feature{kind: "stream", line: line}, bridge(line, len(line)/3),
					bridge(line, len(line)*3/4))
			}
			break
		}
	}
	return all
}
