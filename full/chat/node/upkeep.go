package node

import (
	"context"

	"dongne/full/internal/wait"
)

// upkeep marks disconnected users as offline and hides expired messages. It runs once per second
// while there are streams, online users or a retention period, and otherwise once per
// presenceInterval.
func (n *Node) upkeep(context.Context) {
	n.expirePresence()
	n.applyRetention()
	n.mu.RLock()
	defer n.mu.RUnlock()
	if len(n.streams) > 0 {
		n.markActive() // the streams are waiting for other nodes' writes
	}
	if len(n.streams) > 0 || !n.presence.isEmpty() || len(n.config.Retention) > 0 {
		wait.Wake(n.upkeepDue)
	}
}

// announce sends this node's online users to its peers, and its position to its streams. It also
// drops old entries from the replay cache.
func (n *Node) announce(context.Context) {
	n.broadcastPresence()
	n.publishPosition()
	n.journal.cache.rotate()
}

// applyRetention hides the messages that are older than the retention period.
func (n *Node) applyRetention() {
	if len(n.config.Retention) == 0 {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.state.ApplyRetention(n.config.Retention, n.config.Now())
}
