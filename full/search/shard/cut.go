package shard

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
)

// The regions are partitioned on several levels, as in graph partitioners [1]. First, regions that
// the same queries need are merged into larger and larger pieces, until there is one piece per
// shard. Then each level is refined, from the largest pieces to single regions, so entire towns
// move before single regions do.
//
// A level is refined by simulated annealing [2], which moves random pieces to an adjacent shard.
// The more a move costs, and the later it is tried, the less likely it is to be accepted. No move
// may disconnect a shard.
//
// The cost is the average number of shards per query, plus each shard's squared deviation from the
// mean load.
//
// [1] G. Karypis, V. Kumar, A fast and high quality multilevel scheme for partitioning irregular
// graphs, 1998.
//
// [2] S. Kirkpatrick, C. D. Gelatt, M. P. Vecchi, Optimization by simulated annealing, 1983.

const (
	movesPerPiece = 200 // the number of attempted moves per piece on each level
	// The annealing of a level starts at startTemperature and cools to endTemperature. If a move's
	// cost equals the temperature divided by the number of pieces, the move is accepted with
	// probability 1/e.
	startTemperature = 3.0
	endTemperature   = 0.1
	moveCost         = 0.1 // the cost of moving all documents, in shards per query
	// The planner spreads this share of the queries evenly over all regions. Otherwise moves would
	// be free in areas without queries, and the borders there would be random.
	uniformQueryShare = 0.1
)

// A level is the region graph at one granularity. It consists of pieces, which are groups of
// regions that move between shards together.
type level struct {
	loads       []float64 // each piece's load; the sum is the number of shards
	edges       [][]int32 // for each piece, the adjacent pieces
	neededBy    [][]int32 // for each piece, the regions whose queries need it
	queryShares []float64 // each region's share of the queries
}

// partition divides the regions into k shards, and returns the shard of each region.
func (g *regionGraph) partition(k int) []int32 {
	// parents[i] maps each piece of levels[i] to its piece in levels[i+1].
	levels, parents := []*level{g.finestLevel(k)}, [][]int32{}
	for l := levels[0]; len(l.edges) > k; {
		parent, n := l.matchPieces(k)
		l = l.coarsen(parent, n)
		levels, parents = append(levels, l), append(parents, parent)
	}
	rng := rand.New(rand.NewPCG(1, 1)) // a fixed seed makes plans reproducible
	shardOf := sequence(k)
	for i, parent := range slices.Backward(parents) {
		finer := make([]int32, len(parent))
		for piece, group := range parent {
			finer[piece] = shardOf[group]
		}
		shardOf = finer
		newAnnealer(g, levels[i], shardOf, k).anneal(rng, startTemperature)
	}
	return shardOf
}

// refine improves an existing partition. It moves a region only if the gain outweighs the cost of
// moving its documents.
func (g *regionGraph) refine(start []int32, k int) []int32 {
	a := newAnnealer(g, g.finestLevel(k), slices.Clone(start), k)
	a.previous = start
	a.anneal(rand.New(rand.NewPCG(1, 1)), endTemperature)
	return a.shard
}

// finestLevel returns the level on which each piece is one region. It assumes that a query around a
// region also needs that region's neighbors, even if they are more than queryKm away.
func (g *regionGraph) finestLevel(k int) *level {
	n := len(g.regions)
	l := &level{
		loads:       make([]float64, n),
		edges:       g.edges,
		neededBy:    make([][]int32, n),
		queryShares: make([]float64, n),
	}
	for i := range n {
		l.loads[i] = g.loads[i] * float64(k)
		l.neededBy[i] = slices.Concat(g.near[i], g.edges[i])
		l.queryShares[i] = (1-uniformQueryShare)*g.queries[i] + uniformQueryShare/float64(n)
	}
	sortAndDedupe(l.neededBy)
	return l
}

// matchPieces groups the pieces for the next level. It pairs adjacent pieces that the same queries
// need, and prefers pieces with a low load. It then attaches each unpaired piece to an adjacent
// pair. At least k groups remain. It returns the group of each piece, and the number of groups.
func (l *level) matchPieces(k int) ([]int32, int) {
	type pair struct {
		affinity float64
		a, b     int32
	}
	var pairs []pair
	// marks[region] equals a+1 if the region's queries need the piece a of the loop below. Each
	// piece uses a different mark, so the slice never has to be cleared.
	marks := make([]int32, len(l.queryShares))
	for a := range l.edges {
		for _, region := range l.neededBy[a] {
			marks[region] = int32(a) + 1
		}
		for _, b := range l.edges[a] {
			sharedQueries := 1e-9
			for _, region := range l.neededBy[b] {
				if marks[region] == int32(a)+1 {
					sharedQueries += l.queryShares[region]
				}
			}
			if a < int(b) {
				// The small constant avoids a division by zero for pieces without load.
				affinity := sharedQueries / ((l.loads[a] + 1e-3) * (l.loads[b] + 1e-3))
				pairs = append(pairs, pair{affinity: affinity, a: int32(a), b: b})
			}
		}
	}
	slices.SortFunc(pairs, func(x, y pair) int {
		return cmp.Or(cmp.Compare(y.affinity, x.affinity), cmp.Compare(x.a, y.a), cmp.Compare(x.b, y.b))
	})
	groups, paired := newUnionFind(len(l.edges)), make([]bool, len(l.edges))
	for _, attachSingles := range []bool{false, true} {
		for _, x := range pairs {
			bothSingle := !paired[x.a] && !paired[x.b]
			oneSingle := paired[x.a] != paired[x.b]
			if groups.count > k && (bothSingle || attachSingles && oneSingle) {
				groups.union(x.a, x.b)
				paired[x.a], paired[x.b] = true, true
			}
		}
	}
	return groups.setNumbers(), groups.count
}

