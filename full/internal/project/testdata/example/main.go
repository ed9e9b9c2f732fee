// Example-service stores short texts. Anyone can read an item, and only its owner can change it.
//
// A handler (see handlers.go) validates a request and proposes a change. The journal makes the
// change durable and passes it to apply, which updates the state in memory.
//
// Run go run ./example-service -h to list the settings and commands.
package main

import (
	"cmp"
	"context"
	"embed"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"dongne/full/internal/backup"
	"dongne/full/internal/serve"
	"dongne/full/internal/sharedlog/journal"
	"dongne/full/internal/sharedlog/store"
	"dongne/full/internal/web"
)

//go:embed openapi.yaml
var openapi []byte

//go:embed page.html page.css page.js
var pageFiles embed.FS

// name identifies the service in logs, metrics, backups and stored data.
const name = "example-service"

const (
	maxTextChars    = 1000
	maxItems        = 20_000 // the entire state is in memory; this fits into 1 GiB
	maxItemsPerUser = 1000   // so that one user cannot fill the service
	maxKeys         = 10_000 // older idempotency keys are forgotten; create scans them all
	maxKeysPerUser  = 1000   // so that one user cannot push out all other keys
	defaultPageSize = 20
	maxPageSize     = 100
)

// vars declares the environment variables, which -h lists.
var vars = slices.Concat(
	serve.Common(name, 18080),
	store.Vars,
	journal.Vars,
)

func main() {
	serve.Program{
		About:    name + ": short texts that their owners can edit and delete\n\n" + backup.Help,
		Vars:     vars,
		Run:      run,
		Commands: []serve.Command{backup.Command(name, vars, nil)},
	}.Main()
}

// run serves requests until ctx is canceled.
func run(ctx context.Context, getenv func(string) string, stdout io.Writer) error {
	a, err := open(ctx, getenv, stdout)
	if err != nil {
		return err
	}
	err = serve.Run(ctx, getenv, stdout, a.service())
	return errors.Join(err, a.db.Close())
}

// api holds the settings and dependencies of the handlers.
type api struct {
	db *journal.DB[state, change, result]
}

// open reads the settings and loads the state. The caller must close the database.
func open(ctx context.Context, getenv func(string) string, stdout io.Writer) (*api, error) {
	a := &api{}
	env := serve.NewSettings(getenv)
	store.Read(env) // validates STORE
	logger := env.Logger(stdout)
	if err := env.Err(); err != nil {
		return nil, err
	}

	db, err := journal.OpenDB(ctx, getenv, journal.Config[state, change, result]{
		Service: name,
		Apply:   (*state).apply,
		Logger:  logger,
		// When you rename, retype or remove a stored field, raise the version and add a migration.
		Version: 1,
	})
	if err != nil {
		return nil, err
	}
	a.db = db
	return a, nil
}

