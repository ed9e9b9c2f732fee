// Pay: double-entry transfers as a platform: accounts, transfers, holds, refunds, claimable transfers, statements, and an
// outbox with signed webhooks.
//
// Every request is one entry of a log, and is answered once that is durable; the books are what the log says. With
// STORE=etcd://… several processes share the logs, and any of them takes any request.
//
//	PORT              8085      port to listen on
//	DATA_DIR          data/pay  folder of the logs and snapshots
//	STORE             file      file, or etcd://host:port,host:port[/prefix]; -h says how with users and TLS
//	SHARDS            1         how many logs the accounts are spread over, 1 to 64; fixed by the first process that uses them
//	WEBHOOKS_PRIVATE  false     whether webhooks may go to private addresses, and without TLS
//
// and what every service has. The days of an account's limits begin in the time zone TZ of the process that opened it. A caller sees and
// moves what is his own; a token with the scope pay:read shows everything, one with pay:write moves it, too. With the same environment, and
// no pay running on that folder,
//
//	go run ./pay verify    replays the logs, checks all that must hold, and prints each shard's hash; exit code 1 if not
//	go run ./pay export    writes the journal, an event a line
package main

import (
	"cmp"
	"context"
	"embed"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"strconv"

	"dongne/internal/backup"
	"dongne/internal/serve"
	"dongne/internal/sharedlog/store"
	"dongne/internal/web"
	"dongne/pay/api"
	"dongne/pay/node"
)

//go:embed openapi.yaml
var openapi []byte

//go:embed page.html page.css page.js
var pageFiles embed.FS

var page = web.Page(pageFiles)

var vars = append(append(serve.Common("pay", 8085), store.Vars...),
	serve.Var{Name: "SHARDS", Default: "1", Help: "how many logs the accounts are spread over, 1 to 64; fixed by the first process"},
	serve.Var{Name: "WEBHOOKS_PRIVATE", Default: "false", Help: "whether webhooks may go to private addresses, and without TLS"},
)

func main() {
	backup.MainWithCounter("pay", vars, &node.Counter{})
	if done, err := offline(os.Args[1:], os.Getenv, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	} else if !done {
		serve.Main("pay: accounts, transfers, holds and refunds on a durable log\n\n"+
			"With arguments it does something else: verify checks the logs, export writes the journal. "+backup.Help, vars, run)
	}
}

func run(ctx context.Context, getenv func(string) string, stdout io.Writer) error {
	config, err := configure(getenv, stdout)
	if err != nil {
		return err
	}
	n, err := node.Open(ctx, config)
	if err != nil {
		return err
	}
	return errors.Join(serve.Run(ctx, getenv, stdout, service(n)), n.Close())
}

// offline does what the only argument says, if it is one of its two.
func offline(args []string, lookup func(string) string, stdout io.Writer) (done bool, err error) {
	commands := map[string]func(context.Context, node.Config, io.Writer) error{"verify": node.Verify, "export": node.Export}
	if len(args) != 1 || commands[args[0]] == nil {
		return false, nil
	}
	config, err := configure(serve.Env(vars, lookup), os.Stderr)
	if err == nil {
		err = commands[args[0]](context.Background(), config, stdout) // a signal ends the process: nothing is half written
	}
	return true, err
}

func configure(getenv func(string) string, stdout io.Writer) (node.Config, error) {
	shards, err1 := serve.Int(getenv, "SHARDS", 1, 64)
	private, err2 := strconv.ParseBool(getenv("WEBHOOKS_PRIVATE"))
	if err2 != nil {
		err2 = fmt.Errorf("WEBHOOKS_PRIVATE=%q: want true or false", getenv("WEBHOOKS_PRIVATE"))
	}
	logger, err3 := serve.NewLogger(getenv, stdout)
	return node.Config{
		Name: fmt.Sprintf("pay/%d", os.Getpid()), Store: store.Where(getenv), Dir: getenv("DATA_DIR"), Shards: shards,
		WebhooksPrivate: private, Now: serve.Now, Rand: rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())), Logger: logger,
	}, cmp.Or(err1, err2, err3)
}

func service(n *node.Node) serve.Service {
	routes := api.Routes(n, serve.Page(page))
	return serve.Service{Name: "pay", OpenAPI: openapi, Routes: routes, Strict: api.Changes(routes), Metrics: n.Metrics, Ready: n.Ready, Lost: n.Lost}
}
