package plane

import (
	"math/rand/v2"
	"slices"
	"testing"

	"dongne/full/internal/testsize"
)

// borderEdges returns the edges between different labels, directed so that the smaller label is on
// the left.
func borderEdges(a *Arrangement, label []int32) (all [][2]Point) {
	for _, e := range a.Edges {
		from, to := a.Points[e.From], a.Points[e.To]
		switch left, right := label[e.Left], label[e.Right]; {
		case left < right:
			all = append(all, [2]Point{from, to})
		case left > right:
			all = append(all, [2]Point{to, from})
		}
	}
	return all
}

func TestBordersJoinEdgesBetweenJunctions(t *testing.T) {
	forRandomArrangements(t, testsize.Fewer(5000), func(t *testing.T, r *rand.Rand, _ []Line, a *Arrangement) {
		label := make([]int32, len(a.Faces))
		for i := range label {
			label[i] = r.Int32N(4) - 1
		}
		want := borderEdges(a, label)
		degree := map[Point]int{} // the number of edges at each point
		for _, e := range want {
			degree[e[0]]++
			degree[e[1]]++
		}
		var got [][2]Point
		arcs := a.Borders(label)
		for i, arc := range arcs {
			last := len(arc.Points) - 1
			first, end := arc.Points[0], arc.Points[last]
			if end.Less(first) || i > 0 && first.Less(arcs[i-1].Points[0]) {
				t.Errorf("arc %v does not start at its smaller endpoint, or is out of order", arc)
			}
			isLoop := first == end
			startsAtSmallest := slices.MinFunc(arc.Points, Point.Compare) == first
			// A point with exactly two edges is not a junction, so only a loop can end there.
			badStart := degree[first] == 2 && !(isLoop && startsAtSmallest)
			badEnd := degree[end] == 2 && !isLoop
			if badStart || badEnd {
				t.Errorf("arc %v neither ends at junctions nor is a loop from its smallest point", arc)
			}
			if first == end && arc.Points[last-1].Less(arc.Points[1]) {
				t.Errorf("closed arc %v starts toward the larger neighbor, want the smaller", arc)
			}
			for j, p := range arc.Points[1:] {
				if j+1 < last && degree[p] != 2 {
					t.Errorf("arc %v continues through a junction", arc)
				}
				edge := [2]Point{arc.Points[j], p}
				if arc.Left > arc.Right {
					slices.Reverse(edge[:])
				}
				got = append(got, edge)
			}
		}
		order := func(a, b [2]Point) int { return slices.CompareFunc(a[:], b[:], Point.Compare) }
		slices.SortFunc(got, order)
		slices.SortFunc(want, order)
		if !slices.Equal(got, want) {
			t.Errorf("the arcs have the edges %v, want %v", got, want)
		}
	})
}
