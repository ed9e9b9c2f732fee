package node

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"dongne/full/chat/room"
	"dongne/full/internal/serve"
	"dongne/full/internal/sharedlog/store"
	"dongne/full/internal/terminal"
	"dongne/full/internal/units"
)

const usage = `Usage:

  chat erase    Permanently remove the content of deleted messages, and of messages older than
                MESSAGE_RETENTION, from this node's log. Stop the node first. Each node has its
                own log, so run the command on every node.

The command reads the same environment variables as chat, and finds the log in DATA_DIR.
It cannot erase messages from a shared store (see STORE), so move that data to files first.
It does not change backups, or a store or directory that the data was moved from or to.
`

// CommandHelp is the line that describes [Command] in the output of chat -h.
const CommandHelp = "erase removes deleted messages from disk while chat is stopped; see erase -h."

// Command returns the command "chat erase". It reads chat's variables from getenv.
func Command(getenv func(string) string) serve.Command {
	run := func(ctx context.Context, c *terminal.Command, args []string) (int, error) {
		if err := runErase(ctx, c, args, serve.NewSettings(getenv)); err != nil {
			return terminal.ExitFailed, err
		}
		return terminal.ExitOK, nil
	}
	set := &terminal.Set{
		Service: "chat",
		Port:    1,
		Usage:   usage,
		Funcs:   map[string]terminal.Func{"erase": run},
	}
	return set.Dispatch
}

// runErase erases the log in DATA_DIR and prints a summary. It fails if STORE is a shared store.
func runErase(ctx context.Context, c *terminal.Command, args []string, env *serve.Settings) error {
	rest, err := c.Parse(flag.NewFlagSet("erase", flag.ContinueOnError), args)
	if err != nil {
		return err
	}
	if len(rest) > 0 {
		return fmt.Errorf("unexpected argument %q: erase has no arguments", rest[0])
	}
	env.OptionalAuthURL = true // the command does not listen
	dir := env.String("DATA_DIR")
	location := store.Read(env)
	retention := serve.Parse(env, "MESSAGE_RETENTION", room.ParseRetention)
	if err := env.Err(); err != nil {
		return err
	}
	if err := serve.RejectSmallData("chat", dir); err != nil {
		return err
	}
	s, err := store.Open(location, dir, "chat")
	if err != nil {
		return err
	}
	if s.Shared() {
		return errors.New("STORE: cannot erase messages from a shared store; erase requires STORE=file, " +
			"so first run `chat move file`")
	}
	if _, err := s.Exists(ctx); err != nil {
		return err
	}
	erased, err := Erase(ctx, dir, retention, c.Now())
	if err != nil {
		return err
	}
	fmt.Fprintf(c.Stdout, "%s: message texts erased: %s, log entries: %s\n",
		dir, units.Grouped(erased.Messages), units.Grouped(erased.Entries))
	return warnOfOldCopies(c.Stderr, dir)
}

// warnOfOldCopies prints a warning for each subdirectory of dir that "chat move" has left behind.
// Such a directory can contain a copy of the erased messages.
func warnOfOldCopies(w io.Writer, dir string) error {
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		if store.IsMoveDirectory(entry.Name()) {
			fmt.Fprintf(w, "warning: %s is an old copy and may still contain erased messages; delete it, "+
				"and the data in any store that chat no longer uses\n", filepath.Join(dir, entry.Name()))
		}
	}
	return err
}
