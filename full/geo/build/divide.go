package build

import (
	"math"
	"slices"

	"dongne/full/geo/plane"
	"dongne/full/geo/region"
	"dongne/full/geo/source"
)

// maxGapMeters is the largest average width of a gap that the build closes. Such gaps appear when a
// border is digitized separately for each of its two regions.
const maxGapMeters = 20

// A landMap holds the faces into which the regions' borders divide the plane. The Areas field of
// each face lists the indexes of the regions that cover the face.
type landMap struct {
	*plane.Arrangement
	faceEdges []int32 // one edge of each face
}

func arrangeRegions(regions []source.Region) (*landMap, error) {
	var lines []plane.Line
	var regionOf []int32 // by polygon
	for i, r := range regions {
		for _, polygon := range r.Polygons {
			for _, ring := range polygon {
				lines = append(lines, plane.Line{Points: ring, Area: int32(len(regionOf))})
			}
			regionOf = append(regionOf, int32(i))
		}
	}
	a, err := plane.Arrange(lines)
	if err != nil {
		return nil, err
	}
	for i, f := range a.Faces {
		covering := make([]int32, len(f.Areas))
		for k, polygon := range f.Areas {
			covering[k] = regionOf[polygon]
		}
		a.Faces[i].Areas = slices.Compact(covering) // several polygons of a region may cover the face
	}
	l := &landMap{Arrangement: a}
	l.faceEdges = make([]int32, len(l.Faces))
	for i, e := range slices.Backward(l.Edges) {
		l.faceEdges[e.Left], l.faceEdges[e.Right] = int32(i), int32(i)
	}
	return l, nil
}

// pointOn returns a point on a face's border.
func (l *landMap) pointOn(face int32) plane.Point { return l.Points[l.Edges[l.faceEdges[face]].From] }

// squareMeters returns the area of a face.
func (l *landMap) squareMeters(face int32) float64 {
	scale := plane.LonScale(float64(l.pointOn(face).Y))
	return l.Faces[face].Size * plane.UnitMeters * plane.UnitMeters * scale
}

// assignFaces returns the region that owns each face, or region.None. Where regions overlap, the
// smaller one wins. A town that is drawn on top of a county is therefore preserved, and a defective
// ring that encloses the entire map takes no land from other regions.
func (l *landMap) assignFaces(regions []source.Region, report *source.Report) (owners []int32) {
	sizes := l.regionSizes(len(regions))
	owners = make([]int32, len(l.Faces))
	overlaps := map[[2]int32]float64{} // square meters, by the pair {winner, loser}
	var pairs [][2]int32               // the keys of overlaps, in a deterministic order
	firstFace := map[[2]int32]int32{}
	for i, f := range l.Faces {
		// Skip the regions with Rest set, which get their faces at the end.
		owners[i] = smallestRegion(f.Areas, regions, sizes, false)
		for _, r := range f.Areas {
			pair := [2]int32{owners[i], r}
			if r != owners[i] && !regions[r].Rest {
				if _, known := firstFace[pair]; !known {
					firstFace[pair] = int32(i)
					pairs = append(pairs, pair)
				}
				overlaps[pair] += l.squareMeters(int32(i))
			}
		}
	}
	for _, pair := range pairs {
		lon, lat := l.pointOn(firstFace[pair]).LonLat()
		report.Add(source.Finding{
			Kind:    "overlap",
			Feature: regions[pair[1]].Places[0].ID,
			Lon:     lon,
			Lat:     lat,
			Area:    int64(overlaps[pair]),
			Detail: source.Message("lost-overlap",
				source.FormatArea(overlaps[pair]), regions[pair[0]].Places[0].ID),
		})
	}
	l.closeGaps(regions, owners, report)
	// A region with Rest set stands for land that no finer region covers, so it gets only the faces
	// that are still unowned.
	for i, f := range l.Faces {
		if owners[i] == region.None {
			owners[i] = smallestRegion(f.Areas, regions, sizes, true)
		}
	}
	return owners
}

// regionSizes returns each region's area in square grid units.
func (l *landMap) regionSizes(regions int) []float64 {
	sizes := make([]float64, regions)
	for _, f := range l.Faces {
		for _, r := range f.Areas {
			sizes[r] += f.Size
		}
	}
	return sizes
}

// smallestRegion returns the smallest candidate whose Rest field equals wantRest, or region.None.
func smallestRegion(candidates []int32, regions []source.Region, sizes []float64, wantRest bool) int32 {
	best := int32(region.None)
	for _, r := range candidates {
		if regions[r].Rest == wantRest && (best == region.None || sizes[r] < sizes[best]) {
			best = r
		}
	}
	return best
}

// A gap is a bounded face that belongs to no region.
type gap struct {
	face         int32
	borderMeters map[int32]float64 // by adjacent face; nil once the gap is closed
}

// closeGaps assigns each narrow gap to the region with which it shares the longest border.
func (l *landMap) closeGaps(regions []source.Region, owners []int32, report *source.Report) {
	gaps := l.findGaps(owners)
	// Repeat until nothing changes. If a gap borders only other gaps, it can be closed only after
	// one of those has been closed.
	for changed := true; changed; {
		changed = false
		for i, g := range gaps {
			if g.borderMeters == nil {
				continue
			}
			perimeter, winner := 0.0, int32(region.None)
			borders := map[int32]float64{}
			for face, meters := range g.borderMeters {
				perimeter += meters
				if owner := owners[face]; owner != region.None {
					borders[owner] += meters
				}
			}
			for owner, meters := range borders {
				if winner == region.None || meters > borders[winner] ||
					meters == borders[winner] && owner < winner {
					winner = owner
				}
			}
			size := l.squareMeters(g.face)
			// Twice the area divided by the perimeter approximates the width of a thin shape.
			if winner == region.None || 2*size/perimeter > maxGapMeters {
				continue
			}
			owners[g.face] = winner
			gaps[i].borderMeters = nil
			changed = true
			lon, lat := l.pointOn(g.face).LonLat()
			report.Add(source.Finding{
				Kind:    "gap",
				Feature: regions[winner].Places[0].ID,
				Lon:     lon,
				Lat:     lat,
				Area:    int64(size),
				Detail:  source.Message("closed-gap", source.FormatArea(size)),
			})
		}
	}
}

// findGaps returns the faces without an owner, except for face 0, which is the unbounded face.
func (l *landMap) findGaps(owners []int32) (gaps []gap) {
	// number holds, for each face, 1 + its index in gaps, or 0 if the face is not a gap.
	number := make([]int32, len(l.Faces))
	for i := range l.Faces[1:] {
		if face := int32(i + 1); owners[face] == region.None {
			gaps = append(gaps, gap{face, map[int32]float64{}})
			number[face] = int32(len(gaps))
		}
	}
	for _, e := range l.Edges {
		for _, side := range [...][2]int32{{e.Left, e.Right}, {e.Right, e.Left}} {
			if n := number[side[0]]; n > 0 && e.Left != e.Right {
				p, q := l.Points[e.From], l.Points[e.To]
				dx, dy := float64(q.X)-float64(p.X), float64(q.Y)-float64(p.Y)
				dx *= plane.LonScale(float64(p.Y))
				gaps[n-1].borderMeters[side[1]] += math.Hypot(dx, dy) * plane.UnitMeters
			}
		}
	}
	return gaps
}
