package node

import "testing"

// StopLoops ends the loops of a node: it is then as between two rounds of them.
func (n *Node) StopLoops() {
	n.stop()
	n.loops.Wait()
}

// RunMaintenance does what the loops do, once.
func (n *Node) RunMaintenance(t *testing.T) {
	t.Helper()
	n.StopLoops()
	n.expire(t.Context())
	n.recoverTransfers(t.Context())
}
