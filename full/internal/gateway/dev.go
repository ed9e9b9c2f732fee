package gateway

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"dongne/full/internal/serve"
	"dongne/full/internal/sharedlog/store"
	"dongne/full/internal/subprocess"
)

const (
	searchName = "search"
	needsWait  = 10 * time.Second // after this time, a service starts without those in its x-needs
)

// Development runs the services that have no configured URL as child processes of the gateway. In a
// checkout, it builds them first.
type Development struct {
	Dir        string     // the data directory of the gateway and all services
	Environ    []string   // the environment that the services inherit
	Issuer     string     // auth's public URL, unless Environ has ISSUER
	Scheme     string     // the gateway's scheme, "http" or "https"
	Auth       *Backend   // nil if there is no auth
	Chat       *Backend   // nil if there is no chat
	Geo        *Backend   // provides the regions for search; nil if there is no geo
	Supervised []*Backend // the services to run
	LogsURL    *url.URL   // receives log lines; defaults to the supervised logs service, if any
	LogsKey    string     // the ingest key for LogsURL; generated if it is empty
	Console    *Console

	env            *serve.Settings
	lines          *Lines
	logWriter      io.Writer      // receives the gateway's log
	shipper        *serve.Shipper // the same as logWriter, if lines are sent to the logs service
	closeLogs      func() error
	gatewayBackend *Backend // tracks the gateway's own address
	binDir         string   // contains the services' binaries
	logins         []Login
	demo           bool
	metricsKey     string
	appHosts       []string            // the host names of the routes
	clientSecrets  map[*Backend]string // for the services that need OAuth tokens of their own
	supervisors    []*Supervisor
	log            *slog.Logger

	verifierReady func(context.Context) error // nil unless the gateway starts auth
}

// NewDevelopment returns a Development for the selected services that have no URL. Their processes
// inherit the given environment.
func NewDevelopment(config *Config, environ []string, console *Console) *Development {
	// With PORT=0, the gateway's port changes on every start. The issuer URL then has no port, so
	// that it stays the same after a restart.
	host := localAddress(net.JoinHostPort(config.env.String("HOST"), config.env.String("PORT")))
	d := &Development{
		Dir:            config.dir,
		Environ:        environ,
		Issuer:         config.scheme() + "://" + strings.TrimSuffix(host, ":0") + "/auth",
		Scheme:         config.scheme(),
		Auth:           config.auth,
		Chat:           findBackend(config.backends, "chat"),
		Geo:            findBackend(config.backends, "geo"),
		LogsURL:        config.logsURL,
		LogsKey:        config.env.String("LOGS_KEY"),
		Console:        console,
		env:            config.env,
		demo:           config.demo,
		metricsKey:     config.metricsKey,
		lines:          &Lines{out: console},
		gatewayBackend: NewBackend("gateway", nil),
	}
	for _, b := range config.backends {
		if b.supervised && !b.Off {
			d.Supervised = append(d.Supervised, b)
		}
	}
	for _, route := range config.routes {
		if route.Host != "" {
			d.appHosts = append(d.appHosts, route.Host)
		}
	}
	return d
}

// Log returns the writer for the gateway's own log. Call it after Prepare.
func (d *Development) Log() io.Writer { return d.logWriter }

