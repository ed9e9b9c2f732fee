package shard

import (
	"cmp"
	"iter"
	"math"
	"slices"
)

const earthKm = 6371.009 // the mean radius

// A point has Earth-centered coordinates in km, with the third axis pointing north. Over short
// distances, the straight line between two points is about as long as the path on the surface.
type point [3]float64

func (r *Region) point() point {
	lon, lat := r.Lon*math.Pi/180, r.Lat*math.Pi/180
	return point{
		earthKm * math.Cos(lat) * math.Cos(lon), earthKm * math.Cos(lat) * math.Sin(lon),
		earthKm * math.Sin(lat),
	}
}

// km2 returns the squared distance between p and q.
func (p *point) km2(q *point) float64 {
	x, y, z := p[0]-q[0], p[1]-q[1], p[2]-q[2]
	return x*x + y*y + z*z
}

// An edge leads to a point, and has the squared distance to it.
type edge struct {
	to  int32
	km2 float64
}

// A spatialIndex finds nearby points.
type spatialIndex struct {
	points       []point
	southToNorth []int32 // the indexes of the points, sorted from south to north
	rank         []int   // the position of each point in southToNorth
}

func newSpatialIndex(regions []Region) *spatialIndex {
	p := &spatialIndex{
		points:       make([]point, len(regions)),
		southToNorth: make([]int32, len(regions)),
		rank:         make([]int, len(regions)),
	}
	for i := range regions {
		p.points[i], p.southToNorth[i] = regions[i].point(), int32(i)
	}
	slices.SortStableFunc(p.southToNorth, func(a, b int32) int {
		return cmp.Compare(p.points[a][2], p.points[b][2])
	})
	for at, i := range p.southToNorth {
		p.rank[i] = at
	}
	return p
}

// within yields the points that are at most km from point i, from south to north, with their
// squared distances.
func (p *spatialIndex) within(i int, km float64) iter.Seq2[int32, float64] {
	return func(yield func(int32, float64) bool) {
		center := &p.points[i]
		first := p.rank[i]
		for first > 0 && center[2]-p.points[p.southToNorth[first-1]][2] <= km {
			first--
		}
		for _, j := range p.southToNorth[first:] {
			if p.points[j][2]-center[2] > km {
				return
			}
			if km2 := center.km2(&p.points[j]); km2 <= km*km && !yield(j, km2) {
				return
			}
		}
	}
}

// nearest returns the edges from point i to the n nearest other points, shortest first. It returns
// fewer if there are not that many.
func (p *spatialIndex) nearest(i, n int) []edge {
	n = min(n, len(p.points)-1)
	var edges []edge
	for km := 1.0; len(edges) < n; km *= 2 {
		edges = edges[:0]
		for j, km2 := range p.within(i, km) {
			if int(j) != i {
				edges = append(edges, edge{j, km2})
			}
		}
	}
	slices.SortFunc(edges, func(a, b edge) int {
		return cmp.Or(cmp.Compare(a.km2, b.km2), cmp.Compare(a.to, b.to))
	})
	return edges[:n]
}
