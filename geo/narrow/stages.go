package narrow

import (
	"fmt"
	"math"
	"slices"

	"dongne/geo/dataset"
	"dongne/geo/outline"
	"dongne/geo/plane"
	"dongne/geo/region"
	"dongne/geo/source"
)

// buildingsShown is how many buildings a picture has, about. They are those around where most people live.
const buildingsShown = 700

// stages makes a picture of each stage.
type stages struct {
	window    plane.Box
	barriers  []source.Barrier
	buildings []source.Building
	pictures  []dataset.Picture
}

// begin shows what there is.
func (s *stages) begin(c *region.Coverage) {
	p := newPicture(s.window)
	p.borders(c)
	s.ways(p)
	s.dots(p)
	p.names(c)
	s.pictures = append(s.pictures, p.done("buildings"))
}

// clusters shows, for each building, the land that is nearer to it than to the others of its plot, in the colour of its cluster.
func (s *stages) clusters(plots *plots, people []float64) error {
	p, boxes := newPicture(s.window), boxesOf(plots.Arrangement)
	c, shown, err := s.shown(plots.Arrangement, func(face int32) int32 {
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
		p.path(fmt.Sprintf("c%d", i%colours), shape...)
		fmt.Fprintf(p, `<clipPath id="p%d"><path d="%s"/></clipPath><g clip-path="url(#p%[1]d)">`, i, p.steps(shape...))
		crowd, number := newCrowd(plots.buildings[plot], boxes[plot], people[plots.regions[plot]]), map[int32]int{}
		for site, cluster := range crowd.clusters {
			if _, ok := number[cluster]; !ok {
				number[cluster] = len(number)
			}
			cell := crowd.Cell(int32(site), crowd.box)
			for j, corner := range cell {
				cell[j] = crowd.flat.to(corner)
			}
			if len(cell) > 0 {
				p.path(fmt.Sprintf("cell c%d", (i+number[cluster])%colours), append(cell, cell[0]))
			}
		}
		p.WriteString("</g>")
	}
	p.borders(c)
	s.ways(p)
	s.dots(p)
	s.pictures = append(s.pictures, p.done("clusters"))
	return nil
}

// pieces shows what is left of the plots when lines between the clusters have cut them.
func (s *stages) pieces(l *land) error {
	c, _, err := s.shown(l.Arrangement, func(face int32) int32 {
		if root := l.root(face); l.pieces[root].region != none {
			return root
		}
		return none
	})
	if err != nil {
		return err
	}
	p := newPicture(s.window)
	p.regions(c)
	s.ways(p)
	s.dots(p)
	s.pictures = append(s.pictures, p.done("pieces"))
	return nil
}

// shown returns the coverage of the faces in the window, and which set of faces each region of it is. Those of the set none are left out.
func (s *stages) shown(a *plane.Arrangement, set func(face int32) int32) (*region.Coverage, []int32, error) {
	labels, number := make([]int32, len(a.Faces)), map[int32]int32{}
	var sets []int32
	for i, box := range boxesOf(a) {
		of := set(int32(i))
		if labels[i] = none; of == none || !box.Meets(s.window) {
			continue
		}
		if _, ok := number[of]; !ok {
			number[of] = int32(len(sets))
			sets = append(sets, of)
		}
		labels[i] = number[of]
	}
	c, err := outline.Coverage(a, labels, region.Layer{Regions: numbered(len(sets))})
	return c, sets, err
}

// end shows the neighbourhoods.
func (s *stages) end(c, divided *region.Coverage) {
	p := newPicture(s.window)
	p.regions(divided)
	s.ways(p)
	p.borders(c)
	s.dots(p)
	p.names(c)
	s.pictures = append(s.pictures, p.done("blocks"))
}

// ways draws barriers, and bridges over them.
func (s *stages) ways(p *picture) {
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
		p.path(class, lines[class]...)
	}
	for _, class := range []string{"road", "bridge"} {
		p.path("case", lines[class]...)
		p.path("road", lines[class]...)
	}
}

func (s *stages) dots(p *picture) {
	for _, b := range s.buildings {
		if p.window.Has(b.Point) {
			x, y := p.at(b.Point)
			fmt.Fprintf(p, `<circle cx="%.1f" cy="%.1f" r="%.1f"/>`, x, y, min(1+0.3*math.Sqrt(b.Weight), 6))
		}
	}
}

// window returns what pictures show: some buildings around the middle of those of the region with most people; all land if nobody lives there.
func window(c *region.Coverage, buildings []source.Building) plane.Box {
	type crowd struct{ people, x, y float64 }
	all, most := make([]crowd, len(c.Layers()[0].Regions)), crowd{}
	for _, b := range buildings {
		if r := c.Locate(b.Point); r != region.None {
			all[r] = crowd{all[r].people + b.Weight, all[r].x + b.Weight*float64(b.X), all[r].y + b.Weight*float64(b.Y)}
		}
	}
	for _, r := range all {
		if r.people > most.people {
			most = r
		}
	}
	if most.people == 0 {
		return c.Box()
	}
	x, y := most.x/most.people, most.y/most.people
	f := flatAt(y)
	far := make([]float64, len(buildings))
	for i, b := range buildings {
		far[i] = max(math.Abs(float64(b.X)-x)*f.narrower/wide, math.Abs(float64(b.Y)-y)/high)
	}
	slices.Sort(far)
	half := max(far[min(len(far), buildingsShown)-1], 1)
	dx, dy := half*wide/f.narrower, half*high
	grid := func(x, y float64) plane.Point {
		return plane.Point{X: int32(min(max(x, plane.MinX), plane.MaxX)), Y: int32(min(max(y, plane.MinY), plane.MaxY))}
	}
	return plane.Box{Min: grid(x-dx, y-dy), Max: grid(x+dx, y+dy)}
}
