// Auth is the authentication service. It manages users and their passwords, sessions with rotating
// refresh tokens, and access tokens that every service verifies locally. It streams revocations to
// those services, and provides forward auth for proxies.
//
// If you are new to the code, first read the small auth, which has the main idea in one file.
//
// Run it with -h for its settings.
package main

import (
	"context"
	_ "embed"
	"errors"
	"io"
	"runtime"

	"dongne/full/auth/node"
	"dongne/full/auth/service"
	"dongne/full/internal/backup"
	"dongne/full/internal/serve"
)

//go:embed openapi.yaml
var openapi []byte

func main() {
	serve.Program{
		About:    "auth: logins, tokens and access control\n\n" + backup.Help,
		Vars:     service.Vars,
		Run:      run,
		Commands: []serve.Command{backup.Command("auth", service.Vars, node.NewCounter())},
	}.Main()
}

// run opens the node and serves requests until ctx is canceled.
func run(ctx context.Context, getenv func(string) string, stdout io.Writer) error {
	if runtime.GOMAXPROCS(0) == 1 {
		// With GOMAXPROCS=1, hashing a password would block all other requests. See
		// password.Workers.
		runtime.GOMAXPROCS(2)
	}
	config, proxies, err := service.ReadConfig(getenv, stdout)
	if err != nil {
		return err
	}

	n, err := node.Open(ctx, config)
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		return nil // stopped during startup, for example while hashing the passwords in SEED
	}
	if err != nil {
		return err
	}
	err = serve.Run(ctx, getenv, stdout, service.Describe(openapi, n, config, proxies))
	return errors.Join(err, n.Close())
}
