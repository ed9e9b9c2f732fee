package samplecountry

import (
	"cmp"
	"math"
	"slices"
)

const (
	maxCellRadiusKm = 20   // half the width of a cell that has no neighbors
	minBorderKm     = 0.02 // cells that share a shorter edge only touch at a corner
)

// Coordinates are projected onto a plane whose origin is the center of the country. KmPerLat and
// KmPerLon are the lengths of one degree there.
const (
	centerLon, centerLat = 127.8, 36.3
	KmPerLat, KmPerLon   = 111.2, 89.6
)

// Point is a position on the plane, in kilometers.
type Point struct{ X, Y float64 }

// LonLat returns the point's longitude and latitude in degrees.
func (p Point) LonLat() (lon, lat float64) { return centerLon + p.X/KmPerLon, centerLat + p.Y/KmPerLat }

// Km returns the distance from p to q in kilometers.
func (p Point) Km(q Point) float64 { return math.Sqrt(p.squaredDistance(q)) }

func (p Point) squaredDistance(q Point) float64 { return (p.X-q.X)*(p.X-q.X) + (p.Y-q.Y)*(p.Y-q.Y) }

// A Site is the center of a Voronoi cell. The cell contains the points that are nearer to this site
// than to any other site on the same island.
type Site struct {
	Point
	Island int
}

// A Corner is a vertex of a cell. An edge of the cell starts at each vertex. Neighbor is the index
// of the site on the other side of that edge, or -1 if there is no such site.
type Corner struct {
	Point
	Neighbor int
}

// adjacentSites returns the sorted indexes of each site's neighbors.
func adjacentSites(sites []Site) [][]int {
	neighbors := make([][]int, len(sites))
	for i, polygon := range Cells(sites) {
		for n, c := range polygon {
			// Examine each edge only from the cell with the lower index. Otherwise rounding could
			// make one cell a neighbor of the other, but not the reverse.
			if c.Neighbor > i && c.Km(polygon[(n+1)%len(polygon)].Point) > minBorderKm {
				neighbors[i] = append(neighbors[i], c.Neighbor)
				neighbors[c.Neighbor] = append(neighbors[c.Neighbor], i)
			}
		}
	}
	for _, others := range neighbors {
		slices.Sort(others)
	}
	return neighbors
}

// Cells returns the Voronoi cell of each site, with the corners in counterclockwise order.
func Cells(sites []Site) [][]Corner {
	byY := make([]int, len(sites)) // site indexes, from south to north
	for i := range byY {
		byY[i] = i
	}
	slices.SortFunc(byY, func(a, b int) int { return cmp.Or(cmp.Compare(sites[a].Y, sites[b].Y), a-b) })
	cells := make([][]Corner, len(sites))
	for position, i := range byY {
		cells[i] = voronoiCell(sites, byY, position)
	}
	return cells
}

// voronoiCell returns the cell of the site byY[position], where byY lists the indexes of the sites
// from south to north. It starts with a square and clips it against nearby sites, scanning north
// and south until the sites are too far away to matter.
func voronoiCell(sites []Site, byY []int, position int) []Corner {
	site := sites[byY[position]]
	polygon := []Corner{}
	for _, c := range [][2]float64{{-1, -1}, {1, -1}, {1, 1}, {-1, 1}} {
		corner := Point{X: site.X + maxCellRadiusKm*c[0], Y: site.Y + maxCellRadiusKm*c[1]}
		polygon = append(polygon, Corner{Point: corner, Neighbor: -1})
	}
	// radius is the distance from the site to the cell's farthest corner. Another site can clip the
	// cell only if it is less than 2*radius away.
	radius := maxCellRadiusKm * math.Sqrt2
	for offset, inReach := 1, true; inReach; offset++ {
		inReach = false
		for _, i := range [...]int{position + offset, position - offset} {
			if i < 0 || i >= len(byY) || math.Abs(sites[byY[i]].Y-site.Y) >= 2*radius {
				continue
			}
			inReach = true
			other := sites[byY[i]]
			if other.Island == site.Island && site.Km(other.Point) < 2*radius {
				polygon = clip(polygon, site.Point, other.Point, byY[i])
				radius = 0
				for _, c := range polygon {
					radius = max(radius, site.Km(c.Point))
				}
			}
		}
	}
	return polygon
}

// clip removes the part of the polygon that is nearer to otherSite than to site.
func clip(polygon []Corner, site, otherSite Point, otherIndex int) []Corner {
	pastBisector := func(p Point) float64 { // positive if p is nearer to otherSite
		return (p.X-(site.X+otherSite.X)/2)*(otherSite.X-site.X) +
			(p.Y-(site.Y+otherSite.Y)/2)*(otherSite.Y-site.Y)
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
		if (from <= 0) != (to <= 0) { // the edge crosses the bisector
			fraction := from / (from - to)
			crossing := Point{X: a.X + fraction*(b.X-a.X), Y: a.Y + fraction*(b.Y-a.Y)}
			c := Corner{Point: crossing, Neighbor: a.Neighbor}
			if from <= 0 { // the edge shared with otherSite starts here
				c.Neighbor = otherIndex
			}
			clipped = append(clipped, c)
		}
	}
	return clipped
}
