package node

import (
	"context"

	"dongne/full/internal/sharedlog/store"
)

func (n *Node) logs() store.Logs { return store.Logs{"realm": n.log.Stats()} }

// Ready returns an error if this process must not serve requests. A process that temporarily cannot
// reach a shared store is still ready, because it can verify tokens. A process that has permanently
// stopped following the shared log is not ready, because its state would become more and more
// stale.
func (n *Node) Ready(context.Context) error {
	if !n.store.Shared() || n.log.Stats().Stopped == nil {
		return nil
	}
	return n.logs().Readable()
}

// WriteFailure returns the reason why writes are failing, or "" if they are not.
func (n *Node) WriteFailure() string { return n.logs().Lost() }
