// The gateway serves all services at one URL, each under /<name>/.
//
// If a service's URL variable is set, such as CHAT_URL, the gateway proxies to that URL. The
// gateway starts the other services as child processes, each with its own directory under DATA_DIR.
// It restarts a child that exits, and stops all children when it shuts down. In a source checkout,
// it builds the services first. Otherwise it runs the executables in the same directory as its own,
// which is where "go install ./..." puts them. Go names this one full, after the module.
//
//	go run . -demo             run all services on this machine, with sample users and data
//	go run . -demo chat pay    run these services and the ones that they need
//	go run . -h                list the variables and commands
//
// The comment of package internal/gateway traces a request through the code.
package main

import (
	"context"
	"embed"
	"io"
	"os"
	"slices"
	"strings"

	"dongne/full/internal/authsetup"
	"dongne/full/internal/backup"
	"dongne/full/internal/chatlayout"
	"dongne/full/internal/gateway"
	"dongne/full/internal/project"
	"dongne/full/internal/serve"
	"dongne/full/internal/sharedlog/store"
)

// specs holds the OpenAPI specs. Each top-level directory with an openapi.yaml is a service.
//
//go:embed openapi.yaml */openapi.yaml
var specs embed.FS

var vars = []serve.Var{
	{Name: "PORT", Default: "8080"},
	{Name: "DATA_DIR", Default: "data",
		Help: "data directory; the gateway and each service that it starts get a subdirectory"},
	{Name: "ROUTES",
		Help: "JSON file that adds routes and configures timeouts, rate limits and access; " +
			"if unset, every service gets a route with the defaults"},
	{Name: "ADMIN_ADDR", Default: "127.0.0.1:8079",
		Help: "host:port of a private listener for the admin API and for metrics, or off; " +
			"with -demo, the main port serves the admin API too"},
	{Name: "GATEWAY_ID", Default: "g1", Help: "unique name of this gateway among its peers"},
	{Name: "PEERS",
		Help: "other gateways that share kill switches and releases, as g2=http://host:port,…"},
	{Name: "PEER_SECRET", Secret: true,
		Help: "secret that signs the messages between gateways; at least 16 bytes"},
	{Name: "TLS_CERT",
		Help: "PEM file with the TLS certificate chain; with TLS_KEY, enables HTTPS and HTTP/2"},
	{Name: "TLS_KEY", Help: "PEM file with the private key of the TLS certificate"},
	{Name: "AUTH_PORT",
		Help: "port on 127.0.0.1 for the auth service that the gateway starts, " +
			"for proxies that use forward auth; if unset, a free port is chosen"},
	{Name: "COOKIE_DOMAIN",
		Help: "domain whose hosts share one login session, such as example.com; " +
			"if unset, each host has its own session"},
	{Name: "ISSUER",
		Help: "URL at which browsers and apps reach auth, such as https://dongne.example/auth; " +
			"if unset, HOST must be a loopback address, and http://HOST:PORT/auth is used"},
	{Name: "GATEWAY_URL",
		Help: "base URL at which the services that the gateway starts can reach it; " +
			"if unset, the address that it listens on is used; " +
			"with TLS, use a host name from the certificate"},
}

func main() {
	catalog := gateway.Discover(specs, os.DirFS("."))
	allVars := slices.Concat(vars, authsetup.Vars, store.Vars, catalog.Vars())
	console := gateway.NewConsole(os.Stdout, os.Stderr)
	serve.Program{
		About: "gateway: serves all services at one URL, and starts the ones that have no URL set\n\n" +
			"Pass service names as arguments to run only those services and the ones that they need.\n" +
			"The default is all services: " +
			strings.Join(catalog.Names(), ", ") + ".\n\n" + backup.Help + "\n\n" + project.Help,
		Vars: allVars,
		Commands: []serve.Command{
			project.Command,
			backup.GatewayCommand(allVars, catalog.Names(), gateway.FindExecutable,
				backup.Layout{Service: "chat", Convert: chatlayout.Convert}),
		},
		AcceptsArgs: true,
		Log:         console,
		Run: func(ctx context.Context, getenv func(string) string, _ io.Writer) error {
			return run(ctx, getenv, catalog, console)
		},
	}.Main()
}

// run builds and starts the services, and serves requests until ctx is canceled.
func run(ctx context.Context, getenv func(string) string, catalog gateway.Catalog,
	console *gateway.Console) error {
	requested := slices.DeleteFunc(slices.Clone(os.Args[1:]), serve.IsDemoFlag)
	config, err := gateway.ReadConfig(getenv, catalog, requested)
	if err != nil {
		return err
	}
	if err := config.CheckResources(); err != nil {
		return err
	}

	services := gateway.NewDevelopment(config, os.Environ(), console)
	defer services.Close()
	if err := services.Prepare(ctx); err != nil {
		return err
	}
	if ctx.Err() != nil {
		return nil // interrupted during the build
	}

	g, err := gateway.Open(ctx, config, services.Log())
	if err != nil {
		return err
	}
	return services.Run(ctx, g)
}
