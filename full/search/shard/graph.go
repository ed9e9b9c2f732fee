package shard

import (
	"math"
	"slices"
	"strings"
)

const (
	queryKm            = 6  // the planner assumes that a query covers a circle of this radius
	neighborCandidates = 24 // derived neighbors are chosen from this many nearest regions
	// Two regions are assumed to have sea between them, and so are not neighbors, if their distance
	// exceeds both of these limits:
	//   - seaKm
	//   - seaFactor times the shortest distance from either of the two regions to any other region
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
	regions = slices.SortedFunc(slices.Values(regions), func(a, b Region) int {
		return strings.Compare(a.ID, b.ID)
	})
	g := &regionGraph{regions: regions, weights: w, near: make([][]int32, len(regions))}
	g.documents = shares(regions, func(r *Region) float64 { return r.Documents })
	g.queries = shares(regions, func(r *Region) float64 { return r.Queries })
	users := shares(regions, func(r *Region) float64 { return r.Users })
	if w == (Weights{}) {
		w.Documents = 1
	}
	g.loads = make([]float64, len(regions))
	for i := range regions {
		g.loads[i] = (w.Documents*g.documents[i] + w.Queries*g.queries[i] + w.Users*users[i]) /
			(w.Documents + w.Queries + w.Users)
	}
	g.spatialIndex = newSpatialIndex(regions)
	for i := range regions {
		for j := range g.within(i, queryKm) {
			g.near[i] = append(g.near[i], j)
		}
	}
	g.neighbors = declaredNeighbors(regions)
	if g.neighbors == nil {
		g.neighbors = g.gabrielNeighbors()
	}
	g.edges = g.connectComponents()
	return g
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
			j, ok := slices.BinarySearchFunc(regions, id, func(r Region, id string) int {
				return strings.Compare(r.ID, id)
			})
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
func (g *regionGraph) gabrielNeighbors() [][]int32 {
	nearest, neighbors := make([][]edge, len(g.regions)), make([][]int32, len(g.regions))
	for i := range nearest {
		nearest[i] = g.nearest(i, neighborCandidates)
	}
	for i, candidates := range nearest {
		for at, e := range candidates {
			nearestKm2 := min(candidates[0].km2, nearest[e.to][0].km2)
			between := func(o edge) bool { return o.km2+g.points[o.to].km2(&g.points[e.to]) < e.km2 }
			acrossSea := e.km2 > max(seaKm*seaKm, seaFactor*seaFactor*nearestKm2)
			if !acrossSea && !slices.ContainsFunc(candidates[:at], between) {
				neighbors[i], neighbors[e.to] = append(neighbors[i], e.to), append(neighbors[e.to], int32(i))
			}
		}
	}
	return sortAndDedupe(neighbors)
}

// connectComponents returns the neighbor lists with extra edges that make the graph connected. It
// handles all components except the largest, starting with the smallest. It adds an edge from each
// to the nearest region outside it, and from then on treats the two connected components as one.
func (g *regionGraph) connectComponents() [][]int32 {
	edges, sets := make([][]int32, len(g.neighbors)), newUnionFind(len(g.neighbors))
	for i, others := range g.neighbors {
		edges[i] = slices.Clone(others)
		for _, other := range others {
			sets.union(int32(i), other)
		}
	}
	componentOf, components := sets.setNumbers(), make([][]int32, sets.count)
	for i, component := range componentOf {
		components[component] = append(components[component], int32(i))
	}
	bySize := sequence(len(components))
	slices.SortStableFunc(bySize, func(a, b int32) int { return len(components[a]) - len(components[b]) })
	for _, component := range bySize[:max(len(bySize)-1, 0)] {
		from, to := g.shortestBridge(components[component], componentOf)
		edges[from], edges[to] = append(edges[from], to), append(edges[to], from)
		for _, i := range components[component] {
			componentOf[i] = componentOf[to]
		}
		components[componentOf[to]] = append(components[componentOf[to]], components[component]...)
	}
	return edges
}

// shortestBridge returns the shortest link from one of the given regions to a region in another
// component. Another component must exist.
func (g *regionGraph) shortestBridge(regions, componentOf []int32) (from, to int32) {
	shortest := math.Inf(1)
	for _, i := range regions {
		// Double the search radius until the previous radius, km/2, is at least as long as the
		// shortest bridge so far. The variable shortest is a squared distance.
		for km := 1.0; km*km/4 < shortest; km *= 2 {
			for j, km2 := range g.within(int(i), km) {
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
