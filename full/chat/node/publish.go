package node

import (
	"encoding/json"
	"fmt"

	"dongne/full/chat/room"
	"dongne/full/chat/stream"
	"dongne/full/internal/sse"
)

// publish sends the updates of the entry that was just applied to the streams. Call it inside
// n.guard.
func (n *Node) publish(updates []room.Update) {
	for i := range updates {
		n.publishUpdate(&updates[i], idIfLast(updates, i, n.position.text))
	}
	for _, u := range updates {
		if u.Subscribe != "" {
			n.introduceMember(u.Room, u.Subscribe)
		}
	}
}

// publishUpdate sends an update to the streams that are allowed to receive it. id is the SSE event
// ID, or "" for none. A user who joins a room is subscribed before the update is sent, and a user
// who leaves is unsubscribed afterwards.
func (n *Node) publishUpdate(u *room.Update, id string) {
	topic := roomTopic(u.Room)
	if u.Subscribe != "" {
		n.flushPending()
		for s := range n.streams[u.Subscribe] {
			if s.conn != nil {
				n.hub.Subscribe(s.conn, topic)
			}
		}
	}
	switch {
	case u.OnlyUser != "":
		if len(n.streams[u.OnlyUser]) > 0 {
			n.sendToUsers([]string{u.OnlyUser}, n.encodeFrame(u, id))
		}
	case u.Name != "" && n.hub.HasSubscribers(topic):
		frame := n.encodeFrame(u, id)
		users, everyone := n.state.Audience(u)
		if everyone {
			n.pending = append(n.pending, stream.Event{Topic: topic, Frame: frame})
		} else {
			n.sendToUsers(users, frame)
		}
	}
	if u.Unsubscribe != "" {
		n.flushPending()
		for s := range n.streams[u.Unsubscribe] {
			if s.conn != nil {
				n.hub.Unsubscribe(s.conn, topic)
			}
		}
	}
}

// sendToUsers sends a frame only to the given users. It publishes the pending frames first, to
// preserve the order.
func (n *Node) sendToUsers(users []string, frame []byte) {
	n.flushPending()
	for _, user := range users {
		n.sendToUser(user, frame)
	}
}

// sendToUser sends a frame to all of a user's streams.
func (n *Node) sendToUser(user string, frame []byte) {
	for s := range n.streams[user] {
		if s.conn != nil {
			n.hub.Send(s.conn, frame)
		}
	}
}

// finishSlot publishes the remaining frames of a slot, and wakes the goroutines in awaitSlot. The
// caller must hold n.mu.
func (n *Node) finishSlot() {
	n.flushPending()
	if n.slotApplied != nil {
		close(n.slotApplied)
		n.slotApplied = nil
	}
}

// flushPending publishes the frames in n.pending.
func (n *Node) flushPending() {
	if len(n.pending) > 0 {
		n.hub.Publish(n.pending)
		n.pending = nil
	}
}

// publishPosition sends the current position to all streams if it has changed, so that idle clients
// can resume from a recent position. The frame has no data, so it only sets the last event ID.
func (n *Node) publishPosition() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.announcedPosition == n.position.text {
		return
	}
	n.announcedPosition = n.position.text
	n.hub.Publish([]stream.Event{{Topic: topicAll, Frame: sse.AppendID(nil, n.announcedPosition)}})
}

// encodeFrame encodes an update as an SSE event with the given ID. If the update's message cannot
// be decoded, it logs the error and returns nil.
func (n *Node) encodeFrame(u *room.Update, id string) []byte {
	data := u.Data
	if stored, ok := data.(room.StoredMessage); ok {
		m, err := n.journal.readStoredMessage(stored)
		if err != nil {
			n.logStreamError(err)
			return nil
		}
		data = m
	}
	return sse.Append(nil, id, sseEventName(u), encodeJSON(data))
}

// encodeJSON encodes one of chat's own types. It panics if that fails, which would be a bug.
func encodeJSON(v any) []byte {
	data, err := json.Marshal(v)
	if err != nil {
		panic(fmt.Sprintf("node: cannot encode %T: %v", v, err))
	}
	return data
}

// sseEventName returns the SSE event name of an update. It returns "" for "message", because that
// is the default name in SSE.
func sseEventName(u *room.Update) string {
	if u.Name == "message" {
		return ""
	}
	return u.Name
}

// idIfLast returns id if update i is the last one of its log entry, and "" otherwise. Only the last
// update therefore advances the client's position. A client that disconnects between two updates of
// one entry receives all of the entry's updates again.
func idIfLast(updates []room.Update, i int, id string) string {
	if i < len(updates)-1 {
		return ""
	}
	return id
}
