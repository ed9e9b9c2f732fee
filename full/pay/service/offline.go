package service

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"dongne/full/internal/serve"
	"dongne/full/pay/node"
)

// RunOfflineCommand runs the verify or export command. Both read the logs directly, so the server
// must be stopped. For any other arguments, handled is false.
func RunOfflineCommand(args []string) (exitCode int, handled bool) {
	commands := map[string]func(context.Context, node.Config, io.Writer) error{
		"verify": node.Verify,
		"export": node.Export,
	}
	if len(args) != 1 || commands[args[0]] == nil {
		return 0, false
	}
	env := serve.NewSettings(serve.Env(Vars, os.Getenv))
	env.OptionalAuthURL = true // these commands do not listen
	config, err := ReadConfig(env, os.Stderr)
	if err == nil {
		// Handle SIGPIPE, SIGINT and SIGTERM, which would otherwise kill the process before it has
		// deleted its temporary files.
		signal.Ignore(syscall.SIGPIPE)
		ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
		defer stop()
		context.AfterFunc(ctx, stop) // a second signal kills the process immediately
		err = commands[args[0]](ctx, config, os.Stdout)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1, true
	}
	return 0, true
}