// service returns the route table. TestRoutes compares it with openapi.yaml.
func (a *api) service() serve.Service {
	return serve.Service{
		Name:    name,
		OpenAPI: openapi,
		Ready:   a.db.Ready,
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

// state is all the data of the service. Only apply may change it.
type state struct {
	Items  []item         `json:"items"`   // sorted by ID
	LastID uint64         `json:"last_id"` // IDs only grow and are never reused
	Owned  map[string]int `json:"owned"`   // the number of items of each user who has any
	Keys   []usedKey      `json:"keys"`    // oldest first
}

// A usedKey records which item an idempotency key created. It has no copy of the item, which would
// outlive the item's deletion.
type usedKey struct {
	User   string `json:"user"`
	Key    string `json:"key"`
	ID     uint64 `json:"id"`
	Digest string `json:"digest"`
}

// A change is one write request, as the journal stores it.
type change struct {
	Op     string `json:"op"`
	Item   item   `json:"item"`             // Item.By is the caller
	Key    string `json:"key,omitempty"`    // the idempotency key
	Digest string `json:"digest,omitempty"` // a hash of the request, if it has a key
}

// The values of change.Op. They are stored, so do not change them.
const (
	opCreate = "create"
	opUpdate = "update"
	opDelete = "delete"
)

// A result is what apply returns to the handler that proposed the change.
type result struct {
	item     item
	replayed bool // an earlier request with the same key created the item
}

// apply makes one change, or returns an error and leaves the state as it was.
//
// Changes are applied one at a time, so checks that depend on the state belong here: in a handler,
// they would race with other requests. Stored changes are applied again after a restart, so apply
// must be deterministic. Do not use the clock, random numbers, settings, map order or I/O.
// Stop all processes cleanly before you release a change to these rules.
func (s *state) apply(at time.Time, c change) (result, error) {
	i := c.Item
	i.UpdatedAt = at
	switch c.Op {
	case opCreate:
		return s.create(i, c.Key, c.Digest)
	case opUpdate:
		return s.update(i)
	case opDelete:
		return s.delete(i.ID, i.By)
	}
	// A newer version wrote this change. Returning an error would silently skip the change, so stop
	// the service instead.
	panic(fmt.Sprintf("unknown operation %q", c.Op))
}

// create adds an item with the next ID, unless the idempotency key has already created one.
func (s *state) create(i item, key, digest string) (result, error) {
	for _, used := range s.Keys {
		if used.Key == key && used.User == i.By {
			return s.replay(used, digest)
		}
	}
	if s.Owned[i.By] >= maxItemsPerUser {
		return result{}, serve.Problem(http.StatusConflict, "too-many-items",
			"you already have %d items; delete some first", maxItemsPerUser)
	}
	if len(s.Items) >= maxItems {
		return result{}, serve.Problem(http.StatusConflict, "service-full",
			"the service has reached its limit of %d items", maxItems)
	}
	s.LastID++
	i.ID = s.LastID
	i.CreatedAt = i.UpdatedAt
	s.Items = append(s.Items, i)
	s.Owned[i.By]++
	if key != "" {
		s.rememberKey(usedKey{User: i.By, Key: key, ID: i.ID, Digest: digest})
	}
	return result{item: i}, nil
}

// update replaces the item that has the ID of i, if i.By owns it.
func (s *state) update(i item) (result, error) {
	index, err := s.findOwned(i.ID, i.By)
	if err != nil {
		return result{}, err
	}
	i.CreatedAt = s.Items[index].CreatedAt
	s.Items[index] = i
	return result{item: i}, nil
}

// delete removes an item, if the user owns it.
func (s *state) delete(id uint64, user string) (result, error) {
	index, err := s.findOwned(id, user)
	if err != nil {
		return result{}, err
	}
	s.Items = slices.Delete(s.Items, index, index+1)
	s.Owned[user]--
	if s.Owned[user] == 0 {
		delete(s.Owned, user)
	}
	return result{}, nil
}

// replay returns the item that a repeated request created the first time, as it is now.
func (s *state) replay(used usedKey, digest string) (result, error) {
	if digest != used.Digest {
		return result{}, serve.Problem(http.StatusUnprocessableEntity, "idempotency-key-reused",
			"this Idempotency-Key was already used for a different request; send a new key")
	}
	index, found := s.search(used.ID)
	if !found {
		return result{}, serve.Problem(http.StatusGone, "item-deleted",
			"this Idempotency-Key created item %d, which has since been deleted", used.ID)
	}
	return result{item: s.Items[index], replayed: true}, nil
}

// rememberKey records an idempotency key. If the user then has too many, it forgets their oldest
// key. Otherwise, if the service has too many, it forgets the oldest key of any user.
func (s *state) rememberKey(used usedKey) {
	s.Keys = append(s.Keys, used)
	var own []int // indexes in s.Keys
	for index, other := range s.Keys {
		if other.User == used.User {
			own = append(own, index)
		}
	}
	if len(own) > maxKeysPerUser {
		s.Keys = slices.Delete(s.Keys, own[0], own[0]+1)
	} else if len(s.Keys) > maxKeys {
		s.Keys = s.Keys[1:]
	}
}

// findOwned returns the index of an item. It fails if there is none, or if another user owns it.
func (s *state) findOwned(id uint64, user string) (int, error) {
	index, found := s.search(id)
	if !found {
		return 0, itemUnknown(id)
	}
	if s.Items[index].By != user {
		return 0, serve.Problem(http.StatusForbidden, "not-owner", "item %d belongs to another user", id)
	}
	return index, nil
}

// search returns the index of an item in s.Items, or the index where it would be.
func (s *state) search(id uint64) (index int, found bool) {
	return slices.BinarySearchFunc(s.Items, id, func(i item, id uint64) int {
		return cmp.Compare(i.ID, id)
	})
}

func itemUnknown(id uint64) error {
	return serve.Problem(http.StatusNotFound, "item-unknown", "item %d does not exist", id)
}
