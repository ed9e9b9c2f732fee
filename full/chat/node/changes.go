package node

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"dongne/full/chat/room"
)

// ErrPositionGone means that the changes since a position cannot be listed.
var ErrPositionGone = errors.New("cannot resume from this position; fetch the history again")

// Changes is a page of the messages in a room that have changed since a stream position.
type Changes struct {
	Messages []room.Message `json:"items"`
	Position string         `json:"position"`       // the position to use in the next request
	Next     string         `json:"next,omitempty"` // equal to Position if there is another page
}

// ChangesSince returns the current versions of a room's messages that were sent, edited or deleted
// after a stream position. They are in the order in which this node applied the changes, which can
// differ from their order in the history. A page can exceed the limit, because each message is
// followed by its duplicates, which are reported as deleted.
//
// ChangesSince returns [ErrPositionGone] if the client has to fetch the history again.
func (n *Node) ChangesSince(
	ctx context.Context, id room.ID, user, position string, limit int,
) (Changes, error) {
	start, err := parseCursor(position)
	if err != nil {
		return Changes{}, err
	}
	n.catchUp(ctx, start.seen)
	unseen, err := n.findBacklog(ctx, user, id, start)
	if err != nil {
		return Changes{}, err
	}
	var changes Changes
	var missed []record
	err = n.view(func() (err error) {
		changes.Position = n.position.text
		missed, err = n.missedInRoom(id, user, unseen)
		return err
	})
	if err != nil {
		return Changes{}, err
	}
	var ids []room.ID
	var consumed []record // the records in this page; nil if this is the last page
	size := 0
	for i, r := range missed {
		e, err := n.cachedEvent(r.number)
		if errors.Is(err, room.ErrCorrupt) {
			continue // a corrupt entry changes no message
		}
		if err != nil {
			return Changes{}, err
		}
		if message := e.MessageID(); message != 0 && !slices.Contains(ids, message) {
			ids = append(ids, message)
			size += n.messageBytes(id, user, message)
		}
		isFull := len(ids) == limit || size >= maxPageBytes
		if isFull && i+1 < len(missed) {
			consumed = missed[:i+1]
			break
		}
	}
	var refs []room.MessageRef
	var events [][]byte
	err = n.view(func() (err error) {
		if consumed != nil {
			changes.Position = n.positionAfter(start, consumed)
			changes.Next = changes.Position
		}
		refs, err = n.state.Messages(id, user, ids)
		events = n.journal.copyContents(refs)
		return err
	})
	if err != nil {
		return Changes{}, err
	}
	changes.Messages, err = decodeMessages(id, refs, events)
	return changes, err
}

// missedInRoom completes a backlog and returns the room's records in it. It fails if the user is
// not a member, and returns ErrPositionGone if the records cannot be listed. Call it inside n.view.
func (n *Node) missedInRoom(id room.ID, user string, unseen *backlog) ([]record, error) {
	if _, err := n.state.Messages(id, user, nil); err != nil { // checks the membership
		return nil, err
	}
	n.extendBacklog(unseen, math.MaxInt)
	if unseen.reset != nil {
		return nil, fmt.Errorf("%w: %s", ErrPositionGone, unseen.reset.Reason)
	}
	if n.state.DeletedAllIn(id, unseen.missed) {
		return nil, fmt.Errorf("%w: all messages of a user have been deleted", ErrPositionGone)
	}
	var records []record
	for _, number := range unseen.missed {
		r := n.journal.record(number)
		if r.room == id {
			records = append(records, r)
			continue
		}
		e, _ := room.DecodeEvent(n.journal.event(r)) // a corrupt entry has no kind
		changesBlock := e.Kind == room.Blocked || e.Kind == room.Unblocked
		if changesBlock && e.By == user && n.state.WasEverMember(id, e.Target) {
			return nil, fmt.Errorf("%w: you have blocked or unblocked a member", ErrPositionGone)
		}
	}
	return records, nil
}

// positionAfter advances a copy of the start cursor past the given records, and returns its text.
// Call it inside n.view.
func (n *Node) positionAfter(start cursor, records []record) string {
	seen := start.seen.Clone()
	for _, r := range records {
		seen[n.journal.origins[r.origin].origin] = uint64(r.seq)
	}
	return cursor{seen: seen, sum: n.journal.checksum(seen)}.String()
}

// messageBytes returns the stored size of a message's current version, or 0 if the user cannot read
// it.
func (n *Node) messageBytes(id room.ID, user string, message room.ID) (size int) {
	_ = n.view(func() error { // if the history is damaged, the caller's next read fails too
		ref, err := n.state.Message(id, user, message)
		if err == nil && !ref.Deleted {
			size = int(n.journal.record(ref.Record).commandBytes)
		}
		return nil
	})
	return size
}
