// Package service wires chat together for main.go: it reads the settings, and describes the routes
// to the server framework. Its tests use the entire service through HTTP.
package service

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"

	"dongne/full/chat/api"
	"dongne/full/chat/node"
	"dongne/full/chat/notify"
	"dongne/full/chat/page"
	"dongne/full/chat/room"
	"dongne/full/chat/webpush"
	"dongne/full/internal/chatlayout"
	"dongne/full/internal/peer"
	"dongne/full/internal/people"
	"dongne/full/internal/serve"
	"dongne/full/internal/servicetoken"
	"dongne/full/internal/sharedlog/store"
	"dongne/full/internal/units"
)

// Vars lists the settings, which are environment variables.
var Vars = slices.Concat(serve.Common("chat", 8082), store.Vars, servicetoken.Vars, []serve.Var{
	{Name: "SHARDS", Default: "4",
		Help: "number of logs in a shared store, 1 to 16; cannot be changed after the first start"},
	{Name: "NODE_ID", Default: "n1",
		Help: "unique name of this node; never change it or reuse it for another node"},
	{Name: "PEERS",
		Help: "names and URLs of the other nodes, such as n2=http://127.0.0.1:9082,n3=...; " +
			"with a shared store, only needed for lower latency, presence and typing, " +
			"and may include this node"},
	{Name: "PEER_SECRET", Secret: true,
		Help: "secret of at least 16 bytes that is the same on all nodes; required with PEERS, " +
			"and for nodes to accept each other's stream tickets"},
	{Name: "SENDS_PER_SECOND", Default: "20",
		Help: "per-user rate limit for messages, and separately for other writes; the burst is twice this"},
	{Name: "STRANGERS_PER_DAY", Default: "2000",
		Help: "how many non-contacts one user may message or add to a group per day; 0 for no limit"},
	{Name: "MESSAGE_RETENTION",
		Help: "how long messages stay visible, by room kind, such as direct=2y,group=90d; " +
			"must be the same on all nodes; if unset, messages never expire"},
	{Name: "NOTIFY_AFTER", Default: "15s",
		Help: "how long a message stays unread before its recipients are notified"},
	{Name: "PUSH_CONTACT", Default: "mailto:webmaster@localhost",
		Help: "your contact address for push services, as a mailto: or https: URL; " +
			"some services reject the default"},
	{Name: "WEBHOOKS_PRIVATE", Default: "false",
		Help: "allow webhooks and push services to use private addresses and plain HTTP"},
})

// A Config holds the settings of the node, the notifier and the API.
type Config struct {
	node      node.Config
	notify    notify.Config
	directory *people.Client
}

// Logger returns the logger that the settings select.
func (c Config) Logger() *slog.Logger { return c.node.Logger }

// ReadConfig reads the settings from the environment. It fails if any of them is invalid.
func ReadConfig(getenv func(string) string, stdout io.Writer) (Config, error) {
	env := serve.NewSettings(getenv)
	name := env.String("NODE_ID")
	storeLocation := store.Read(env)
	peers, err := parsePeers(env.String("PEERS"), name, storeLocation)
	env.Check("PEERS", err)
	env.Check("PUSH_CONTACT", webpush.CheckContact(env.String("PUSH_CONTACT")))
	c := Config{
		node: node.Config{
			Name:            name,
			Peers:           peers,
			Secret:          []byte(env.String("PEER_SECRET")),
			Dir:             env.String("DATA_DIR"),
			Store:           storeLocation,
			Shards:          env.Int("SHARDS", 1, node.MaxShards),
			SendsPerSecond:  env.Int("SENDS_PER_SECOND", 1, 1_000_000),
			StrangersPerDay: env.Int("STRANGERS_PER_DAY", 0, 1_000_000),
			Retention:       serve.Parse(env, "MESSAGE_RETENTION", room.ParseRetention),
			Logger:          env.Logger(stdout),
			Now:             serve.Now,
			Rand:            rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())),
			Client:          &http.Client{},
		},
		notify: notify.Config{
			Contact:      env.String("PUSH_CONTACT"),
			Delay:        serve.Parse(env, "NOTIFY_AFTER", units.ParseDuration),
			AllowPrivate: env.Bool("WEBHOOKS_PRIVATE"),
			Sessions:     env.Sessions(),
			Credentials:  servicetoken.Read(env, "chat"),
		},
	}
	if env.String("AUTH_URL") != "" {
		c.directory = people.NewClient(people.AuthURL(env), &http.Client{Transport: serve.Transport(nil)})
	}
	return c, env.Err()
}

// parsePeers returns the URLs of the other nodes, by name. With a shared store, the list is allowed
// to include this node, because the pods of a Kubernetes StatefulSet all get the same list. With
// STORE=file, a peer with this node's name is an error, because two nodes with one name would
// generate the same IDs.
func parsePeers(list, self, storeLocation string) (map[string]string, error) {
	if !store.IsShared(storeLocation) {
		return peer.Parse(list, self)
	}
	peers, err := peer.ParseAll(list)
	delete(peers, self)
	return peers, err
}

// A Chat holds the components of a running process.
type Chat struct {
	node      *node.Node
	tickets   *api.Tickets
	directory *people.Client
	notifier  *notify.Notifier // nil if another node sends the notifications
}

// Open opens the node, and also the notifier unless another node sends the notifications.
func Open(ctx context.Context, config Config) (*Chat, error) {
	n, err := node.Open(ctx, config.node)
	if err != nil {
		return nil, err
	}
	c := &Chat{
		node:      n,
		tickets:   api.NewTickets(config.node.Secret, config.node.Now),
		directory: config.directory,
	}
	if n.NotifierURL() != "" {
		return c, nil
	}
	c.notifier, err = n.OpenNotifier(ctx, config.notify)
	if err != nil {
		return nil, errors.Join(err, n.Close())
	}
	return c, nil
}

// Describe returns chat's routes and its options for the server framework.
func (c *Chat) Describe(openapi []byte) serve.Service {
	routes := api.Routes(c.node, c.tickets, c.directory, c.notifier)
	routes["GET /{$}"] = page.Handler
	routes["GET /client.js"] = serve.Script(page.Client)
	routes["GET /worker.js"] = serve.Script(page.Worker)
	return serve.Service{
		Name:           "chat",
		OpenAPI:        openapi,
		Routes:         routes,
		Streams:        api.StreamRoutes,
		DebugLogRoutes: api.DebugLogRoutes,
		ErrorMappings:  api.ErrorMappings,
		Metrics:        c.writeMetrics,
		Ready:          c.node.Ready,
		WriteFailure:   c.node.WriteFailure,
		Guard:          c.reportShards,
	}
}

// reportShards adds a header with the number of shards to the response of /ready. The gateway needs
// that number to send each shard's writes to one node.
func (c *Chat) reportShards(w http.ResponseWriter, r *http.Request) error {
	if r.URL.Path == "/ready" {
		w.Header().Set(chatlayout.ShardsHeader, strconv.Itoa(c.node.ShardCount()))
	}
	return nil
}

func (c *Chat) writeMetrics(w io.Writer) {
	c.node.Metrics(w)
	if c.notifier != nil {
		c.notifier.Metrics(w)
	}
}

// Close closes the notifier and then the node. The order matters, because the notifier reads from
// the node.
func (c *Chat) Close() error {
	if c.notifier == nil {
		return c.node.Close()
	}
	return errors.Join(c.notifier.Close(), c.node.Close())
}
