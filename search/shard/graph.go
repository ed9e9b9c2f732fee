package shard

import (
	"math"
	"slices"
	"strings"
)

const (
	queryKm            = 6  // the planner assumes that a query covers a circle of this radius
	neighborCandidates = 24 // derived neighbors are chosen from this many nearest regions
	// Regions are not neighbors if they are farther apart than this, and more than seaFactor times
	// as far apart as from their nearest regions.
	seaKm     = 25
	seaFactor = 4
)

// A regionGraph is the planner's input. It refers to regions by their index in ID order.
type regionGraph struct {
	*spatialIndex
	regions                   []Region
	weights                   Weights
	loads, documents, queries []float64 // each region's share; each slice sums to 1
	near                      [][]int32 // for each region, the regions within queryKm, including itself
	neighbors                 [][]int32 // for each region, its neighbors
	// edges has the neighbors, plus the shortest bridges that connect islands to the rest.
	edges [][]int32
}

func newRegionGraph(regions []Region, w Weights) *regionGraph {
	regions = slices.SortedFunc(slices.Values(regions), func(a, b Region) int { return strings.Compare(a.ID, b.ID) })
	c := &regionGraph{regions: regions, weights: w, near: make([][]int32, len(regions))}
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
	c.spatialIndex = newSpatialIndex(regions)
	for i := range regions {
		for j := range c.within(i, queryKm) {
			c.near[i] = append(c.near[i], j)
		}
	}
	c.neighbors = declaredNeighbors(regions)
	if c.neighbors == nil {
		c.neighbors = c.gabrielNeighbors()
	}
	c.edges = c.connectComponents()
	return c
}

// shares returns each region's share of the total weight. If the total is zero, all shares are
// equal.
func shares(regions []Region, weight func(*Region) float64) []float64 {
	result := make([]float64, len(regions))
	sum := 0.0
	for i := range regions {
		result[i] = weight(&regions[i])
		sum += result[i]
	}
	for i := range result {
		if sum == 0 {
			result[i] = 1 / float64(len(result))
		} else {
			result[i] /= sum
		}
	}
	return result
}

// declaredNeighbors returns the symmetric adjacency lists from Region.Neighbors, or nil if no
// region has neighbors. The regions must be sorted by ID.
func declaredNeighbors(regions []Region) [][]int32 {
	neighbors, none := make([][]int32, len(regions)), true
	for i, r := range regions {
		for _, id := range r.Neighbors {
			none = false
			j, ok := slices.BinarySearchFunc(regions, id, func(r Region, id string) int { return strings.Compare(r.ID, id) })
			if ok && i != j {
				neighbors[i], neighbors[j] = append(neighbors[i], int32(j)), append(neighbors[j], int32(i))
			}
		}
	}
	if none {
		return nil
	}
	return sortAndDedupe(neighbors)
}

func sortAndDedupe(lists [][]int32) [][]int32 {
	for i := range lists {
		slices.Sort(lists[i])
		lists[i] = slices.Compact(lists[i])
	}
	return lists
}

// gabrielNeighbors derives adjacency lists from the regions' centers. Two regions are neighbors if
// no other region is inside the circle that has them as its diameter (K. R. Gabriel, R. R. Sokal, A
// new statistical approach to geographic variation analysis, 1969).
func (c *regionGraph) gabrielNeighbors() [][]int32 {
	nearest, neighbors := make([][]edge, len(c.regions)), make([][]int32, len(c.regions))
	for i := range nearest {
		nearest[i] = c.nearest(i, neighborCandidates)
	}
	for i, candidates := range nearest {
		for at, w := range candidates {
			nearestKm2 := min(candidates[0].km2, nearest[w.to][0].km2)
			between := func(o edge) bool { return o.km2+c.points[o.to].km2(&c.points[w.to]) < w.km2 }
			if w.km2 <= max(seaKm*seaKm, seaFactor*seaFactor*nearestKm2) && !slices.ContainsFunc(candidates[:at], between) {
				neighbors[i], neighbors[w.to] = append(neighbors[i], w.to), append(neighbors[w.to], int32(i))
			}
		}
	}
	return sortAndDedupe(neighbors)
}

// connectComponents returns the neighbor lists with extra edges that make the graph connected. It
// connects each component except the largest, smallest first, to the nearest region outside it, and
// then treats the two components as one.
func (c *regionGraph) connectComponents() [][]int32 {
	edges, sets := make([][]int32, len(c.neighbors)), newUnionFind(len(c.neighbors))
	for i, others := range c.neighbors {
		edges[i] = slices.Clone(others)
		for _, o := range others {
			sets.union(int32(i), o)
		}
	}
	componentOf, components := sets.setNumbers(), make([][]int32, sets.count)
	for i, p := range componentOf {
		components[p] = append(components[p], int32(i))
	}
	bySize := sequence(len(components))
	slices.SortStableFunc(bySize, func(a, b int32) int { return len(components[a]) - len(components[b]) })
	for _, p := range bySize[:max(len(bySize)-1, 0)] {
		from, to := c.shortestBridge(components[p], componentOf)
		edges[from], edges[to] = append(edges[from], to), append(edges[to], from)
		for _, i := range components[p] {
			componentOf[i] = componentOf[to]
		}
		components[componentOf[to]] = append(components[componentOf[to]], components[p]...)
	}
	return edges
}

// shortestBridge returns the closest pair of a region in regions and a region in another component.
// Another component must exist.
func (c *regionGraph) shortestBridge(regions, componentOf []int32) (from, to int32) {
	shortest := math.Inf(1)
	for _, i := range regions {
		for km := 1.0; km*km/4 < shortest; km *= 2 {
			for j, km2 := range c.within(int(i), km) {
				if km2 < shortest && componentOf[j] != componentOf[i] {
					from, to, shortest = i, j, km2
				}
			}
		}
	}
	return from, to
}

// A unionFind partitions the numbers from 0 to n-1 into disjoint sets.
type unionFind struct {
	parent []int32 // leads to the set's representative
	count  int
}

func newUnionFind(n int) *unionFind {
	return &unionFind{sequence(n), n}
}

// sequence returns the numbers from 0 to n-1.
func sequence(n int) []int32 {
	numbers := make([]int32, n)
	for i := range numbers {
		numbers[i] = int32(i)
	}
	return numbers
}

func (s *unionFind) find(i int32) int32 {
	for s.parent[i] != i {
		s.parent[i] = s.parent[s.parent[i]]
		i = s.parent[i]
	}
	return i
}

// union merges the sets of i and j, and reports whether they were different.
func (s *unionFind) union(i, j int32) bool {
	i, j = s.find(i), s.find(j)
	if i == j {
		return false
	}
	s.parent[i] = j
	s.count--
	return true
}

// setNumbers returns the set of each element. The sets are numbered from 0.
func (s *unionFind) setNumbers() []int32 {
	roots := make([]int32, len(s.parent))
	for i := range roots {
		roots[i] = s.find(int32(i))
	}
	return compactLabels(roots)
}

// compactLabels replaces labels with numbers from 0, in order of first appearance.
func compactLabels(labels []int32) []int32 {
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
