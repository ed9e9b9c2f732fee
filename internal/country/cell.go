package country

import (
	"cmp"
	"math"
	"slices"
)

const (
	maxCellRadiusKm = 20   // how far a neighbourhood goes where there is no other
	minBorderKm     = 0.02 // what is shorter is a corner
)

// The country is drawn on a plane around its middle.
const (
	centerLon, centerLat = 127.8, 36.3
	KmPerLat, KmPerLon   = 111.2, 89.6
)

// Point is a place on the plane, in km.
type Point struct{ X, Y float64 }

// LonLat returns it in degrees.
func (p Point) LonLat() (lon, lat float64) { return centerLon + p.X/KmPerLon, centerLat + p.Y/KmPerLat }

// Km is the distance.
func (p Point) Km(q Point) float64 { return math.Sqrt(p.squaredDistance(q)) }

// squaredDistance is that of the distance.
func (p Point) squaredDistance(q Point) float64 { return (p.X-q.X)*(p.X-q.X) + (p.Y-q.Y)*(p.Y-q.Y) }

// Site is what land belongs to: on its island, what is nearer to it than to any other.
type Site struct {
	Point
	Island int
}

// Corner is one of a cell's, and the site behind the side that begins there: -1 is nobody.
type Corner struct {
	Point
	Neighbor int
}

// adjacentSites returns which sites lie next to which, ascending.
func adjacentSites(sites []Site) [][]int {
	neighbors := make([][]int, len(sites))
	for i, polygon := range Cells(sites) {
		for n, c := range polygon {
			if c.Neighbor > i && c.Km(polygon[(n+1)%len(polygon)].Point) > minBorderKm { // the other would say the same, but for rounding
				neighbors[i], neighbors[c.Neighbor] = append(neighbors[i], c.Neighbor), append(neighbors[c.Neighbor], i)
			}
		}
	}
	for _, others := range neighbors {
		slices.Sort(others)
	}
	return neighbors
}

// Cells returns the land of each site (its Voronoi cell), counter-clockwise.
func Cells(sites []Site) [][]Corner {
	byY := make([]int, len(sites)) // from south to north
	for i := range byY {
		byY[i] = i
	}
	slices.SortFunc(byY, func(a, b int) int { return cmp.Or(cmp.Compare(sites[a].Y, sites[b].Y), a-b) })
	cells := make([][]Corner, len(sites))
	for at, i := range byY {
		cells[i] = voronoiCell(sites, byY, at)
	}
	return cells
}

// voronoiCell returns the land of the site north[at].
func voronoiCell(sites []Site, byY []int, at int) []Corner {
	site := sites[byY[at]]
	polygon := []Corner{}
	for _, c := range [][2]float64{{-1, -1}, {1, -1}, {1, 1}, {-1, 1}} {
		polygon = append(polygon, Corner{Point{site.X + maxCellRadiusKm*c[0], site.Y + maxCellRadiusKm*c[1]}, -1})
	}
	radius := maxCellRadiusKm * math.Sqrt2
	for offset, inReach := 1, true; inReach; offset++ {
		inReach = false
		for _, i := range [...]int{at + offset, at - offset} {
			if i < 0 || i >= len(byY) || math.Abs(sites[byY[i]].Y-site.Y) >= 2*radius {
				continue
			}
			inReach = true
			if other := sites[byY[i]]; other.Island == site.Island && site.Km(other.Point) < 2*radius {
				polygon, radius = clip(polygon, site.Point, other.Point, byY[i]), 0
				for _, c := range polygon {
					radius = max(radius, site.Km(c.Point))
				}
			}
		}
	}
	return polygon
}

// clip takes away what is nearer to other than to me; behind is the number of other.
func clip(polygon []Corner, site, other Point, otherIndex int) []Corner {
	pastBisector := func(p Point) float64 { // how far, in units that do not matter
		return (p.X-(site.X+other.X)/2)*(other.X-site.X) + (p.Y-(site.Y+other.Y)/2)*(other.Y-site.Y)
	}
	if !slices.ContainsFunc(polygon, func(c Corner) bool { return pastBisector(c.Point) > 0 }) {
		return polygon
	}
	clipped := make([]Corner, 0, len(polygon)+1)
	for i, a := range polygon {
		b := polygon[(i+1)%len(polygon)]
		from, to := pastBisector(a.Point), pastBisector(b.Point)
		if from <= 0 {
			clipped = append(clipped, a)
		}
		if from <= 0 != (to <= 0) {
			fraction := from / (from - to)
			c := Corner{Point{a.X + fraction*(b.X-a.X), a.Y + fraction*(b.Y-a.Y)}, a.Neighbor}
			if from <= 0 { // here the new border begins
				c.Neighbor = otherIndex
			}
			clipped = append(clipped, c)
		}
	}
	return clipped
}
