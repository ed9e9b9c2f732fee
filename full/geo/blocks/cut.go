package blocks

import (
	"math"
	"slices"

	"dongne/full/geo/delaunay"
	"dongne/full/geo/plane"
	"dongne/full/geo/source"
)

// smoothingPasses is the number of times that a line between clusters is smoothed.
const smoothingPasses = 8

// buildingClusters holds the triangulated buildings of one plot, and their clusters. The methods
// refer to a side of a triangle, called a half-edge, by its number e.
type buildingClusters struct {
	*delaunay.Triangulation         // in projected coordinates
	clusters                []int32 // the cluster of each point
	projection              localProjection
	box                     plane.Box
	crossed                 []bool // whether a dividing line already crosses each half-edge
}

// newBuildingClusters groups the buildings in a box into clusters of at least minWeight. Buildings
// at the same point are combined.
func newBuildingClusters(buildings []source.Building, box plane.Box, minWeight float64) *buildingClusters {
	f := projectionAt((float64(box.Min.Y) + float64(box.Max.Y)) / 2)
	sites := slices.Clone(buildings)
	for i := range sites {
		sites[i].Point = f.project(sites[i].Point)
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
	t, box := delaunay.New(points), plane.Box{Min: f.project(box.Min), Max: f.project(box.Max)}
	return &buildingClusters{
		Triangulation: t,
		clusters:      clusterPoints(t, weights, minWeight),
		projection:    f,
		box:           box,
		crossed:       make([]bool, len(t.From)),
	}
}

// A localProjection is an equirectangular projection, in which a unit has the same length in x and
// y.
type localProjection struct{ lonScale float64 }

// projectionAt returns the projection for latitude y. The scale is bounded, so that coordinates
// stay finite near a pole.
func projectionAt(y float64) localProjection { return localProjection{max(plane.LonScale(y), 0.01)} }

func (f localProjection) project(p plane.Point) plane.Point {
	return plane.Point{X: int32(math.Round(float64(p.X) * f.lonScale)), Y: p.Y}
}

func (f localProjection) unproject(p plane.Point) plane.Point {
	return plane.Point{X: int32(math.Round(float64(p.X) / f.lonScale)), Y: p.Y}
}

// dividingLines returns the lines halfway between the clusters. A line is either a closed loop, or
// has each of its ends on the plot's bounding box or at a junction. A junction is a triangle in
// which three clusters meet.
func (t *buildingClusters) dividingLines() (lines [][]plane.Point) {
	// Trace the lines that enter through the convex hull.
	for e := range int32(len(t.From)) {
		if t.Twin[e] == delaunay.None && t.spansClusters(e) && !t.crossed[e] {
			lines = append(lines, t.traceLine(e, []plane.Point{t.exitPoint(e)}))
		}
	}
	// Trace the lines between junctions.
	for e := range int32(len(t.From)) {
		if t.isJunction(e) && !t.crossed[e] {
			lines = append(lines, t.traceLine(t.Twin[e], []plane.Point{t.centroid(e)}))
		}
	}
	// The remaining lines are loops around a cluster that is inside another.
	for e := range int32(len(t.From)) {
		if t.spansClusters(e) && !t.crossed[e] {
			lines = append(lines, t.traceLine(e, nil))
		}
	}
	for _, line := range lines {
		smooth(line)
		for i, p := range line {
			line[i] = t.projection.unproject(p)
		}
	}
	return lines
}

// smooth moves each interior point of a line toward its neighbors, which removes the zigzag between
// buildings.
func smooth(line []plane.Point) {
	for range smoothingPasses {
		last := line[0]
		for i := 1; i < len(line)-1; i++ {
			p, next := line[i], line[i+1]
			line[i].X = int32((int64(last.X) + 2*int64(p.X) + int64(next.X)) / 4)
			line[i].Y = int32((int64(last.Y) + 2*int64(p.Y) + int64(next.Y)) / 4)
			last = p
		}
	}
}

// traceLine follows a dividing line from the given half-edge, through which the line enters a
// triangle. It appends the points to line, and returns the result. The line passes through the
// midpoint of each edge that connects two clusters.
func (t *buildingClusters) traceLine(entry int32, line []plane.Point) []plane.Point {
	for e := entry; ; {
		t.markCrossed(e)
		line = append(line, t.midpoint(e))
		if t.isJunction(e) {
			return append(line, t.centroid(e))
		}
		out := delaunay.Next(e)
		if !t.spansClusters(out) {
			out = delaunay.Next(out)
		}
		t.markCrossed(out)
		e = t.Twin[out]
		if e == delaunay.None {
			return append(line, t.midpoint(out), t.exitPoint(out))
		}
		if e == entry {
			return append(line, t.midpoint(e))
		}
	}
}

func (t *buildingClusters) markCrossed(e int32) {
	t.crossed[e] = true
	if t.Twin[e] != delaunay.None {
		t.crossed[t.Twin[e]] = true
	}
}

// spansClusters reports whether the endpoints of a half-edge are in different clusters.
func (t *buildingClusters) spansClusters(e int32) bool {
	return t.clusters[t.From[e]] != t.clusters[t.From[delaunay.Next(e)]]
}

// isJunction reports whether the corners of e's triangle are in three different clusters.
func (t *buildingClusters) isJunction(e int32) bool {
	return t.spansClusters(e) && t.spansClusters(delaunay.Next(e)) &&
		t.spansClusters(delaunay.Next(delaunay.Next(e)))
}

// corner returns the point at which a half-edge starts.
func (t *buildingClusters) corner(e int32) plane.Point { return t.Points[t.From[e]] }

func (t *buildingClusters) midpoint(e int32) plane.Point {
	return plane.Midpoint(t.corner(e), t.corner(delaunay.Next(e)))
}

// centroid returns the centroid of the triangle that contains the half-edge e.
func (t *buildingClusters) centroid(e int32) plane.Point {
	first := e - e%3
	return plane.Centroid(t.corner(first), t.corner(first+1), t.corner(first+2))
}

// exitPoint returns the point where the perpendicular bisector of an edge of the convex hull leaves
// t.box, on the side away from the buildings.
func (t *buildingClusters) exitPoint(e int32) plane.Point {
	a, b, m := t.corner(e), t.corner(delaunay.Next(e)), t.midpoint(e)
	dx, dy := float64(b.Y)-float64(a.Y), float64(a.X)-float64(b.X) // the outward normal
	steps := math.Inf(1)
	for _, side := range []struct{ distance, step float64 }{
		{float64(t.box.Max.X) - float64(m.X), dx},
		{float64(t.box.Min.X) - float64(m.X), dx},
		{float64(t.box.Max.Y) - float64(m.Y), dy},
		{float64(t.box.Min.Y) - float64(m.Y), dy},
	} {
		if side.distance*side.step > 0 { // the normal points toward this side of the box
			steps = min(steps, side.distance/side.step)
		}
	}
	if math.IsInf(steps, 1) {
		return m
	}
	return plane.Point{
		X: int32(math.Round(float64(m.X) + steps*dx)),
		Y: int32(math.Round(float64(m.Y) + steps*dy)),
	}
}
