package node

import (
	"maps"
	"slices"
	"time"

	"dongne/full/chat/room"
	"dongne/full/chat/stream"
	"dongne/full/internal/sse"
	"dongne/full/internal/wait"
)

const (
	// offlineDelay is how long a user stays online after their last stream has closed.
	offlineDelay = 5 * time.Second
	// presenceInterval is how often a node sends its complete list of online users to its peers.
	presenceInterval = 15 * time.Second
	// presenceTTL is how long a user on another node stays online without a new report.
	presenceTTL = 3 * presenceInterval
	// maxPresenceUsers limits the online users that are tracked for another node. It leaves space
	// for users who are gone, because a node's new list is added before its old one is removed.
	maxPresenceUsers = 2 * maxStreams
	// maxPresencePeers limits the users whose presence one user receives.
	maxPresencePeers = 500
	// presenceUsersPerLock is how many users are processed each time Node.mu is held.
	presenceUsersPerLock = 64
)

// A presence tracks which users are online, and on which nodes. Presence and typing updates are
// never stored or replayed.
type presence struct {
	local        map[string]struct{}             // users who are online on this node
	disconnected map[string]time.Time            // when a local user's last stream closed
	remote       map[string]map[string]time.Time // expiry times, by node and user
}

func newPresence() presence {
	return presence{
		local:        map[string]struct{}{},
		disconnected: map[string]time.Time{},
		remote:       map[string]map[string]time.Time{},
	}
}

// isOnline reports whether a user is online on any node.
func (p *presence) isOnline(user string) bool {
	if _, ok := p.local[user]; ok {
		return true
	}
	for _, users := range p.remote {
		if _, ok := users[user]; ok {
			return true
		}
	}
	return false
}

// isEmpty reports whether no user is online on any node.
func (p *presence) isEmpty() bool {
	count := len(p.local)
	for _, users := range p.remote {
		count += len(users)
	}
	return count == 0
}

// markDisconnected records that a user's last stream on this node has closed.
func (p *presence) markDisconnected(user string, now time.Time) {
	if _, ok := p.local[user]; ok {
		p.disconnected[user] = now
	}
}

// remoteUsers returns the map of another node's online users, and creates it if necessary.
func (p *presence) remoteUsers(node string) map[string]time.Time {
	if p.remote[node] == nil {
		p.remote[node] = make(map[string]time.Time)
	}
	return p.remote[node]
}

// appendPresence appends the SSE event that reports whether a user is online.
func appendPresence(b []byte, user string, online bool) []byte {
	data := encodeJSON(struct {
		User   string `json:"user"`
		Online bool   `json:"online"`
	}{user, online})
	return sse.Append(b, "", "presence", data)
}

// markOnline announces a user who has opened a stream on this node.
func (n *Node) markOnline(user string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.streams[user]) == 0 {
		return // the stream has already closed
	}
	wait.Wake(n.upkeepDue)
	delete(n.presence.disconnected, user)
	if _, announced := n.presence.local[user]; announced {
		return
	}
	// The complete list must fit into one message, so a full node cuts an offlineDelay short.
	var offline []string
	for other := range n.presence.disconnected {
		if len(n.presence.local) < maxStreams {
			break
		}
		n.markOffline(other)
		offline = append(offline, other)
	}
	n.changePresence(user, func() { n.presence.local[user] = struct{}{} })
	n.broadcast(ephemeral{Online: []string{user}, Offline: offline})
}

// markOffline removes a disconnected user from this node's list. The caller must hold n.mu.
func (n *Node) markOffline(user string) {
	delete(n.presence.disconnected, user)
	n.changePresence(user, func() { delete(n.presence.local, user) })
}

// changePresence calls the change function, which modifies n.presence. If the user goes online or
// offline as a result, changePresence notifies everyone who can see that user's presence. The
// caller must hold n.mu.
func (n *Node) changePresence(user string, change func()) {
	wasOnline := n.presence.isOnline(user)
	change()
	online := n.presence.isOnline(user)
	if online == wasOnline {
		return
	}
	for _, other := range n.state.PresencePeers(user, maxPresencePeers) {
		n.sendPresence(other, user, online)
	}
}

// sendPresence notifies the recipient's streams that another user is online or offline. The caller
// must hold n.mu.
func (n *Node) sendPresence(recipient, user string, online bool) {
	if len(n.streams[recipient]) == 0 {
		return
	}
	n.sendToUser(recipient, appendPresence(nil, user, online))
}

// introduceMember sends a room's new member the presence of the other members, and vice versa. The
// caller must hold n.mu.
func (n *Node) introduceMember(id room.ID, user string) {
	for _, other := range n.state.PresenceMembers(id) {
		if other == user || n.state.BlockBetween(other, user) {
			continue
		}
		if n.presence.isOnline(other) {
			n.sendPresence(user, other, true)
		}
		if n.presence.isOnline(user) {
			n.sendPresence(other, user, true)
		}
	}
}

// counterpart returns the second user who is affected by a Blocked, Unblocked or LeftDirect event.
// These events can change whether the event's author and that user see each other's presence. ok is
// false for all other events. Joining or leaving a group also changes who sees whose presence, but
// the members learn of that from the "member" update.
func (n *Node) counterpart(e *room.Event) (other string, ok bool) {
	switch e.Kind {
	case room.Blocked, room.Unblocked:
		return e.Target, true
	case room.LeftDirect:
		return n.state.OtherMember(e.Room, e.By)
	}
	return "", false
}

