// Package outlinetest generates the borders of a random country for tests.
package outlinetest

import (
	"math"
	"math/rand/v2"
	"slices"

	"dongne/geo/plane"
)

// Country returns the borders of a square country of five degrees, around 130° E and 37.5° N. Regions 0 to side²-1 lie in rows from the
// south-west on. Every third has a hole: a lake, or one of the regions from side² on. Each border has so many points.
func Country(r *rand.Rand, side, points int) (arcs []plane.Arc, regions int) {
	const west, south, width = 127.5 * plane.Unit, 35 * plane.Unit, 5 * plane.Unit
	node := func(x, y int) plane.Point {
		return plane.Point{X: int32(west + x*width/side), Y: int32(south + y*width/side)}
	}
	regionAt := func(x, y int) int32 {
		if min(x, y) < 0 || max(x, y) >= side {
			return -1
		}
		return int32(y*side + x)
	}
	regions = side * side
	for x := range side + 1 {
		for y := range side + 1 {
			if x < side {
				arcs = append(arcs, plane.Arc{Points: fractalBorder(r, node(x, y), node(x+1, y), points), Left: regionAt(x, y), Right: regionAt(x, y-1)})
			}
			if y < side {
				arcs = append(arcs, plane.Arc{Points: fractalBorder(r, node(x, y), node(x, y+1), points), Left: regionAt(x-1, y), Right: regionAt(x, y)})
			}
			if current := regionAt(x, y); current%3 == 1 {
				hole := plane.Arc{Points: island(r, node(x, y), width/side, points), Left: -1, Right: current}
				if current%2 == 0 {
					hole.Left = int32(regions)
					regions++
				}
				arcs = append(arcs, hole)
			}
		}
	}
	return arcs, regions
}

// fractalBorder returns a line whose turns are as large as they are long, at every scale. It stays so near the straight one that borders do not cross.
func fractalBorder(r *rand.Rand, from, to plane.Point, points int) []plane.Point {
	offsets := make([]float64, points) // to the left, as a share of the length
	var displace func(i, j int)
	displace = func(i, j int) {
		if m := (i + j) / 2; m > i {
			limit := 0.8 * float64(min(m, points-1-m)) / float64(points)
			offsets[m] = max(-limit, min(limit, (offsets[i]+offsets[j])/2+(r.Float64()-0.5)*0.3*float64(j-i)/float64(points)))
			displace(i, m)
			displace(m, j)
		}
	}
	displace(0, points-1)
	line := make([]plane.Point, points)
	dx, dy := float64(to.X-from.X), float64(to.Y-from.Y)
	for i, offset := range offsets {
		t := float64(i) / float64(points-1)
		line[i] = plane.Point{X: from.X + int32(math.Round(t*dx-offset*dy)), Y: from.Y + int32(math.Round(t*dy+offset*dx))}
	}
	return line
}

// island returns a closed line in the middle of a square of this width, counter-clockwise, from its least point on.
func island(r *rand.Rand, corner plane.Point, width, points int) []plane.Point {
	line := make([]plane.Point, points-1)
	for i := range line {
		sin, cos := math.Sincos(2 * math.Pi * float64(i) / float64(len(line)))
		radius := (0.1 + 0.05*r.Float64()) * float64(width)
		line[i] = plane.Point{X: corner.X + int32(width/2) + int32(cos*radius), Y: corner.Y + int32(width/2) + int32(sin*radius)}
	}
	least := slices.Index(line, slices.MinFunc(line, plane.Point.Compare))
	return slices.Concat(line[least:], line[:least], line[least:least+1])
}
