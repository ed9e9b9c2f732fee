// Search: listings of a marketplace, found as people type Korean, in the neighbourhoods that they mean.
//
// Every write is an entry of a log, and is answered once that is durable; the indexes are made from it. Regions whose people look at each
// other's listings share a shard, so most questions ask one shard of one node. With STORE=etcd://… several processes share the log, and
// any of them takes any request.
//
//	PORT         8084         port to listen on
//	DATA_DIR     data/search  folder of the log and the indexes
//	STORE        file         file, or etcd://host:port,host:port[/prefix]; -h says how with users and TLS
//	NODE_ID      n1           name of this node
//	PEERS                     the other nodes; n2=http://host:port,…
//	PEER_SECRET               of 16 bytes or more, which all nodes know
//	SHARDS       8            of a new collection
//	REPLICAS     2            nodes that hold each shard, at most as many as there are
//	PATIENCE     1            by which the time-outs of searches and writes are multiplied; more for a slow machine
//	GEO_URL                   base URL of a geo whose neighbourhoods are the regions, also of listings that have a place and name none
//	ENGINE                    elasticsearch://user:password@host:9200/index keeps the listings there instead (also OpenSearch); ?tls=true
//
// and what every service has. Who has a token may search; one with the scope search:write also writes documents, regions and plans.
//
//	go run ./search generate       makes up listings
//	go run ./search load FILE…     sends listings to a running search
//	go run ./search find 'WORDS'   asks it
package main

import (
	"cmp"
	"context"
	"embed"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"dongne/internal/backup"
	"dongne/internal/peer"
	"dongne/internal/serve"
	"dongne/internal/sharedlog/store"
	"dongne/internal/web"
	"dongne/search/api"
	"dongne/search/cli"
	"dongne/search/elastic"
	"dongne/search/geo"
	"dongne/search/node"
	"dongne/search/shard"
)

//go:embed openapi.yaml
var openapi []byte

//go:embed page.html page.css page.js
var pageFiles embed.FS

var page = web.Page(pageFiles)

const (
	replicasMax  = 9
	patienceMax  = 10
	idleConnsMax = 64 // to each other node
	peerPattern  = "POST /peer/{what}"
)

var vars = append(append(serve.Common("search", 8084), store.Vars...),
	serve.Var{Name: "NODE_ID", Default: "n1", Help: "name of this node"},
	serve.Var{Name: "PEERS", Help: "the other nodes; n2=http://host:port,…"},
	serve.Var{Name: "PEER_SECRET", Help: "of 16 bytes or more, which all nodes know", Secret: true},
	serve.Var{Name: "SHARDS", Default: "8", Help: "of a new collection"},
	serve.Var{Name: "REPLICAS", Default: "2", Help: "nodes that hold each shard, at most as many as there are"},
	serve.Var{Name: "PATIENCE", Default: "1", Help: "by which the time-outs of searches and writes are multiplied; more for a slow machine"},
	serve.Var{Name: "GEO_URL", Help: "base URL of a geo whose neighbourhoods are the regions, also of listings that have a place and name none; empty: somebody sets and names them"},
	serve.Var{Name: "ENGINE", Help: "elasticsearch://user:password@host:9200/index keeps the listings there instead, also in OpenSearch; ?tls=true", Secret: true},
)

func main() {
	cli.Commands.Main()
	backup.MainWithCounter("search", vars, node.NewCounter())
	serve.Main("search: finds listings, by what people type and where they are\n\n"+
		"With arguments it does something else: generate makes up listings, load FILE… sends them to a running search, find 'WORDS' asks it. "+backup.Help, vars, run)
}

func run(ctx context.Context, getenv func(string) string, stdout io.Writer) error {
	config, err := configure(getenv, stdout)
	if err != nil {
		return err
	}
	where, err := serve.URL(getenv, "GEO_URL")
	if err != nil {
		return err
	}
	var borders *geo.Service
	if where != nil {
		borders = geo.New(where, config.Client)
	}
	if address := clusterAddress(getenv); address != "" {
		engine, err := elastic.Open(ctx, address, config.Shards, config.Client, time.Now)
		if err != nil {
			return fmt.Errorf("ENGINE: %w", err)
		}
		return listen(ctx, getenv, stdout, config.Logger, borders, engine, service(engine, borders))
	}
	n, err := node.Open(ctx, config)
	if err != nil {
		return err
	}
	return errors.Join(listen(ctx, getenv, stdout, config.Logger, borders, n, own(n, borders)), n.Close())
}

// clusterAddress returns ENGINE, or "" for the embedded engine. Under the gateway, search shares its
// environment with photos, whose values of ENGINE do not concern search.
func clusterAddress(getenv func(string) string) string {
	switch address := getenv("ENGINE"); address {
	case "auto", "go", "vips":
		return ""
	default:
		return address
	}
}

// engine is one that keeps the documents.
type engine interface {
	api.Engine
	geo.Engine
}

// listen serves until ctx ends. Meanwhile the engine gets the regions of geo, if there is one.
func listen(ctx context.Context, getenv func(string) string, stdout io.Writer, log *slog.Logger, borders *geo.Service, e engine, s serve.Service) error {
	following, stop := context.WithCancel(ctx)
	var ended sync.WaitGroup
	defer ended.Wait()
	defer stop()
	if borders != nil {
		ended.Go(func() { borders.Follow(following, e, log) })
	}
	return serve.Run(ctx, getenv, stdout, s)
}

func configure(getenv func(string) string, stdout io.Writer) (node.Config, error) {
	peers, err1 := peer.Parse(getenv("PEERS"), getenv("NODE_ID"))
	shards, err2 := serve.Int(getenv, "SHARDS", 1, shard.KMax)
	replicas, err3 := serve.Int(getenv, "REPLICAS", 1, replicasMax)
	patience, err4 := serve.Int(getenv, "PATIENCE", 1, patienceMax)
	logger, err5 := serve.NewLogger(getenv, stdout)
	return node.Config{
		Name: getenv("NODE_ID"), Dir: getenv("DATA_DIR"), Store: store.Where(getenv), Peers: peers, Secret: []byte(getenv("PEER_SECRET")),
		Shards: shards, Replicas: replicas, Patience: patience, Logger: logger,
		Client: &http.Client{Transport: serve.Transport(&http.Transport{MaxIdleConnsPerHost: idleConnsMax})},
	}, cmp.Or(err1, err2, err3, err4, err5)
}

// service is one with any engine, and perhaps with borders.
func service(e api.Engine, borders *geo.Service) serve.Service {
	var places node.Places
	if borders != nil {
		places = borders.Regions
	}
	routes := api.Routes(e, places)
	routes["GET /{$}"] = serve.Page(page)
	return serve.Service{Name: "search", OpenAPI: openapi, Routes: routes, Refusals: api.Refusals}
}

// own is the service of one of our own nodes, which talk to each other.
func own(n *node.Node, borders *geo.Service) serve.Service {
	s := service(n, borders)
	s.Routes[peerPattern] = n.Receive
	s.Quiet, s.Metrics = []string{peerPattern}, n.Metrics
	s.Ready, s.Lost = n.Ready, n.Lost
	return s
}
