package node

import (
	"context"
	"errors"
	"flag"
	"fmt"

	"dongne/chat/room"
	"dongne/internal/sharedlog/store"
	"dongne/internal/terminal"
)

const usage = `Usage:

  chat erase    takes the texts of deleted messages out of this node's log, and of those that are older than MESSAGE_RETENTION.
                The node must not run. Each node has its own log: do it on all.

The environment is that of chat: the log is in DATA_DIR. Logs that processes share, where STORE says, stay as they are.
`

// Help is for the -h of chat.
const Help = "erase takes deleted messages off the disk, while chat does not run; it takes -h."

// Commands are those of chat, in the environment that getenv says.
func Commands(getenv func(string) string) *terminal.Set {
	erase := func(ctx context.Context, c *terminal.Command, args []string) (int, error) {
		rest, err := c.Parse(flag.NewFlagSet("erase", flag.ContinueOnError), args)
		if err != nil {
			return terminal.Failed, err
		}
		if len(rest) > 0 {
			return terminal.Failed, errors.New("erase wants no arguments")
		}
		return erase(ctx, c, getenv)
	}
	return &terminal.Set{Service: "chat", Port: 1, Usage: usage, Funcs: map[string]terminal.Func{"erase": erase}}
}

func erase(ctx context.Context, c *terminal.Command, getenv func(string) string) (int, error) {
	s, err := store.Open(store.Where(getenv), getenv("DATA_DIR"), "chat")
	if err != nil {
		return terminal.Failed, fmt.Errorf("STORE: %w", err)
	}
	if s.Shared() {
		return terminal.Failed, errors.New("STORE: the log is shared, and nothing can be taken out of it")
	}
	if _, err := s.Exists(ctx); err != nil {
		return terminal.Failed, err
	}
	kept, err := room.ParseRetention(getenv("MESSAGE_RETENTION"))
	if err != nil {
		return terminal.Failed, fmt.Errorf("MESSAGE_RETENTION: %w", err)
	}
	done, err := Erase(ctx, getenv("DATA_DIR"), kept, c.Now())
	if err != nil {
		return terminal.Failed, err
	}
	fmt.Fprintf(c.Stdout, "%s: %s texts erased, in a log of %s entries\n", getenv("DATA_DIR"), terminal.Grouped(int64(done.Messages)), terminal.Grouped(int64(done.Entries)))
	return terminal.Good, nil
}
