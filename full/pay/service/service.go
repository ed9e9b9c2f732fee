// Package service wires pay together for main.go: it reads the settings, and describes the routes
// to the server framework. Its tests use the entire service through HTTP.
package service

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"

	"dongne/full/internal/people"
	"dongne/full/internal/serve"
	"dongne/full/internal/servicetoken"
	"dongne/full/internal/sharedlog/store"
	"dongne/full/pay/api"
	"dongne/full/pay/node"
	"dongne/full/pay/page"
)

// Vars lists the settings, which are environment variables.
var Vars = slices.Concat(serve.Common("pay", 8085), store.Vars, servicetoken.Vars, []serve.Var{
	{Name: "SHARDS", Default: "1",
		Help: "number of logs that accounts are distributed across, from 1 to 64; " +
			"cannot be changed after the first start"},
	{Name: "WRITES_PER_HOUR", Default: "1000",
		Help: "per-user rate limit for writes and batch items without the scope pay:write; " +
			"the burst is twice this; 0 turns it off"},
	{Name: "WEBHOOKS_PRIVATE", Default: "false",
		Help: "allow webhooks to use private addresses and plain HTTP"},
	{Name: "WEBHOOKS_PLAIN_IDS", Default: "false",
		Help: "send only the event's id as webhook-id, as releases up to 0.4.0 did; " +
			"such IDs are reused after a restore"},
})

// ReadConfig builds the node's configuration from the settings. It fails if a setting is invalid.
func ReadConfig(env *serve.Settings, stdout io.Writer) (node.Config, error) {
	config := node.Config{
		Name:            fmt.Sprintf("pay/%d", os.Getpid()),
		Store:           store.Read(env),
		Dir:             env.String("DATA_DIR"),
		Shards:          env.Int("SHARDS", 1, node.MaxShards),
		WebhooksPrivate: env.Bool("WEBHOOKS_PRIVATE"),
		PlainWebhookIDs: env.Bool("WEBHOOKS_PLAIN_IDS"),
		Credentials:     servicetoken.Read(env, "pay"),
		Now:             serve.Now,
		Rand:            rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())),
		Logger:          env.Logger(stdout),
	}
	return config, env.Err()
}

// ReadOptions reads the settings of the API. If a setting is invalid, env.Err reports it.
func ReadOptions(env *serve.Settings) api.Options {
	options := api.Options{
		WritesPerHour: env.Int("WRITES_PER_HOUR", 0, 100_000_000),
	}
	if authURL := people.AuthURL(env); authURL != nil {
		options.People = people.NewClient(authURL, &http.Client{Transport: serve.Transport(nil)})
	}
	return options
}

// Describe returns pay's routes and its options for the server framework.
func Describe(openapi []byte, n *node.Node, options api.Options) serve.Service {
	routes := api.Routes(n, serve.Page(page.HTML), options)
	return serve.Service{
		Name:                    "pay",
		OpenAPI:                 openapi,
		Routes:                  routes,
		RevocationCheckedRoutes: api.WritePatterns(routes),
		Metrics:                 n.Metrics,
		Ready:                   n.Ready,
		WriteFailure:            n.WriteFailure,
	}
}
