// Chat is a messaging service with rooms, message history and read positions. Each user receives
// all of their updates on one resumable stream.
//
// Several chat nodes can run together, and a client can resume its stream on any of them. With
// STORE=file, each node has its own durable log, accepts writes independently, and replicates its
// entries by gossip. With a shared store, such as STORE=postgres://..., the rooms are distributed over
// logs that all nodes share. All nodes then see a room's messages in the same order, and a node
// that cannot reach the store rejects writes.
//
// If you are new to the code, first read starters/minichat, which has the main idea in one file.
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
	"embed"
	"errors"
	"io"
	"os"

	"dongne/chat/node"
	"dongne/internal/backup"
	"dongne/internal/chatlayout"
	"dongne/internal/history/checkpoint"
	"dongne/internal/serve"
	"dongne/internal/web"
)

//go:embed openapi.yaml
var openapi []byte

//go:embed page.html page.css page
var pageFiles embed.FS

// page serves chat's web page. Its Content Security Policy allows images from any HTTPS origin,
// because a room can be about an item whose picture is on a CDN.
var page = serve.PageWith(web.Page(pageFiles), "form-action 'none'; img-src 'self' data: https:")

//go:embed client.js
var client []byte

//go:embed worker.js
var worker []byte

func main() {
	serve.Program{
		About: "chat: rooms, message history, and one resumable event stream per user\n\n" +
			node.CommandHelp + "\n" + backup.Help,
		Vars: Vars,
		Run:  run,
		Commands: []serve.Command{
			node.Command(serve.Env(Vars, os.Getenv)),
			backup.Command("chat", Vars, node.NewCounter(),
				backup.Layout{Service: "chat", Convert: chatlayout.Convert}),
		},
	}.Main()
}

// run opens the node and serves requests until ctx is done. If the node's history files turn out to
// be damaged, run opens the node again, which rebuilds them.
func run(ctx context.Context, getenv func(string) string, stdout io.Writer) error {
	config, err := ReadConfig(getenv, stdout)
	if err != nil {
		return err
	}
	return checkpoint.RunWithRebuild(ctx, config.Logger(), func(ctx context.Context) error {
		c, err := Open(ctx, config)
		if err != nil {
			return err
		}
		err = serve.Run(ctx, getenv, stdout, c.Describe(openapi))
		return errors.Join(err, c.Close())
	})
}
