// Dongne's gateway: one URL in front of all services.
//
// Every service that has a folder here answers under /<name>/. Where it runs
// says its variable (CHAT_URL for chat); without one the gateway starts it as a
// child process with a folder of its own under DATA_DIR, starts it again when it
// falls, and ends it when it ends itself. In a checkout the gateway builds the
// services before, with the Go toolchain, into DATA_DIR/programs; elsewhere it
// takes the programs that lie beside its own, as go install ./... puts them.
// Logs gets the log lines of all of them, and of the gateway; somebody at a
// terminal is told in plain words what happens.
//
//	go run .             all services
//	go run . chat pay    these, and what they need
//
//	PORT         8080            TCP port
//	DATA_DIR     data            every child keeps its data in a folder below, and the gateway its own
//	CHAT_URL                     base URL of a chat that runs elsewhere, or http://a,http://b of two that share its requests
//	ROUTES                       JSON file with more routes, and how requests are treated; see docs/gateway.md
//	ADMIN_ADDR   127.0.0.1:8079  where operators reach the admin API; 8080 has it too while it listens on loopback
//	AUTH_PORT                    port of the auth that is started here, for proxies that ask it; a free one if empty
//	COOKIE_DOMAIN                domain whose hosts share one log-in, such as example.com; each host has its own if empty
//	ISSUER                       URL by which browsers and apps reach auth here; http://HOST:PORT/auth if empty
//	GATEWAY_URL                  by which the services that are started here reach the gateway; its own address if empty
//	GATEWAY_ID   g1              name of this gateway among its peers
//	PEERS                        g2=http://host:port,… gateways that share kill switches and releases
//	PEER_SECRET                  of 16 bytes or more, shared with them
//	TLS_CERT, TLS_KEY            PEM files; with them the gateway speaks TLS and HTTP/2, and reads them anew when they change
//
// and the variables that every service has; go run . -h lists them all.
package main

import (
	"context"
	"embed"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"net"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"dongne/internal/backup"
	"dongne/internal/gateway"
	"dongne/internal/project"
	"dongne/internal/serve"
)

// module is the path of this module, whatever it is called now: it was built into the program.
var module = strings.TrimSuffix(reflect.TypeFor[gateway.Gateway]().PkgPath(), "/internal/gateway")

//go:embed openapi.yaml */openapi.yaml
var specs embed.FS

func main() {
	project.Command(os.Args[1:])
	backup.MainAll(variables(), servicesAndExamples(), func(ctx context.Context, service string) (string, func(), error) {
		return gateway.FindExecutable(ctx, module, service)
	})
	var named, flags []string
	for _, arg := range os.Args[1:] {
		if strings.HasPrefix(arg, "-") {
			flags = append(flags, arg)
		} else {
			named = append(named, arg)
		}
	}
	console := gateway.NewConsole(os.Stdout, os.Stderr)
	about := "gateway: the one URL of all services; it starts those it is not told of\n\n" +
		"Arguments name the services that are to be there, with what they need; without any all are: " + strings.Join(servicesAndExamples(), ", ") + ".\n\n" + backup.Help + "\n\n" + project.Help
	serve.MainWith(flags, console, about, variables(), func(ctx context.Context, getenv func(string) string, _ io.Writer) error {
		return run(ctx, getenv, console, os.Environ(), named) // the services send their lines to logs themselves
	})
}

func servicesAndExamples() []string {
	return slices.Concat(services(), slices.Sorted(maps.Keys(examples())))
}

// examples returns the specifications of the services in examples/, by name. They are read when the gateway starts, in a checkout alone: who
// takes the project may delete them, and a service of the same name goes before.
func examples() map[string][]byte {
	found := map[string][]byte{}
	about, _ := os.ReadFile("go.mod")
	if !regexp.MustCompile(`(?m)^module ` + regexp.QuoteMeta(module) + `$`).Match(about) {
		return found
	}
	files, _ := filepath.Glob("examples/*/openapi.yaml") // the pattern is good
	for _, file := range files {
		name := filepath.Base(filepath.Dir(file))
		if spec, err := os.ReadFile(file); err == nil && gateway.ValidName(name) && !slices.Contains(services(), name) {
			found[name] = spec
		}
	}
	return found
}

// services are the names of the folders that hold a service's specification; sorted.
func services() []string {
	files, err := fs.Glob(specs, "*/openapi.yaml")
	if err != nil {
		panic("dongne: " + err.Error())
	}
	for i, file := range files {
		files[i] = path.Dir(file)
	}
	return files
}

