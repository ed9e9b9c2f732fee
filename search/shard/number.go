package shard

import (
	"math"
	"slices"
)

// of returns where a table has each region.
func (c *country) of(t *Table) []int32 {
	shard := make([]int32, len(c.regions))
	for i, r := range c.regions {
		shard[i] = int32(t.Shard(r.ID))
	}
	return shard
}

// as returns the cut of a table, where regions that it does not name are with their neighbours; nil if it has not k shards with regions.
func (c *country) as(t *Table, k int) []int32 {
	if t == nil || len(t.Shards) != k {
		return nil
	}
	shard, known, used := c.of(t), make([]bool, len(c.regions)), map[int32]bool{}
	var queue []int32
	for i, r := range c.regions {
		if _, known[i] = t.shard(r.ID); known[i] {
			queue = append(queue, int32(i))
			used[shard[i]] = true
		}
	}
	if len(used) < k {
		return nil
	}
	for i := 0; i < len(queue); i++ {
		for _, o := range c.ways[queue[i]] {
			if !known[o] {
				known[o], shard[o] = true, shard[queue[i]]
				queue = append(queue, o)
			}
		}
	}
	return shard
}

// renumber numbers the shards of a cut so that as few documents as possible leave the shards of the table before; without one, in the
// order of their first regions.
func (c *country) renumber(shard []int32, k int, before *Table) []int32 {
	shard = numbered(shard)
	if before == nil {
		return shard
	}
	stay := make([][]float64, k) // shard, number in the table before → documents in both
	for s := range stay {
		stay[s] = make([]float64, k)
	}
	for i, old := range c.of(before) {
		if int(old) < k {
			stay[shard[i]][old] += c.documents[i]
		}
	}
	numbers := assign(stay)
	for i, s := range shard {
		shard[i] = numbers[s]
	}
	return shard
}

// assign gives each row a column of its own so that the sum of their values is greatest: the Hungarian method (H. W. Kuhn, 1955), row
// after row by shortest ways (R. Jonker, A. Volgenant, 1987).
func assign(values [][]float64) []int32 {
	n := len(values)
	rowPrice, colPrice := make([]float64, n), make([]float64, n+1)
	row := slices.Repeat([]int{-1}, n+1) // column → its row; the last column is where a new row begins
	for r := range n {
		back, done := make([]int, n), make([]bool, n+1)
		gap := slices.Repeat([]float64{math.Inf(1)}, n)
		at := n
		for row[n] = r; row[at] >= 0; {
			done[at] = true
			nearest := -1
			for col := range n {
				if done[col] {
					continue
				}
				if g := -values[row[at]][col] - rowPrice[row[at]] - colPrice[col]; g < gap[col] {
					gap[col], back[col] = g, at
				}
				if nearest < 0 || gap[col] < gap[nearest] {
					nearest = col
				}
			}
			step := gap[nearest]
			for col := range n + 1 {
				if done[col] {
					rowPrice[row[col]] += step
					colPrice[col] -= step
				} else if col < n {
					gap[col] -= step
				}
			}
			at = nearest
		}
		for at != n {
			row[at] = row[back[at]]
			at = back[at]
		}
	}
	columns := make([]int32, n)
	for col, r := range row[:n] {
		columns[r] = int32(col)
	}
	return columns
}
