package node

import (
	"context"
	"math"

	"dongne/full/chat/room"
)

// An ExportLine is one line of a user's data export. Exactly one field is set: Export in the first
// line, End in the last line, and one of the other fields in between.
type ExportLine struct {
	Export  *ExportHeader      `json:"export,omitempty"`
	Room    *room.ExportedRoom `json:"room,omitempty"`
	Block   *ExportBlock       `json:"block,omitempty"`
	Message *room.Message      `json:"message,omitempty"`
	End     *ExportFooter      `json:"end,omitempty"`
}

// An ExportHeader identifies the user and the time at which the export started.
type ExportHeader struct {
	User string    `json:"user"`
	At   room.Time `json:"at"`
}

// An ExportBlock names a blocked user.
type ExportBlock struct {
	User string `json:"user"`
}

// An ExportFooter contains the number of lines of each kind.
type ExportFooter struct {
	Rooms    int `json:"rooms"`
	Blocks   int `json:"blocks"`
	Messages int `json:"messages"`
}

// Export calls write for each line of a user's data: their rooms, blocks and messages. It reads the
// data in pages, so changes during the export may be missing. It stops at the first error.
func (n *Node) Export(ctx context.Context, user string, write func(ExportLine) error) error {
	header := ExportHeader{User: user, At: room.Time(n.config.Now().UnixMilli())}
	if err := write(ExportLine{Export: &header}); err != nil {
		return err
	}
	rooms, err := n.exportRooms(user, write)
	if err != nil {
		return err
	}
	// One page suffices, as room.MaxBlocksPerUser limits the list.
	blocked, _ := n.Blocks(user, "", math.MaxInt)
	for _, name := range blocked {
		if err := write(ExportLine{Block: &ExportBlock{User: name}}); err != nil {
			return err
		}
	}
	messages, err := n.exportMessages(ctx, user, write)
	if err != nil {
		return err
	}
	footer := ExportFooter{Rooms: rooms, Blocks: len(blocked), Messages: messages}
	return write(ExportLine{End: &footer})
}

// exportRooms writes one line for each of a user's rooms, and returns the number of lines.
func (n *Node) exportRooms(user string, write func(ExportLine) error) (int, error) {
	var from room.ExportCursor
	count := 0
	for {
		n.mu.RLock()
		rooms, next, more := n.state.ExportRooms(user, from)
		n.mu.RUnlock()
		for i := range rooms {
			if err := write(ExportLine{Room: &rooms[i]}); err != nil {
				return 0, err
			}
		}
		count += len(rooms)
		if !more {
			return count, nil
		}
		from = next
	}
}

// exportMessages writes one line for each of a user's messages, and returns the number of lines.
func (n *Node) exportMessages(
	ctx context.Context, user string, write func(ExportLine) error,
) (int, error) {
	var from room.ExportCursor
	count := 0
	for {
		messages, next, more, err := n.readExportPage(ctx, user, from)
		if err != nil {
			return 0, err
		}
		for i := range messages {
			if err := write(ExportLine{Message: &messages[i]}); err != nil {
				return 0, err
			}
		}
		count += len(messages)
		if !more {
			return count, nil
		}
		from = next
	}
}

// readExportPage reads a page of a user's messages. It holds a permit of n.scans only while it
// reads, so that a slow client does not block searches and other exports.
func (n *Node) readExportPage(
	ctx context.Context, user string, from room.ExportCursor,
) (messages []room.Message, next room.ExportCursor, more bool, err error) {
	if err := n.scans.acquire(ctx); err != nil {
		return nil, from, false, err
	}
	defer n.scans.release()
	var roomID room.ID
	var refs []room.MessageRef
	var events [][]byte
	err = n.view(func() error {
		roomID, refs, next, more = n.state.ExportMessages(user, from)
		events = n.journal.copyContents(refs)
		return nil
	})
	if err != nil {
		return nil, from, false, err
	}
	messages, err = decodeMessages(roomID, refs, events)
	return messages, next, more, err
}
