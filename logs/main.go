// Logs: a log store. What it acknowledges is on disk, what is sent again is kept once, and everything can be found at once, by any word of
// any field. It needs no database: lines become immutable, indexed files in a directory or an S3 bucket, which any number of processes
// share.
//
//	PORT             8086       port to listen on
//	DATA_DIR         data/logs  folder of the journal and the queue, and of the lines unless STORAGE says otherwise
//	STORAGE          dir        dir, or s3://bucket[/prefix]?endpoint=http://host:port&region=…; keys as AWS_ACCESS_KEY_ID and so on
//	PUBLISH_AFTER    5m         how long lines stay with this process before the others that share a bucket see them
//	RETENTION        0s         how old lines get, such as 720h, or "720h, level:debug=24h"; 0s: any age
//	RETENTION_BYTES  0          of files, beyond which the oldest go; 0: any number
//	INGEST_KEYS                 keys of 16 bytes or more that may send lines, for shippers that cannot renew tokens; k1,k2,…
//	SYSLOG_ADDR                 address such as 127.0.0.1:5514 on which to receive syslog, over UDP and TCP, from anybody; empty: none
//	WEBHOOKS_PRIVATE  false     whether webhooks of alerts may go to private addresses, and without TLS
//
// and what every service has. A token needs the scope logs:read to search, logs:write to send lines.
//
//	go run ./logs ingest FILE…     sends lines to a running logs
//	go run ./logs search 'QUERY'   searches it
//	go run ./logs delete 'QUERY'   deletes lines for good
package main

import (
	"cmp"
	"context"
	"embed"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"dongne/internal/aws"
	"dongne/internal/backup"
	"dongne/internal/bucket"
	"dongne/internal/serve"
	sharedstore "dongne/internal/sharedlog/store"
	"dongne/internal/web"
	"dongne/logs/alert"
	"dongne/logs/api"
	"dongne/logs/cli"
	"dongne/logs/elastic"
	"dongne/logs/loki"
	"dongne/logs/ship"
	"dongne/logs/store"
	"dongne/logs/topic"
)

//go:embed openapi.yaml
var openapi []byte

//go:embed page.html page.css page.js
var pageFiles embed.FS

var page = web.Page(pageFiles)

var vars = append(append(serve.Common("logs", 8086), aws.Vars...),
	serve.Var{Name: "STORAGE", Default: "dir", Help: "dir, or s3://bucket[/prefix]?endpoint=http://host:port&region=…"},
	serve.Var{Name: "PUBLISH_AFTER", Default: "5m", Help: "how long lines stay with this process before the others that share a bucket see them"},
	serve.Var{Name: "RETENTION", Default: "0s", Help: "how old lines get, such as 720h, or 720h, level:debug=24h, service:chat=2160h, where the first query that fits a line decides; 0s: any age"},
	serve.Var{Name: "RETENTION_BYTES", Default: "0", Help: "of files, beyond which the oldest go; 0: any number"},
	serve.Var{Name: "INGEST_KEYS", Help: "keys of 16 bytes or more that may send lines; k1,k2,…", Secret: true},
	serve.Var{Name: "SYSLOG_ADDR", Help: "address such as 127.0.0.1:5514 on which to receive syslog, over UDP and TCP, from anybody; empty: none"},
	serve.Var{Name: "WEBHOOKS_PRIVATE", Default: "false", Help: "whether webhooks of alerts may go to private addresses, and without TLS"},
)

func main() {
	cli.Commands.Main()
	backup.MainWithCounter("logs", vars, &store.Counter{})
	serve.Main("logs: keeps log lines, and finds them\n\n"+
		"With arguments it asks a running logs: ingest FILE… sends lines, search 'QUERY' finds them, delete 'QUERY' deletes them. "+backup.Help, vars, run)
}

