package gossip

import (
	"slices"
	"time"
)

// This file implements the Hub topology. One node is the hub, and all other nodes are spokes. A
// spoke uploads its new entries to the hub, and the hub sends them to all nodes in batches. Each
// batch includes the hub's vector, so a batch also acknowledges uploads and serves as a digest.
//
// There is no election. Each node picks its hub on its own, and any node that receives an upload
// forwards it, so it is harmless if nodes disagree. suspicion.go replaces a hub that has failed.

// Hub returns this node's current hub. That is the first node, in the order of their names, that
// this node does not suspect of having failed.
func (n *Node) Hub() string {
	for _, name := range n.names {
		if name == n.self || n.byName[name].suspectedAt == never {
			return name
		}
	}
	return n.self
}

// actsAsHub reports whether our next push is a batch to all nodes.
func (n *Node) actsAsHub() bool {
	return n.profile.Topology == Hub && (n.relaying || n.Hub() == n.self)
}

// isHubActive reports whether we sent or received a batch within the last tick, which makes a
// separate digest unnecessary.
func (n *Node) isHubActive(now time.Duration) bool {
	return max(n.batchHeardAt, n.batchSentAt) > now-n.profile.Tick
}

// hasEntriesToRelay reports whether a spoke's entries are waiting for the disk or the next batch.
func (n *Node) hasEntriesToRelay() bool {
	return n.relaying || slices.ContainsFunc(n.pending, func(e pendingEntry) bool { return e.relay })
}

// recordBatchSent records that we have sent a batch as the hub. The batch includes our own entries,
// so they no longer need an upload.
func (n *Node) recordBatchSent(now time.Duration) {
	n.batchSentAt = now
	n.upload = upload{sentAt: never, ackedSeq: n.have[n.own]}
}

// An upload tracks the entries of our own log that the hub has not acknowledged yet.
type upload struct {
	hub      string
	sentSeq  uint64        // the last entry that was uploaded; 0 if nothing is outstanding
	ackedSeq uint64        // the last entry that any hub has acknowledged
	sentAt   time.Duration // when the timeout started; never if nothing is outstanding
	timeouts int           // timeouts since the last acknowledgment or change of hub
}

// nextUploadAt returns the time at which to send an upload so that it reaches the hub just before
// the hub's next batch. From the time of the last batch, it predicts the next two. If our entries
// were queued too late for both predicted batches, the hub must be idle, because neither batch has
// arrived. The upload then waits only for Profile.Delay.
func (n *Node) nextUploadAt() time.Duration {
	uploadAt := n.batchHeardAt + n.profile.HubInterval - n.profile.Lead
	for range 2 {
		if n.unpushedSince <= uploadAt {
			return uploadAt
		}
		uploadAt += n.profile.HubInterval
	}
	return n.unpushedSince + n.profile.Delay
}

// recordUploadSent records that we have sent an upload, and starts the upload timeout unless it is
// already running.
func (n *Node) recordUploadSent(now time.Duration) {
	if n.have[n.own] <= n.upload.ackedSeq {
		return
	}
	n.upload.hub = n.Hub()
	n.upload.sentSeq = n.have[n.own]
	if n.upload.sentAt == never {
		n.upload.sentAt = now
	}
}

// recordUploadAck handles an acknowledgment, which is a vector from our hub p that covers more of
// our log than before. It stops the upload timeout if all uploaded entries are acknowledged, and
// restarts the timeout otherwise.
func (n *Node) recordUploadAck(now time.Duration, p *peer) {
	if n.upload.sentSeq == 0 || p.name != n.upload.hub {
		return
	}
	seq := p.have[n.own]
	if seq <= n.upload.ackedSeq {
		return
	}
	n.upload.ackedSeq = seq
	n.upload.timeouts = 0
	n.upload.sentAt = now
	if seq >= n.upload.sentSeq {
		n.upload.sentSeq = 0
		n.upload.sentAt = never
	}
}

// retryUpload queues the unacknowledged entries again. It moves their queue time into the past, so
// that they are due immediately.
func (n *Node) retryUpload(now time.Duration) {
	n.unpushed[n.own] = n.upload.ackedSeq
	n.unpushedSince = min(n.unpushedSince, now-max(n.profile.Delay, n.profile.HubInterval))
	n.upload.sentAt = now
}
