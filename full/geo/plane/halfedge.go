package plane

import "slices"

// A halfEdge is one direction of an edge. Its value is twice the edge's index, plus 1 if it runs
// from the edge's To point to its From point.
type halfEdge int32

// twin returns the same edge in the opposite direction.
func (h halfEdge) twin() halfEdge { return h ^ 1 }

func (a *Arrangement) start(h halfEdge) int32 {
	if h&1 == 0 {
		return a.Edges[h/2].From
	}
	return a.Edges[h/2].To
}

func (a *Arrangement) end(h halfEdge) int32 { return a.start(h.twin()) }

// An adjacencyList holds the half-edges that leave each point.
type adjacencyList struct {
	offsets   []int32 // point p has halfEdges[offsets[p]:offsets[p+1]]
	halfEdges []halfEdge
}

func (s *adjacencyList) outgoing(point int32) []halfEdge {
	return s.halfEdges[s.offsets[point]:s.offsets[point+1]]
}

// buildAdjacency returns the adjacency list of the edges for which include is true. Each point's
// half-edges are sorted by their other endpoint.
func (a *Arrangement) buildAdjacency(include func(*Edge) bool) *adjacencyList {
	s := &adjacencyList{offsets: make([]int32, len(a.Points)+2)}
	// This is a counting sort. next[p] is the position at which point p's next half-edge will be
	// stored. Once all half-edges are stored, next[p] has advanced to the start of point p+1's
	// half-edges. That is the value that s.offsets[p+1] needs, so the two share their memory.
	next := s.offsets[1:]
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
	for direction := halfEdge(1); direction >= 0; direction-- { // half-edges to smaller points come first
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

// sortByAngle sorts each point's half-edges counterclockwise, starting just after the direction
// south. Half-edges that lead east or due north therefore come first.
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
