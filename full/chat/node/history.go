package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"dongne/full/chat/room"
	"dongne/full/internal/history/checkpoint"
)

// The methods in this file copy encoded events out of the history while holding Node.mu, and decode
// them after releasing it.

// ErrInvalidQuery means that a query parameter, such as a cursor or a filter, is invalid.
var ErrInvalidQuery = errors.New("invalid query")

// maxPageBytes limits the memory for a page of messages. The page ends with the message that brings
// their stored size to this limit.
const maxPageBytes = 512 << 10

// Rooms returns a page of a user's rooms, most recently active first. cursor is "" for the first
// page. next is the cursor of the next page, or "" after the last one.
func (n *Node) Rooms(
	user string, filter room.Filter, cursor string, limit int,
) (rooms []room.Room, next string, err error) {
	var afterActivity, afterID room.ID
	if cursor != "" {
		activity, id, _ := strings.Cut(cursor, ".")
		afterActivity, afterID, err = parseIDs(activity, id)
		if err != nil {
			return nil, "", fmt.Errorf("%w: cursor %q: use the value of next from the previous page",
				ErrInvalidQuery, cursor)
		}
	}
	var events [][]byte
	err = n.view(func() error {
		var more bool
		rooms, more = n.state.Rooms(user, filter, afterActivity, afterID, limit, n.config.Now())
		if more {
			last := rooms[len(rooms)-1].ID
			next = n.state.Activity(last, user).String() + "." + last.String()
		}
		for _, r := range rooms {
			events = append(events, n.journal.copyContent(r.Latest))
		}
		return nil
	})
	if err != nil {
		return nil, "", err
	}
	for i := range rooms {
		if err := setLastMessage(&rooms[i], events[i]); err != nil {
			return nil, "", err
		}
	}
	return rooms, next, nil
}

// Unread counts a user's unread messages.
func (n *Node) Unread(user string) (total room.Unread, err error) {
	err = n.view(func() error {
		total = n.state.Unread(user, n.config.Now())
		return nil
	})
	return total, err
}

// Channels returns a page of the channels that a user can join or has joined, oldest first. It
// returns only channels whose name contains the filter text. next is the cursor of the next page,
// or "" after the last one.
func (n *Node) Channels(
	user, filter, cursor string, limit int,
) (page []room.ChannelSummary, next string, err error) {
	if len(filter) > room.MaxNameBytes || !utf8.ValidString(filter) {
		return nil, "", fmt.Errorf("%w: name %.40q: want at most %d bytes of UTF-8",
			ErrInvalidQuery, filter, room.MaxNameBytes)
	}
	after, err := parseQueryID("cursor", cursor)
	if err != nil {
		return nil, "", err
	}
	n.mu.RLock()
	defer n.mu.RUnlock()
	page, last := n.state.Channels(user, filter, after, limit, n.config.Now())
	if last != 0 {
		next = last.String()
	}
	return page, next, nil
}

// Room returns a room as a user sees it. It fails if the room does not exist or the user is not a
// member.
func (n *Node) Room(id room.ID, user string) (room.Room, error) {
	var r room.Room
	var last []byte
	err := n.view(func() (err error) {
		r, err = n.state.Room(id, user)
		last = n.journal.copyContent(r.Latest)
		return err
	})
	if err != nil {
		return r, err
	}
	err = setLastMessage(&r, last)
	return r, err
}

// ReadPositions returns the last message that each other member of a small room has read. It fails
// if the user is not a member.
func (n *Node) ReadPositions(id room.ID, user string) (map[string]room.ID, error) {
	n.mu.RLock()
	defer n.mu.RUnlock()
	return n.state.Reads(id, user)
}

// Blocks returns one page of the users whom a user blocks, and reports whether there are more. The
// page is sorted, and holds up to limit names that are greater than the after argument.
func (n *Node) Blocks(user, after string, limit int) (names []string, more bool) {
	n.mu.RLock()
	defer n.mu.RUnlock()
	return n.state.Blocks(user, after, limit)
}

// HasActed reports whether this node has seen the user act; see [room.State.HasActed].
func (n *Node) HasActed(name string) bool {
	n.mu.RLock()
	defer n.mu.RUnlock()
	return n.state.HasActed(name)
}

// SharesRoom reports whether two users are members of the same room.
func (n *Node) SharesRoom(name, other string) bool {
	n.mu.RLock()
	defer n.mu.RUnlock()
	return n.state.SharesRoom(name, other)
}

// IsBlocking reports whether the first user blocks the second. With a shared store, the result
// reflects every write that any node acknowledged before the call. If the store does not confirm
// that in time, IsBlocking fails with ErrStoreUnavailable.
func (n *Node) IsBlocking(ctx context.Context, user, other string) (bool, error) {
	err := n.log.refresh(ctx, &room.Event{Kind: room.Blocked, By: user, Target: other})
	if err != nil {
		return false, err
	}
	n.mu.RLock()
	defer n.mu.RUnlock()
	return n.state.IsBlocking(user, other), nil
}

// setLastMessage sets r.Last to the message in an encoded event, unless the room has no messages.
func setLastMessage(r *room.Room, event []byte) error {
	if r.Latest.ID == 0 {
		return nil
	}
	m, err := decodeMessage(r.ID, r.Latest, event)
	r.Last = &m
	return err
}

