// Chat is a messaging service with rooms, message history and read positions. Each user receives
// all of their updates on one resumable stream.
//
// Several chat nodes can run together, and a client can resume its stream on any of them. With
// STORE=file, each node has its own durable log, accepts writes independently, and replicates its
// entries by gossip. With a shared store, such as STORE=postgres://..., the rooms are distributed over
// logs that all nodes share. All nodes then see a room's messages in the same order, and a node
// that cannot reach the store rejects writes.
//
// If you are new to the code, first read the small chat, which has the main idea in one file.
//
// Run chat -h for the settings. In the full code, start with the function run below, and then see
// these packages:
//
//   - api has the routes.
//   - node is one running process.
//   - room is the state machine.
//   - stream serves the event streams.
//   - notify sends push notifications and webhooks.
package main

import (
	"context"
	_ "embed"
	"errors"
	"io"
	"os"

	"dongne/full/chat/node"
	"dongne/full/chat/service"
	"dongne/full/internal/backup"
	"dongne/full/internal/chatlayout"
	"dongne/full/internal/history/checkpoint"
	"dongne/full/internal/serve"
)

//go:embed openapi.yaml
var openapi []byte

func main() {
	serve.Program{
		About: "chat: rooms, message history, and one resumable event stream per user\n\n" +
			node.CommandHelp + "\n" + backup.Help,
		Vars: service.Vars,
		Run:  run,
		Commands: []serve.Command{
			node.Command(serve.Env(service.Vars, os.Getenv)),
			backup.Command("chat", service.Vars, node.NewCounter(),
				backup.Layout{Service: "chat", Convert: chatlayout.Convert}),
		},
	}.Main()
}

// run opens the node and serves requests until ctx is done. If the node's history files turn out to
// be damaged, run opens the node again, which rebuilds them.
func run(ctx context.Context, getenv func(string) string, stdout io.Writer) error {
	config, err := service.ReadConfig(getenv, stdout)
	if err != nil {
		return err
	}
	return checkpoint.RunWithRebuild(ctx, config.Logger(), func(ctx context.Context) error {
		c, err := service.Open(ctx, config)
		if err != nil {
			return err
		}
		err = serve.Run(ctx, getenv, stdout, c.Describe(openapi))
		return errors.Join(err, c.Close())
	})
}
