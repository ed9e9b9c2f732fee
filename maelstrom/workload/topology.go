package workload

import (
	"fmt"
	"strings"
)

// Topologies are the names that Topology knows.
func Topologies() []string {
	return []string{"line", "grid", "tree", "tree2", "tree3", "tree4", "total"}
}

// Topology returns each node's neighbours, as Maelstrom's: a line; a grid of side ⌈√n⌉ row by row; a tree in the order of
// a heap, with two to four children each; or everybody.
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
			return nil, fmt.Errorf("unknown topology %q; available: %s", name, strings.Join(Topologies(), ", "))
		}
		for _, j := range neighbors {
			if j >= 0 && j < len(nodes) {
				t[node] = append(t[node], nodes[j])
			}
		}
	}
	return t, nil
}

// gridNeighbors returns down, up, right, left.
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

// treeNeighbors returns the parent, then the children.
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
