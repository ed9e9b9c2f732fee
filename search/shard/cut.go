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
	tries  = 200 // of each piece in a round: to change its shard
	hot    = 3.0 // a move that costs so much, divided by the number of pieces, is made with probability 1/e at first
	cold   = 0.1 // and at last
	moving = 0.1 // the cost of moving all documents: so many more shards a query may need
	calm   = 0.1 // share of the queries that come from everywhere alike: without them, borders wander where nobody asks
)

// pieces are what changes its shard as a whole.
type pieces struct {
	loads  []float64 // together the number of shards
	ways   [][]int32 // piece → those beside it
	needed [][]int32 // piece → the regions around which queries need it
	asks   []float64 // region → share of the queries
}

// cut returns of each region its shard.
func (c *country) cut(k int) []int32 {
	rounds, wholes := []*pieces{c.pieces(k)}, [][]int32{}
	for p := rounds[0]; len(p.ways) > k; {
		whole, n := p.matched(k)
		p = p.joined(whole, n)
		rounds, wholes = append(rounds, p), append(wholes, whole)
	}
	luck := rand.New(rand.NewPCG(1, 1)) // always the same
	shard := sequence(k)
	for i, whole := range slices.Backward(wholes) {
		finer := make([]int32, len(whole))
		for piece, w := range whole {
			finer[piece] = shard[w]
		}
		shard = finer
		newBorders(c, rounds[i], shard, k).anneal(luck, hot)
	}
	return shard
}

// adapted returns what becomes of a cut when it may change where that is worth moving documents.
func (c *country) adapted(start []int32, k int) []int32 {
	b := newBorders(c, c.pieces(k), slices.Clone(start), k)
	b.home = start
	b.anneal(rand.New(rand.NewPCG(1, 1)), cold)
	return b.shard
}

// pieces returns the regions. Queries here also need the neighbours, who may be farther away.
func (c *country) pieces(k int) *pieces {
	n := len(c.regions)
	p := &pieces{make([]float64, n), c.ways, make([][]int32, n), make([]float64, n)}
	for i := range n {
		p.loads[i] = c.loads[i] * float64(k)
		p.needed[i] = slices.Concat(c.near[i], c.ways[i])
		p.asks[i] = (1-calm)*c.queries[i] + calm/float64(n)
	}
	sorted(p.needed)
	return p
}

// matched pairs pieces that queries need together, light ones first, and adds those that stay alone to a pair beside them; at least k stay.
// It returns of each piece to which whole it belongs, and how many there are.
func (p *pieces) matched(k int) ([]int32, int) {
	type pair struct {
		worth float64
		a, b  int32
	}
	var pairs []pair
	last := make([]int32, len(p.asks)) // the last piece, from 1, that a query needed
	for a := range p.ways {
		for _, q := range p.needed[a] {
			last[q] = int32(a) + 1
		}
		for _, b := range p.ways[a] {
			together := 1e-9
			for _, q := range p.needed[b] {
				if last[q] == int32(a)+1 {
					together += p.asks[q]
				}
			}
			if a < int(b) {
				pairs = append(pairs, pair{together / ((p.loads[a] + 1e-3) * (p.loads[b] + 1e-3)), int32(a), b})
			}
		}
	}
	slices.SortFunc(pairs, func(x, y pair) int {
		return cmp.Or(cmp.Compare(y.worth, x.worth), cmp.Compare(x.a, y.a), cmp.Compare(x.b, y.b))
	})
	s, paired := newSets(len(p.ways)), make([]bool, len(p.ways))
	for _, alone := range []bool{false, true} {
		for _, x := range pairs {
			if s.count > k && (!paired[x.a] && !paired[x.b] || alone && paired[x.a] != paired[x.b]) {
				s.join(x.a, x.b)
				paired[x.a], paired[x.b] = true, true
			}
		}
	}
	return s.numbers(), s.count
}

