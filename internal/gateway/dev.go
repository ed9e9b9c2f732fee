package gateway

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base32"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"dongne/internal/disk"
	"dongne/internal/serve"
	"dongne/internal/sharedlog/store"
	"dongne/internal/subprocess"
)

// A Login is one that the gateway makes for development.
type Login struct {
	Login    string   `json:"login"`
	Password string   `json:"password"`
	Name     string   `json:"name"`
	Groups   []string `json:"groups"`
}

// loginsFile is where DevLogins keeps them.
const loginsFile = "development-logins.json"

// DevLogins returns the users that auth is to have in development: an administrator and two neighbours, whose passwords are
// made once and kept in dir.
func DevLogins(dir string) ([]Login, error) {
	path := filepath.Join(dir, loginsFile)
	data, err := os.ReadFile(path)
	if err == nil {
		var all []Login
		if err := json.Unmarshal(data, &all); err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		return all, nil
	}
	if !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	all := []Login{
		{"admin", newPassword(), "", []string{"admin", "logs:read", "logs:write", "pay:write", "search:write", "geo:write"}},
		{"minji", newPassword(), "민지", []string{}},
		{"junho", newPassword(), "준호", []string{}},
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	return all, disk.WriteFile(path, encode(all), disk.Options{Suffix: ".new"})
}

// newPassword is 80 random bits, in groups that can be typed.
func newPassword() string {
	var b [10]byte
	rand.Read(b[:]) // never fails
	text := strings.ToLower(base32.HexEncoding.EncodeToString(b[:]))
	return text[:4] + "-" + text[4:8] + "-" + text[8:12] + "-" + text[12:]
}

const (
	searchName = "search"
	geoWait    = 10 * time.Second // search waits so long for geo, and then starts without
)

// Development is what the gateway does beside its work in development: it runs the services that it was not told of, and in a
// checkout builds them before.
type Development struct {
	Dir     string // of all data
	Environ []string
	Issuer  string     // the URL by which clients know auth, unless Environ says
	Scheme  string     // of the gateway
	Auth    *Backend   // nil: there is none, and the services believe their callers
	Chat    *Backend   // nil: there is none
	Geo     *Backend   // whose neighbourhoods are search's regions; nil: there is none
	Absent  []*Backend // the services to run
	LogsURL *url.URL   // where log lines go; nil: to the logs that is started here, if there is one
	LogsKey string     // by which it takes them; "": one is made
	Console *Console

	env         *serve.Settings
	lines       *Lines
	own         io.Writer
	shipper     *serve.Shipper // own, if lines go to logs
	closeLogs   func() error
	self        *Backend // the gateway
	folder      string   // of the services' programs
	logins      []Login
	loginHosts  []string            // auth's LOGIN_HOSTS: the operator's, and the hosts of the routes
	first       bool                // nobody was here before, and nobody but the people of development is meant to come
	clients     map[*Backend]string // secrets of the services that have tokens of their own
	supervisors []*Supervisor
	log         *slog.Logger
}

// NewDevelopment returns the runner of the chosen services that have no URL. They inherit environ.
func NewDevelopment(config *Config, environ []string, console *Console) *Development {
	// With PORT=0 the issuer has no port, so that it stays the same after a restart.
	host := reachable(net.JoinHostPort(config.env.String("HOST"), config.env.String("PORT")))
	d := &Development{
		Dir:     config.dir,
		Environ: environ,
		Issuer:  config.scheme() + "://" + strings.TrimSuffix(host, ":0") + "/auth",
		Scheme:  config.scheme(),
		Auth:    config.auth,
		Chat:    findBackend(config.backends, "chat"),
		Geo:     findBackend(config.backends, "geo"),
		LogsURL: config.logsURL,
		LogsKey: config.env.String("LOGS_KEY"),
		Console: console,
		env:     config.env,
		lines:   &Lines{out: console},
		self:    NewBackend("gateway", nil),
	}
	for _, b := range config.backends {
		if b.supervised && !b.Off {
			d.Absent = append(d.Absent, b)
		}
	}
	if hosts := value(environ, "LOGIN_HOSTS"); hosts != "" {
		d.loginHosts = []string{hosts}
	}
	for _, route := range config.routes {
		if route.Host != "" && !slices.Contains(d.loginHosts, route.Host) {
			d.loginHosts = append(d.loginHosts, route.Host)
		}
	}
	return d
}

// Log returns the writer for the gateway's own log. Call it after Prepare.
func (d *Development) Log() io.Writer { return d.own }

// Prepare finds or builds the programs of the services. It returns nil if ctx interrupts it.
func (d *Development) Prepare(ctx context.Context) (err error) {
	if err := store.CheckRestored(d.Dir); err != nil {
		return err
	}
	d.own = NewRelay(d.lines, "gateway", "INFO", func(a string) { d.self.setListening(reachable(a)) })
	if i := slices.IndexFunc(d.Absent, func(b *Backend) bool { return b.Name == logsName }); i >= 0 {
		if err := d.openLogs(d.Absent[i]); err != nil {
			return err
		}
	}
	if d.LogsURL != nil {
		d.shipper = serve.Ship(d.LogsURL, d.LogsKey, "gateway", d.own)
		d.own = d.shipper
	}
	if len(d.Absent) == 0 {
		return nil
	}
	d.log = d.env.Logger(d.own)
	if err := d.prepareLogins(); err != nil {
		return err
	}
	var folders []string
	d.clients = map[*Backend]string{}
	for _, b := range d.Absent {
		folders = append(folders, b.Dir)
		if b.about.scope != "" {
			d.clients[b] = newPassword() + newPassword()
		}
		d.supervisors = append(d.supervisors, &Supervisor{Backend: b, Log: d.log, Start: d.start(b)})
	}
	d.folder, err = Programs(ctx, d.Dir, folders, d.log, d.Console)
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// prepareLogins loads or creates the logins of the sample users. There are none if auth runs
// elsewhere, or if SEED replaces them.
func (d *Development) prepareLogins() error {
	if !slices.Contains(d.Absent, d.Auth) || value(d.Environ, "SEED") != "" {
		return nil
	}
	_, err := os.Stat(filepath.Join(d.Dir, loginsFile))
	d.first = errors.Is(err, os.ErrNotExist) && value(d.Environ, "ISSUER") == ""
	d.logins, err = DevLogins(d.Dir)
	return err
}

// Run runs the gateway and the services until ctx ends or the gateway fails. It returns when all of
// them have stopped.
func (d *Development) Run(ctx context.Context, g *Gateway) error {
	if slices.Contains(d.Absent, d.Auth) && d.env.String("ISSUER") == "" && !g.config.loopback {
		d.log.Warn("OAuth clients on other machines cannot log users in; set ISSUER to auth's public URL",
			"issuer", d.Issuer)
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	ended := make(chan error, 1)
	go func() { ended <- d.Supervise(ctx) }()
	go d.announce(ctx, g)
	err := g.Run(ctx)
	stop()
	return errors.Join(err, <-ended)
}

// Close sends the gateway's last lines to logs.
func (d *Development) Close() {
	if d.shipper != nil {
		d.shipper.Close()
	}
	if d.closeLogs != nil {
		d.closeLogs()
	}
}

// start returns what starts a service's program. Auth and geo keep their ports, which others are told, and come before them.
func (d *Development) start(b *Backend) func(ctx context.Context, listening func(addr string)) (Process, error) {
	port := "0" // needs no lock: the output of one process is read before the next one starts
	if b == d.Auth {
		port = cmp.Or(value(d.Environ, "AUTH_PORT"), port)
	}
	return func(ctx context.Context, listening func(addr string)) (Process, error) {
		auth, geo := "", ""
		if d.Auth == nil {
			auth = value(d.Environ, "AUTH_URL") // of another provider
		}
		if d.self.Await(ctx) == "" {
			return nil, ctx.Err()
		}
		if d.Auth != nil && b != d.Auth {
			if auth = d.Auth.Await(ctx); auth == "" { // never without: that would be development mode
				return nil, ctx.Err()
			}
		}
		if b.Name == searchName && d.Geo != nil {
			ctx, cancel := context.WithTimeout(ctx, geoWait)
			geo = d.Geo.Await(ctx)
			cancel()
		}
		process, err := subprocess.Exec(filepath.Join(d.folder, b.Name), d.environment(b, port, auth, geo),
			NewRelay(d.lines, b.Name, "INFO", func(addr string) {
				if b == d.Auth || b == d.Geo {
					_, port, _ = net.SplitHostPort(addr)
				}
				listening(addr)
				d.Console.Say("  " + b.Name + " is up")
			}),
			NewRelay(d.lines, b.Name, "ERROR", nil))
		if err != nil {
			return nil, err // not a nil *subprocess.Process
		}
		return process, nil
	}
}

// environment is that of a service; auth is where auth is, "" for auth itself, and geo where geo is, for search.
func (d *Development) environment(b *Backend, port, auth, geo string) []string {
	env := append(slices.Clip(d.Environ),
		"HOST=127.0.0.1", "PORT="+port, "DEBUG_ADDR=", "DATA_DIR="+filepath.Join(d.Dir, b.Name), "TRUSTED_PROXIES=127.0.0.1",
		"PEERS=", "PEER_SECRET=", // the gateway's, not the service's
		"AUTH_URL="+auth, "GEO_URL="+geo, "GATEWAY_URL="+cmp.Or(value(d.Environ, "GATEWAY_URL"), d.url()))
	env = append(env, overridesFor(b.Name, d.Environ)...)
	if where := value(d.Environ, "STORE"); where != "" {
		env = append(env, "STORE="+store.ForInstallation(where))
	}
	if b == d.Auth {
		env = append(env, "LOGIN_HOSTS="+strings.Join(d.loginHosts, ","))
		env = append(env, "ISSUER="+cmp.Or(value(d.Environ, "ISSUER"), d.Issuer), "SEED="+cmp.Or(value(d.Environ, "SEED"), string(encode(d.logins))), "CLIENTS="+d.withClients(value(d.Environ, "CLIENTS")))
	}
	// An auth that runs elsewhere does not know the generated client, so the service inherits the
	// operator's CLIENT_ID and CLIENT_SECRET.
	if secret := d.clients[b]; secret != "" && slices.Contains(d.Absent, d.Auth) {
		env = append(env, "CLIENT_ID="+clientID(b), "CLIENT_SECRET="+secret)
	}
	if b == d.Geo {
		env = append(env, "DEMO="+cmp.Or(value(d.Environ, "DEMO"), "true"))
	}
	if d.LogsURL != nil {
		env = append(env, "LOGS_URL="+d.LogsURL.String(), "LOGS_KEY="+d.LogsKey)
	}
	if b.Name == logsName {
		env = append(env, "INGEST_KEYS="+strings.TrimSuffix(d.LogsKey+","+value(d.Environ, "INGEST_KEYS"), ","))
	}
	return env
}

// clientID names a service that has tokens of its own.
func clientID(b *Backend) string { return "dongne-" + b.Name }

// withClients adds the services that have tokens of their own to auth's CLIENTS, in whichever of its two forms that is.
func (d *Development) withClients(text string) string {
	var list []json.RawMessage
	isList := json.Unmarshal([]byte(text), &list) == nil
	for _, b := range d.Absent {
		switch secret := d.clients[b]; {
		case secret == "":
		case isList:
			list = append(list, encode(map[string]string{"client_id": clientID(b), "client_secret": secret, "scope": b.about.scope}))
		default:
			text = strings.TrimPrefix(text+","+clientID(b)+":"+secret+":"+b.about.scope, ",")
		}
	}
	if isList {
		return string(encode(list))
	}
	return text
}

// value is that of a variable in an environment.
func value(environ []string, name string) string {
	for _, entry := range slices.Backward(environ) {
		if v, ok := strings.CutPrefix(entry, name+"="); ok {
			return v
		}
	}
	return ""
}

// url is where this machine reaches the gateway; "" while it does not listen.
func (d *Development) url() string {
	target, _ := d.self.Address()
	if target == nil {
		return ""
	}
	return d.Scheme + "://" + target.Host
}

// reachable is an address by which this machine reaches who listens on addr, which may be that of all interfaces.
func reachable(addr string) string {
	host, port, _ := net.SplitHostPort(addr)
	if ip := net.ParseIP(host); ip != nil && ip.IsUnspecified() {
		return net.JoinHostPort("127.0.0.1", port)
	}
	return addr
}
