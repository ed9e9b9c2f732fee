package shard

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
)

// The regions are partitioned on several levels, as in graph partitioners (G. Karypis, V. Kumar, A
// fast and high quality multilevel scheme for partitioning irregular graphs, 1998). First, regions
// that the same queries need are merged into larger and larger pieces, until there is one piece per
// shard. Then each level is refined, from the largest pieces to single regions, by moving pieces to
// an adjacent shard at random. A move becomes less likely with its cost and with time (S.
// Kirkpatrick, C. D. Gelatt, M. P. Vecchi, Optimization by simulated annealing, 1983). Entire towns
// therefore move before single regions do. No move may disconnect a shard.
//
// The cost is the average number of shards per query, plus each shard's squared deviation from the
// mean load.

const (
	movesPerPiece = 200 // the number of attempted moves per piece on each level
	// At first, a move that costs this much divided by the number of pieces has probability 1/e.
	startTemperature = 3.0
	endTemperature   = 0.1 // the same at the end of a level
	moveCost         = 0.1 // the cost of moving all documents, in shards per query
	// This share of queries is spread evenly, so that borders do not drift in areas without
	// queries.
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
func (c *regionGraph) partition(k int) []int32 {
	// parents[i] maps each piece of levels[i] to its piece in levels[i+1].
	levels, parents := []*level{c.finestLevel(k)}, [][]int32{}
	for p := levels[0]; len(p.edges) > k; {
		parent, n := p.matchPieces(k)
		p = p.coarsen(parent, n)
		levels, parents = append(levels, p), append(parents, parent)
	}
	rng := rand.New(rand.NewPCG(1, 1)) // a fixed seed makes plans reproducible
	shard := sequence(k)
	for i, parent := range slices.Backward(parents) {
		finer := make([]int32, len(parent))
		for piece, w := range parent {
			finer[piece] = shard[w]
		}
		shard = finer
		newAnnealer(c, levels[i], shard, k).anneal(rng, startTemperature)
	}
	return shard
}

// refine improves an existing partition. It moves a region only if the gain outweighs the cost of
// moving its documents.
func (c *regionGraph) refine(start []int32, k int) []int32 {
	b := newAnnealer(c, c.finestLevel(k), slices.Clone(start), k)
	b.previous = start
	b.anneal(rand.New(rand.NewPCG(1, 1)), endTemperature)
	return b.shard
}

// finestLevel returns the level on which each piece is one region. It assumes that a query also
// needs the region's neighbors, even beyond queryKm.
func (c *regionGraph) finestLevel(k int) *level {
	n := len(c.regions)
	p := &level{make([]float64, n), c.edges, make([][]int32, n), make([]float64, n)}
	for i := range n {
		p.loads[i] = c.loads[i] * float64(k)
		p.neededBy[i] = slices.Concat(c.near[i], c.edges[i])
		p.queryShares[i] = (1-uniformQueryShare)*c.queries[i] + uniformQueryShare/float64(n)
	}
	sortAndDedupe(p.neededBy)
	return p
}

// matchPieces pairs adjacent pieces that the same queries need, preferring light pieces. It then
// attaches each unpaired piece to an adjacent pair. At least k groups remain. It returns the group
// of each piece, and the number of groups.
func (p *level) matchPieces(k int) ([]int32, int) {
	type pair struct {
		affinity float64
		a, b     int32
	}
	var pairs []pair
	// For each region, last has a+1 if the region's queries need piece a.
	last := make([]int32, len(p.queryShares))
	for a := range p.edges {
		for _, q := range p.neededBy[a] {
			last[q] = int32(a) + 1
		}
		for _, b := range p.edges[a] {
			sharedQueries := 1e-9
			for _, q := range p.neededBy[b] {
				if last[q] == int32(a)+1 {
					sharedQueries += p.queryShares[q]
				}
			}
			if a < int(b) {
				pairs = append(pairs, pair{sharedQueries / ((p.loads[a] + 1e-3) * (p.loads[b] + 1e-3)), int32(a), b})
			}
		}
	}
	slices.SortFunc(pairs, func(x, y pair) int {
		return cmp.Or(cmp.Compare(y.affinity, x.affinity), cmp.Compare(x.a, y.a), cmp.Compare(x.b, y.b))
	})
	s, paired := newUnionFind(len(p.edges)), make([]bool, len(p.edges))
	for _, attachSingles := range []bool{false, true} {
		for _, x := range pairs {
			if s.count > k && (!paired[x.a] && !paired[x.b] || attachSingles && paired[x.a] != paired[x.b]) {
				s.union(x.a, x.b)
				paired[x.a], paired[x.b] = true, true
			}
		}
	}
	return s.setNumbers(), s.count
}

// coarsen returns the next level, which has n pieces. parent maps each piece of p to one of them.
func (p *level) coarsen(parent []int32, n int) *level {
	coarse := &level{make([]float64, n), make([][]int32, n), make([][]int32, n), p.queryShares}
	for i, w := range parent {
		coarse.loads[w] += p.loads[i]
		coarse.neededBy[w] = append(coarse.neededBy[w], p.neededBy[i]...)
		for _, o := range p.edges[i] {
			if parent[o] != w {
				coarse.edges[w] = append(coarse.edges[w], parent[o])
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
	previous []int32   // the shard that has each piece's documents now; nil if there is none
	loads    []float64 // the load of each shard
	// needs[region*k+shard] is the number of the shard's pieces that a query around the region
	// needs.
	needs []uint16

	visit int32 // identifies the current call of staysConnected in seen
	seen  []int32
	queue []int32
}

func newAnnealer(c *regionGraph, p *level, shard []int32, k int) *annealer {
	b := &annealer{level: p, graph: c, k: k, shard: shard, loads: make([]float64, k), needs: make([]uint16, len(c.regions)*k),
		seen: make([]int32, len(shard))}
	for piece, s := range shard {
		b.loads[s] += p.loads[piece]
		for _, q := range p.neededBy[piece] {
			b.needs[int(q)*k+int(s)]++
		}
	}
	return b
}

// anneal moves pieces at random while the temperature falls exponentially, by the factor
// endTemperature/startTemperature in total.
func (b *annealer) anneal(rng *rand.Rand, temperature float64) {
	temperature /= float64(len(b.shard))
	steps := movesPerPiece * len(b.shard)
	cooling := math.Pow(endTemperature/startTemperature, 1/float64(steps))
	for range steps {
		temperature *= cooling
		piece := int32(rng.IntN(len(b.shard)))
		adjacent := b.edges[piece]
		if len(adjacent) == 0 {
			return // there is only one piece
		}
		to := b.shard[adjacent[rng.IntN(len(adjacent))]]
		if to == b.shard[piece] {
			continue
		}
		cost := b.moveDelta(piece, to)
		accepted := cost <= 0 || rng.Float64() < math.Exp(-cost/temperature)
		if accepted && b.staysConnected(piece) {
			b.move(piece, to)
		}
	}
}

// moveDelta returns the change in cost if piece moves to the shard to.
func (b *annealer) moveDelta(piece, to int32) float64 {
	from, load := b.shard[piece], b.level.loads[piece]
	cost := 2 * load * (b.loads[to] + load - b.loads[from]) // the change in the sum of the squared loads
	for _, q := range b.neededBy[piece] {
		needs := b.needs[int(q)*b.k:][:b.k]
		if needs[from] == 1 {
			cost -= b.queryShares[q]
		}
		if needs[to] == 0 {
			cost += b.queryShares[q]
		}
	}
	if b.previous != nil && b.previous[piece] == from {
		cost += moveCost * b.graph.documents[piece]
	}
	if b.previous != nil && b.previous[piece] == to {
		cost -= moveCost * b.graph.documents[piece]
	}
	return cost
}

func (b *annealer) move(piece, to int32) {
	from := b.shard[piece]
	for _, q := range b.neededBy[piece] {
		b.needs[int(q)*b.k+int(from)]--
		b.needs[int(q)*b.k+int(to)]++
	}
	b.loads[from] -= b.level.loads[piece]
	b.loads[to] += b.level.loads[piece]
	b.shard[piece] = to
}

// staysConnected reports whether the piece's shard stays connected and non-empty without it. It
// searches breadth-first from one of the piece's neighbors in that shard, until it has reached all
// of them.
func (b *annealer) staysConnected(piece int32) bool {
	from, unreached := b.shard[piece], 0
	for _, o := range b.edges[piece] {
		if b.shard[o] == from {
			unreached++
			b.queue = append(b.queue[:0], o)
		}
	}
	if unreached < 2 {
		return unreached == 1
	}
	b.visit++
	b.seen[b.queue[0]] = b.visit
	for i := 0; i < len(b.queue); i++ {
		for _, o := range b.edges[b.queue[i]] {
			if o == piece {
				unreached--
				if unreached == 0 {
					return true
				}
			} else if b.shard[o] == from && b.seen[o] != b.visit {
				b.seen[o] = b.visit
				b.queue = append(b.queue, o)
			}
		}
	}
	return false
}
