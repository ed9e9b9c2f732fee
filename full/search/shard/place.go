package shard

import (
	"cmp"
	"slices"
)

// A shard moves to another node only if the loads of the two nodes differ by more than the shard's
// own load plus maxImbalance. An average shard has a load of 1.
const maxImbalance = 0.5

// A placement assigns shards to nodes, both of which it refers to by index.
type placement struct {
	loads     []float64 // the load of each shard
	replicas  [][]int   // the nodes that hold each shard
	nodeLoads []float64 // the total load of each node's shards
}

// placeShards assigns shards with the given loads to nodes. It leaves the Regions of each result
// empty. A shard stays on the nodes that hold it in the previous table, unless that leaves the
// nodes unbalanced.
func placeShards(loads []float64, nodes []string, replicas int, previous *Table) []Placement {
	p := &placement{
		loads:     loads,
		replicas:  make([][]int, len(loads)),
		nodeLoads: make([]float64, len(nodes)),
	}
	replicas = min(replicas, len(nodes))
	byLoad := make([]int, len(loads)) // heaviest first
	for i := range byLoad {
		byLoad[i] = i
		if previous == nil || i >= len(previous.Shards) {
			continue
		}
		for _, name := range previous.Shards[i].Nodes {
			if n := slices.Index(nodes, name); n >= 0 && len(p.replicas[i]) < replicas {
				p.addReplica(i, n)
			}
		}
	}
	slices.SortStableFunc(byLoad, func(a, b int) int { return cmp.Compare(loads[b], loads[a]) })
	for _, i := range byLoad {
		for len(p.replicas[i]) < replicas {
			p.addReplica(i, indexOfMin(p.nodeLoads, func(n int) bool {
				return !slices.Contains(p.replicas[i], n)
			}))
		}
	}
	for p.rebalanceOnce() {
	}
	p.balanceFirstReplicas()
	placed := make([]Placement, len(loads))
	for i, holders := range p.replicas {
		placed[i] = Placement{Regions: []string{}, Nodes: []string{}}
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

// indexOfMin returns the first index of the smallest value among the allowed indexes.
func indexOfMin(values []float64, allowed func(int) bool) int {
	best := -1
	for i, v := range values {
		if allowed(i) && (best < 0 || v < values[best]) {
			best = i
		}
	}
	return best
}

// rebalanceOnce moves the replica that improves the balance the most. It returns false if no move
// is worthwhile.
func (p *placement) rebalanceOnce() bool {
	bestGain, shard, replicaIndex, targetNode := 0.0, 0, 0, 0
	for i, holders := range p.replicas {
		for at, a := range holders {
			for b := range p.nodeLoads {
				// The move reduces the sum of the squared node loads in proportion to gain times
				// the shard's load.
				gain := p.nodeLoads[a] - p.nodeLoads[b] - p.loads[i]
				if gain > maxImbalance && gain*p.loads[i] > bestGain && !slices.Contains(holders, b) {
					bestGain = gain * p.loads[i]
					shard, replicaIndex, targetNode = i, at, b
				}
			}
		}
	}
	if bestGain == 0 {
		return false
	}
	p.nodeLoads[p.replicas[shard][replicaIndex]] -= p.loads[shard]
	p.replicas[shard] = slices.Delete(p.replicas[shard], replicaIndex, replicaIndex+1)
	p.addReplica(shard, targetNode)
	return true
}

// balanceFirstReplicas reorders each shard's nodes. Searches go to a shard's first replica. The
// shards for which a node is the first replica should therefore have about the same total load on
// every node.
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
