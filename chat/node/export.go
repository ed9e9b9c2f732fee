package node

import (
	"context"
	"math"

	"dongne/chat/room"
)

// An Exported is one line of what chat has of a user: one of these, and nothing else. The first line is Export, the last one End.
type Exported struct {
	Export  *ExportBegin  `json:"export,omitempty"`
	Room    *room.OwnRoom `json:"room,omitempty"`
	Block   *ExportBlock  `json:"block,omitempty"`
	Message *room.Message `json:"message,omitempty"`
	End     *ExportEnd    `json:"end,omitempty"`
}

type (
	// ExportBegin says of whom the lines are, and when they were asked for.
	ExportBegin struct {
		User string    `json:"user"`
		At   room.Time `json:"at"`
	}
	// ExportBlock is somebody whom the user blocks.
	ExportBlock struct {
		User string `json:"user"`
	}
	// ExportEnd says how many lines of each kind there were.
	ExportEnd struct {
		Rooms    int `json:"rooms"`
		Blocks   int `json:"blocks"`
		Messages int `json:"messages"`
	}
)

// Export writes all that this node has of a user, some at a time. What comes meanwhile may be missing.
func (n *Node) Export(ctx context.Context, user string, write func(Exported) error) error {
	err := write(Exported{Export: &ExportBegin{user, room.Time(n.config.Now().UnixMilli())}})
	emit := func(line Exported) { // keeps the first error
		if err == nil {
			err = write(line)
		}
	}
	var end ExportEnd
	for at, more := (room.Place{}), true; more && err == nil; {
		var rooms []room.OwnRoom
		n.mu.RLock()
		rooms, at, more = n.state.OwnRooms(user, at)
		n.mu.RUnlock()
		for i := range rooms {
			emit(Exported{Room: &rooms[i]})
		}
		end.Rooms += len(rooms)
	}
	blocked, _ := n.Blocks(user, "", math.MaxInt) // about room.BlocksPerUserMax at most
	for _, name := range blocked {
		emit(Exported{Block: &ExportBlock{name}})
	}
	end.Blocks = len(blocked)
	for at, more := (room.Place{}), true; more && err == nil; {
		var messages []room.Message
		messages, at, more, err = n.ownMessages(ctx, user, at)
		for i := range messages {
			emit(Exported{Message: &messages[i]})
		}
		end.Messages += len(messages)
	}
	emit(Exported{End: &end})
	return err
}

// ownMessages reads some of a user's messages. While they are written to a slow client, others may read.
func (n *Node) ownMessages(ctx context.Context, user string, from room.Place) (messages []room.Message, next room.Place, more bool, err error) {
	if err := n.reading.acquire(ctx); err != nil {
		return nil, from, false, err
	}
	defer n.reading.release()
	n.mu.RLock()
	of, lines, next, more := n.state.OwnMessages(user, from)
	records := n.journal.all(lines)
	n.mu.RUnlock()
	messages, err = n.journal.messages(of, lines, records)
	return messages, next, more, err
}
