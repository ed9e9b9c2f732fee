// Search is a search service for marketplace listings. It matches Korean text as users type it, and
// can limit a search to neighborhoods or to the area around a point.
//
// Each write is appended to a log and acknowledged once it is durable. The indexes are built from
// that log. Nearby regions share a shard, so most searches query one shard on one node. With STORE
// set to a shared store, several processes share the log, and any of them can handle any request.
//
// Any authenticated caller can search. Changing listings, regions, synonyms or shard plans requires
// a token with the scope search:write.
//
// If you are new to the code, first read the small search, which has the main idea in one file.
//
// Run "go run ./search -h" to list the settings and commands. In the full code, start with the
// package comments of search/api and search/node.
package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"sync"

	"dongne/full/internal/backup"
	"dongne/full/internal/serve"
	"dongne/full/search/cli"
	"dongne/full/search/elastic"
	"dongne/full/search/node"
	"dongne/full/search/service"
)

//go:embed openapi.yaml
var openapi []byte

const about = `search: full-text and location search for marketplace listings

Without arguments, search starts the server. "search generate" writes sample listings,
"search load FILE..." sends listings to a running server, and "search find QUERY" searches it.
"search rebuild NEW_INDEX" copies the index in ENGINE into the current format.
`

func main() {
	backupCommand := backup.Command("search", service.Vars, node.NewCounter())
	serve.Program{
		About:    about + backup.Help,
		Vars:     service.Vars,
		Commands: []serve.Command{cli.Commands.Dispatch, cli.RebuildCommand, backupCommand},
		Run:      run,
	}.Main()
}

// run opens the engine that ENGINE selects and serves the API until ctx is done.
func run(ctx context.Context, getenv func(string) string, stdout io.Writer) error {
	config, geoClient, err := service.ReadConfig(getenv, stdout)
	if err != nil {
		return err
	}

	currencyCode, _ := service.ParseCurrency(getenv("CURRENCY")) // ReadConfig has validated it

	// serveEngine serves the API. If GEO_URL is set, it also keeps the engine's regions in sync
	// with the geo service.
	serveEngine := func(e service.Engine) error {
		if geoClient != nil {
			var follower sync.WaitGroup
			defer follower.Wait()
			followCtx, cancel := context.WithCancel(ctx)
			defer cancel()
			follower.Go(func() { geoClient.Follow(followCtx, e, config.Logger) })
		}
		return serve.Run(ctx, getenv, stdout, service.Describe(openapi, e, geoClient, currencyCode))
	}

	if address := elastic.ReadAddress(getenv); address != "" {
		cluster, err := elastic.Open(ctx, elastic.Config{
			Address:  address,
			Shards:   config.Shards,
			Patience: config.Patience,
			Client:   config.Client,
			Logger:   config.Logger,
		})
		if err != nil {
			return fmt.Errorf("ENGINE: %w", err)
		}
		defer cluster.Close()
		return serveEngine(cluster)
	}

	if err := node.RecordCurrency(config.Dir, currencyCode, config.Logger); err != nil {
		return err
	}
	n, err := node.Open(ctx, config)
	if err != nil {
		return err
	}
	err = serveEngine(n)
	return errors.Join(err, n.Close())
}