func run(ctx context.Context, getenv func(string) string, stdout io.Writer) (err error) {
	options, err := configure(getenv, stdout)
	if err != nil {
		return err
	}
	keys, err := ship.ParseKeys(getenv("INGEST_KEYS"))
	if err != nil {
		return err
	}
	lines, err := store.Open(ctx, options)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lines.Close()) }()
	queue, err := topic.Open(ctx, filepath.Join(options.Dir, "queue"), topic.Options{Now: time.Now, Logger: options.Logger})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, queue.Close()) }()
	private, err := strconv.ParseBool(getenv("WEBHOOKS_PRIVATE"))
	if err != nil {
		return fmt.Errorf("WEBHOOKS_PRIVATE=%q: want true or false", getenv("WEBHOOKS_PRIVATE"))
	}
	alerts, err := alert.Open(options.Dir, lines, alert.Options{AllowPrivate: private, Logger: options.Logger})
	if err != nil {
		return err
	}
	defer alerts.Close()
	if address := getenv("SYSLOG_ADDR"); address != "" {
		receiver, err := ship.ListenSyslog(address, ship.Syslog(lines, options.Logger), options.Logger)
		if err != nil {
			return fmt.Errorf("SYSLOG_ADDR=%q: %w", address, err)
		}
		defer receiver.Close()
	}
	return serve.Run(ctx, getenv, stdout, service(lines, queue, alerts, keys))
}

func configure(getenv func(string) string, stdout io.Writer) (store.Options, error) {
	logger, err1 := serve.NewLogger(getenv, stdout)
	publish, err2 := duration(getenv, "PUBLISH_AFTER", time.Millisecond)
	retention, err3 := store.ParseRetention(getenv("RETENTION"))
	if err3 != nil {
		err3 = fmt.Errorf("RETENTION=%q: %w", getenv("RETENTION"), err3)
	}
	bytes, err4 := serve.Int(getenv, "RETENTION_BYTES", 0, 1<<60)
	o := store.Options{Dir: getenv("DATA_DIR"), Remote: strings.HasPrefix(getenv("STORAGE"), "s3:"), PublishAfter: publish,
		Retention: retention, RetentionBytes: int64(bytes), Logger: logger}
	if err := cmp.Or(err1, err2, err3, err4); err != nil {
		return o, err
	}
	err := sharedstore.ClaimDirectory(context.Background(), o.Dir, "logs")
	if err != nil {
		return o, err
	}
	if o.Bucket, err = bucket.Open(getenv("STORAGE"), filepath.Join(o.Dir, "lines"), getenv); err == nil {
		return o, nil
	}
	if getenv("STORAGE") == "dir" {
		return o, fmt.Errorf("DATA_DIR=%q: %w", o.Dir, err)
	}
	return o, fmt.Errorf("STORAGE: %w", err)
}

func duration(getenv func(string) string, name string, least time.Duration) (time.Duration, error) {
	d, err := time.ParseDuration(getenv(name))
	if err != nil || d < least {
		return 0, fmt.Errorf("%s=%q: want a time such as 90s, 5m or 720h, from %v on", name, getenv(name), least)
	}
	return d, nil
}

func service(lines *store.Store, queue *topic.Queue, alerts *alert.Alerts, keys ship.Keys) serve.Service {
	routes := map[string]serve.Handler{"GET /{$}": home(serve.Page(page))}
	maps.Copy(routes, api.Routes(lines))
	searches := elastic.Routes(lines)
	maps.Copy(routes, searches)
	maps.Copy(routes, ship.Routes(lines, keys, searches))
	maps.Copy(routes, loki.Routes(lines))
	maps.Copy(routes, queue.Routes())
	maps.Copy(routes, alerts.Routes())
	return serve.Service{
		Name: "logs", OpenAPI: openapi, Routes: routes, Streams: slices.Concat(api.Streams, loki.Streams), Strict: alert.Strict,
		Quiet:   []string{"POST /ingest"}, // the services' own lines come there, this one's too: each would make another
		Metrics: func(w io.Writer) { lines.Metrics(w); queue.Metrics(w); alerts.Metrics(w) },
	}
}

// home shows people the page, and clients of Elasticsearch what they expect.
func home(page serve.Handler) serve.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		if ship.IsElastic(r) {
			return ship.Elastic(w, r)
		}
		return page(w, r)
	}
}
