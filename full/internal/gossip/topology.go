package gossip

import "slices"

// A Topology determines which peers a node pushes new entries to. Anti-entropy runs between all
// peers in every topology.
type Topology uint8

const (
	// Flat pushes an entry from its writer to every peer. That takes one hop and N-1 messages.
	Flat Topology = iota
	// Hub pushes an entry to one node, the hub, which sends batches to all nodes. That takes two
	// hops, but few messages under load.
	Hub
	// Tree forwards an entry from neighbor to neighbor. By default, a node's neighbors are its
	// parent and children in a tree of the sorted node names.
	Tree
)

// SetNeighbors replaces the peers that a Tree pushes to. It ignores unknown names.
func (n *Node) SetNeighbors(names []string) {
	for _, p := range n.peers {
		p.isNeighbor = slices.Contains(names, p.name)
	}
}

// areTreeNeighbors reports whether one of two nodes is the other's parent in the default tree. The
// nodes are numbered level by level, and the root is 0.
func areTreeNeighbors(a, b int) bool {
	const fanout = 4 // children per node
	parent, child := min(a, b), max(a, b)
	return child > 0 && (child-1)/fanout == parent
}

// pushFor returns the given push if the topology sends it to p, and an empty push otherwise.
func (n *Node) pushFor(p *peer, due push) push {
	if due.kind == pushToHub && p.name != n.Hub() {
		return push{}
	}
	if n.profile.Topology == Tree && !p.isNeighbor {
		return push{}
	}
	return due
}

// forwarding describes what to do with an entry once it is persisted.
type forwarding struct {
	push  bool // push it to other nodes
	relay bool // push it as the hub, on behalf of a spoke
}

// forwardingFor returns the forwarding of a received entry. relay is its message's Relay flag.
func (n *Node) forwardingFor(relay bool) forwarding {
	switch n.profile.Topology {
	case Hub:
		return forwarding{push: relay, relay: relay}
	case Tree:
		return forwarding{push: true}
	default:
		return forwarding{}
	}
}