func variables() []serve.Var {
	vars := []serve.Var{
		{Name: "HOST", Default: "127.0.0.1", Help: "address to listen on; where no auth is started and AUTH_URL is empty it must be a loopback address"},
		{Name: "PORT", Default: "8080"},
		{Name: "DATA_DIR", Default: "data", Help: "directory of the gateway's own data, below which every service that is started here has one"},
		{Name: "ROUTES", Help: "JSON file with more routes, and how requests are treated; empty: every service, with the defaults"},
		{Name: "ADMIN_ADDR", Default: "127.0.0.1:8079", Help: "host:port of the admin API; the gateway's own port has it too while it listens on loopback; off: nowhere else"},
		{Name: "GATEWAY_ID", Default: "g1", Help: "name of this gateway among its peers"},
		{Name: "PEERS", Help: "g2=http://host:port,… gateways that share kill switches and releases"},
		{Name: "PEER_SECRET", Help: "of 16 bytes or more, shared with the peers", Secret: true},
		{Name: "TLS_CERT", Help: "PEM file with the certificate and what leads to its root; with TLS_KEY: TLS and HTTP/2"},
		{Name: "TLS_KEY", Help: "PEM file with the certificate's key"},
		{Name: "AUTH_PORT", Help: "port on 127.0.0.1 of the auth that is started here, for proxies that ask it; empty: a free one"},
		{Name: "COOKIE_DOMAIN", Help: "domain whose hosts share one log-in, such as example.com; empty: each host has its own"},
		{Name: "ISSUER", Help: "URL by which browsers and apps reach auth, such as https://dongne.example/auth; empty: http://HOST:PORT/auth, which is for this machine alone"},
		{Name: "GATEWAY_URL", Help: "base URL by which the services that are started here reach this gateway; empty: its address; with TLS it needs a name of the certificate"},
	}
	for _, name := range servicesAndExamples() {
		help := "base URL of " + name
		if gateway.MaySpread(name) {
			help += ", or several with commas, which share its requests"
		}
		vars = append(vars, serve.Var{Name: gateway.Variable(name), Help: help + "; empty: it is started here"})
		vars = append(vars, gateway.OverrideVars(name)...)
	}
	return vars
}

// run is the gateway, with the named services, or all if there are no names. The children get environ, with an address and a folder of
// their own.
func run(ctx context.Context, getenv func(string) string, console *gateway.Console, environ, named []string) error {
	backends, err := locate(getenv)
	if err != nil {
		return err
	}
	root, err := specs.ReadFile("openapi.yaml")
	if err != nil {
		return err
	}
	if err := gateway.Choose(backends, named, getenv("ROUTES")); err != nil {
		return err
	}
	auth := gateway.Find(backends, "auth")
	if err := gateway.Check(getenv, auth == nil); err != nil {
		return err
	}
	logs, err := serve.URL(getenv, "LOGS_URL")
	if err != nil {
		return err
	}
	dev := gateway.Development{Module: module, Dir: getenv("DATA_DIR"), Environ: environ, Issuer: issuer(getenv), Secure: getenv("TLS_CERT") != "",
		Auth: auth, Chat: gateway.Find(backends, "chat"), Geo: gateway.Find(backends, "geo"), Absent: gateway.ToStart(backends),
		LogsURL: logs, LogsKey: getenv("LOGS_KEY"), Console: console,
		Logger: func(w io.Writer) *slog.Logger { log, _ := serve.NewLogger(getenv, w); return log }} // Check has seen LOG_LEVEL
	if err := dev.Prepare(ctx); err != nil {
		return err
	}
	defer dev.Clean()
	if ctx.Err() != nil {
		return nil // asked to end while building
	}
	if slices.Contains(dev.Absent, auth) && getenv("ISSUER") == "" && !serve.IsLoopback(getenv("HOST")) {
		dev.Logger(dev.Own()).Warn("apps on other machines cannot log people in: set ISSUER to the URL by which they reach auth", "issuer", dev.Issuer)
	}
	service, err := gateway.Open(ctx, getenv, root, backends, dev.Own())
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	ended := make(chan error, 1)
	go func() { ended <- dev.Supervise(ctx) }()
	go dev.Announce(ctx, service)
	err = service.Run(ctx)
	stop()
	return errors.Join(err, <-ended)
}

// locate returns all services, those with a variable at its URL; and auth, if it runs elsewhere, even where this tree has none.
func locate(getenv func(string) string) ([]*gateway.Backend, error) {
	transport := serve.Transport(gateway.NewTransport())
	foreign := getenv("AUDIENCE") != "" // AUTH_URL is another provider, and there is no auth
	var backends []*gateway.Backend
	extra := examples()
	for _, name := range servicesAndExamples() {
		target, others, err := gateway.ReadURLs(getenv, name)
		if err != nil {
			return nil, err
		}
		spec, folder := extra[name], "examples/"+name
		if spec == nil {
			folder = name
			if spec, err = specs.ReadFile(name + "/openapi.yaml"); err != nil {
				return nil, err
			}
		}
		if foreign && name == "auth" {
			target = nil
		}
		b := gateway.NewBackend(name, spec, target, transport)
		b.Folder, b.Others = folder, others
		b.Off = foreign && name == "auth"
		backends = append(backends, b)
	}
	if target, err := serve.URL(getenv, "AUTH_URL"); err != nil || target != nil && !foreign && !slices.Contains(services(), "auth") {
		auth := gateway.NewBackend("auth", nil, target, transport)
		auth.Off = true
		return append(backends, auth), err
	}
	return backends, nil
}

// issuer is auth's URL behind this gateway. On a port that is not known yet it names none, but stays the same.
func issuer(getenv func(string) string) string {
	host := getenv("HOST")
	if ip := net.ParseIP(host); ip != nil && ip.IsUnspecified() { // which is no address for others
		host = "127.0.0.1"
	}
	if port := getenv("PORT"); port != "0" {
		host = net.JoinHostPort(host, port)
	}
	if getenv("TLS_CERT") != "" {
		return "https://" + host + "/auth"
	}
	return "http://" + host + "/auth"
}
