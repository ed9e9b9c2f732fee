package node

import (
	"dongne/full/chat/room"
	"dongne/full/internal/backup"
	"dongne/full/internal/chatlayout"
	"dongne/full/internal/gossip"
)

// A Counter is chat's [backup.Counter]. It counts the rooms and messages in a log, including the
// deleted messages.
type Counter struct {
	rooms    map[room.ID]struct{} // a set, because two nodes may create the same direct room
	messages int
}

// NewCounter returns a Counter for an empty log.
func NewCounter() *Counter { return &Counter{rooms: map[room.ID]struct{}{}} }

// Add implements [backup.Counter]. It ignores items that are not slots of the event log.
func (c *Counter) Add(item backup.Item) error {
	isShard := chatlayout.IsShardLog(item.Name)
	isEventLog := isShard || item.Name == logName || item.Name == chatlayout.ImportedLog
	if item.Kind != backup.Slot || !isEventLog {
		return nil
	}
	commands, err := backup.Commands(item)
	if err != nil {
		return err
	}
	for _, command := range commands {
		data := command.Data
		if !isShard {
			entry, err := gossip.ParseEntry(data)
			if err != nil {
				return err
			}
			data = entry.Data
		}
		e, err := room.DecodeEvent(data)
		if err != nil {
			continue // a running node also ignores an event that it cannot decode
		}
		switch e.Kind {
		case room.Created:
			c.rooms[e.Room] = struct{}{}
		case room.Posted:
			c.messages++
		}
	}
	return nil
}

// Summary implements [backup.Counter].
func (c *Counter) Summary() (string, error) {
	return backup.Count(len(c.rooms), "room") + ", " + backup.Count(c.messages, "message"), nil
}
