package plane

import "slices"

// half is an edge with a direction: twice its number, and one more from To to From.
type half int32

func (h half) back() half { return h ^ 1 }

func (a *Arrangement) start(h half) int32 {
	if h&1 == 0 {
		return a.Edges[h/2].From
	}
	return a.Edges[h/2].To
}

func (a *Arrangement) end(h half) int32 { return a.start(h.back()) }

// stars are the halves that leave each point.
type stars struct {
	first  []int32 // of each point, and one more
	halves []half
}

func (s *stars) at(point int32) []half { return s.halves[s.first[point]:s.first[point+1]] }

// stars returns the halves of some edges around each point, by their other ends.
func (a *Arrangement) stars(has func(*Edge) bool) *stars {
	s := &stars{first: make([]int32, len(a.Points)+2)}
	next := s.first[1:] // where the next half of a point belongs: at last, where those of the point after it begin
	for i := range a.Edges {
		if e := &a.Edges[i]; has(e) {
			next[e.From+1]++
			next[e.To+1]++
		}
	}
	for i := 1; i < len(next); i++ {
		next[i] += next[i-1]
	}
	s.halves = make([]half, next[len(next)-1])
	for back := half(1); back >= 0; back-- { // first to the lesser points
		for i := range a.Edges {
			if e := &a.Edges[i]; has(e) {
				h := half(2*i) + back
				at := &next[a.start(h)]
				s.halves[*at] = h
				*at++
			}
		}
	}
	s.first = s.first[:len(a.Points)+1]
	return s
}

// turn orders the halves around each point against the clock, from straight down on: those to greater points come first.
func (s *stars) turn(a *Arrangement) {
	for p := range a.Points {
		slices.SortFunc(s.at(int32(p)), func(g, h half) int {
			if g&1 != h&1 {
				return int(g&1) - int(h&1)
			}
			return -Orient(a.Points[p], a.Points[a.end(g)], a.Points[a.end(h)])
		})
	}
}
