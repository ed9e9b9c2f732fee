package report

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"dongne/full/maelstrom/history"
)

const maxFaultChars = 160 // in the description of a fault

// Describe returns a description of the nodes that a fault affected. The arguments are the fault's
// name, the value of the history entry that injected it, and all nodes of the run.
func Describe(name string, value json.RawMessage, nodes []string) string {
	return describeFault(history.Fault{Name: name, Value: value}, nodes)
}

// describeFault returns a description of the nodes that a fault affected. For a fault of individual
// nodes, that is a list such as "n1, n2". For a fault of the entire network, it is "all nodes". For
// a partition, it is the separated groups, such as "n1, n2 | n3", or a list of the blocked links.
func describeFault(f history.Fault, nodes []string) string {
	text := string(f.Value)
	switch t := f.Targets(); {
	case t.Word == f.Name:
		text = "all nodes"
	case len(t.Nodes) > 0:
		text = joinNames(t.Nodes)
	case t.Nodes != nil:
		text = "no nodes" // all nodes were already down
	case t.Cut != nil && f.Name == "store-partition":
		text = describeStoreCut(t.Cut, nodes)
	case t.Cut != nil:
		text = describeCut(t.Cut, nodes)
	}
	return truncate(text, maxFaultChars)
}

// describeStoreCut describes a partition between the nodes and the key-value stores. For each node,
// it states what is lost: the node's requests, the stores' replies to them, or both.
func describeStoreCut(blocked map[string][]string, nodes []string) string {
	var parts []string
	for _, node := range nodes {
		requestsLost, repliesLost := slices.Contains(blocked["seq-kv"], node), len(blocked[node]) > 0
		switch {
		case requestsLost && repliesLost:
			parts = append(parts, node+" loses requests and replies")
		case requestsLost:
			parts = append(parts, node+" loses requests")
		case repliesLost:
			parts = append(parts, node+" loses replies")
		}
	}
	return strings.Join(parts, "; ")
}

// describeCut describes a partition. For each node, the map blocked lists the senders that the node
// cannot receive from. If the nodes are split into separate groups, describeCut returns a text such
// as "n1, n2 | n3". Otherwise it lists the blocked links.
func describeCut(blocked map[string][]string, nodes []string) string {
	nodes = slices.Clone(nodes)
	senders := slices.Concat(slices.Collect(maps.Values(blocked))...)
	for _, name := range serviceNames { // include the services that the partition affects
		if blocked[name] != nil || slices.Contains(senders, name) {
			nodes = append(nodes, name)
		}
	}
	slices.SortFunc(nodes, compareNames)
	receives := func(a, b string) bool { return !slices.Contains(blocked[a], b) }
	linked := func(a, b string) bool { return receives(a, b) && receives(b, a) }
	groups := components(nodes, linked)
	componentOf := map[string]int{}
	var groupNames, blockedLinks []string
	for i, members := range groups {
		groupNames = append(groupNames, joinNames(members))
		for _, name := range members {
			componentOf[name] = i
		}
	}
	isCleanSplit := true // all links within a group work, and none between groups
	for _, a := range nodes {
		var lost []string
		for _, b := range nodes {
			if a == b {
				continue
			}
			if !receives(a, b) {
				lost = append(lost, b)
			}
			isCleanSplit = isCleanSplit && receives(a, b) == (componentOf[a] == componentOf[b])
		}
		if len(lost) > 0 {
			blockedLinks = append(blockedLinks, a+" receives nothing from "+joinNames(lost))
		}
	}
	switch {
	case len(blockedLinks) == 0:
		return "no link cut"
	case isCleanSplit:
		return strings.Join(groupNames, " | ")
	}
	return strings.Join(blockedLinks, "; ")
}

// components returns the connected components of a graph, each sorted by name. The function linked
// reports whether two nodes have an edge between them.
func components(nodes []string, linked func(a, b string) bool) [][]string {
	var groups [][]string
	rest := slices.Clone(nodes)
	for len(rest) > 0 {
		group := []string{rest[0]}
		rest = rest[1:]
		for i := 0; i < len(group); i++ {
			rest = slices.DeleteFunc(rest, func(name string) bool {
				isLinked := linked(group[i], name)
				if isLinked {
					group = append(group, name)
				}
				return isLinked
			})
		}
		slices.SortFunc(group, compareNames)
		groups = append(groups, group)
	}
	return groups
}

func joinNames(names []string) string { return strings.Join(names, ", ") }
