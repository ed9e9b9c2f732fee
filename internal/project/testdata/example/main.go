// Example keeps short texts, each with who wrote it and when, and shows the newest.
//
//	PORT      port to listen on; 8080 unless it is set
//	DATA_DIR  folder of what it keeps; data/example unless it is set
//	STORE     file, or etcd://host:port,… that several processes share
//
// and what every service has: go run ./example -h lists it all.
package main

import (
	"context"
	"embed"
	"errors"
	"io"
	"net/http"
	"sync"
	"time"

	"dongne/internal/backup"
	"dongne/internal/serve"
	"dongne/internal/sharedlog/journal"
	"dongne/internal/sharedlog/store"
	"dongne/internal/web"
)

//go:embed openapi.yaml
var openapi []byte

//go:embed page.html page.css page.js
var pageFiles embed.FS

var page = web.Page(pageFiles)

const (
	maxTextBytes = 2048
	maxItems     = 100    // older items are no longer listed
	maxKeys      = 10_000 // older idempotency keys are forgotten
)

var vars = append(serve.Common("example", 8080), store.Vars...)

func main() {
	backup.Main("example", vars)
	serve.Main("example: short texts, each with who wrote it and when\n\n"+backup.Help, vars, run)
}

func run(ctx context.Context, getenv func(string) string, stdout io.Writer) error {
	var b board
	log, err := journal.Open(ctx, getenv, "example", b.add)
	if err != nil {
		return err
	}
	return errors.Join(serve.Run(ctx, getenv, stdout, service(&b, log)), log.Close())
}

type item struct {
	By   string    `json:"by"`
	Text string    `json:"text"`
	At   time.Time `json:"at"`
}

// A change is one record of the journal: a request to add an item.
type change struct {
	By   string `json:"by"`
	Text string `json:"text"`
	Key  string `json:"key,omitempty"` // the request's Idempotency-Key
}

// A result is the item that a change added, or that an earlier change with its key added.
type result struct {
	item     item
	replayed bool
}

// A userKey is an idempotency key. Each user has their own keys.
type userKey struct{ user, key string }

// board is the state of the service. Only add changes it.
type board struct {
	mu    sync.Mutex
	items []item
	byKey map[userKey]item
	keys  []userKey // the keys of byKey, oldest first
}

// add applies a change. The journal calls it for each new change, and for all stored changes at
// startup. Checking the key here, and not in the handler, also catches concurrent duplicates and
// duplicates that arrive after a restart or at another process.
func (b *board) add(at time.Time, c change) result {
	b.mu.Lock()
	defer b.mu.Unlock()
	key := userKey{c.By, c.Key}
	if first, ok := b.byKey[key]; ok {
		return result{item: first, replayed: true}
	}
	added := item{By: c.By, Text: c.Text, At: at}
	b.items = append(b.items, added)
	if len(b.items) > maxItems {
		b.items = b.items[1:]
	}
	if c.Key != "" {
		b.remember(key, added)
	}
	return result{item: added}
}

// remember records the item that a key added. The caller holds b.mu.
func (b *board) remember(key userKey, added item) {
	if b.byKey == nil {
		b.byKey = map[userKey]item{}
	}
	b.byKey[key] = added
	b.keys = append(b.keys, key)
	if len(b.keys) > maxKeys {
		delete(b.byKey, b.keys[0])
		b.keys = b.keys[1:]
	}
}

func service(b *board, log *journal.Journal[change, result]) serve.Service {
	return serve.Service{Name: "example", OpenAPI: openapi, Routes: map[string]serve.Handler{
		"GET /{$}":    serve.Page(page),
		"GET /items":  listItems(b, log),
		"POST /items": writeItem(log),
	}}
}

func listItems(b *board, log *journal.Journal[change, result]) serve.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		if err := log.Fresh(r.Context()); err != nil { // another process may have written
			return err
		}
		b.mu.Lock()
		items := b.items // add never changes an element, so no copy is needed
		b.mu.Unlock()
		return serve.List(w, items, "")
	}
}

func writeItem(log *journal.Journal[change, result]) serve.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		user, err := serve.User(r)
		if err != nil {
			return err
		}
		key, err := serve.IdempotencyKey(r)
		if err != nil {
			return err
		}
		var body struct {
			Text string `json:"text"`
		}
		if err := serve.Decode(r, &body); err != nil {
			return err
		}
		if body.Text == "" || len(body.Text) > maxTextBytes {
			return serve.Problem(http.StatusBadRequest, "text-invalid",
				"text: %d bytes, want 1 to %d", len(body.Text), maxTextBytes)
		}
		written, err := log.Propose(r.Context(), change{By: user, Text: body.Text, Key: key})
		if err != nil {
			return err
		}
		if written.item.Text != body.Text {
			return serve.Problem(http.StatusUnprocessableEntity, "idempotency-key-reused",
				"Idempotency-Key %q was already used with a different text; send a new key", key)
		}
		if written.replayed {
			w.Header().Set("Idempotency-Replayed", "true")
		}
		return serve.JSON(w, http.StatusCreated, written.item)
	}
}
