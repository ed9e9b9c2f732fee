package plane

import "slices"

// halfEdge is an edge with a direction: twice its number, and one more from To to From.
type halfEdge int32

func (h halfEdge) twin() halfEdge { return h ^ 1 }

func (a *Arrangement) start(h halfEdge) int32 {
	if h&1 == 0 {
		return a.Edges[h/2].From
	}
	return a.Edges[h/2].To
}

func (a *Arrangement) end(h halfEdge) int32 { return a.start(h.twin()) }

// adjacencyList are the halves that leave each point.
type adjacencyList struct {
	offsets   []int32 // of each point, and one more
	halfEdges []halfEdge
}

func (s *adjacencyList) outgoing(point int32) []halfEdge {
	return s.halfEdges[s.offsets[point]:s.offsets[point+1]]
}

// buildAdjacency returns the halves of some edges around each point, by their other ends.
func (a *Arrangement) buildAdjacency(include func(*Edge) bool) *adjacencyList {
	s := &adjacencyList{offsets: make([]int32, len(a.Points)+2)}
	next := s.offsets[1:] // where the next half of a point belongs: at last, where those of the point after it begin
	for i := range a.Edges {
		if e := &a.Edges[i]; include(e) {
			next[e.From+1]++
			next[e.To+1]++
		}
	}
	for i := 1; i < len(next); i++ {
		next[i] += next[i-1]
	}
	s.halfEdges = make([]halfEdge, next[len(next)-1])
	for direction := halfEdge(1); direction >= 0; direction-- { // first to the lesser points
		for i := range a.Edges {
			if e := &a.Edges[i]; include(e) {
				h := halfEdge(2*i) + direction
				position := &next[a.start(h)]
				s.halfEdges[*position] = h
				*position++
			}
		}
	}
	s.offsets = s.offsets[:len(a.Points)+1]
	return s
}

// sortByAngle orders the halves around each point against the clock, from straight down on: those to greater points come first.
func (s *adjacencyList) sortByAngle(a *Arrangement) {
	for p := range a.Points {
		slices.SortFunc(s.outgoing(int32(p)), func(g, h halfEdge) int {
			if g&1 != h&1 {
				return int(g&1) - int(h&1)
			}
			return -Orient(a.Points[p], a.Points[a.end(g)], a.Points[a.end(h)])
		})
	}
}
