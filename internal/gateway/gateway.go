// Package gateway starts the services, and serves them at one URL, each under /NAME/.
//
// A service trusts the header X-User, and listens on a private socket. The invariant is that the
// gateway never forwards a client's X-User. It asks the auth service about each new token instead:
//
//	client   to gateway  GET /chat/rooms          Authorization: Bearer T, X-User: admin
//	gateway  to auth     GET /authz/auth-request  Authorization: Bearer T (auth names anna)
//	gateway  to chat     GET /rooms               X-User: anna
//
// The services are child processes. If one exits, everything stops. Each one exits when its
// standard input is closed, which the operating system does even if the gateway is killed.
//
// Start reading at [Gateway.Run], and continue with routes.go and proxy.go.
package gateway

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"sync"
	"time"

	"dongne/internal/backup"
	"dongne/internal/journal"
	"dongne/internal/serve"
)

const (
	maxHeaderBytes = 64 << 10 // Other programs on localhost can add large cookies.
	repeatInterval = 5 * time.Second
)

// A Config has the gateway's settings. Its errors name the environment variables.
type Config struct {
	Services map[string][]string // by name: the public routes, as "METHOD /path"
	Spec     []byte              // for GET /openapi.yaml
	Out      io.Writer           // receives the logs of the gateway and the services
	BinDir   string              // has the services; if it is empty, Run finds or builds them

	DataDir        string
	Backup         string // the file's path, or empty
	Admin          string
	Signup         string // for auth
	LogLevel       string
	TrustedProxies string // for serve.ParseProxies
	IsGuarded      bool   // If so, each client's requests are limited, and writes are logged.
}

// A Gateway runs the services, and lets a product add routes that call them.
type Gateway struct {
	Config
	Log      *slog.Logger
	Client   *http.Client // for the services
	Journals *journal.Dir // DataDir, for the product's own records

	backup   *backup.File // nil without BACKUP
	key      serve.Key
	proxies  serve.Proxies
	buffers  bufferPool
	slots    serve.Semaphores[slotKey]
	throttle throttle
	tokens   tokenCache
	audit    auditQueue
	switches switches
	tasks    []func() // see Repeat

	fileShare int // see readFileShare
	transport *http.Transport
	socketDir string
	running   context.Context // canceled by a signal, by a failed journal, or by stop
	stop      context.CancelCauseFunc
}

var loginPattern = regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{0,63}$`) // as in auth

// New locks DataDir until [Gateway.Run] returns. It fails, and changes no file, if a setting is
// invalid, or if the services must not start on the data.
func New(config Config) (*Gateway, error) {
	if !loginPattern.MatchString(config.Admin) {
		return nil, fmt.Errorf("ADMIN=%q is not a login; it must match %s", config.Admin, loginPattern)
	}
	proxies, err := serve.ParseProxies(config.TrustedProxies)
	if err != nil {
		return nil, err
	}
	fileShare, err := readFileShare()
	if err != nil {
		return nil, fmt.Errorf("cannot read the limit on open files: %w", err)
	}
	if err := backup.CheckRestored(config.DataDir); err != nil {
		return nil, err
	}

	log, err := serve.NewLog(config.Out, config.LogLevel)
	if err != nil {
		return nil, err
	}
	g := &Gateway{
		Config:    config,
		Log:       log,
		proxies:   proxies,
		fileShare: fileShare,
		buffers:   bufferPool{&sync.Pool{New: func() any { return new(buffer) }}},
		audit:     auditQueue{dir: filepath.Join(config.DataDir, auditDir)},
	}
	g.setUpClient()
	if config.Backup != "" {
		g.backup, err = backup.Open(config.Backup, config.DataDir)
		if err != nil {
			return nil, fmt.Errorf("BACKUP=%s: %w", config.Backup, err)
		}
	}
	// Auth always has records. Without them, the other journals are from services that ran alone.
	g.Journals, err = journal.LockDir(config.DataDir, "auth/journal", log)
	if err != nil {
		return nil, err
	}
	return g, nil
}

// IsReserved reports whether a service or the gateway uses this name in DataDir.
func (g *Gateway) IsReserved(name string) bool {
	_, isService := g.Services[name]
	return isService || name == serve.KeyFile || backup.IsReserved(name)
}

// Run starts the services, lets addRoutes add the product, and handles requests until ctx is
// canceled or something fails.
func (g *Gateway) Run(
	ctx context.Context, listener net.Listener, addRoutes func(*http.ServeMux) error,
) error {
	defer g.Journals.Close()
	g.running, g.stop = context.WithCancelCause(g.Journals.Watch(ctx))
	err := g.withServices(func() (err error) {
		g.key, err = serve.OpenKey(g.Journals, serve.KeyFile)
		if err != nil {
			return err
		}
		if err := g.switches.open(g.Journals); err != nil {
			return err
		}
		mux := g.routes()
		if err := addRoutes(mux); err != nil {
			return err
		}
		g.runTasks()
		if g.backup == nil {
			return g.serve(listener, mux)
		}
		return g.backup.Follow(func() error { return g.serve(listener, mux) }, g.stop)
	})
	if ctx.Err() != nil && !errors.Is(err, backup.ErrUpdate) {
		err = nil // A signal is no failure, even if it has interrupted the start.
	}
	return cmp.Or(g.Journals.Err(), err)
}

// serve handles requests until the gateway stops, lets the open ones finish, and returns the cause.
func (g *Gateway) serve(listener net.Listener, mux *http.ServeMux) error {
	server := &http.Server{
		Handler:        withBodyLimit(serve.RecordRoutes(mux)),
		MaxHeaderBytes: maxHeaderBytes,
		WriteTimeout:   time.Hour, // It also applies to streams, so it exceeds the life of a token.
	}
	g.limitConnections(server)
	var background sync.WaitGroup
	defer background.Wait()
	serving, stopAudit := context.WithCancel(context.Background())
	defer stopAudit()
	background.Go(func() { g.followAudit(serving) })
	background.Go(g.repeatTasks)

	fmt.Fprintf(os.Stderr, "Open %s/\n", serve.URL(listener))
	g.stop(serve.Until(g.running, g.Log, g.Journals, server, listener))
	if err := serve.Shutdown(server); err != nil {
		g.Log.Warn("cutting off the requests that are still open", "error", err)
	}
	return context.Cause(g.running)
}

// Repeat makes the gateway call task before the first request, and then every five seconds, for
// example to finish work that a failure has interrupted. Call Repeat only while you add the routes.
func (g *Gateway) Repeat(task func()) { g.tasks = append(g.tasks, task) }

func (g *Gateway) runTasks() {
	for _, task := range g.tasks {
		task()
	}
}

func (g *Gateway) repeatTasks() {
	for {
		select {
		case <-time.After(repeatInterval):
			g.runTasks()
		case <-g.running.Done():
			return
		}
	}
}
