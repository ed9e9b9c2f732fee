package plane

import "slices"

// Arc is a border between two labels, from one point where more of them meet to the next one, or closed.
type Arc struct {
	Points      []Point
	Left, Right int32
}

// Borders returns the arcs between faces with different labels, by their first points. An arc begins at the lesser of its ends; a closed one,
// on which no other arc ends, at its least point, towards the lesser of the two next to it.
func (a *Arrangement) Borders(label []int32) []Arc {
	adjacency := a.buildAdjacency(func(e *Edge) bool { return label[e.Left] != label[e.Right] })
	var arcs []Arc
	done := make([]bool, len(a.Edges))
	traceArc := func(h halfEdge) {
		arc := Arc{Points: []Point{a.Points[a.start(h)]}, Left: label[a.Edges[h/2].Left], Right: label[a.Edges[h/2].Right]}
		if h&1 == 1 {
			arc.Left, arc.Right = arc.Right, arc.Left
		}
		for !done[h/2] {
			done[h/2] = true
			end := a.end(h)
			arc.Points = append(arc.Points, a.Points[end])
			outgoing := adjacency.outgoing(end)
			if len(outgoing) != 2 {
				break
			}
			h = outgoing[0] ^ outgoing[1] ^ h.twin() // the other one
		}
		arcs = append(arcs, arc)
	}
	for _, closed := range []bool{false, true} {
		for p := range a.Points {
			for _, h := range adjacency.outgoing(int32(p)) {
				if !done[h/2] && (closed || len(adjacency.outgoing(int32(p))) != 2) {
					traceArc(h)
				}
			}
		}
	}
	slices.SortStableFunc(arcs, func(a, b Arc) int { return a.Points[0].Compare(b.Points[0]) })
	return arcs
}
