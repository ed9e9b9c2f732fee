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
	mathrand "math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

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
	if err := os.WriteFile(path+".new", encode(all), 0o600); err != nil { // half a file would be of no use
		return nil, err
	}
	return all, os.Rename(path+".new", path)
}

// newPassword is 80 random bits, in groups that can be typed.
func newPassword() string {
	var b [10]byte
	rand.Read(b[:]) // never fails
	text := strings.ToLower(base32.HexEncoding.EncodeToString(b[:]))
	return text[:4] + "-" + text[4:8] + "-" + text[8:12] + "-" + text[12:]
}

// Await waits until a service has an address, and returns its URL; "" when ctx ends before.
func (b *Backend) Await(ctx context.Context) string {
	for {
		if target, _ := b.Where(); target != nil {
			return target.String()
		}
		select {
		case <-time.After(readyTick):
		case <-ctx.Done():
			return ""
		}
	}
}

// A Port keeps a program on one TCP port: the one that it was given first.
type Port struct {
	mu   sync.Mutex
	port string // guarded by mu
}

// Get returns the port to listen on: "0" at first.
func (p *Port) Get() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.port == "" {
		return "0"
	}
	return p.port
}

// Set remembers the port of "host:port".
func (p *Port) Set(addr string) {
	if _, port, err := net.SplitHostPort(addr); err == nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.port = port
	}
}

// To is a transport to a service wherever it is now, whatever host a request names.
func (b *Backend) To() http.RoundTripper { return to{b} }

type to struct{ backend *Backend }

// RoundTrip implements http.RoundTripper.
func (t to) RoundTrip(r *http.Request) (*http.Response, error) {
	target, state := t.backend.Where()
	if target == nil {
		if r.Body != nil {
			r.Body.Close()
		}
		return nil, fmt.Errorf("%s is %s", t.backend.Name, state)
	}
	out := r.Clone(r.Context())
	out.URL.Scheme, out.URL.Host, out.Host = target.Scheme, target.Host, ""
	out.URL.Path = strings.TrimSuffix(target.Path, "/") + r.URL.Path
	return t.backend.transport.RoundTrip(out)
}

const (
	searchName = "search"
	geoWait    = 10 * time.Second // search waits so long for geo, and then starts without
)

// drainMax is a little more than a service gives itself to drain, so that one that is late can still say so.
const drainMax = 17 * time.Second

// Development is what the gateway does beside its work in development: it runs the services that it was not told of, and in a
// checkout builds them before.
type Development struct {
	Module  string // whose services they are
	Dir     string // of all data
	Environ []string
	Issuer  string     // the URL by which clients know auth, unless Environ says
	Secure  bool       // the gateway speaks TLS
	Auth    *Backend   // nil: there is none, and the services believe their callers
	Chat    *Backend   // nil: there is none
	Geo     *Backend   // whose neighbourhoods are search's regions; nil: there is none
	Absent  []*Backend // the services to run
	LogsURL *url.URL   // where log lines go; nil: to the logs that is started here, if there is one
	LogsKey string     // by which it takes them; "": one is made
	Console *Console
	Logger  func(w io.Writer) *slog.Logger

	lines       *Lines
	own         io.Writer
	shipper     *serve.Shipper // own, if lines go to logs
	closeLogs   func() error
	self        *Backend // the gateway
	folder      string   // of the services' programs
	logins      []Login
	first       bool                // nobody was here before, and nobody but the people of development is meant to come
	clients     map[*Backend]string // secrets of the services that have tokens of their own
	supervisors []*Supervisor
	log         *slog.Logger
}

// Own is where the gateway's own log goes.
func (d *Development) Own() io.Writer { return d.own }

