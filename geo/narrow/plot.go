package narrow

import (
	"slices"

	"dongne/geo/plane"
	"dongne/geo/region"
	"dongne/geo/source"
)

// plots are the parts into which barriers divide the regions: each is a face.
type plots struct {
	*plane.Arrangement
	regions   []int32             // in which each lies, or none
	buildings [][]source.Building // of each
	ways      []way               // an edge each
}

// way says what runs along an edge.
type way struct {
	barrier bool
	bridge  int32 // its number, or none
}

func newPlots(c *region.Coverage, barriers []source.Barrier, buildings []source.Building) (*plots, error) {
	var fences []fence
	var lines []plane.Line
	for i := range int32(c.Arcs()) {
		arc := c.Arc(i)
		for j := range arc.Points[1:] {
			fences = append(fences, fence{[2]plane.Point(arc.Points[j:]), arc.Left, arc.Right})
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
	p := &plots{a, sides(a, fences), make([][]source.Building, len(a.Faces)), make([]way, len(a.Edges))}
	for i, e := range a.Edges {
		p.ways[i].bridge = none
		for _, line := range e.Lines {
			if i, b := &p.ways[i], int(line)-len(fences); b >= 0 && barriers[b].Bridge {
				i.bridge = int32(b)
			} else if b >= 0 {
				i.barrier = true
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

// cut divides the plots between clusters that have so many people, at least, in each region.
func (p *plots) cut(people []float64) (*land, error) {
	fences, lines := make([]fence, len(p.Edges)), make([]plane.Line, len(p.Edges))
	for i, e := range p.Edges {
		fences[i] = fence{[2]plane.Point{p.Points[e.From], p.Points[e.To]}, e.Left, e.Right}
		lines[i] = plane.Line{Points: fences[i].ends[:], Area: plane.NoArea}
	}
	boxes := boxesOf(p.Arrangement)
	var cuts []int32 // of each line between clusters its plot
	for plot, buildings := range p.buildings {
		if len(buildings) == 0 || total(buildings) < 2*people[p.regions[plot]] {
			continue
		}
		for _, line := range newCrowd(buildings, boxes[plot], people[p.regions[plot]]).lines() {
			lines, cuts = append(lines, plane.Line{Points: line, Area: plane.NoArea}), append(cuts, int32(plot))
		}
	}
	a, err := plane.Arrange(lines)
	if err != nil {
		return nil, err
	}
	l := p.pieces(a, fences, cuts)
	buildings := slices.Concat(p.buildings...)
	for i, face := range facesAt(a, buildings) {
		l.pieces[l.root(face)].people += buildings[i].Weight
	}
	return l, nil
}

// pieces returns those of an arrangement of all edges, and behind them of the lines between clusters, each of which cuts one plot.
func (p *plots) pieces(a *plane.Arrangement, fences []fence, cuts []int32) *land {
	of := sides(a, fences)
	ways, open := make([]way, len(a.Edges)), make([]bool, len(a.Edges))
	for i, e := range a.Edges {
		ways[i].bridge, open[i] = none, true
		for _, line := range e.Lines {
			if cut := int(line) - len(fences); cut >= 0 {
				open[i] = open[i] && cuts[cut] != of[e.Left] // those of other plots may lead through this one
			} else {
				ways[i] = way{ways[i].barrier || p.ways[line].barrier, max(ways[i].bridge, p.ways[line].bridge)}
			}
		}
	}
	l := &land{Arrangement: a, sets: newSets(len(a.Faces)), pieces: make([]piece, len(a.Faces))}
	for i := range l.pieces {
		l.pieces[i] = piece{region: none, next: map[int32]link{}}
		if of[i] != none {
			l.pieces[i].region = p.regions[of[i]]
		}
	}
	l.open(ways, open)
	l.link(ways)
	return l
}

// boxesOf returns where each face is.
func boxesOf(a *plane.Arrangement) []plane.Box {
	boxes := slices.Repeat([]plane.Box{plane.Nowhere}, len(a.Faces))
	for _, e := range a.Edges {
		from, to := a.Points[e.From], a.Points[e.To]
		boxes[e.Left], boxes[e.Right] = boxes[e.Left].Add(from, to), boxes[e.Right].Add(from, to)
	}
	return boxes
}

func total(buildings []source.Building) (people float64) {
	for _, b := range buildings {
		people += b.Weight
	}
	return people
}