// History returns a page of a room's messages, oldest first. The before and after arguments are
// message IDs that bound the page and are not part of it. If both are "", the page contains the
// newest messages. History fails if the user is not a member.
//
// The result next is the bound for the following page, or "" if there are no more messages. If the
// after argument was set, pass next as the after argument of the following call. Otherwise, pass it
// as the before argument.
func (n *Node) History(
	id room.ID, user, before, after string, limit int,
) (messages []room.Message, next string, err error) {
	beforeID, err := parseQueryID("before", before)
	if err != nil {
		return nil, "", err
	}
	afterID, err := parseQueryID("after", after)
	if err != nil {
		return nil, "", err
	}
	var refs []room.MessageRef
	var events [][]byte
	var more bool
	err = n.view(func() (err error) {
		refs, more, err = n.state.History(id, user, beforeID, afterID, limit)
		if afterID == 0 {
			slices.Reverse(refs) // a short page must keep the newest messages
		}
		events = n.journal.copyContentsUpTo(refs, maxPageBytes)
		return err
	})
	if err != nil {
		return nil, "", err
	}
	messages, err = decodeMessages(id, refs[:len(events)], events)
	if err != nil {
		return nil, "", err
	}
	if more || len(messages) < len(refs) {
		next = messages[len(messages)-1].ID.String()
	}
	if afterID == 0 {
		slices.Reverse(messages)
	}
	return messages, next, nil
}

// parseIDs parses two IDs, and returns the first error.
func parseIDs(first, second string) (room.ID, room.ID, error) {
	firstID, firstErr := room.ParseID(first)
	secondID, secondErr := room.ParseID(second)
	return firstID, secondID, cmp.Or(firstErr, secondErr)
}

// parseQueryID parses the ID in the query parameter with the given name. It returns 0 for "".
func parseQueryID(name, value string) (room.ID, error) {
	if value == "" {
		return 0, nil
	}
	id, err := room.ParseID(value)
	if err != nil {
		return 0, fmt.Errorf("%w: %s %q: %v", ErrInvalidQuery, name, value, err)
	}
	return id, nil
}

// Message returns one message of a room. It fails if the user is not a member or cannot see the
// message.
func (n *Node) Message(id room.ID, user string, message room.ID) (room.Message, error) {
	var ref room.MessageRef
	var event []byte
	err := n.view(func() (err error) {
		ref, err = n.state.Message(id, user, message)
		event = n.journal.copyContent(ref)
		return err
	})
	if err != nil {
		return room.Message{}, err
	}
	return decodeMessage(id, ref, event)
}

// copyContent returns a copy of the encoded event that has a message's content. It returns nil for a
// deleted message and for the zero reference.
func (j *journal) copyContent(ref room.MessageRef) []byte {
	if ref.ID == 0 || ref.Deleted {
		return nil
	}
	return j.copyEvent(ref.Record)
}

// diskReadTime is the duration above which a read of one message has probably waited for the disk.
const diskReadTime = 30 * time.Microsecond

// copyContents returns the result of copyContent for each reference.
func (j *journal) copyContents(refs []room.MessageRef) [][]byte {
	return j.copyContentsUpTo(refs, math.MaxInt)
}

// copyContentsUpTo is like copyContents, but stops once it has copied maxBytes.
//
// A room's messages are scattered over the files, so each can need two disk reads. After the first
// such message, this method prefetches the remaining ones. It does not prefetch earlier, because
// the system calls would slow down the pages that are already in memory.
func (j *journal) copyContentsUpTo(refs []room.MessageRef, maxBytes int) [][]byte {
	size := 0
	events := make([][]byte, len(refs))
	prefetched := false
	for i, ref := range refs {
		start := time.Now()
		events[i] = j.copyContent(ref)
		size += len(events[i])
		if size >= maxBytes {
			return events[:i+1]
		}
		if !prefetched && time.Since(start) > diskReadTime {
			j.prefetchContents(refs[i+1:])
			prefetched = true
		}
	}
	return events
}

// prefetchContents starts the disk reads that copyContent needs for the references. A record
// has the position of its command, so all records are loaded first.
func (j *journal) prefetchContents(refs []room.MessageRef) {
	for _, ref := range refs {
		checkpoint.Prefetch(j.records.Locate(int(ref.Record)))
	}
	for _, ref := range refs {
		r := j.record(ref.Record)
		checkpoint.Prefetch(j.commands.Locate(r.command, int(r.commandBytes)))
	}
}

// decodeMessages decodes several messages of one room. events is the result of copyContents(refs).
func decodeMessages(id room.ID, refs []room.MessageRef, events [][]byte) ([]room.Message, error) {
	messages := make([]room.Message, len(refs))
	for i, ref := range refs {
		m, err := decodeMessage(id, ref, events[i])
		if err != nil {
			return nil, err
		}
		messages[i] = m
	}
	return messages, nil
}

// decodeMessage decodes the result of copyContent for a message of a room. For a deleted message, it
// returns a placeholder without content.
func decodeMessage(id room.ID, ref room.MessageRef, event []byte) (room.Message, error) {
	if ref.Deleted {
		at := room.Time(ref.ID.UnixMilli())
		return room.Message{ID: ref.ID, Room: id, From: ref.Author, At: at, Deleted: true}, nil
	}
	e, err := room.DecodeEvent(event)
	if err != nil {
		return room.Message{}, fmt.Errorf("chat: message %s: %w", ref.ID, err)
	}
	return e.ToMessage(ref.ID), nil
}

// readStoredMessage returns the message that an update refers to.
func (j *journal) readStoredMessage(stored room.StoredMessage) (room.Message, error) {
	// decodeMessage uses the room ID only for a deleted message, so 0 will do.
	return decodeMessage(0, room.MessageRef{ID: stored.ID}, j.copyEvent(stored.Record))
}
