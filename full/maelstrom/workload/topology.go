package workload

import (
	"fmt"
	"strings"
)

// Topologies returns the names that Topology accepts.
func Topologies() []string {
	return []string{"line", "grid", "tree", "tree2", "tree3", "tree4", "total"}
}

// Topology returns each node's neighbors in the named topology, as upstream Maelstrom computes
// them. It fails if the name is unknown.
//
// A grid of n nodes is ⌈√n⌉ wide and is filled row by row. A tree is filled level by level, with
// two to four children per node. The topology "total" connects every node to all others.
func Topology(name string, nodes []string) (map[string][]string, error) {
	t := map[string][]string{}
	if name == "line" && len(nodes) == 1 {
		return t, nil
	}
	for i, node := range nodes {
		t[node] = []string{}
		var neighbors []int
		switch name {
		case "line":
			neighbors = []int{i - 1, i + 1}
		case "grid":
			neighbors = gridNeighbors(i, len(nodes))
		case "tree", "tree2":
			neighbors = treeNeighbors(i, 2)
		case "tree3":
			neighbors = treeNeighbors(i, 3)
		case "tree4":
			neighbors = treeNeighbors(i, 4)
		case "total":
			for j := range nodes {
				if j != i {
					neighbors = append(neighbors, j)
				}
			}
		default:
			return nil, fmt.Errorf("unknown topology %q; available: %s",
				name, strings.Join(Topologies(), ", "))
		}
		for _, j := range neighbors {
			if j >= 0 && j < len(nodes) {
				t[node] = append(t[node], nodes[j])
			}
		}
	}
	return t, nil
}

// gridNeighbors returns the indexes below, above, right of and left of node i. Some may be out of
// range.
func gridNeighbors(i, n int) []int {
	side := 1
	for side*side < n {
		side++
	}
	neighbors := []int{i + side, i - side}
	if i%side < side-1 {
		neighbors = append(neighbors, i+1)
	}
	if i%side > 0 {
		neighbors = append(neighbors, i-1)
	}
	return neighbors
}

// treeNeighbors returns the indexes of node i's parent and children. Some may be out of range.
func treeNeighbors(i, children int) []int {
	neighbors := []int{}
	if i > 0 {
		neighbors = append(neighbors, (i-1)/children)
	}
	for c := range children {
		neighbors = append(neighbors, i*children+1+c)
	}
	return neighbors
}
