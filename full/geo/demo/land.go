package demo

import (
	"math"
	"math/rand/v2"

	"dongne/full/geo/plane"
	"dongne/full/internal/samplecountry"
)

const (
	minSeaDistanceKm = 3.2  // the least distance from a sea site to a neighborhood
	maxSeaDistanceKm = 15.0 // a site farther than this from all neighborhoods is always sea
	seaSpacingKm     = 3.0  // between adjacent sea sites
	baySpacingKm     = 21.0 // between adjacent bays
	minStepKm        = 0.06 // the approximate minimum length of a border's edges
	maxSubdivisions  = 6    // a border has at most 1<<maxSubdivisions edges
	maxWander        = 0.5  // a border's largest deviation, as a fraction of its distance to a site
)

// sea is the owner of the cells that belong to no neighborhood.
const sea = -1

// A land is a country divided into Voronoi cells. A cell is the area that is closest to one point,
// which is called its site. There is one cell for each place (a neighborhood), followed by the
// cells of the surrounding sea.
//
// The border between two cells is a rough line. The border's two endpoints form a triangle with the
// site of each cell, and the border stays within these two triangles. No other border enters them,
// so borders never cross.
type land struct {
	seed   uint64
	places []samplecountry.Place
	sites  []samplecountry.Site
	cells  [][]samplecountry.Corner
	owner  []int // the place that owns each cell, or sea
	arcs   map[[2]int][]plane.Point
}

func newLand(seed uint64, regions int) *land {
	l := &land{seed: seed, places: samplecountry.New(seed, regions), arcs: map[[2]int][]plane.Point{}}
	for i, p := range l.places {
		l.sites, l.owner = append(l.sites, samplecountry.Site{Point: p.Point}), append(l.owner, i)
	}
	for _, p := range seaSites(l.newRNG(seaStream), l.places) {
		l.sites, l.owner = append(l.sites, samplecountry.Site{Point: p}), append(l.owner, sea)
	}
	l.cells = samplecountry.Cells(l.sites)
	return l
}

// newRNG returns the generator for one random stream.
func (l *land) newRNG(stream uint64) *rand.Rand { return rand.New(rand.NewPCG(l.seed, stream)) }

func toGrid(p samplecountry.Point) plane.Point { return plane.At(p.LonLat()) }

// interpolate returns the point at a fraction of the way from a to b.
func interpolate(a, b samplecountry.Point, fraction float64) samplecountry.Point {
	return samplecountry.Point{X: a.X + fraction*(b.X-a.X), Y: a.Y + fraction*(b.Y-a.Y)}
}

// neighborAt returns the cell across a side of a cell. The side's index wraps around.
func (l *land) neighborAt(cell, side int) int {
	n := len(l.cells[cell])
	return l.cells[cell][(side+n)%n].Neighbor
}

// corner returns the point where a side of a cell starts. Three cells meet at that point, which is
// the circumcenter of their sites. The sites are sorted first, so that rounding gives exactly the
// same result for all three cells.
func (l *land) corner(cell, side int) samplecountry.Point {
	i, j, k := cell, l.neighborAt(cell, side-1), l.neighborAt(cell, side)
	i, j = min(i, j), max(i, j)
	j, k = min(j, k), max(j, k)
	i, j = min(i, j), max(i, j)
	a, b, c := l.sites[i], l.sites[j], l.sites[k]
	bx, by, cx, cy := b.X-a.X, b.Y-a.Y, c.X-a.X, c.Y-a.Y
	b2, c2, area := bx*bx+by*by, cx*cx+cy*cy, 2*(bx*cy-by*cx)
	return samplecountry.Point{X: a.X + (cy*b2-by*c2)/area, Y: a.Y + (bx*c2-cx*b2)/area}
}

// arc returns the border along one side of a cell, counterclockwise around the cell. Both adjacent
// cells get the same points. A border that is too short for the grid has only one point.
func (l *land) arc(cell, side int) []plane.Point {
	other := l.neighborAt(cell, side)
	key := [2]int{min(cell, other), max(cell, other)}
	arc, ok := l.arcs[key]
	if !ok {
		from, to := l.corner(cell, side), l.corner(cell, side+1)
		if cell > other {
			from, to = to, from
		}
		arc = l.roughBorder(key, from, to)
		l.arcs[key] = arc
	}
	if cell > other {
		return reversedRing(arc)
	}
	return arc
}

// roughBorder returns a fractal line between two corners, counterclockwise around the first of the
// two cells.
func (l *land) roughBorder(cells [2]int, from, to samplecountry.Point) []plane.Point {
	arc := []plane.Point{toGrid(from)}
	if arc[0] == toGrid(to) {
		return arc
	}
	length, rng := from.Km(to), l.newRNG(borderStreams+uint64(cells[0])<<32+uint64(cells[1]))
	dx, dy := (to.X-from.X)/length, (to.Y-from.Y)/length
	site, subdivisions := l.sites[cells[0]], 0
	// Drop a perpendicular from the site to the straight line between the corners. The variable
	// foot is the position where they meet, as a fraction of the line, and siteDistance is the
	// perpendicular's length. The other cell's site is the mirror image of this one, so it has the
	// same values.
	foot := ((site.X-from.X)*dx + (site.Y-from.Y)*dy) / length
	siteDistance := math.Abs((site.X-from.X)*dy - (site.Y-from.Y)*dx)
	for subdivisions < maxSubdivisions && length > minStepKm*float64(int(2)<<subdivisions) {
		subdivisions++
	}
	roughness := 0.5
	if l.owner[cells[1]] == sea {
		roughness = 0.65
	}
	for i, height := range fractal(rng, subdivisions, roughness) {
		t := float64(i) / float64(int(1)<<subdivisions)
		limit := length * 1.6 * t * (1 - t)
		if foot > 0 {
			limit = min(limit, maxWander*siteDistance*t/foot)
		}
		if foot < 1 {
			limit = min(limit, maxWander*siteDistance*(1-t)/(1-foot))
		}
		height *= limit
		p := toGrid(samplecountry.Point{
			X: from.X + t*length*dx - height*dy,
			Y: from.Y + t*length*dy + height*dx,
		})
		if t == 1 {
			p = toGrid(to)
		}
		if p != arc[len(arc)-1] {
			arc = append(arc, p)
		}
	}
	return arc
}