// Prepare finds or builds the binaries of the services. It returns nil if ctx is canceled first.
func (d *Development) Prepare(ctx context.Context) (err error) {
	if err := store.CheckRestored(filepath.Join(d.Dir, ownDir)); err != nil { // and its parent
		return err
	}
	if err := d.checkMarks(ctx); err != nil {
		return fmt.Errorf("DATA_DIR=%s: %w", d.Dir, err)
	}
	listening := func(addr string) { d.gatewayBackend.setListening(localAddress(addr)) }
	relay := NewRelay(d.lines, "gateway", "INFO", listening)
	relay.fromSlog = true
	d.logWriter = relay
	if logs := findBackend(d.Supervised, logsName); logs != nil {
		if err := d.startLogsProxy(logs); err != nil {
			return err
		}
	}
	if d.LogsURL != nil {
		d.shipper = serve.Ship(d.LogsURL, d.LogsKey, "gateway", d.logWriter)
		d.logWriter = d.shipper
	}
	if len(d.Supervised) == 0 {
		return nil
	}
	d.log = d.env.Logger(d.logWriter)
	if err := d.prepareLogins(); err != nil {
		return err
	}
	var sourceDirs []string
	d.clientSecrets = map[*Backend]string{}
	for _, b := range d.Supervised {
		sourceDirs = append(sourceDirs, b.Dir)
		if b.info.scope != "" {
			d.clientSecrets[b] = newPassword() + newPassword()
		}
		d.supervisors = append(d.supervisors, &Supervisor{Backend: b, Log: d.log, Start: d.startFunc(b)})
	}
	d.binDir, err = LocateBinaries(ctx, d.Dir, sourceDirs, d.log, d.Console)
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// Run runs the gateway and the services until ctx ends or the gateway fails. It returns when all of
// them have stopped.
func (d *Development) Run(ctx context.Context, g *Gateway) error {
	if slices.Contains(d.Supervised, d.Auth) {
		d.verifierReady = func(context.Context) error { return g.verifier.Ready() }
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	superviseErr := make(chan error, 1)
	go func() { superviseErr <- d.Supervise(ctx) }()
	go d.announce(ctx, g)
	err := g.Run(ctx)
	stop()
	return errors.Join(err, <-superviseErr)
}

// Close sends the gateway's remaining log lines to the logs service.
func (d *Development) Close() {
	if d.shipper != nil {
		d.shipper.Close()
	}
	if d.closeLogs != nil {
		d.closeLogs()
	}
}

// startFunc returns the function that starts a service's process. The services auth and geo keep
// their ports across restarts, because other services are configured with their URLs.
func (d *Development) startFunc(b *Backend) func(context.Context, func(addr string)) (Process, error) {
	// The stdout relay below updates port. That needs no lock, because all output of one process is
	// read before the next process starts.
	port := "0"
	if b == d.Auth {
		port = cmp.Or(lookupEnv(d.Environ, "AUTH_PORT"), port)
	}
	return func(ctx context.Context, listening func(addr string)) (Process, error) {
		authURL, geoURL := d.awaitDependencies(ctx, b)
		if ctx.Err() != nil {
			return nil, ctx.Err() // without authURL, a demo's service would trust X-User
		}
		stdout := NewRelay(d.lines, b.Name, "INFO", func(addr string) {
			if b == d.Auth || b == d.Geo {
				_, port, _ = net.SplitHostPort(addr)
			}
			listening(addr)
			d.Console.Println("  " + b.Name + " is up")
		})
		stderr := NewRelay(d.lines, b.Name, "ERROR", nil)
		env := d.environment(b, port, authURL, geoURL)
		process, err := subprocess.Exec(filepath.Join(d.binDir, b.Name), env, stdout, stderr)
		if err != nil {
			return nil, err // returning process here would wrap a nil pointer in a non-nil interface
		}
		return process, nil
	}
}

// awaitDependencies waits until the gateway and the services that b needs are listening, or until
// ctx is canceled. It returns the URLs of auth and geo, or "" for a service that b does not use.
func (d *Development) awaitDependencies(ctx context.Context, b *Backend) (authURL, geoURL string) {
	d.gatewayBackend.Await(ctx)
	switch {
	case d.Auth == nil:
		authURL = lookupEnv(d.Environ, "AUTH_URL") // the URL of another identity provider, if any
	case b != d.Auth:
		authURL = d.Auth.Await(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, needsWait)
	defer cancel()
	if len(b.info.needs) > 0 && d.verifierReady != nil {
		AwaitReady(ctx, d.verifierReady) // until then, the gateway would reject the service's calls
	}
	for _, other := range d.Supervised {
		if _, state := other.Address(); state == Starting && slices.Contains(b.info.needs, other.Name) {
			other.Await(ctx)
		}
	}
	if b.Name == searchName && d.Geo != nil {
		geoURL = d.Geo.Await(ctx)
	}
	return authURL, geoURL
}

// url returns the URL at which this machine reaches the gateway, or "" while it is not listening.
func (d *Development) url() string {
	target, _ := d.gatewayBackend.Address()
	if target == nil {
		return ""
	}
	return d.Scheme + "://" + target.Host
}

// localAddress returns the address at which this machine reaches a server that listens on addr. It
// replaces the address of all interfaces with the loopback address.
func localAddress(addr string) string {
	host, port, _ := net.SplitHostPort(addr)
	if ip := net.ParseIP(host); ip != nil && ip.IsUnspecified() {
		return net.JoinHostPort("127.0.0.1", port)
	}
	return addr
}
