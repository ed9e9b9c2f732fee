package blocks

import (
	"fmt"
	"math"
	"slices"

	"dongne/full/geo/dataset"
	"dongne/full/geo/outline"
	"dongne/full/geo/plane"
	"dongne/full/geo/region"
	"dongne/full/geo/source"
)

// buildingsShown is the approximate number of buildings in a picture.
const buildingsShown = 700

// stagePictures draws one picture for each stage of Divide.
type stagePictures struct {
	window    plane.Box
	barriers  []source.Barrier
	buildings []source.Building
	pictures  []dataset.Picture
}

// addInput draws the regions, barriers and buildings.
func (s *stagePictures) addInput(c *region.Coverage) {
	p := newPicture(s.window)
	p.drawBorders(c)
	s.drawBarriers(p)
	s.drawBuildings(p)
	p.drawNames(c)
	s.pictures = append(s.pictures, p.finish("buildings"))
}

// addClusters draws each building's Voronoi cell, clipped to its plot, in the color of its cluster.
func (s *stagePictures) addClusters(plots *plots, minPeople []float64) error {
	p, boxes := newPicture(s.window), faceBoxes(plots.Arrangement)
	c, shown, err := s.visibleCoverage(plots.Arrangement, func(face int32) int32 {
		if plots.regions[face] == none {
			return none
		}
		return face
	})
	if err != nil {
		return err
	}
	for i, plot := range shown {
		if len(plots.buildings[plot]) == 0 {
			continue
		}
		shape := c.Rings(0, int32(i), p.zoom)
		p.drawPath(fmt.Sprintf("c%d", i%colorCount), shape...)
		fmt.Fprintf(p, `<clipPath id="p%d"><path d="%s"/></clipPath><g clip-path="url(#p%[1]d)">`,
			i, p.pathData(shape...))
		minWeight := minPeople[plots.regions[plot]]
		clustered := newBuildingClusters(plots.buildings[plot], boxes[plot], minWeight)
		colorIndex := map[int32]int{}
		for site, cluster := range clustered.clusters {
			if _, ok := colorIndex[cluster]; !ok {
				colorIndex[cluster] = len(colorIndex)
			}
			cell := clustered.Cell(int32(site), clustered.box)
			for j, corner := range cell {
				cell[j] = clustered.projection.unproject(corner)
			}
			if len(cell) > 0 {
				p.drawPath(fmt.Sprintf("cell c%d", (i+colorIndex[cluster])%colorCount), append(cell, cell[0]))
			}
		}
		p.WriteString("</g>")
	}
	p.drawBorders(c)
	s.drawBarriers(p)
	s.drawBuildings(p)
	s.pictures = append(s.pictures, p.finish("clusters"))
	return nil
}

// addPieces draws the pieces that result from cutting the plots between the clusters.
func (s *stagePictures) addPieces(l *pieceMap) error {
	c, _, err := s.visibleCoverage(l.Arrangement, func(face int32) int32 {
		if root := l.root(face); l.pieces[root].region != none {
			return root
		}
		return none
	})
	if err != nil {
		return err
	}
	p := newPicture(s.window)
	p.drawRegions(c)
	s.drawBarriers(p)
	s.drawBuildings(p)
	s.pictures = append(s.pictures, p.finish("pieces"))
	return nil
}

// visibleCoverage returns a coverage of the faces in the window. Faces for which groupOf returns
// the same group become one region, and a face is omitted if its group is none. The second result
// holds the group of each region.
func (s *stagePictures) visibleCoverage(
	a *plane.Arrangement, groupOf func(face int32) int32,
) (*region.Coverage, []int32, error) {
	labels, number := make([]int32, len(a.Faces)), map[int32]int32{}
	var groups []int32
	for i, box := range faceBoxes(a) {
		group := groupOf(int32(i))
		labels[i] = none
		if group == none || !box.Intersects(s.window) {
			continue
		}
		if _, ok := number[group]; !ok {
			number[group] = int32(len(groups))
			groups = append(groups, group)
		}
		labels[i] = number[group]
	}
	c, err := outline.Coverage(a, labels, region.Layer{Regions: numberedRegions(len(groups))})
	return c, groups, err
}

// addBlocks draws the final blocks.
func (s *stagePictures) addBlocks(c, divided *region.Coverage) {
	p := newPicture(s.window)
	p.drawRegions(divided)
	s.drawBarriers(p)
	p.drawBorders(c)
	s.drawBuildings(p)
	p.drawNames(c)
	s.pictures = append(s.pictures, p.finish("blocks"))
}

// drawBarriers draws the barriers and bridges.
func (s *stagePictures) drawBarriers(p *picture) {
	lines := map[string][][]plane.Point{}
	for _, b := range s.barriers {
		if len(b.Points) == 0 {
			continue
		}
		class := "other"
		switch closed := b.Points[0] == b.Points[len(b.Points)-1]; {
		case b.Bridge:
			class = "bridge"
		case closed && slices.Contains([]string{"park", "forest", "mountain"}, b.Kind):
			class = "green"
		case slices.Contains([]string{"river", "stream", "railway", "road"}, b.Kind):
			class = b.Kind
		}
		lines[class] = append(lines[class], b.Points)
	}
	for _, class := range []string{"green", "other", "stream", "river", "railway"} {
		p.drawPath(class, lines[class]...)
	}
	for _, class := range []string{"road", "bridge"} {
		p.drawPath("case", lines[class]...) // the casing, a wider stroke that outlines the road
		p.drawPath("road", lines[class]...)
	}
}

func (s *stagePictures) drawBuildings(p *picture) {
	for _, b := range s.buildings {
		if p.window.Contains(b.Point) {
			x, y := p.toPixels(b.Point)
			fmt.Fprintf(p, `<circle cx="%.1f" cy="%.1f" r="%.1f"/>`, x, y, min(1+0.3*math.Sqrt(b.Weight), 6))
		}
	}
}

// chooseWindow returns the area that the pictures show. Its center is the average location of the
// people in the most populous region, and it contains about buildingsShown buildings. If no region
// is populated, the window is the entire coverage.
func chooseWindow(c *region.Coverage, buildings []source.Building) plane.Box {
	type weightedSum struct{ people, x, y float64 }
	sums, largest := make([]weightedSum, len(c.Layers()[0].Regions)), weightedSum{}
	for _, b := range buildings {
		if r := c.Locate(b.Point); r != region.None {
			sums[r].people += b.Weight
			sums[r].x += b.Weight * float64(b.X)
			sums[r].y += b.Weight * float64(b.Y)
		}
	}
	for _, r := range sums {
		if r.people > largest.people {
			largest = r
		}
	}
	if largest.people == 0 {
		return c.Box()
	}
	x, y := largest.x/largest.people, largest.y/largest.people
	f := projectionAt(y)
	// scales[i] is the smallest scale at which the window contains building i.
	scales := make([]float64, len(buildings))
	for i, b := range buildings {
		scales[i] = max(math.Abs(float64(b.X)-x)*f.lonScale/pictureWidth,
			math.Abs(float64(b.Y)-y)/pictureHeight)
	}
	slices.Sort(scales)
	scale := max(scales[min(len(scales), buildingsShown)-1], 1)
	dx, dy := scale*pictureWidth/f.lonScale, scale*pictureHeight
	clampToPlane := func(x, y float64) plane.Point {
		return plane.Point{
			X: int32(min(max(x, plane.MinX), plane.MaxX)),
			Y: int32(min(max(y, plane.MinY), plane.MaxY)),
		}
	}
	return plane.Box{Min: clampToPlane(x-dx, y-dy), Max: clampToPlane(x+dx, y+dy)}
}
