// Package service wires logs together for main.go: it reads the settings, and describes the routes
// to the server framework. Its tests use the entire service through HTTP.
package service

import (
	"context"
	"fmt"
	"io"
	"maps"
	"math"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"time"

	"dongne/full/internal/aws"
	"dongne/full/internal/bucket"
	"dongne/full/internal/charset"
	"dongne/full/internal/serve"
	sharedstore "dongne/full/internal/sharedlog/store"
	"dongne/full/logs/alert"
	"dongne/full/logs/api"
	"dongne/full/logs/elastic"
	"dongne/full/logs/loki"
	"dongne/full/logs/page"
	"dongne/full/logs/ship"
	"dongne/full/logs/store"
	"dongne/full/logs/topic"
)

// Vars lists the settings, which are environment variables.
var Vars = slices.Concat(serve.Common("logs", 8086), aws.Vars, []serve.Var{
	{Name: "STORAGE", Default: "dir",
		Help: "where published lines are stored: dir for a directory in DATA_DIR, " +
			"or s3://bucket[/prefix]?endpoint=http://host:port&region=…"},
	{Name: "PUBLISH_AFTER", Default: "5m",
		Help: "maximum time before received lines are published to STORAGE, " +
			"where other processes can search them"},
	{Name: "RETENTION", Default: "0s",
		Help: "how long lines are retained, or 0s for forever; add QUERY=DURATION rules as in " +
			`"30d, level:debug=24h, service:chat=90d", where the first matching rule applies`},
	{Name: "RETENTION_BYTES", Default: "0",
		Help: "bytes of the newest published files to retain; " +
			"files that are entirely beyond this size are deleted; 0 means no limit"},
	{Name: "INGEST_KEYS", Secret: true,
		Help: "comma-separated keys, each at least 16 bytes long, " +
			"that shippers can use instead of a token to send lines"},
	{Name: "SYSLOG_ADDR",
		Help: "host:port on which to receive unauthenticated syslog over UDP and TCP, " +
			"such as 127.0.0.1:5514; if unset, syslog is disabled"},
	{Name: "SYSLOG_ENCODING", Default: "utf-8",
		Help: "encoding of syslog messages that have no byte order mark, such as cp949"},
	{Name: "WEBHOOKS_PRIVATE", Default: "false",
		Help: "allow alert webhooks to use private addresses and plain HTTP"},
})

// A Config holds the validated configuration of the service.
type Config struct {
	Store          store.Options // Bucket is nil if STORAGE is dir; OpenStore then sets it
	Alerts         alert.Options
	IngestKeys     ship.Keys
	SyslogAddr     string // empty if syslog is disabled
	SyslogEncoding charset.Encoding
}

// ReadConfig reads and validates the environment variables, and returns an error if any is
// invalid. It opens no files or connections.
func ReadConfig(getenv func(string) string, stdout io.Writer) (Config, error) {
	env := serve.NewSettings(getenv)
	logger := env.Logger(stdout)
	config := Config{
		Store: store.Options{
			Dir:            env.String("DATA_DIR"),
			Remote:         env.String("STORAGE") != "dir",
			PublishAfter:   env.Duration("PUBLISH_AFTER", time.Millisecond, math.MaxInt64),
			Retention:      serve.Parse(env, "RETENTION", store.ParseRetention),
			RetentionBytes: int64(env.Int("RETENTION_BYTES", 0, 1<<60)),
			Logger:         logger,
		},
		Alerts:         alert.Options{AllowPrivate: env.Bool("WEBHOOKS_PRIVATE"), Logger: logger},
		IngestKeys:     serve.Parse(env, "INGEST_KEYS", ship.ParseKeys),
		SyslogAddr:     env.String("SYSLOG_ADDR"),
		SyslogEncoding: serve.Parse(env, "SYSLOG_ENCODING", charset.Parse),
	}
	if config.SyslogEncoding.IsUTF16() {
		env.Reject("SYSLOG_ENCODING", "syslog cannot carry UTF-16, because its headers are ASCII")
	}
	if config.Store.Remote {
		var err error
		config.Store.Bucket, err = bucket.Open(env.String("STORAGE"), "", getenv)
		env.Check("STORAGE", err)
	}
	if config.SyslogAddr != "" {
		if _, _, err := net.SplitHostPort(config.SyslogAddr); err != nil {
			env.Reject("SYSLOG_ADDR", "%w", err)
		}
	}
	return config, env.Err()
}

// OpenStore opens the store of log lines. It fails if the data directory belongs to another
// service. Unless the bucket is remote, the published files are in the data directory's
// subdirectory "lines".
func OpenStore(ctx context.Context, options store.Options) (*store.Store, error) {
	err := sharedstore.ClaimDirectory(ctx, options.Dir, "logs")
	if err != nil {
		return nil, err
	}
	if !options.Remote {
		options.Bucket, err = bucket.Open("dir", filepath.Join(options.Dir, "lines"), nil)
		if err != nil {
			return nil, fmt.Errorf("DATA_DIR=%q: %w", options.Dir, err)
		}
	}
	return store.Open(ctx, options)
}

// Describe returns the service's routes and its options for the server framework.
func Describe(
	openapi []byte,
	lineStore *store.Store, queue *topic.Queue, alerts *alert.Alerts, ingestKeys ship.Keys,
) serve.Service {
	routes := map[string]serve.Handler{"GET /{$}": rootHandler(serve.Page(page.HTML))}
	maps.Copy(routes, api.Routes(lineStore))
	elasticRoutes := elastic.Routes(lineStore)
	maps.Copy(routes, elasticRoutes)
	maps.Copy(routes, ship.Routes(lineStore, ingestKeys, elasticRoutes))
	maps.Copy(routes, loki.Routes(lineStore))
	maps.Copy(routes, queue.Routes())
	maps.Copy(routes, alerts.Routes())
	return serve.Service{
		Name:                    "logs",
		OpenAPI:                 openapi,
		Routes:                  routes,
		Streams:                 slices.Concat(api.Streams, loki.Streams),
		RevocationCheckedRoutes: alert.RevocationCheckedRoutes,
		// All services, including this one, send their logs to this route. If these requests were
		// logged at the info level, each would produce a log line that causes another request.
		DebugLogRoutes: []string{"POST /ingest"},
		Metrics: func(w io.Writer) {
			lineStore.Metrics(w)
			queue.Metrics(w)
			alerts.Metrics(w)
		},
	}
}

// rootHandler returns the handler for GET /. It serves Elasticsearch's version information to
// Elasticsearch clients, and the search page to browsers.
func rootHandler(page serve.Handler) serve.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		if ship.MayBeElasticClient(r) {
			return ship.WriteElasticVersion(w, r)
		}
		return page(w, r)
	}
}
