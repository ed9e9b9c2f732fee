package node

import (
	"context"
	"errors"

	"dongne/internal/sharedlog/store"
)

func (n *Node) logs() store.Logs { return store.Logs{"log": n.log.Stats()} }

// Ready says why this node answers no searches. Without its log it answers them as of the last write that it has.
func (n *Node) Ready(context.Context) error {
	if n.fatalError() != nil {
		return errors.New("the log has an entry that this version of search cannot read")
	}
	return nil
}

// WriteFailure says why writes are lost; "" if they are not.
func (n *Node) WriteFailure() string { return n.logs().Lost() }