// joined returns the larger pieces.
func (p *pieces) joined(whole []int32, n int) *pieces {
	j := &pieces{make([]float64, n), make([][]int32, n), make([][]int32, n), p.asks}
	for i, w := range whole {
		j.loads[w] += p.loads[i]
		j.needed[w] = append(j.needed[w], p.needed[i]...)
		for _, o := range p.ways[i] {
			if whole[o] != w {
				j.ways[w] = append(j.ways[w], whole[o])
			}
		}
	}
	sorted(j.ways)
	sorted(j.needed)
	return j
}

// borders are those between the shards, while they change.
type borders struct {
	*pieces
	country *country
	k       int
	shard   []int32   // of each piece
	home    []int32   // of each piece, where its documents are; nil: nowhere yet
	loads   []float64 // of the shards
	needs   []uint16  // region·k + shard → pieces of the shard that a query around the region needs

	round int32 // of holds
	seen  []int32
	queue []int32
}

func newBorders(c *country, p *pieces, shard []int32, k int) *borders {
	b := &borders{pieces: p, country: c, k: k, shard: shard, loads: make([]float64, k), needs: make([]uint16, len(c.regions)*k),
		seen: make([]int32, len(shard))}
	for piece, s := range shard {
		b.loads[s] += p.loads[piece]
		for _, q := range p.needed[piece] {
			b.needs[int(q)*k+int(s)]++
		}
	}
	return b
}

// anneal draws the borders anew: beginning with a heat, it cools down to cold.
func (b *borders) anneal(luck *rand.Rand, heat float64) {
	heat /= float64(len(b.shard))
	all := tries * len(b.shard)
	cooling := math.Pow(cold/hot, 1/float64(all))
	for range all {
		heat *= cooling
		piece := int32(luck.IntN(len(b.shard)))
		beside := b.ways[piece]
		if len(beside) == 0 {
			return // it is the only one
		}
		to := b.shard[beside[luck.IntN(len(beside))]]
		if to == b.shard[piece] {
			continue
		}
		if cost := b.cost(piece, to); (cost <= 0 || luck.Float64() < math.Exp(-cost/heat)) && b.holds(piece) {
			b.move(piece, to)
		}
	}
}

// cost returns what it costs to move a piece.
func (b *borders) cost(piece, to int32) float64 {
	from, load := b.shard[piece], b.pieces.loads[piece]
	cost := 2 * load * (b.loads[to] + load - b.loads[from]) // of the squares
	for _, q := range b.needed[piece] {
		needs := b.needs[int(q)*b.k:][:b.k]
		if needs[from] == 1 {
			cost -= b.asks[q]
		}
		if needs[to] == 0 {
			cost += b.asks[q]
		}
	}
	if b.home != nil && b.home[piece] == from {
		cost += moving * b.country.documents[piece]
	}
	if b.home != nil && b.home[piece] == to {
		cost -= moving * b.country.documents[piece]
	}
	return cost
}

func (b *borders) move(piece, to int32) {
	from := b.shard[piece]
	for _, q := range b.needed[piece] {
		b.needs[int(q)*b.k+int(from)]--
		b.needs[int(q)*b.k+int(to)]++
	}
	b.loads[from] -= b.pieces.loads[piece]
	b.loads[to] += b.pieces.loads[piece]
	b.shard[piece] = to
}

// holds says whether the shard of a piece is in one without it: from one of the pieces beside it that are in the shard, there is a way to
// all others. Without any, the shard would be empty.
func (b *borders) holds(piece int32) bool {
	from, beside := b.shard[piece], 0
	for _, o := range b.ways[piece] {
		if b.shard[o] == from {
			beside++
			b.queue = append(b.queue[:0], o)
		}
	}
	if beside < 2 {
		return beside == 1
	}
	b.round++
	b.seen[b.queue[0]] = b.round
	for i := 0; i < len(b.queue); i++ {
		for _, o := range b.ways[b.queue[i]] {
			if o == piece {
				if beside--; beside == 0 {
					return true
				}
			} else if b.shard[o] == from && b.seen[o] != b.round {
				b.seen[o] = b.round
				b.queue = append(b.queue, o)
			}
		}
	}
	return false
}
