// This service stores short texts in PostgreSQL. Anyone can read an item, and only its owner can
// change it.
//
// A handler (handlers.go) validates a request and runs one transaction (items.go). The code that
// connects, migrates and translates errors (database.go) does not depend on the items' tables.
package main

import (
	"context"
	"embed"
	"io"
	"slices"
	"time"

	"dongne/full/internal/serve"
	"dongne/full/internal/wait"
	"dongne/full/internal/web"
)

// The spec is not named openapi.yaml, because the gateway would then try to build this module.
//
//go:embed spec.yaml
var openapi []byte

//go:embed page.html page.css page.js
var pageFiles embed.FS

// name identifies the service in logs and metrics.
const name = "sql"

const (
	maxTextChars    = 1000
	maxItemsPerUser = 1000
	maxKeysPerUser  = 1000 // older idempotency keys are forgotten
	keyLifetime     = 24 * time.Hour
	defaultPageSize = 20
	maxPageSize     = 100
)

// vars declares the environment variables, which -h lists.
var vars = slices.Concat(
	serve.Common(name, 8096),
	databaseVars,
)

func main() {
	serve.Program{
		About: name + ": short texts that their owners can edit and delete",
		Vars:  vars,
		Run:   run,
	}.Main()
}

// run serves requests until ctx is canceled.
func run(ctx context.Context, getenv func(string) string, stdout io.Writer) error {
	a, err := open(ctx, getenv, stdout)
	if err != nil {
		return err
	}
	defer a.db.pool.Close()
	return serve.Run(ctx, getenv, stdout, a.service())
}

// api holds the settings and dependencies of the handlers.
type api struct {
	db *database
}

// open reads the settings and migrates the database. The caller must close the pool.
func open(ctx context.Context, getenv func(string) string, stdout io.Writer) (*api, error) {
	a := &api{}
	env := serve.NewSettings(getenv)
	databaseURL := env.String("DATABASE_URL")
	logger := env.Logger(stdout)
	if err := env.Err(); err != nil {
		return nil, err
	}

	db, err := openDatabase(ctx, databaseURL)
	if err != nil {
		return nil, err
	}
	a.db = db
	go wait.Every(ctx, time.Minute, func(ctx context.Context) {
		err := db.expireKeys(ctx)
		if err != nil && ctx.Err() == nil {
			logger.Warn("cannot delete expired idempotency keys", "error", err)
		}
	})
	return a, nil
}

// service returns the route table. TestRoutes compares it with spec.yaml.
func (a *api) service() serve.Service {
	return serve.Service{
		Name:    name,
		OpenAPI: openapi,
		Ready:   a.db.ready,
		Routes: map[string]serve.Handler{
			"GET /{$}":           serve.Page(web.Page(pageFiles)),
			"GET /items":         a.listItems,
			"POST /items":        a.createItem,
			"GET /items/{id}":    a.getItem,
			"PUT /items/{id}":    a.updateItem,
			"DELETE /items/{id}": a.deleteItem,
		},
	}
}

// An item is the resource that the service stores and returns.
type item struct {
	ID        uint64    `json:"id,string"` // a string in JSON, so that its format can change
	By        string    `json:"by"`        // the owner
	Text      string    `json:"text"`
	CreatedAt time.Time `json:"created_at"`
	UpdatedAt time.Time `json:"updated_at"`
}
