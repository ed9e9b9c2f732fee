package node

import (
	"context"
	"errors"

	"dongne/full/internal/sharedlog/store"
)

func (n *Node) logs() store.Logs { return store.Logs{"log": n.log.Stats()} }

// Ready returns an error if this node cannot serve searches. An unreachable log is not an error,
// because the node can still search the listings that it has already indexed.
func (n *Node) Ready(context.Context) error {
	if n.fatalError() != nil {
		return errors.New("the log has an entry that this version of search cannot read")
	}
	return nil
}

// WriteFailure returns the reason why writes are failing, or "" if they are not.
func (n *Node) WriteFailure() string { return n.logs().Lost() }
