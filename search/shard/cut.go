package shard

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
)

// The country is cut in several rounds, from coarse to fine, as graph partitioners do (G. Karypis, V. Kumar, A fast and high quality
// multilevel scheme for partitioning irregular graphs, 1998). First regions that queries need together are joined to larger and larger
// pieces, until each shard is one. Then, from the largest pieces to single regions, pieces at the borders change their shard: at random, but
// the rarer the more it costs, and the rarer the later it is (S. Kirkpatrick, C. D. Gelatt, M. P. Vecchi, Optimization by simulated
// annealing, 1983). So whole towns move before the borders between single regions are drawn, and no shard ever falls apart.
//
// The cost is how many shards a query needs, and of each shard the square of how far its load is from the mean.

const (
	movesPerPiece     = 200 // of each piece in a round: to change its shard
	startTemperature  = 3.0 // a move that costs so much, divided by the number of pieces, is made with probability 1/e at first
	endTemperature    = 0.1 // and at last
	moveCost          = 0.1 // the cost of moving all documents: so many more shards a query may need
	uniformQueryShare = 0.1 // share of the queries that come from everywhere alike: without them, borders wander where nobody asks
)

// level are what changes its shard as a whole.
type level struct {
	loads       []float64 // together the number of shards
	edges       [][]int32 // piece → those beside it
	neededBy    [][]int32 // piece → the regions around which queries need it
	queryShares []float64 // region → share of the queries
}

// partition returns of each region its shard.
func (c *regionGraph) partition(k int) []int32 {
	levels, parents := []*level{c.finestLevel(k)}, [][]int32{}
	for p := levels[0]; len(p.edges) > k; {
		parent, n := p.matchPieces(k)
		p = p.coarsen(parent, n)
		levels, parents = append(levels, p), append(parents, parent)
	}
	rng := rand.New(rand.NewPCG(1, 1)) // always the same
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

// refine returns what becomes of a cut when it may change where that is worth moving documents.
func (c *regionGraph) refine(start []int32, k int) []int32 {
	b := newAnnealer(c, c.finestLevel(k), slices.Clone(start), k)
	b.previous = start
	b.anneal(rand.New(rand.NewPCG(1, 1)), endTemperature)
	return b.shard
}

// finestLevel returns the regions. Queries here also need the neighbours, who may be farther away.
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

// matchPieces pairs pieces that queries need together, light ones first, and adds those that stay alone to a pair beside them; at least k stay.
// It returns of each piece to which whole it belongs, and how many there are.
func (p *level) matchPieces(k int) ([]int32, int) {
	type pair struct {
		affinity float64
		a, b     int32
	}
	var pairs []pair
	last := make([]int32, len(p.queryShares)) // the last piece, from 1, that a query needed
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

// coarsen returns the larger pieces.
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

// annealer are those between the shards, while they change.
type annealer struct {
	*level
	graph    *regionGraph
	k        int
	shard    []int32   // of each piece
	previous []int32   // of each piece, where its documents are; nil: nowhere yet
	loads    []float64 // of the shards
	needs    []uint16  // region·k + shard → pieces of the shard that a query around the region needs

	visit int32 // of holds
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

// anneal draws the borders anew: beginning with a heat, it cools down to cold.
func (b *annealer) anneal(rng *rand.Rand, temperature float64) {
	temperature /= float64(len(b.shard))
	steps := movesPerPiece * len(b.shard)
	cooling := math.Pow(endTemperature/startTemperature, 1/float64(steps))
	for range steps {
		temperature *= cooling
		piece := int32(rng.IntN(len(b.shard)))
		adjacent := b.edges[piece]
		if len(adjacent) == 0 {
			return // it is the only one
		}
		to := b.shard[adjacent[rng.IntN(len(adjacent))]]
		if to == b.shard[piece] {
			continue
		}
		if cost := b.moveDelta(piece, to); (cost <= 0 || rng.Float64() < math.Exp(-cost/temperature)) && b.staysConnected(piece) {
			b.move(piece, to)
		}
	}
}

// moveDelta returns what it costs to move a piece.
func (b *annealer) moveDelta(piece, to int32) float64 {
	from, load := b.shard[piece], b.level.loads[piece]
	cost := 2 * load * (b.loads[to] + load - b.loads[from]) // of the squares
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

// staysConnected says whether the shard of a piece is in one without it: from one of the pieces beside it that are in the shard, there is a way to
// all others. Without any, the shard would be empty.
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
				if unreached--; unreached == 0 {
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
