package plane

import "slices"

// An Arc is a border between faces with two different labels. A label is any number that the caller
// assigns to a face, such as a region number. An arc is closed, or runs between two junctions,
// which are points where more than two borders meet.
type Arc struct {
	Points      []Point
	Left, Right int32 // the labels of the faces on each side
}

// Borders returns the arcs between faces with different labels, sorted by their first points.
// labels[f] is the label of face f. An open arc starts at its smaller endpoint. A closed arc
// without a junction starts at its smallest point, and leads toward the smaller of the two adjacent
// points.
func (a *Arrangement) Borders(labels []int32) []Arc {
	adjacency := a.buildAdjacency(func(e *Edge) bool { return labels[e.Left] != labels[e.Right] })
	var arcs []Arc
	done := make([]bool, len(a.Edges))
	traceArc := func(h halfEdge) {
		arc := Arc{
			Points: []Point{a.Points[a.start(h)]},
			Left:   labels[a.Edges[h/2].Left],
			Right:  labels[a.Edges[h/2].Right],
		}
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
			// Two half-edges leave this point, and one of them is h.twin(), which leads back. XOR
			// cancels that one and leaves the other.
			h = outgoing[0] ^ outgoing[1] ^ h.twin()
		}
		arcs = append(arcs, arc)
	}
	// Trace the arcs that start at junctions first. The remaining edges form closed arcs.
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
