package control

import (
	"context"
	"net/http"

	"dongne/full/internal/gossip"
	"dongne/full/internal/peer"
)

// logLink logs when a peer stops accepting messages, and when it accepts them again.
func (n *Node) logLink(to string, err error, wasDown bool) {
	switch {
	case err != nil && !wasDown:
		n.options.Logger.Warn("cannot replicate changes to another gateway", "to", to, "err", err)
	case err == nil && wasDown:
		n.options.Logger.Info("replication to another gateway has resumed", "to", to)
	}
}

// Receive handles a peer's message, which is the body of a POST to /gossip. It returns once the
// message's entries are on disk and applied. The error wraps peer.ErrSignature or peer.ErrMessage,
// or is a *sharedlog.Error.
func (n *Node) Receive(ctx context.Context, h http.Header, body []byte) error {
	from, err := n.cluster.Verify(h, body)
	if err != nil {
		return err
	}
	validate := func(data []byte) (err error) {
		if len(data) > 0 { // a compacted entry has no data
			_, err = decodeEntry(data)
		}
		return err
	}
	m, err := peer.ParseGossip(body, validate)
	if err != nil {
		return err
	}
	_, err = n.live.Propose(ctx, &request{message: m, from: from})
	n.driver.Kick()
	return err
}

// recordPeerVector records which entries a peer has, until this node is synced. The caller must
// hold n.mu.
func (n *Node) recordPeerVector(from string, m *gossip.Message) {
	if n.peerVectors == nil {
		return
	}
	switch {
	case m.Vector != nil:
		n.peerVectors[from] = m.Vector
	case m.HasHash && m.Hash == n.history.vector.Hash():
		// The peer has the same entries as this node, so there is nothing to wait for.
		n.peerVectors[from] = gossip.Vector{}
	}
	n.checkSynced()
}

// checkSynced closes n.synced if every peer has reported its vector and this node has all of those
// entries. The caller must hold n.mu.
func (n *Node) checkSynced() {
	if n.peerVectors == nil || len(n.peerVectors) < len(n.cluster.URLs) {
		return
	}
	for _, vector := range n.peerVectors {
		if !n.history.vector.Covers(vector) {
			return
		}
	}
	n.peerVectors = nil
	close(n.synced)
}
