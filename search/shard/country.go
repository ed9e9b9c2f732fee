package shard

import (
	"math"
	"slices"
	"strings"
)

const (
	queryKm     = 6  // a query is about a circle of this radius
	nearestMost = 24 // among so many nearest regions neighbours are looked for
	seaKm       = 25 // what is farther away, and seaTimes as far as the nearest region, lies beyond the sea
	seaTimes    = 4
)

// country is what the planner knows. Regions are numbers, in the order of their ids.
type country struct {
	*places
	regions                   []Region
	weights                   Weights
	loads, documents, queries []float64 // shares, together 1
	near                      [][]int32 // region → those within queryKm, and itself
	next                      [][]int32 // region → its neighbours
	ways                      [][]int32 // the same, and the shortest ways over the sea, so that all hang together
}

func survey(regions []Region, w Weights) *country {
	regions = slices.SortedFunc(slices.Values(regions), func(a, b Region) int { return strings.Compare(a.ID, b.ID) })
	c := &country{regions: regions, weights: w, near: make([][]int32, len(regions))}
	c.documents = shares(regions, func(r *Region) float64 { return r.Documents })
	c.queries = shares(regions, func(r *Region) float64 { return r.Queries })
	users := shares(regions, func(r *Region) float64 { return r.Users })
	if w == (Weights{}) {
		w.Documents = 1
	}
	c.loads = make([]float64, len(regions))
	for i := range regions {
		c.loads[i] = (w.Documents*c.documents[i] + w.Queries*c.queries[i] + w.Users*users[i]) / (w.Documents + w.Queries + w.Users)
	}
	c.places = newPlaces(regions)
	for i := range regions {
		for j := range c.within(i, queryKm) {
			c.near[i] = append(c.near[i], j)
		}
	}
	if c.next = listed(regions); c.next == nil {
		c.next = c.gabriel()
	}
	c.ways = c.bridged()
	return c
}

// shares returns what each region has of all; when none has any, all have the same.
func shares(regions []Region, of func(*Region) float64) []float64 {
	all := make([]float64, len(regions))
	sum := 0.0
	for i := range regions {
		all[i] = of(&regions[i])
		sum += all[i]
	}
	for i := range all {
		if sum == 0 {
			all[i] = 1 / float64(len(all))
		} else {
			all[i] /= sum
		}
	}
	return all
}

// listed returns the neighbours that the regions name; nil when they name none.
func listed(regions []Region) [][]int32 {
	next, none := make([][]int32, len(regions)), true
	for i, r := range regions {
		for _, id := range r.Neighbors {
			none = false
			j, ok := slices.BinarySearchFunc(regions, id, func(r Region, id string) int { return strings.Compare(r.ID, id) })
			if ok && i != j {
				next[i], next[j] = append(next[i], int32(j)), append(next[j], int32(i))
			}
		}
	}
	if none {
		return nil
	}
	return sorted(next)
}

func sorted(next [][]int32) [][]int32 {
	for i := range next {
		slices.Sort(next[i])
		next[i] = slices.Compact(next[i])
	}
	return next
}

// gabriel returns which regions are neighbours: no other lies in the circle around the middle between them (K. R. Gabriel, R. R. Sokal,
// A new statistical approach to geographic variation analysis, 1969).
func (c *country) gabriel() [][]int32 {
	nearest, next := make([][]way, len(c.regions)), make([][]int32, len(c.regions))
	for i := range nearest {
		nearest[i] = c.nearest(i, nearestMost)
	}
	for i, all := range nearest {
		for at, w := range all {
			lonely := min(all[0].km2, nearest[w.to][0].km2)
			between := func(o way) bool { return o.km2+c.points[o.to].km2(&c.points[w.to]) < w.km2 }
			if w.km2 <= max(seaKm*seaKm, seaTimes*seaTimes*lonely) && !slices.ContainsFunc(all[:at], between) {
				next[i], next[w.to] = append(next[i], w.to), append(next[w.to], int32(i))
			}
		}
	}
	return sorted(next)
}

// bridged returns next and the shortest ways between the pieces that do not hang together: from each but the largest, small ones first, to
// what is nearest to it and to all that was joined to it.
func (c *country) bridged() [][]int32 {
	ways, joined := make([][]int32, len(c.next)), newSets(len(c.next))
	for i, others := range c.next {
		ways[i] = slices.Clone(others)
		for _, o := range others {
			joined.join(int32(i), o)
		}
	}
	piece, pieces := joined.numbers(), make([][]int32, joined.count)
	for i, p := range piece {
		pieces[p] = append(pieces[p], int32(i))
	}
	small := sequence(len(pieces))
	slices.SortStableFunc(small, func(a, b int32) int { return len(pieces[a]) - len(pieces[b]) })
	for _, p := range small[:max(len(small)-1, 0)] {
		from, to := c.out(pieces[p], piece)
		ways[from], ways[to] = append(ways[from], to), append(ways[to], from)
		for _, i := range pieces[p] {
			piece[i] = piece[to]
		}
		pieces[piece[to]] = append(pieces[piece[to]], pieces[p]...)
	}
	return ways
}

// out returns the shortest way out of a piece. There is one.
func (c *country) out(regions, piece []int32) (from, to int32) {
	shortest := math.Inf(1)
	for _, i := range regions {
		for km := 1.0; km*km/4 < shortest; km *= 2 {
			for j, km2 := range c.within(int(i), km) {
				if km2 < shortest && piece[j] != piece[i] {
					from, to, shortest = i, j, km2
				}
			}
		}
	}
	return from, to
}

// sets are disjoint sets of numbers.
type sets struct {
	above []int32 // towards the number that stands for the set
	count int
}

func newSets(n int) *sets {
	return &sets{sequence(n), n}
}

// sequence returns the numbers from 0 to n-1.
func sequence(n int) []int32 {
	numbers := make([]int32, n)
	for i := range numbers {
		numbers[i] = int32(i)
	}
	return numbers
}

func (s *sets) find(i int32) int32 {
	for s.above[i] != i {
		s.above[i] = s.above[s.above[i]]
		i = s.above[i]
	}
	return i
}

// join says whether they were apart.
func (s *sets) join(i, j int32) bool {
	i, j = s.find(i), s.find(j)
	if i == j {
		return false
	}
	s.above[i] = j
	s.count--
	return true
}

// numbers returns of each the number of its set.
func (s *sets) numbers() []int32 {
	roots := make([]int32, len(s.above))
	for i := range roots {
		roots[i] = s.find(int32(i))
	}
	return numbered(roots)
}

// numbered replaces labels by numbers from 0, in the order in which they first stand there.
func numbered(labels []int32) []int32 {
	numbers, known := make([]int32, len(labels)), map[int32]int32{}
	for i, label := range labels {
		n, ok := known[label]
		if !ok {
			n = int32(len(known))
			known[label] = n
		}
		numbers[i] = n
	}
	return numbers
}