// coarsen returns the next level, which has n pieces. Piece i of l becomes part of piece parent[i]
// of the next level.
func (l *level) coarsen(parent []int32, n int) *level {
	coarse := &level{
		loads:       make([]float64, n),
		edges:       make([][]int32, n),
		neededBy:    make([][]int32, n),
		queryShares: l.queryShares,
	}
	for i, group := range parent {
		coarse.loads[group] += l.loads[i]
		coarse.neededBy[group] = append(coarse.neededBy[group], l.neededBy[i]...)
		for _, other := range l.edges[i] {
			if parent[other] != group {
				coarse.edges[group] = append(coarse.edges[group], parent[other])
			}
		}
	}
	sortAndDedupe(coarse.edges)
	sortAndDedupe(coarse.neededBy)
	return coarse
}

// An annealer holds the assignment of one level's pieces to shards while it is being refined.
type annealer struct {
	*level
	graph    *regionGraph
	k        int
	shard    []int32   // the current shard of each piece
	previous []int32   // the shard that stores each piece today; nil for a new partition
	loads    []float64 // the load of each shard
	// needs[region*k+shard] is the number of the shard's pieces that a query around the region
	// needs.
	needs []uint16

	// These fields are scratch space for staysConnected. It increments visit, and then sets
	// seen[piece] to that number for each piece that it reaches.
	visit int32
	seen  []int32
	queue []int32
}

func newAnnealer(g *regionGraph, l *level, shard []int32, k int) *annealer {
	a := &annealer{
		level: l, graph: g, k: k, shard: shard,
		loads: make([]float64, k),
		needs: make([]uint16, len(g.regions)*k),
		seen:  make([]int32, len(shard)),
	}
	for piece, s := range shard {
		a.loads[s] += l.loads[piece]
		for _, region := range l.neededBy[piece] {
			a.needs[int(region)*k+int(s)]++
		}
	}
	return a
}

// anneal moves pieces at random while the temperature falls exponentially, by the factor
// endTemperature/startTemperature in total.
func (a *annealer) anneal(rng *rand.Rand, temperature float64) {
	temperature /= float64(len(a.shard))
	steps := movesPerPiece * len(a.shard)
	cooling := math.Pow(endTemperature/startTemperature, 1/float64(steps))
	for range steps {
		temperature *= cooling
		piece := int32(rng.IntN(len(a.shard)))
		adjacent := a.edges[piece]
		if len(adjacent) == 0 {
			return // there is only one piece
		}
		to := a.shard[adjacent[rng.IntN(len(adjacent))]]
		if to == a.shard[piece] {
			continue
		}
		cost := a.moveDelta(piece, to)
		accepted := cost <= 0 || rng.Float64() < math.Exp(-cost/temperature)
		if accepted && a.staysConnected(piece) {
			a.move(piece, to)
		}
	}
}

// moveDelta returns the change in cost if the piece moves to the given shard.
func (a *annealer) moveDelta(piece, to int32) float64 {
	from, load := a.shard[piece], a.level.loads[piece]
	cost := 2 * load * (a.loads[to] + load - a.loads[from]) // the change in the sum of the squared loads
	for _, region := range a.neededBy[piece] {
		needs := a.needs[int(region)*a.k:][:a.k]
		if needs[from] == 1 {
			cost -= a.queryShares[region]
		}
		if needs[to] == 0 {
			cost += a.queryShares[region]
		}
	}
	if a.previous != nil && a.previous[piece] == from {
		cost += moveCost * a.graph.documents[piece]
	}
	if a.previous != nil && a.previous[piece] == to {
		cost -= moveCost * a.graph.documents[piece]
	}
	return cost
}

func (a *annealer) move(piece, to int32) {
	from := a.shard[piece]
	for _, region := range a.neededBy[piece] {
		a.needs[int(region)*a.k+int(from)]--
		a.needs[int(region)*a.k+int(to)]++
	}
	a.loads[from] -= a.level.loads[piece]
	a.loads[to] += a.level.loads[piece]
	a.shard[piece] = to
}

// staysConnected reports whether the piece's shard would stay connected and non-empty if the piece
// were removed. It searches the shard breadth-first from one of the piece's neighbors, until it has
// reached all of the piece's neighbors in that shard.
func (a *annealer) staysConnected(piece int32) bool {
	from, unreached := a.shard[piece], 0
	for _, other := range a.edges[piece] {
		if a.shard[other] == from {
			unreached++
			a.queue = append(a.queue[:0], other)
		}
	}
	if unreached < 2 {
		return unreached == 1
	}
	a.visit++
	a.seen[a.queue[0]] = a.visit
	for i := 0; i < len(a.queue); i++ {
		for _, other := range a.edges[a.queue[i]] {
			if other == piece {
				unreached--
				if unreached == 0 {
					return true
				}
			} else if a.shard[other] == from && a.seen[other] != a.visit {
				a.seen[other] = a.visit
				a.queue = append(a.queue, other)
			}
		}
	}
	return false
}
