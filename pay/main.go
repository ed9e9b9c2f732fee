// Pay is a payments service built on a double-entry ledger. It provides accounts, transfers, holds,
// refunds, claimable transfers, statements, and events that are delivered by signed webhooks.
//
// Each write is appended to a log and acknowledged once it is durable. All balances are derived
// from that log. With a shared STORE such as PostgreSQL, several processes share the log, and any
// of them can handle any request.
//
// By default, callers can read and move only their own money. A token with the scope pay:read can
// read everything, and a token with pay:write can also move money in any account.
//
// An account's daily limit resets at midnight in the account's time zone, which is a fixed UTC
// offset. The offset defaults to the time zone (TZ) of the process that opened the account.
//
// If you are new to the code, first read starters/minipay, which has the main idea in one file.
//
// Run "go run ./pay -h" to list the settings and commands. In the full code, start with the package
// comment of pay/api.
package main

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"os/signal"
	"slices"
	"syscall"

	"dongne/internal/backup"
	"dongne/internal/history/checkpoint"
	"dongne/internal/people"
	"dongne/internal/serve"
	"dongne/internal/servicetoken"
	"dongne/internal/sharedlog/store"
	"dongne/internal/web"
	"dongne/pay/api"
	"dongne/pay/node"
)

//go:embed openapi.yaml
var openapi []byte

//go:embed page.html page.css page
var pageFiles embed.FS

var page = web.Page(pageFiles)

var vars = slices.Concat(serve.Common("pay", 8085), store.Vars, servicetoken.Vars, []serve.Var{
	{Name: "SHARDS", Default: "1",
		Help: "number of logs that accounts are distributed across, from 1 to 64; " +
			"cannot be changed after the first start"},
	{Name: "WRITES_PER_HOUR", Default: "1000",
		Help: "per-user rate limit for writes and batch items without the scope pay:write; " +
			"the burst is twice this; 0 turns it off"},
	{Name: "WEBHOOKS_PRIVATE", Default: "false",
		Help: "allow webhooks to use private addresses and plain HTTP"},
	{Name: "WEBHOOKS_PLAIN_IDS", Default: "false",
		Help: "send only the event's id as webhook-id, as releases up to 0.4.0 did; " +
			"such IDs are reused after a restore"},
	{Name: "PLAY_MONEY", Default: "false",
		Help: "let every user add money to their own account; for development only"},
})

const about = `pay: accounts, transfers, holds and refunds on a double-entry ledger

Without arguments, pay starts the server. While the server is stopped, "pay verify" checks the
ledger for consistency, and "pay export" writes all events to standard output as JSON lines.
`

func main() {
	serve.Program{
		About:    about + backup.Help,
		Vars:     vars,
		Run:      run,
		Commands: []serve.Command{backup.Command("pay", vars, &node.Counter{}), runOfflineCommand},
	}.Main()
}

// run opens the ledger and serves the API until ctx is done. If the history files turn out to be
// damaged, it rebuilds them from the log and starts serving again.
func run(ctx context.Context, getenv func(string) string, stdout io.Writer) error {
	env := serve.NewSettings(getenv)
	options := apiOptions(env)
	config, err := configure(env, stdout)
	if err != nil {
		return err
	}
	return checkpoint.RunWithRebuild(ctx, config.Logger, func(ctx context.Context) error {
		n, err := node.Open(ctx, config)
		if err != nil {
			return err
		}
		err = serve.Run(ctx, getenv, stdout, service(n, options))
		return errors.Join(err, n.Close())
	})
}

// configure builds the node's configuration from the settings. It fails if a setting is invalid.
func configure(env *serve.Settings, stdout io.Writer) (node.Config, error) {
	config := node.Config{
		Name:            fmt.Sprintf("pay/%d", os.Getpid()),
		Store:           store.Read(env),
		Dir:             env.String("DATA_DIR"),
		Shards:          env.Int("SHARDS", 1, node.MaxShards),
		WebhooksPrivate: env.Bool("WEBHOOKS_PRIVATE"),
		PlainWebhookIDs: env.Bool("WEBHOOKS_PLAIN_IDS"),
		Credentials:     servicetoken.Read(env, "pay"),
		Now:             serve.Now,
		Rand:            rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())),
		Logger:          env.Logger(stdout),
	}
	return config, env.Err()
}

// apiOptions reads the settings of the API. If a setting is invalid, env.Err reports it.
func apiOptions(env *serve.Settings) api.Options {
	options := api.Options{
		PlayMoney:     env.Bool("PLAY_MONEY"),
		WritesPerHour: env.Int("WRITES_PER_HOUR", 0, 100_000_000),
	}
	if authURL := people.AuthURL(env); authURL != nil {
		options.People = people.NewClient(authURL, &http.Client{Transport: serve.Transport(nil)})
	}
	return options
}

// service describes pay to the server framework.
func service(n *node.Node, options api.Options) serve.Service {
	routes := api.Routes(n, serve.Page(page), options)
	return serve.Service{
		Name:                    "pay",
		OpenAPI:                 openapi,
		Routes:                  routes,
		RevocationCheckedRoutes: api.WritePatterns(routes),
		Metrics:                 n.Metrics,
		Ready:                   n.Ready,
		WriteFailure:            n.WriteFailure,
	}
}

// runOfflineCommand runs the verify or export command. Both read the logs directly, so the server
// must be stopped. For any other arguments, handled is false.
func runOfflineCommand(args []string) (exitCode int, handled bool) {
	commands := map[string]func(context.Context, node.Config, io.Writer) error{
		"verify": node.Verify,
		"export": node.Export,
	}
	if len(args) != 1 || commands[args[0]] == nil {
		return 0, false
	}
	env := serve.NewSettings(serve.Env(vars, os.Getenv))
	env.AnyHost = true // these commands do not listen, so HOST does not matter
	config, err := configure(env, os.Stderr)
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
