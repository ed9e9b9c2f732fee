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
// If you are new to the code, first read the small pay, which has the main idea in one file.
//
// Run "go run ./pay -h" to list the settings and commands. In the full code, start with the package
// comment of pay/api.
package main

import (
	"context"
	_ "embed"
	"errors"
	"io"

	"dongne/full/internal/backup"
	"dongne/full/internal/history/checkpoint"
	"dongne/full/internal/serve"
	"dongne/full/pay/node"
	"dongne/full/pay/service"
)

//go:embed openapi.yaml
var openapi []byte

const about = `pay: accounts, transfers, holds and refunds on a double-entry ledger

Without arguments, pay starts the server. While the server is stopped, "pay verify" checks the
ledger for consistency, and "pay export" writes all events to standard output as JSON lines.
`

func main() {
	serve.Program{
		About:    about + backup.Help,
		Vars:     service.Vars,
		Run:      run,
		Commands: []serve.Command{backup.Command("pay", service.Vars, &node.Counter{}), service.RunOfflineCommand},
	}.Main()
}

// run opens the ledger and serves the API until ctx is done. If the history files turn out to be
// damaged, it rebuilds them from the log and starts serving again.
func run(ctx context.Context, getenv func(string) string, stdout io.Writer) error {
	env := serve.NewSettings(getenv)
	options := service.ReadOptions(env)
	config, err := service.ReadConfig(env, stdout)
	if err != nil {
		return err
	}
	return checkpoint.RunWithRebuild(ctx, config.Logger, func(ctx context.Context) error {
		n, err := node.Open(ctx, config)
		if err != nil {
			return err
		}
		err = serve.Run(ctx, getenv, stdout, service.Describe(openapi, n, options))
		return errors.Join(err, n.Close())
	})
}
