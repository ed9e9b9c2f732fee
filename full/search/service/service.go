// Package service wires search together for main.go: it reads the settings, and describes the routes
// to the server framework. Its tests use the entire service through HTTP.
package service

import (
	"context"
	"io"
	"net/http"
	"slices"
	"strings"

	"dongne/full/internal/currency"
	"dongne/full/internal/peer"
	"dongne/full/internal/serve"
	"dongne/full/internal/sharedlog/store"
	"dongne/full/search/api"
	"dongne/full/search/elastic"
	"dongne/full/search/geo"
	"dongne/full/search/node"
	"dongne/full/search/page"
	"dongne/full/search/shard"
)

const (
	maxReplicas         = 9
	maxIdleConnsPerHost = 64
	peerPattern         = "POST /peer/{what}"
)

// Vars lists the settings, which are environment variables.
var Vars = slices.Concat(serve.Common("search", 8084), store.Vars, []serve.Var{
	{Name: "NODE_ID", Default: "n1", Help: "unique name of this node"},
	{Name: "PEERS",
		Help: "names and URLs of the other nodes, such as n2=http://127.0.0.1:9082,n3=...; " +
			"requires a shared store"},
	{Name: "PEER_SECRET", Secret: true,
		Help: "secret of at least 16 bytes that is the same on all nodes; required with PEERS"},
	{Name: "SHARDS", Default: "8",
		Help: "initial number of shards, from 1 to 256; to change it later, activate a new plan"},
	{Name: "REPLICAS", Default: "2",
		Help: "number of nodes that hold each shard, from 1 to 9; " +
			"with fewer nodes, every node holds every shard"},
	{Name: "PATIENCE", Default: "1",
		Help: "multiplier for search and write timeouts; raise it on a slow machine"},
	{Name: "CURRENCY",
		Help: "ISO 4217 code of the currency of all prices, such as EUR; " +
			"if unset, prices are whole numbers and the page shows them as won"},
	{Name: "GEO_URL",
		Help: "base URL of the geo service, which provides the regions and finds a listing's " +
			"region from its coordinates; if unset, every listing must specify its region"},
	{Name: "ENGINE", Secret: true,
		Help: "Elasticsearch or OpenSearch index that stores the listings, as " +
			"elasticsearch://user:password@host:9200/index, with ?tls=true for HTTPS; " +
			"if unset, the built-in engine is used"},
})

// ReadConfig returns the node's configuration and a client for the geo service. The client is nil
// if GEO_URL is unset. ReadConfig fails if a setting is invalid. It opens no files or
// connections.
func ReadConfig(getenv func(string) string, stdout io.Writer) (node.Config, *geo.Service, error) {
	env := serve.NewSettings(getenv)
	transport := serve.Transport(&http.Transport{MaxIdleConnsPerHost: maxIdleConnsPerHost})
	config := node.Config{
		Name:     env.String("NODE_ID"),
		Dir:      env.String("DATA_DIR"),
		Store:    store.Read(env),
		Secret:   []byte(env.String("PEER_SECRET")),
		Shards:   env.Int("SHARDS", 1, shard.MaxShards),
		Replicas: env.Int("REPLICAS", 1, maxReplicas),
		Patience: env.Int("PATIENCE", 1, elastic.MaxPatience),
		Logger:   env.Logger(stdout),
		Client:   &http.Client{Transport: transport},
	}
	peers, err := peer.Parse(env.String("PEERS"), config.Name)
	env.Check("PEERS", err)
	config.Peers = peers
	serve.Parse(env, "CURRENCY", ParseCurrency)

	var geoClient *geo.Service
	if geoURL := env.URL("GEO_URL"); geoURL != nil {
		geoClient = geo.New(geoURL, config.Client)
	}
	return config, geoClient, env.Err()
}

// ParseCurrency parses the value of CURRENCY, which may be empty.
func ParseCurrency(value string) (currency.Code, error) {
	if value == "" {
		return "", nil
	}
	return currency.Parse(strings.ToUpper(value))
}

// An Engine stores and searches the listings. It is a *node.Node or an *elastic.Engine.
type Engine interface {
	api.Engine
	geo.Engine
	Ready(context.Context) error
	WriteFailure() string
}

// Describe returns search's routes and its options for the server framework. geoClient may be nil.
func Describe(openapi []byte, e Engine, geoClient *geo.Service, code currency.Code) serve.Service {
	var lookUpRegions node.Places
	if geoClient != nil {
		lookUpRegions = geoClient.Regions
	}
	s := serve.Service{
		Name:          "search",
		OpenAPI:       openapi,
		Routes:        api.Routes(e, lookUpRegions, code),
		ErrorMappings: api.ErrorMappings,
		Ready:         e.Ready,
		WriteFailure:  e.WriteFailure,
	}
	s.Routes["GET /{$}"] = serve.Page(page.HTML)

	// Only the built-in engine has peers and metrics.
	if n, ok := e.(*node.Node); ok {
		s.Routes[peerPattern] = n.Receive
		s.DebugLogRoutes = []string{peerPattern}
		s.Metrics = n.Metrics
	}
	return s
}
