// Chat: rooms, their permanent history, read positions, and one stream of everything that concerns a user.
//
// With STORE=file several processes, each with a durable log of its own, take writes independently and gossip every entry
// to each other. With STORE=etcd://… rooms are spread over logs that all share: every reader on every process sees one
// order, and a process that cannot reach etcd takes no writes. A client can go on with any where it left another.
//
//	PORT              8082         port to listen on
//	DATA_DIR          data/chat    folder of the log, or of this process's copy of the shared logs
//	STORE             file         file, or etcd://host:port,host:port[/prefix]; -h says how with users and TLS
//	SHARDS            4            how many logs are shared, 1 to 16; fixed by the first process that uses them
//	NODE_ID           n1           this node's name; never given to another node, nor changed
//	PEERS                          the other nodes: n2=http://127.0.0.1:9082,n3=…; of shared logs only to be quick
//	PEER_SECRET                    shared by all nodes, at least 16 bytes; needed with PEERS, and to take each other's tickets
//	SENDS_PER_SECOND  20           messages one user may send, and as many other changes, for ever; twice that at once
//	STRANGERS_PER_DAY 2000         strangers to whom one user may write, or whom it may bring into a group; 0: any number
//	MESSAGE_RETENTION              how long messages are shown, by kind of room: direct=2y,group=90d; for ever if it says nothing; on all nodes alike
//	NOTIFY_AFTER      15s          how long a message is unseen before people who are away are told of it
//	PUSH_CONTACT                   your contact for push services, as a mailto: or https: URL; some reject the default
//	WEBHOOKS_PRIVATE  false        whether webhooks and push services may be at private addresses, and without TLS
//
// and what every service has. To read on: api has the routes, node is one running process, room says what everything means, and stream
// serves thousands of event streams.
package main

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"strconv"
	"time"

	"dongne/chat/api"
	"dongne/chat/node"
	"dongne/chat/notify"
	"dongne/chat/room"
	"dongne/internal/backup"
	"dongne/internal/serve"
	"dongne/internal/sharedlog/store"
	"dongne/internal/web"
)

//go:embed openapi.yaml
var openapi []byte

//go:embed page.html page.css page.js
var pageFiles embed.FS

var page = web.Page(pageFiles)

// pageRules let the page show the pictures of items, which may come from a CDN.
const pageRules = "form-action 'none'; img-src 'self' data: https:"

//go:embed client.js
var client []byte

//go:embed worker.js
var worker []byte

var vars = append(append(serve.Common("chat", 8082), store.Vars...),
	serve.Var{Name: "SHARDS", Default: "4", Help: "how many logs are shared, 1 to 16; fixed by the first process that uses them"},
	serve.Var{Name: "NODE_ID", Default: "n1", Help: "this node's name; never given to another node, nor changed"},
	serve.Var{Name: "PEERS", Help: "the other nodes: n2=http://127.0.0.1:9082,n3=…; of shared logs only to be quick"},
	serve.Var{Name: "PEER_SECRET", Help: "shared by all nodes, at least 16 bytes; needed with PEERS, and to take each other's tickets", Secret: true},
	serve.Var{Name: "SENDS_PER_SECOND", Default: "20", Help: "messages one user may send, and as many other changes, for ever; twice that at once"},
	serve.Var{Name: "STRANGERS_PER_DAY", Default: "2000", Help: "strangers to whom one user may write, or whom it may bring into a group; 0: any number"},
	serve.Var{Name: "MESSAGE_RETENTION", Help: "how long messages are shown, by kind of room: direct=2y,group=90d; for ever if it says nothing; on all nodes alike"},
	serve.Var{Name: "NOTIFY_AFTER", Default: "15s", Help: "how long a message is unseen before people who are away are told of it"},
	serve.Var{Name: "PUSH_CONTACT", Default: "mailto:webmaster@localhost", Help: "your contact for push services, as a mailto: or https: URL; some reject the default"},
	serve.Var{Name: "WEBHOOKS_PRIVATE", Default: "false", Help: "whether webhooks and push services may be at private addresses, and without TLS"},
)

