package node

import (
	"context"
	"errors"
	"flag"
	"fmt"

	"dongne/chat/room"
	"dongne/internal/serve"
	"dongne/internal/sharedlog/store"
	"dongne/internal/terminal"
)

const usage = `Usage:

  chat erase    takes the texts of deleted messages out of this node's log, and of those that are older than MESSAGE_RETENTION.
                The node must not run. Each node has its own log: do it on all.

The environment is that of chat: the log is in DATA_DIR. Logs that processes share, where STORE says, stay as they are.
`

// CommandHelp is the line about Command in chat's -h.
const CommandHelp = "erase takes deleted messages off the disk, while chat does not run; it takes -h."

// Command returns the command "chat erase". It reads chat's variables from getenv.
func Command(getenv func(string) string) serve.Command {
	run := func(ctx context.Context, c *terminal.Command, args []string) (int, error) {
		if err := runErase(ctx, c, args, serve.NewSettings(getenv)); err != nil {
			return terminal.Failed, err
		}
		return terminal.Good, nil
	}
	set := &terminal.Set{Service: "chat", Port: 1, Usage: usage, Funcs: map[string]terminal.Func{"erase": run}}
	return set.Dispatch
}

func runErase(ctx context.Context, c *terminal.Command, args []string, env *serve.Settings) error {
	rest, err := c.Parse(flag.NewFlagSet("erase", flag.ContinueOnError), args)
	if err != nil {
		return err
	}
	if len(rest) > 0 {
		return errors.New("erase wants no arguments")
	}
	env.AnyHost = true // the command does not listen
	dir, where := env.String("DATA_DIR"), store.Read(env)
	kept := serve.Parse(env, "MESSAGE_RETENTION", room.ParseRetention)
	if err := env.Err(); err != nil {
		return err
	}
	s, err := store.Open(where, dir, "chat")
	if err != nil {
		return err
	}
	if s.Shared() {
		return errors.New("STORE: the log is shared, and nothing can be taken out of it")
	}
	if _, err := s.Exists(ctx); err != nil {
		return err
	}
	done, err := Erase(ctx, dir, kept, c.Now())
	if err != nil {
		return err
	}
	fmt.Fprintf(c.Stdout, "%s: %s texts erased, in a log of %s entries\n",
		dir, terminal.Grouped(int64(done.Messages)), terminal.Grouped(int64(done.Entries)))
	return nil
}
