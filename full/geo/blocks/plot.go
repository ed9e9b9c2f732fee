package blocks

import (
	"slices"

	"dongne/full/geo/plane"
	"dongne/full/geo/region"
	"dongne/full/geo/source"
)

// plots are the parts into which barriers divide the regions. Each plot is one face of the
// arrangement.
type plots struct {
	*plane.Arrangement
	regions   []int32             // the region of each plot, or none
	buildings [][]source.Building // the buildings in each plot
	edgeKinds []edgeKind          // one per edge
}

// An edgeKind records whether a barrier or a bridge runs along an edge.
type edgeKind struct {
	barrier bool
	bridge  int32 // the bridge's index among the barriers, or none
}

func newPlots(c *region.Coverage, barriers []source.Barrier, buildings []source.Building) (*plots, error) {
	var borders []borderSegment
	var lines []plane.Line
	for i := range int32(c.Arcs()) {
		arc := c.Arc(i)
		for j := range arc.Points[1:] {
			borders = append(borders, borderSegment{[2]plane.Point(arc.Points[j:]), arc.Left, arc.Right})
			lines = append(lines, plane.Line{Points: arc.Points[j : j+2], Area: plane.NoArea})
		}
	}
	for _, b := range barriers {
		lines = append(lines, plane.Line{Points: b.Points, Area: plane.NoArea})
	}
	a, err := plane.Arrange(lines)
	if err != nil {
		return nil, err
	}
	p := &plots{
		Arrangement: a,
		regions:     labelFaces(a, borders),
		buildings:   make([][]source.Building, len(a.Faces)),
		edgeKinds:   make([]edgeKind, len(a.Edges)),
	}
	for i, e := range a.Edges {
		p.edgeKinds[i].bridge = none
		for _, line := range e.Lines {
			barrier := int(line) - len(borders)
			switch {
			case barrier < 0: // a region's border
			case barriers[barrier].Bridge:
				p.edgeKinds[i].bridge = int32(barrier)
			default:
				p.edgeKinds[i].barrier = true
			}
		}
	}
	for i, plot := range facesAt(a, buildings) {
		if b := buildings[i]; p.regions[plot] != none && b.Weight > 0 {
			p.buildings[plot] = append(p.buildings[plot], b)
		}
	}
	return p, nil
}

// cutBetweenClusters clusters the buildings of each populous plot, and cuts the plot between the
// clusters. minPeople holds the minimum population of a cluster for each region.
func (p *plots) cutBetweenClusters(minPeople []float64) (*pieceMap, error) {
	borders, lines := make([]borderSegment, len(p.Edges)), make([]plane.Line, len(p.Edges))
	for i, e := range p.Edges {
		borders[i] = borderSegment{[2]plane.Point{p.Points[e.From], p.Points[e.To]}, e.Left, e.Right}
		lines[i] = plane.Line{Points: borders[i].ends[:], Area: plane.NoArea}
	}
	boxes := faceBoxes(p.Arrangement)
	var cutPlots []int32 // the plot that each dividing line cuts
	for plot, buildings := range p.buildings {
		if len(buildings) == 0 || totalWeight(buildings) < 2*minPeople[p.regions[plot]] {
			continue
		}
		clusters := newBuildingClusters(buildings, boxes[plot], minPeople[p.regions[plot]])
		for _, line := range clusters.dividingLines() {
			lines = append(lines, plane.Line{Points: line, Area: plane.NoArea})
			cutPlots = append(cutPlots, int32(plot))
		}
	}
	a, err := plane.Arrange(lines)
	if err != nil {
		return nil, err
	}
	l := p.newPieceMap(a, borders, cutPlots)
	buildings := slices.Concat(p.buildings...)
	for i, face := range facesAt(a, buildings) {
		l.pieces[l.root(face)].people += buildings[i].Weight
	}
	return l, nil
}

// newPieceMap returns the pieces of an arrangement. The arrangement's lines must be the plots'
// edges, which are given as borders, followed by the dividing lines between clusters. cutPlots[i]
// is the plot that dividing line i cuts.
func (p *plots) newPieceMap(a *plane.Arrangement, borders []borderSegment, cutPlots []int32) *pieceMap {
	plotOf := labelFaces(a, borders)
	edgeKinds, open := make([]edgeKind, len(a.Edges)), make([]bool, len(a.Edges))
	for i, e := range a.Edges {
		edgeKinds[i].bridge, open[i] = none, true
		for _, line := range e.Lines {
			if cut := int(line) - len(borders); cut >= 0 {
				// A dividing line extends to its plot's bounding box, so it can pass through other
				// plots. It cuts only its own plot.
				open[i] = open[i] && cutPlots[cut] != plotOf[e.Left]
			} else {
				edgeKinds[i] = edgeKind{
					barrier: edgeKinds[i].barrier || p.edgeKinds[line].barrier,
					bridge:  max(edgeKinds[i].bridge, p.edgeKinds[line].bridge),
				}
			}
		}
	}
	l := &pieceMap{
		Arrangement:  a,
		disjointSets: newDisjointSets(len(a.Faces)),
		pieces:       make([]piece, len(a.Faces)),
	}
	for i := range l.pieces {
		l.pieces[i] = piece{region: none, links: map[int32]link{}}
		if plotOf[i] != none {
			l.pieces[i].region = p.regions[plotOf[i]]
		}
	}
	l.unionConnectedFaces(edgeKinds, open)
	l.measurePieces(edgeKinds)
	return l
}

// faceBoxes returns the bounding box of each face.
func faceBoxes(a *plane.Arrangement) []plane.Box {
	boxes := slices.Repeat([]plane.Box{plane.EmptyBox}, len(a.Faces))
	for _, e := range a.Edges {
		from, to := a.Points[e.From], a.Points[e.To]
		boxes[e.Left], boxes[e.Right] = boxes[e.Left].Add(from, to), boxes[e.Right].Add(from, to)
	}
	return boxes
}

func totalWeight(buildings []source.Building) (people float64) {
	for _, b := range buildings {
		people += b.Weight
	}
	return people
}
