package shard

import (
	"cmp"
	"slices"
)

// maxImbalance is by how much one node may be busier than another, beyond what moving a shard would change: half of an average shard.
const maxImbalance = 0.5

// placement puts shards on nodes. Both are numbers.
type placement struct {
	loads     []float64 // of the shards
	replicas  [][]int   // shard → nodes
	nodeLoads []float64 // node → the load of its shards
}

// placeShards returns shards of these loads without regions. They stay where they were before, as far as the nodes are then evenly busy.
func placeShards(loads []float64, nodes []string, replicas int, before *Table) []Placed {
	p := &placement{loads, make([][]int, len(loads)), make([]float64, len(nodes))}
	replicas = min(replicas, len(nodes))
	byLoad := make([]int, len(loads)) // heaviest first
	for i := range byLoad {
		byLoad[i] = i
		if before == nil || i >= len(before.Shards) {
			continue
		}
		for _, name := range before.Shards[i].Nodes {
			if n := slices.Index(nodes, name); n >= 0 && len(p.replicas[i]) < replicas {
				p.addReplica(i, n)
			}
		}
	}
	slices.SortStableFunc(byLoad, func(a, b int) int { return cmp.Compare(loads[b], loads[a]) })
	for _, i := range byLoad {
		for len(p.replicas[i]) < replicas {
			p.addReplica(i, indexOfMin(p.nodeLoads, func(n int) bool { return !slices.Contains(p.replicas[i], n) }))
		}
	}
	for p.rebalanceOnce() {
	}
	p.balanceFirstReplicas()
	placed := make([]Placed, len(loads))
	for i, holders := range p.replicas {
		placed[i] = Placed{Regions: []string{}, Nodes: []string{}}
		for _, n := range holders {
			placed[i].Nodes = append(placed[i].Nodes, nodes[n])
		}
	}
	return placed
}

func (p *placement) addReplica(shard, node int) {
	p.replicas[shard] = append(p.replicas[shard], node)
	p.nodeLoads[node] += p.loads[shard]
}

// indexOfMin returns the first of the least values that may be taken.
func indexOfMin(values []float64, allowed func(int) bool) int {
	best := -1
	for i, v := range values {
		if allowed(i) && (best < 0 || v < values[best]) {
			best = i
		}
	}
	return best
}

// rebalanceOnce makes the move that evens the nodes most; false when none is worth it.
func (p *placement) rebalanceOnce() bool {
	bestGain, shard, from, to := 0.0, 0, 0, 0
	for i, holders := range p.replicas {
		for at, a := range holders {
			for b := range p.nodeLoads {
				gain := p.nodeLoads[a] - p.nodeLoads[b] - p.loads[i]
				if gain > maxImbalance && gain*p.loads[i] > bestGain && !slices.Contains(holders, b) {
					bestGain, shard, from, to = gain*p.loads[i], i, at, b
				}
			}
		}
	}
	if bestGain == 0 {
		return false
	}
	p.nodeLoads[p.replicas[shard][from]] -= p.loads[shard]
	p.replicas[shard] = slices.Delete(p.replicas[shard], from, from+1)
	p.addReplica(shard, to)
	return true
}

// balanceFirstReplicas makes the nodes that stand first, and so are asked first, evenly busy with that.
func (p *placement) balanceFirstReplicas() {
	firstLoads := make([]float64, len(p.nodeLoads))
	for i, holders := range p.replicas {
		if len(holders) > 0 {
			firstLoads[holders[0]] += p.loads[i]
		}
	}
	for changed := true; changed; {
		changed = false
		for i, holders := range p.replicas {
			for at := range holders {
				if firstLoads[holders[0]]-firstLoads[holders[at]]-p.loads[i] > maxImbalance {
					firstLoads[holders[0]] -= p.loads[i]
					firstLoads[holders[at]] += p.loads[i]
					holders[0], holders[at] = holders[at], holders[0]
					changed = true
				}
			}
		}
	}
}
