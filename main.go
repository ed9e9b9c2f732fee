// Command dongne starts the services, and serves them at one URL, each under /NAME/.
//
// This file has the settings and the table of services. The proxy is in internal/gateway, and your
// product is in shop.
package main

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"

	"dongne/internal/backup"
	"dongne/internal/gateway"
	"dongne/internal/serve"
	"dongne/shop"
)

// services lists each service with its public routes, as "METHOD /path". Its spec is public too,
// and all its other routes need a login.
var services = map[string][]string{
	"auth": {
		"POST /signup", "POST /login", "POST /oauth2/token", "POST /password/reset",
		"GET /.well-known/jwks.json",
	},
	"chat":   {},
	"geo":    {},
	"logs":   {},
	"pay":    {},
	"search": {},
}

// openapi is merged from the specs of the gateway, the shop and the services.
//
//go:generate go test . -run TestSpecIsCurrent -update
//go:embed openapi.yaml
var openapi []byte

var usage = `The flags are:
  -shop            adds the shop and its page, limits each user's requests, and logs their writes
  -demo            adds the shop with play money instead, for this machine only, and
                   changes the default of DATA_DIR to data/demo
  -restore FILE    fills an empty DATA_DIR from a backup, prints the moment restored, and exits
` + serve.Usage(defaultPort, defaultDir) + `
  BACKUP           a file that gets the new records of all journals each second
                   (with -shop, DATA_DIR.backup; otherwise none)
  ADMIN            the administrator's login, which no one can sign up with (admin)
  ADMIN_PASSWORD   creates the administrator, or proves that a new ADMIN's account is yours
  SIGNUP           open, or invitation (with -shop, invitation; otherwise open)
  TRUSTED_PROXIES  the addresses and CIDR prefixes whose X-Forwarded-For is trusted, or none
                   (required with -shop; otherwise none)`

const (
	defaultPort = "8080"
	defaultDir  = "data/dongne"
)

// A mode holds the flags. With none, the gateway serves only the services' APIs.
type mode struct {
	isShop, isDemo bool
	restoreFrom    *string // An empty name, as from an unset variable, must not start the gateway.
}

func main() {
	var flags mode
	flag.BoolVar(&flags.isShop, "shop", false, "")
	flag.BoolVar(&flags.isDemo, "demo", false, "")
	flag.Func("restore", "", func(path string) error {
		flags.restoreFrom = &path
		return nil
	})
	flag.Usage = func() { fmt.Println(usage) }
	flag.Parse()
	if flag.NArg() > 0 {
		fmt.Fprintf(os.Stderr, "unknown arguments %q (see -h)\n", flag.Args())
		os.Exit(2)
	}
	serve.ExitOnError(run(context.Background(), os.Getenv, flags, os.Stdout))
}

// run restores a backup, or runs the system until a signal arrives or ctx is canceled.
func run(ctx context.Context, getenv func(string) string, flags mode, out io.Writer) error {
	dataDir, signup := defaultDir, "open"
	if flags.isDemo {
		dataDir = "data/demo"
	}
	if flags.isShop {
		signup = "invitation"
	}
	config := gateway.Config{
		Services:       services,
		Spec:           openapi,
		Out:            out,
		DataDir:        cmp.Or(getenv("DATA_DIR"), dataDir),
		Backup:         getenv("BACKUP"),
		Admin:          cmp.Or(getenv("ADMIN"), "admin"),
		Signup:         cmp.Or(getenv("SIGNUP"), signup),
		LogLevel:       getenv("LOG_LEVEL"),
		TrustedProxies: getenv("TRUSTED_PROXIES"),
		IsGuarded:      flags.isShop,
	}
	if flags.restoreFrom != nil {
		return backup.Restore(*flags.restoreFrom, config.DataDir, out)
	}

	addr := serve.Addr(getenv, defaultPort)
	if flags.isShop && flags.isDemo {
		return errors.New("use either -shop or -demo")
	}
	if flags.isDemo && !shop.IsLoopback(addr) {
		return fmt.Errorf("-demo gives money to anyone, so HOST must be loopback, not %s", addr)
	}
	if flags.isShop && strings.TrimSpace(config.TrustedProxies) == "" {
		return errors.New("-shop needs TRUSTED_PROXIES, or all clients of a proxy would share one " +
			"address's limits; set it to the proxy's address, such as 127.0.0.1, or to none")
	}
	if flags.isShop && config.Backup == "" { // Without one, a start would accept an older journal.
		dir, err := filepath.Abs(config.DataDir) // "." has no name to extend.
		if err != nil {
			return err
		}
		config.Backup = dir + ".backup"
	}
	listener, err := serve.Listen(addr)
	if err != nil {
		return err
	}
	defer listener.Close()
	g, err := gateway.New(config)
	if err != nil {
		return err
	}
	if err := shop.CheckData(config.DataDir); err != nil {
		return err
	}
	if flags.isDemo {
		if err := shop.CheckDemo(config.DataDir); err != nil {
			return err
		}
	}
	slog.SetDefault(g.Log) // The client in net/http prints its warnings there.
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // A second signal ends the process immediately.
	return g.Run(ctx, listener, func(mux *http.ServeMux) error {
		if !flags.isShop && !flags.isDemo {
			return nil
		}
		if err := shop.Add(mux, g, flags.isDemo); err != nil {
			return err
		}
		return shop.CheckJournals(g)
	})
}
