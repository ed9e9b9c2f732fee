package node

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"dongne/full/chat/room"
	"dongne/full/internal/peer"
)

const (
	// peerWarningInterval is the minimum time between two warnings about the same unreachable node.
	peerWarningInterval = 30 * time.Second
	// signaturePurpose is included in the signature of every message between nodes. If another
	// service uses the same secret, its messages therefore fail verification here.
	signaturePurpose = "dongne-chat-1"
)

// The first byte of a message between nodes is its kind, which determines the format of the rest.
const (
	kindGossip    = 'g' // a gossip.Message
	kindEphemeral = 'p' // a value of type ephemeral, as JSON
	kindHint      = 'h' // the sender's last slot in each shared log, as uvarints
)

// An ephemeral is a message between nodes about typing or presence. It is never stored.
type ephemeral struct {
	Typing  *room.TypingUpdate `json:"typing,omitempty"`
	Online  []string           `json:"online,omitempty"`
	Offline []string           `json:"offline,omitempty"`
	// Complete is set if Online lists all of the sender's users, not only the new ones.
	Complete bool `json:"whole,omitempty"`
}

// newDriver returns the driver that sends this node's messages to the other nodes.
func (n *Node) newDriver() *peer.Driver {
	warnings := newLimiter(peerWarningInterval, 1)
	return peer.NewDriver(n.cluster, peer.DriverOptions{
		Prefix: []byte{kindGossip},
		Hint:   func() []byte { return n.log.hint() },
		Report: func(to string, err error, _ bool) {
			if err == nil {
				return
			}
			if warnings.allow(to, n.config.Now()) {
				n.config.Logger.Warn("cannot send messages to a peer", "to", to, "err", err)
			}
		},
	})
}

// Receive handles a message from another node. It fails if the signature is invalid, if the message
// is malformed, or if its entries cannot be written.
func (n *Node) Receive(ctx context.Context, h http.Header, body []byte) error {
	from, err := n.cluster.Verify(h, body)
	if err != nil {
		return err
	}
	kind, content := body[0], body[1:]
	if kind != kindEphemeral {
		return n.log.receive(ctx, from, kind, content)
	}
	var m ephemeral
	if err := json.Unmarshal(content, &m); err != nil {
		return fmt.Errorf("%w: %v", peer.ErrMessage, err)
	}
	n.receiveEphemeral(from, m)
	return nil
}

// broadcast sends a message to all other nodes. Delivery is not guaranteed.
func (n *Node) broadcast(m ephemeral) {
	n.peers.Broadcast(append([]byte{kindEphemeral}, encodeJSON(m)...))
}