func main() {
	node.Commands(serve.Env(vars, os.Getenv)).Main()
	backup.MainWithCounter("chat", vars, node.NewCounter())
	serve.Main("chat: rooms, history, one resumable stream for each user\n\n"+node.Help+"\n"+backup.Help, vars, run)
}

func run(ctx context.Context, getenv func(string) string, stdout io.Writer) error {
	config, err := configure(getenv, stdout)
	if err != nil {
		return err
	}
	n, err := node.Open(ctx, config)
	if err != nil {
		return err
	}
	notifier, err := openNotifier(ctx, getenv, config, n)
	if err != nil {
		return errors.Join(err, n.Close())
	}
	err = serve.Run(ctx, getenv, stdout, service(n, api.New(config.Secret, config.Now), notifier))
	if notifier != nil {
		err = errors.Join(err, notifier.Close())
	}
	return errors.Join(err, n.Close())
}

// openNotifier begins to tell people of messages that they have not seen; nil where another node does that.
func openNotifier(ctx context.Context, getenv func(string) string, config node.Config, n *node.Node) (*notify.Notifier, error) {
	after, err1 := time.ParseDuration(getenv("NOTIFY_AFTER"))
	private, err2 := strconv.ParseBool(getenv("WEBHOOKS_PRIVATE"))
	s, err3 := store.Open(store.Where(getenv), config.Dir, "chat")
	sessions, err4 := serve.Sessions(getenv)
	if err := errors.Join(err1, err2, err3, err4); err != nil || n.Teller() != "" {
		return nil, err
	}
	if err := s.Await(ctx, config.Logger); err != nil {
		return nil, err
	}
	return notify.OpenIn(ctx, s, notify.Config{Chat: n, Name: config.Name, Contact: getenv("PUSH_CONTACT"), After: after, AllowPrivate: private,
		Sessions: sessions, Now: config.Now, Logger: config.Logger})
}

func configure(getenv func(string) string, stdout io.Writer) (node.Config, error) {
	peers, err1 := node.ParsePeers(getenv("PEERS"), getenv("NODE_ID"))
	shards, err2 := serve.Int(getenv, "SHARDS", 1, node.ShardsMax)
	sends, err3 := serve.Int(getenv, "SENDS_PER_SECOND", 1, 1_000_000)
	strangers, err4 := serve.Int(getenv, "STRANGERS_PER_DAY", 0, 1_000_000)
	logger, err5 := serve.NewLogger(getenv, stdout)
	retention, err6 := room.ParseRetention(getenv("MESSAGE_RETENTION"))
	if err6 != nil {
		err6 = fmt.Errorf("MESSAGE_RETENTION: %w", err6)
	}
	return node.Config{
		Name: getenv("NODE_ID"), Peers: peers, Secret: []byte(getenv("PEER_SECRET")), SendsPerSecond: sends,
		StrangersPerDay: strangers, Retention: retention,
		Dir: getenv("DATA_DIR"), Store: store.Where(getenv), Shards: shards,
		Now: serve.Now, Rand: rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())), Client: &http.Client{}, Logger: logger,
	}, errors.Join(err1, err2, err3, err4, err5, err6)
}

func service(n *node.Node, tickets *api.Issuer, notifier *notify.Notifier) serve.Service {
	routes := api.Routes(n, tickets, serve.PageWith(page, pageRules), serve.Script(client))
	maps.Copy(routes, api.Notify(n, notifier, serve.Script(worker)))
	metrics := func(w io.Writer) {
		n.Metrics(w)
		if notifier != nil {
			notifier.Metrics(w)
		}
	}
	return serve.Service{Name: "chat", OpenAPI: openapi, Routes: routes, Streams: api.Streams, Quiet: api.Quiet,
		Refusals: api.Refusals, Metrics: metrics, Ready: n.Ready, Lost: n.Lost}
}
