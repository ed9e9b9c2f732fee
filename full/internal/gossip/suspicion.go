package gossip

import "time"

// This file is the failure detector of the Hub topology. A spoke suspects its hub when an upload
// and one retry go unacknowledged, and then uses the next node by name. A wrong suspicion only
// costs messages, because anti-entropy still runs with suspected peers.

// minSuspicionPeriods is the minimum time for which a peer stays suspected, in multiples of
// Profile.Suspicion. Without this minimum, any message from the peer would clear the suspicion. A
// hub that can send but not receive would then be tried again for every entry.
const minSuspicionPeriods = 8

// uploadDeadline returns when the outstanding upload times out, or never if there is none.
func (n *Node) uploadDeadline() time.Duration {
	if n.upload.sentAt == never {
		return never
	}
	return n.upload.sentAt + n.profile.Suspicion/2
}

// checkUploadTimeout retries an upload that has timed out. The second timeout changes the hub.
func (n *Node) checkUploadTimeout(now time.Duration) {
	if now < n.uploadDeadline() {
		return
	}
	n.upload.timeouts++
	if n.upload.timeouts >= 2 {
		n.suspect(now, n.byName[n.upload.hub])
	}
	n.retryUpload(now)
}

// suspect stops using p as the hub for a while.
func (n *Node) suspect(now time.Duration, p *peer) {
	p.suspectedAt = now
	n.upload.timeouts = 0
}

// recordHeard records that p is alive. If m is a batch, it also records that p acts as a hub.
func (n *Node) recordHeard(now time.Duration, p *peer, m Message) {
	p.heardAt = now
	if m.Hub {
		n.batchHeardAt = now
		n.suspectSilentBefore(now, p.name)
	}
}

// suspectSilentBefore suspects the silent peers whose names sort before actingHub. Those peers
// would normally be preferred as the hub. A batch from actingHub shows that another node has given
// up on them, so we need not wait for our own upload to time out.
func (n *Node) suspectSilentBefore(now time.Duration, actingHub string) {
	for _, p := range n.peers {
		isSilent := p.heardAt < now-n.profile.Suspicion/2
		if p.name >= actingHub || p.suspectedAt != never || !isSilent {
			continue
		}
		n.suspect(now, p)
		if p.name == n.upload.hub && n.upload.sentAt != never {
			n.retryUpload(now)
		}
	}
}

// expireSuspicions clears the suspicions that are old enough, if the peer has sent a message since.
func (n *Node) expireSuspicions(now time.Duration) {
	for _, p := range n.peers {
		if p.suspectedAt == never || p.heardAt <= p.suspectedAt {
			continue
		}
		if now >= p.suspectedAt+minSuspicionPeriods*n.profile.Suspicion {
			p.suspectedAt = never
		}
	}
}