// pairSharesPresence reports whether the author of an event currently sees the presence of the user
// that counterpart returns. It returns false if there is no such user, and while the log is read at
// startup.
func (n *Node) pairSharesPresence(e *room.Event) bool {
	other, ok := n.counterpart(e)
	if !ok || !n.serving {
		return false
	}
	return slices.Contains(n.state.PresencePeers(e.By, maxPresencePeers), other)
}

// updatePairPresence notifies an event's author and counterpart if the event has changed whether
// they see each other's presence. A user who is no longer visible appears to go offline.
// sharedBefore is the result of pairSharesPresence before the event. The caller must hold n.mu.
func (n *Node) updatePairPresence(e *room.Event, sharedBefore bool) {
	shared := n.pairSharesPresence(e)
	if shared == sharedBefore {
		return
	}
	other, _ := n.counterpart(e)
	if n.presence.isOnline(other) {
		n.sendPresence(e.By, other, shared)
	}
	if n.presence.isOnline(e.By) {
		n.sendPresence(other, e.By, shared)
	}
}

// forEachUser calls f for each user while holding n.mu. It releases the lock regularly, so that a
// long list does not block writes.
func (n *Node) forEachUser(users []string, f func(user string)) {
	for chunk := range slices.Chunk(users, presenceUsersPerLock) {
		n.mu.Lock()
		for _, user := range chunk {
			f(user)
		}
		n.mu.Unlock()
	}
}

// receiveEphemeral handles a typing or presence message from another node.
func (n *Node) receiveEphemeral(from string, m ephemeral) {
	if t := m.Typing; t != nil {
		n.mu.RLock()
		if n.state.CheckTyping(t.Room, t.User) == nil {
			n.publishTyping(*t)
		}
		n.mu.RUnlock()
	}

	expiry := n.config.Now().Add(presenceTTL)
	online := m.Online[:min(len(m.Online), maxPresenceUsers)]
	n.forEachUser(online, func(user string) {
		users := n.presence.remoteUsers(from)
		if _, known := users[user]; known || len(users) < maxPresenceUsers {
			n.changePresence(user, func() { users[user] = expiry })
		}
	})

	offline := m.Offline
	if m.Complete { // the list is complete, so users who are missing from it are offline
		n.mu.RLock()
		for user, userExpiry := range n.presence.remote[from] {
			if userExpiry.Before(expiry) {
				offline = append(offline, user)
			}
		}
		n.mu.RUnlock()
	}
	n.forEachUser(offline, func(user string) {
		n.changePresence(user, func() { delete(n.presence.remote[from], user) })
	})
}

// ReportTyping notifies the members of a direct room or a small group that a user is typing. It
// does nothing in other rooms, or if the user reports more than about once per second. It fails if
// the user is not a member, is silenced, or is blocked in a direct room.
func (n *Node) ReportTyping(id room.ID, user string) error {
	n.mu.RLock()
	defer n.mu.RUnlock()
	if err := n.state.CheckTyping(id, user); err != nil {
		return err
	}
	if err := n.state.CheckSilence(user, n.config.Now()); err != nil {
		return err
	}
	if !n.state.SharesPresence(id) {
		return nil
	}
	allowed := n.typingLimit.allow(user, n.config.Now())
	if !allowed {
		return nil
	}
	t := room.TypingUpdate{Room: id, User: user}
	n.publishTyping(t)
	n.broadcast(ephemeral{Typing: &t})
	return nil
}

// publishTyping sends a typing update to this node's streams. The caller must hold n.mu for reading.
func (n *Node) publishTyping(t room.TypingUpdate) {
	u := room.Update{Name: "typing", Room: t.Room, Data: t}
	frame := n.encodeFrame(&u, "")
	users, everyone := n.state.Audience(&u)
	if everyone {
		n.hub.Publish([]stream.Event{{Topic: roomTopic(t.Room), Frame: frame}})
	} else {
		n.sendToUsers(users, frame)
	}
}

// expirePresence marks users as offline if they have had no stream on this node for offlineDelay,
// or if another node's report about them has expired.
func (n *Node) expirePresence() {
	now := n.config.Now()
	var expiredLocal []string
	expiredRemote := make(map[string][]string) // by node
	n.mu.RLock()
	for user, since := range n.presence.disconnected {
		if now.Sub(since) >= offlineDelay {
			expiredLocal = append(expiredLocal, user)
		}
	}
	for node, users := range n.presence.remote {
		for user, expiry := range users {
			if now.After(expiry) {
				expiredRemote[node] = append(expiredRemote[node], user)
			}
		}
	}
	n.mu.RUnlock()

	// Check each user again, because they may have reconnected since the lock was released.
	slices.Sort(expiredLocal)
	var offline []string
	n.forEachUser(expiredLocal, func(user string) {
		if since, ok := n.presence.disconnected[user]; ok && now.Sub(since) >= offlineDelay {
			n.markOffline(user)
			offline = append(offline, user)
		}
	})
	if len(offline) > 0 {
		n.broadcast(ephemeral{Offline: offline})
	}
	for node, users := range expiredRemote {
		n.forEachUser(users, func(user string) {
			if now.After(n.presence.remote[node][user]) {
				n.changePresence(user, func() { delete(n.presence.remote[node], user) })
			}
		})
	}
}

// broadcastPresence sends the complete list of this node's online users to the other nodes.
func (n *Node) broadcastPresence() {
	if len(n.config.Peers) == 0 {
		return
	}
	n.mu.RLock()
	users := slices.Collect(maps.Keys(n.presence.local))
	n.mu.RUnlock()
	slices.Sort(users)
	n.broadcast(ephemeral{Online: users, Complete: true})
}
