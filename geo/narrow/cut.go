package narrow

import (
	"math"
	"slices"

	"dongne/geo/delaunay"
	"dongne/geo/plane"
	"dongne/geo/source"
)

// smoothings is how often a line between clusters is smoothed.
const smoothings = 8

// crowd is the buildings of a plot, and the clusters in which they stand.
type crowd struct {
	*delaunay.Triangulation         // on the flat map
	clusters                []int32 // of each point
	flat                    flat
	box                     plane.Box
	done                    []bool // of half-edges that a line has crossed
}

// newCrowd gathers buildings in a box, in clusters of so many people at least.
func newCrowd(buildings []source.Building, box plane.Box, people float64) *crowd {
	f := flatAt((float64(box.Min.Y) + float64(box.Max.Y)) / 2)
	sites := slices.Clone(buildings)
	for i := range sites {
		sites[i].Point = f.from(sites[i].Point)
	}
	slices.SortFunc(sites, func(a, b source.Building) int { return a.Point.Compare(b.Point) })
	var points []plane.Point
	var weights []float64
	for _, s := range sites {
		if n := len(points); n > 0 && points[n-1] == s.Point {
			weights[n-1] += s.Weight
			continue
		}
		points, weights = append(points, s.Point), append(weights, s.Weight)
	}
	t, box := delaunay.New(points), plane.Box{Min: f.from(box.Min), Max: f.from(box.Max)}
	return &crowd{Triangulation: t, clusters: gather(t, weights, people), flat: f, box: box, done: make([]bool, len(t.From))}
}

// flat is a map on which a unit is as long to the east as to the north.
type flat struct{ narrower float64 }

// flatAt returns the one for places so far north. Next to a pole it is no longer true, but still finite.
func flatAt(y float64) flat { return flat{max(plane.LonScale(y), 0.01)} }

func (f flat) from(p plane.Point) plane.Point {
	return plane.Point{X: int32(math.Round(float64(p.X) * f.narrower)), Y: p.Y}
}

func (f flat) to(p plane.Point) plane.Point {
	return plane.Point{X: int32(math.Round(float64(p.X) / f.narrower)), Y: p.Y}
}

// lines returns the lines half-way between clusters. They end where three clusters meet, and at the box.
func (t *crowd) lines() (lines [][]plane.Point) {
	for e := range int32(len(t.From)) {
		if t.Twin[e] == delaunay.None && t.apart(e) && !t.done[e] {
			lines = append(lines, t.follow(e, []plane.Point{t.away(e)}))
		}
	}
	for e := range int32(len(t.From)) {
		if t.meet(e) && !t.done[e] {
			lines = append(lines, t.follow(t.Twin[e], []plane.Point{t.centre(e)}))
		}
	}
	for e := range int32(len(t.From)) { // around a cluster inside another one
		if t.apart(e) && !t.done[e] {
			lines = append(lines, t.follow(e, nil))
		}
	}
	for _, line := range lines {
		smooth(line)
		for i, p := range line {
			line[i] = t.flat.to(p)
		}
	}
	return lines
}

// smooth moves each point of a line, but its ends, towards those beside it. This ends the zigzag between the buildings.
func smooth(line []plane.Point) {
	for range smoothings {
		last := line[0]
		for i := 1; i < len(line)-1; i++ {
			p, next := line[i], line[i+1]
			line[i].X = int32((int64(last.X) + 2*int64(p.X) + int64(next.X)) / 4)
			line[i].Y = int32((int64(last.Y) + 2*int64(p.Y) + int64(next.Y)) / 4)
			last = p
		}
	}
}

// follow appends the rest of a line that enters a triangle by an edge.
func (t *crowd) follow(first int32, line []plane.Point) []plane.Point {
	for e := first; ; {
		t.cross(e)
		if line = append(line, t.middle(e)); t.meet(e) {
			return append(line, t.centre(e))
		}
		out := delaunay.Next(e)
		if !t.apart(out) {
			out = delaunay.Next(out)
		}
		t.cross(out)
		if e = t.Twin[out]; e == delaunay.None {
			return append(line, t.middle(out), t.away(out))
		}
		if e == first {
			return append(line, t.middle(e))
		}
	}
}

func (t *crowd) cross(e int32) {
	if t.done[e] = true; t.Twin[e] != delaunay.None {
		t.done[t.Twin[e]] = true
	}
}

// apart says whether an edge joins two clusters.
func (t *crowd) apart(e int32) bool {
	return t.clusters[t.From[e]] != t.clusters[t.From[delaunay.Next(e)]]
}

// meet says whether the triangle of an edge joins three.
func (t *crowd) meet(e int32) bool {
	return t.apart(e) && t.apart(delaunay.Next(e)) && t.apart(delaunay.Next(delaunay.Next(e)))
}

// corner returns the point at which a half-edge starts.
func (t *crowd) corner(e int32) plane.Point { return t.Points[t.From[e]] }

func (t *crowd) middle(e int32) plane.Point {
	return plane.Midpoint(t.corner(e), t.corner(delaunay.Next(e)))
}

func (t *crowd) centre(e int32) plane.Point {
	first := e - e%3
	return plane.Centroid(t.corner(first), t.corner(first+1), t.corner(first+2))
}

// away returns where the line across an edge of the hull, away from all points, leaves the box.
func (t *crowd) away(e int32) plane.Point {
	a, b, m := t.corner(e), t.corner(delaunay.Next(e)), t.middle(e)
	dx, dy, steps := float64(b.Y)-float64(a.Y), float64(a.X)-float64(b.X), math.Inf(1)
	for _, side := range [][2]float64{{float64(t.box.Max.X) - float64(m.X), dx}, {float64(t.box.Min.X) - float64(m.X), dx},
		{float64(t.box.Max.Y) - float64(m.Y), dy}, {float64(t.box.Min.Y) - float64(m.Y), dy}} {
		if s := side[0] / side[1]; side[0]*side[1] > 0 {
			steps = min(steps, s)
		}
	}
	if math.IsInf(steps, 1) {
		return m
	}
	return plane.Point{X: int32(math.Round(float64(m.X) + steps*dx)), Y: int32(math.Round(float64(m.Y) + steps*dy))}
}