// fractal returns 2^subdivisions + 1 heights between -1 and 1. The first and the last are 0. It
// uses midpoint displacement (A. Fournier, D. Fussell and L. Carpenter, Computer rendering of
// stochastic models, 1982).
func fractal(rng *rand.Rand, subdivisions int, roughness float64) []float64 {
	heights := make([]float64, 1<<subdivisions+1)
	spread := 1.5
	for step := len(heights) - 1; step > 1; step /= 2 {
		for i := step / 2; i < len(heights); i += step {
			heights[i] = (heights[i-step/2]+heights[i+step/2])/2 + spread*(2*rng.Float64()-1)
		}
		spread *= roughness
	}
	for i, h := range heights {
		heights[i] = h / (1 + math.Abs(h))
	}
	return heights
}

// seaSites returns the sites of the sea and lake cells that bound the land. It selects them from a
// jittered grid around the places.
func seaSites(rng *rand.Rand, places []samplecountry.Place) []samplecountry.Point {
	const reach = 8 // in grid steps; places farther away are ignored
	low := samplecountry.Point{X: math.Inf(1), Y: math.Inf(1)}
	high := samplecountry.Point{X: math.Inf(-1), Y: math.Inf(-1)}
	for _, p := range places {
		low = samplecountry.Point{X: min(low.X, p.X), Y: min(low.Y, p.Y)}
		high = samplecountry.Point{X: max(high.X, p.X), Y: max(high.Y, p.Y)}
	}
	width := int((high.X-low.X)/seaSpacingKm) + 2*reach + 2
	height := int((high.Y-low.Y)/seaSpacingKm) + 2*reach + 2
	// distanceKm holds each point's distance to the nearest neighborhood.
	points, distanceKm := make([]samplecountry.Point, width*height), make([]float64, width*height)
	for i := range points {
		x, y := float64(i%width-reach)+0.7*rng.Float64(), float64(i/width-reach)+0.7*rng.Float64()
		points[i] = samplecountry.Point{X: low.X + seaSpacingKm*x, Y: low.Y + seaSpacingKm*y}
		distanceKm[i] = math.Inf(1)
	}
	for _, p := range places {
		column, row := int((p.X-low.X)/seaSpacingKm), int((p.Y-low.Y)/seaSpacingKm)
		for y := row; y <= row+2*reach; y++ {
			for x := column; x <= column+2*reach; x++ {
				distanceKm[y*width+x] = min(distanceKm[y*width+x], p.Km(points[y*width+x]))
			}
		}
	}
	isWater := make([]bool, len(points))
	for i, noise := range valueNoise(rng, width, height, int(baySpacingKm/seaSpacingKm)) {
		isWater[i] = distanceKm[i] > minSeaDistanceKm+
			(maxSeaDistanceKm-minSeaDistanceKm)*noise*noise*(0.5+rng.Float64())
	}
	isOpenSea := floodFill(isWater, width)
	var sites []samplecountry.Point
	for i, p := range points {
		isSea := isOpenSea[i] || distanceKm[i] > maxSeaDistanceKm
		if isSea && distanceKm[i] < maxSeaDistanceKm+2*seaSpacingKm {
			sites = append(sites, p)
		}
	}
	return sites
}

// valueNoise returns a grid of values from 0 to 1. It interpolates smoothly between random values
// that are step cells apart.
func valueNoise(rng *rand.Rand, width, height, step int) []float64 {
	columns := width/step + 2
	lattice, heights := make([]float64, columns*(height/step+2)), make([]float64, width*height)
	for i := range lattice {
		lattice[i] = rng.Float64()
	}
	smooth := func(a, b float64, at int) float64 {
		t := float64(at%step) / float64(step)
		return a + (b-a)*t*t*(3-2*t)
	}
	for i := range heights {
		x, y := i%width, i/width
		corners := lattice[y/step*columns+x/step:]
		heights[i] = smooth(smooth(corners[0], corners[1], x),
			smooth(corners[columns], corners[columns+1], x), y)
	}
	return heights
}

// floodFill returns the water cells that are connected to the first cell of the grid.
func floodFill(isWater []bool, width int) []bool {
	reached := make([]bool, len(isWater))
	for stack := []int{0}; len(stack) > 0; {
		i := stack[len(stack)-1]
		stack = stack[:len(stack)-1]
		if i < 0 || i >= len(isWater) || !isWater[i] || reached[i] {
			continue
		}
		reached[i] = true
		stack = append(stack, i-width, i+width)
		if i%width > 0 {
			stack = append(stack, i-1)
		}
		if i%width < width-1 {
			stack = append(stack, i+1)
		}
	}
	return reached
}
