// Logs is a service that stores log lines and searches them by any word in any field. A line is on
// disk and searchable as soon as it is acknowledged, and a retry with the same idempotency key is
// stored only once. The service needs no database: it writes lines to immutable, indexed files in
// a directory or an S3 bucket, and any number of processes can share a bucket.
//
// If you are new to the code, first read the small logs, which has the main idea in one file.
//
// Run logs -h for the settings and commands. In the full code, start with run below. Package ship
// ingests lines, store holds them, and api has the search routes.
package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"dongne/full/internal/backup"
	"dongne/full/internal/serve"
	"dongne/full/logs/alert"
	"dongne/full/logs/cli"
	"dongne/full/logs/service"
	"dongne/full/logs/ship"
	"dongne/full/logs/store"
	"dongne/full/logs/topic"
)

//go:embed openapi.yaml
var openapi []byte

const about = `logs: stores and searches log lines

The commands ingest FILE…, search 'QUERY' and delete 'QUERY' call a running logs service.
`

func main() {
	serve.Program{
		About: about + backup.Help,
		Vars:  service.Vars,
		Run:   run,
		Commands: []serve.Command{
			cli.Commands.Dispatch,
			backup.Command("logs", service.Vars, &store.Counter{}),
		},
	}.Main()
}

// run opens the store, the queue and the alerts, and serves requests until ctx is canceled. Its
// error includes any failure to close the store or the queue.
func run(ctx context.Context, getenv func(string) string, stdout io.Writer) (err error) {
	config, err := service.ReadConfig(getenv, stdout)
	if err != nil {
		return err
	}
	logger := config.Store.Logger

	lineStore, err := service.OpenStore(ctx, config.Store)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lineStore.Close()) }()

	queueDir := filepath.Join(config.Store.Dir, "queue")
	queue, err := topic.Open(ctx, queueDir, topic.Options{Logger: logger})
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
		storeMessages := ship.Syslog(lineStore, config.SyslogEncoding, logger)
		receiver, err := ship.ListenSyslog(config.SyslogAddr, storeMessages, logger)
		if err != nil {
			return fmt.Errorf("SYSLOG_ADDR=%q: %w", config.SyslogAddr, err)
		}
		defer receiver.Close()
	}

	s := service.Describe(openapi, lineStore, queue, alerts, config.IngestKeys)
	return serve.Run(ctx, getenv, stdout, s)
}
