package shard

import (
	"math"
	"slices"
)

// shardsIn returns the shard of each region according to t.
func (g *regionGraph) shardsIn(t *Table) []int32 {
	shard := make([]int32, len(g.regions))
	for i, r := range g.regions {
		shard[i] = int32(t.Shard(r.ID))
	}
	return shard
}

// partitionFrom returns the partition that a table describes. Regions that the table does not list
// join the shard of a neighbor. It returns nil unless the table has exactly k shards, each with at
// least one of the regions.
func (g *regionGraph) partitionFrom(t *Table, k int) []int32 {
	if t == nil || len(t.Shards) != k {
		return nil
	}
	shard, known, used := g.shardsIn(t), make([]bool, len(g.regions)), map[int32]bool{}
	var queue []int32
	for i, r := range g.regions {
		_, known[i] = t.lookup(r.ID)
		if known[i] {
			queue = append(queue, int32(i))
			used[shard[i]] = true
		}
	}
	if len(used) < k {
		return nil
	}
	// Spread the shards to the unlisted regions, breadth-first.
	for i := 0; i < len(queue); i++ {
		for _, other := range g.edges[queue[i]] {
			if !known[other] {
				known[other], shard[other] = true, shard[queue[i]]
				queue = append(queue, other)
			}
		}
	}
	return shard
}

// renumber numbers the shards of a partition so that as many documents as possible keep the shard
// number that they have in the previous table. If previous is nil, it numbers the shards in the
// order of their first regions.
func (g *regionGraph) renumber(shard []int32, k int, previous *Table) []int32 {
	shard = compactLabels(shard)
	if previous == nil {
		return shard
	}
	overlap := make([][]float64, k) // [new][old] is the share of the documents that both shards have
	for s := range overlap {
		overlap[s] = make([]float64, k)
	}
	for i, old := range g.shardsIn(previous) {
		if int(old) < k {
			overlap[shard[i]][old] += g.documents[i]
		}
	}
	numbers := maxAssignment(overlap)
	for i, s := range shard {
		shard[i] = numbers[s]
	}
	return shard
}

// maxAssignment assigns a different column to each row of a square matrix, so that the sum of the
// selected values is as large as possible. It returns the column of each row. It uses the Hungarian
// method (H. W. Kuhn, 1955), and adds one row at a time along a shortest augmenting path (R.
// Jonker, A. Volgenant, 1987).
func maxAssignment(values [][]float64) []int32 {
	n := len(values)
	rowPrice, colPrice := make([]float64, n), make([]float64, n+1)
	// row[col] is the row that is assigned to a column, or -1. The extra column n holds the row
	// that is being added.
	row := slices.Repeat([]int{-1}, n+1)
	for r := range n {
		previous, done := make([]int, n), make([]bool, n+1)
		slack := slices.Repeat([]float64{math.Inf(1)}, n)
		// Search for the cheapest path from column n to a free column.
		at := n
		row[n] = r
		for row[at] >= 0 {
			done[at] = true
			nearest := -1
			for col := range n {
				if done[col] {
					continue
				}
				reduced := -values[row[at]][col] - rowPrice[row[at]] - colPrice[col]
				if reduced < slack[col] {
					slack[col], previous[col] = reduced, at
				}
				if nearest < 0 || slack[col] < slack[nearest] {
					nearest = col
				}
			}
			step := slack[nearest]
			for col := range n + 1 {
				if done[col] {
					rowPrice[row[col]] += step
					colPrice[col] -= step
				} else if col < n {
					slack[col] -= step
				}
			}
			at = nearest
		}
		// Shift the rows along that path.
		for at != n {
			row[at] = row[previous[at]]
			at = previous[at]
		}
	}
	columns := make([]int32, n)
	for col, r := range row[:n] {
		columns[r] = int32(col)
	}
	return columns
}