// Prepare finds the programs of the services, or builds them. It may be interrupted by ctx, without an error.
func (d *Development) Prepare(ctx context.Context) (err error) {
	if err := store.CheckRestored(d.Dir); err != nil {
		return err
	}
	d.lines, d.self = NewLines(d.Console), NewBackend("gateway", nil, nil, nil)
	d.own = NewRelay(d.lines, "gateway", "INFO", time.Now, func(a string) { d.self.listening(reachable(a)) })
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
	d.log = d.Logger(d.own)
	if slices.Contains(d.Absent, d.Auth) {
		_, err := os.Stat(filepath.Join(d.Dir, loginsFile))
		d.first = errors.Is(err, os.ErrNotExist) && value(d.Environ, "SEED") == "" && value(d.Environ, "ISSUER") == ""
		if d.logins, err = DevLogins(d.Dir); err != nil {
			return err
		}
	}
	var folders []string
	d.clients = map[*Backend]string{}
	for _, b := range d.Absent {
		folders = append(folders, b.Folder)
		if b.about.scope != "" {
			d.clients[b] = newPassword() + newPassword()
		}
		d.supervisors = append(d.supervisors, &Supervisor{
			Backend: b,
			Backoff: NewBackoff(mathrand.New(mathrand.NewPCG(mathrand.Uint64(), mathrand.Uint64()))),
			Drain:   drainMax,
			Log:     d.log,
			Start:   d.start(b),
		})
	}
	d.folder, err = Programs(ctx, d.Module, d.Dir, folders, d.log, d.Console)
	if err != nil || ctx.Err() != nil {
		d.Clean()
	}
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// Clean sends the gateway's last lines to logs.
func (d *Development) Clean() {
	if d.shipper != nil {
		d.shipper.Close()
	}
	if d.closeLogs != nil {
		d.closeLogs()
	}
}

// start returns what starts a service's program. Auth and geo keep their ports, which others are told, and come before them.
func (d *Development) start(b *Backend) func(ctx context.Context, listening func(addr string)) (Process, error) {
	var port Port
	if b == d.Auth {
		port.port = value(d.Environ, "AUTH_PORT")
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
			if auth = d.Auth.Await(ctx); auth == "" { // never without: that would be open development mode
				return nil, ctx.Err()
			}
		}
		if b.Name == searchName && d.Geo != nil {
			wait, cancel := context.WithTimeout(ctx, geoWait)
			geo = d.Geo.Await(wait)
			cancel()
		}
		process, err := subprocess.Exec(filepath.Join(d.folder, b.Name), d.environment(b, port.Get(), auth, geo),
			NewRelay(d.lines, b.Name, "INFO", time.Now, func(addr string) {
				if b == d.Auth || b == d.Geo {
					port.Set(addr)
				}
				listening(addr)
				d.Console.Say("  " + b.Name + " is up")
			}),
			NewRelay(d.lines, b.Name, "ERROR", time.Now, nil))
		if err != nil {
			return nil, err // not a nil *subprocess.Process
		}
		return process, nil
	}
}

// environment is that of a service; auth is where auth is, "" for auth itself, and geo where geo is, for search.
func (d *Development) environment(b *Backend, port, auth, geo string) []string {
	env := append(d.Environ[:len(d.Environ):len(d.Environ)],
		"HOST=127.0.0.1", "PORT="+port, "DEBUG_ADDR=", "DATA_DIR="+filepath.Join(d.Dir, b.Name), "TRUSTED_PROXIES=127.0.0.1",
		"PEERS=", "PEER_SECRET=", // the gateway's, not the service's
		"AUTH_URL="+auth, "GEO_URL="+geo, "GATEWAY_URL="+cmp.Or(value(d.Environ, "GATEWAY_URL"), d.url()))
	env = append(env, overridesFor(b.Name, d.Environ)...)
	if where := value(d.Environ, "STORE"); where != "" {
		env = append(env, "STORE="+store.ForInstallation(where))
	}
	if b == d.Auth {
		env = append(env, "ISSUER="+cmp.Or(value(d.Environ, "ISSUER"), d.Issuer), "SEED="+cmp.Or(value(d.Environ, "SEED"), string(encode(d.logins))), "CLIENTS="+d.withClients(value(d.Environ, "CLIENTS")))
	}
	if secret := d.clients[b]; secret != "" && d.Auth != nil {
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
	for i := len(environ) - 1; i >= 0; i-- {
		if v, ok := strings.CutPrefix(environ[i], name+"="); ok {
			return v
		}
	}
	return ""
}

// url is where this machine reaches the gateway; "" while it does not listen.
func (d *Development) url() string {
	target, _ := d.self.Where()
	if target == nil {
		return ""
	}
	if d.Secure {
		return "https://" + target.Host
	}
	return target.String()
}

// reachable is an address by which this machine reaches who listens on addr, which may be that of all interfaces.
func reachable(addr string) string {
	host, port, _ := net.SplitHostPort(addr)
	if ip := net.ParseIP(host); ip != nil && ip.IsUnspecified() {
		return net.JoinHostPort("127.0.0.1", port)
	}
	return addr
}
