package node

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"dongne/full/chat/notify"
	"dongne/full/chat/room"
)

// NotifierURL returns the URL of the node that sends notifications for unseen messages, or "" if
// this node sends them. With shared logs, every node sends them. With gossip, the nodes cannot
// coordinate which notifications have been sent, so only the node whose name sorts first sends
// them.
func (n *Node) NotifierURL() string {
	first := slices.Min(append(n.cluster.Names(), n.config.Name))
	if n.log.shardCount() > 0 || first == n.config.Name {
		return ""
	}
	return n.config.Peers[first]
}

// Transport returns the transport for requests to other nodes, or nil for the default one.
func (n *Node) Transport() http.RoundTripper { return n.config.Client.Transport }

// OpenNotifier starts sending notifications for this node's messages. It sets the Chat, Name, Now
// and Logger fields of config. Call it only if NotifierURL returns "", and close the notifier
// before the node.
func (n *Node) OpenNotifier(ctx context.Context, config notify.Config) (*notify.Notifier, error) {
	config.Chat = n
	config.Name = n.config.Name
	config.Now = n.config.Now
	config.Logger = n.config.Logger
	return notify.OpenInStore(ctx, n.store, config)
}

// Messages implements [notify.Chat]. The after argument and the result next are stream positions in
// the text format of a cursor.
func (n *Node) Messages(
	after string, limit int,
) (messages []notify.Message, next string, err error) {
	at, err := parseCursor(after)
	if err != nil {
		return nil, "", fmt.Errorf("%w: %w", notify.ErrUnknownPosition, err)
	}
	var numbers []uint32
	err = n.view(func() error {
		var withinLimit bool
		numbers, withinLimit = n.journal.recordsAfter(at.seen, maxReplayRecords)
		if !withinLimit || !n.canCatchUp(at.seen) || n.journal.contradicts(at) {
			return fmt.Errorf("%w: %s", notify.ErrUnknownPosition, after)
		}
		return nil
	})
	if err != nil {
		return nil, "", err
	}
	next = after
	for _, number := range numbers[:min(limit, len(numbers))] {
		var event []byte
		err := n.view(func() error {
			r := n.journal.record(number)
			at.seen[n.journal.origins[r.origin].origin] = uint64(r.seq)
			at.sum = n.journal.checksum(at.seen)
			event = n.journal.copyEvent(number)
			return nil
		})
		if err != nil {
			return nil, "", err
		}
		next = at.String()
		e, err := room.DecodeEvent(event)
		if err == nil && e.Kind == room.Posted { // a corrupt entry is not a message
			m := e.ToMessage(e.ID)
			messages = append(messages, notify.Message{
				ID:       m.ID.String(),
				Room:     m.Room.String(),
				From:     m.From,
				At:       time.UnixMilli(int64(m.At)),
				Position: next,
			})
		}
	}
	return messages, next, nil
}

// End implements [notify.Chat]. It returns the current stream position.
func (n *Node) End() string {
	n.mu.RLock()
	defer n.mu.RUnlock()
	return n.position.text
}

// Wait implements [notify.Chat]. It waits until the node has entries after a position.
func (n *Node) Wait(ctx context.Context, after string) error {
	at, err := parseCursor(after)
	if err != nil {
		return err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	for ctx.Err() == nil && at.seen.Covers(n.journal.have) {
		n.awaitSlot(ctx)
	}
	return ctx.Err()
}

// Unseen implements [notify.Chat]. It returns the users to notify of a message.
func (n *Node) Unseen(m notify.Message) (users []string, err error) {
	n.CatchUp(context.Background()) // a user may just have read the message on another node
	roomID, messageID, err := parseIDs(m.Room, m.ID)
	if err != nil {
		return nil, err
	}
	err = n.view(func() error {
		ref, err := n.state.Message(roomID, m.From, messageID)
		if err == nil && ref.ID != messageID {
			return nil // m is a discarded duplicate, and users are notified of the original
		}
		users = n.state.MembersToNotify(roomID, messageID)
		return nil
	})
	return users, err
}

// IsUnseen implements [notify.Chat].
func (n *Node) IsUnseen(m notify.Message, user string) (unseen bool, err error) {
	n.CatchUp(context.Background())
	roomID, messageID, err := parseIDs(m.Room, m.ID)
	if err != nil {
		return false, err
	}
	err = n.view(func() error {
		unseen = n.state.ShouldNotify(roomID, messageID, user)
		return nil
	})
	return unseen, err
}

// IsOnline implements [notify.Chat].
func (n *Node) IsOnline(user string) bool {
	n.mu.RLock()
	defer n.mu.RUnlock()
	return len(n.streams[user]) > 0 || n.presence.isOnline(user)
}

// Current implements [notify.Chat]. It returns a message's current text and remaining recipients.
func (n *Node) Current(
	m notify.Message, users []string,
) (text string, recipients []string, err error) {
	roomID, messageID, idErr := parseIDs(m.Room, m.ID)
	at, cursorErr := parseCursor(m.Position)
	if err := errors.Join(idErr, cursorErr); err != nil {
		return "", nil, err
	}
	var ref room.MessageRef
	var event []byte
	err = n.view(func() error {
		var known bool
		ref, recipients, known = n.state.Recipients(roomID, messageID, users)
		if !known && !n.journal.have.Covers(at.seen) {
			return fmt.Errorf("message %s has not reached this node yet", m.ID)
		}
		event = n.journal.copyContent(ref)
		return nil
	})
	if err != nil || len(recipients) == 0 {
		return "", nil, err
	}
	current, err := decodeMessage(roomID, ref, event)
	if err != nil {
		// Report no recipients instead of an error. A retry would fail in the same way, and would
		// block the webhook deliveries that follow.
		return "", nil, nil
	}
	return current.NotificationText(), recipients, nil
}
