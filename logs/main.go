// Logs is a service that stores log lines and searches them by any word in any field. A line is on
// disk and searchable as soon as it is acknowledged, and a retry with the same idempotency key is
// stored only once. The service needs no database: it writes lines to immutable, indexed files in
// a directory or an S3 bucket, and any number of processes can share a bucket.
//
// If you are new to the code, first read starters/minilogs, which has the main idea in one file.
//
// Run logs -h for the settings and commands. In the full code, start with run below. Package ship
// ingests lines, store holds them, and api has the search routes.
package main

import (
	"bytes"
	"context"
	"embed"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"dongne/internal/backup"
	"dongne/internal/serve"
	"dongne/internal/web"
	"dongne/logs/alert"
	"dongne/logs/cli"
	"dongne/logs/line"
	"dongne/logs/ship"
	"dongne/logs/store"
	"dongne/logs/topic"
)

//go:embed openapi.yaml
var openapi []byte

//go:embed page.html page.css page
var pageFiles embed.FS

// page is the search page. Its source has the placeholder MESSAGE_FIELDS, which is replaced here
// with line.MessageFields. The page and the service thus agree on which fields hold a line's
// message.
var page = bytes.Replace(web.Page(pageFiles),
	[]byte("MESSAGE_FIELDS"), []byte(strings.Join(line.MessageFields, " ")), 1)

const about = `logs: stores and searches log lines

The commands ingest FILE…, search 'QUERY' and delete 'QUERY' call a running logs service.
`

func main() {
	serve.Program{
		About: about + backup.Help,
		Vars:  Vars,
		Run:   run,
		Commands: []serve.Command{
			cli.Commands.Dispatch,
			backup.Command("logs", Vars, &store.Counter{}),
		},
	}.Main()
}

// run opens the store, the queue and the alerts, and serves requests until ctx is canceled. Its
// error includes any failure to close the store or the queue.
func run(ctx context.Context, getenv func(string) string, stdout io.Writer) (err error) {
	config, err := ReadConfig(getenv, stdout)
	if err != nil {
		return err
	}
	logger := config.Store.Logger

	lineStore, err := OpenStore(ctx, config.Store)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lineStore.Close()) }()

	queue, err := topic.Open(ctx, filepath.Join(config.Store.Dir, "queue"), topic.Options{Logger: logger})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, queue.Close()) }()

	alerts, err := alert.Open(config.Store.Dir, lineStore, config.Alerts)
	if err != nil {
		return err
	}
	defer alerts.Close()

	if config.SyslogAddr != "" {
		receiver, err := ship.ListenSyslog(config.SyslogAddr, ship.Syslog(lineStore, logger), logger)
		if err != nil {
			return fmt.Errorf("SYSLOG_ADDR=%q: %w", config.SyslogAddr, err)
		}
		defer receiver.Close()
	}

	s := Describe(openapi, lineStore, queue, alerts, config.IngestKeys)
	return serve.Run(ctx, getenv, stdout, s)
}
