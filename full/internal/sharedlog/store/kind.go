package store

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"strings"

	"dongne/full/internal/serve"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/sharedlog/snapshots"
)

// kind describes one type of store.
type kind struct {
	engine          string // the kind's name in the directory marker, and its main URL scheme
	title           string // the kind's name in messages
	usage           string // the syntax of STORE, for help texts
	unreachableHint string // advice for the operator if the store is unreachable
	prefix          string // comes before the service's name in the default prefix
	vars            []serve.Var

	// prefixInQuery means that the URL path in STORE names a database. The prefix is then a query
	// parameter instead.
	prefixInQuery bool
	// maxCountSlots, if it is not 0, replaces defaultMaxCountSlots as the largest range for
	// bulkStore.CountMissing.
	maxCountSlots uint64

	// The keys of schemes are the URL schemes that select this kind. Each value lists the URL
	// parameters that the function Where adds to STORE. It maps the name of a parameter to the
	// environment variable that provides the parameter's value.
	schemes map[string]map[string]string
	// open validates STORE and sets s.where, s.prefix (if STORE has one) and s.table (if the kind has
	// tables). It sends no request, and its errors contain no secret.
	open func(s *Store, store string) (backend, error)
}

// backend is an open store of some kind.
type backend interface {
	// check finds the service's data, and fails if it is not the data that dir belongs to.
	check(ctx context.Context, dir *Directory) (location, error)
	// mark records in the store that the service uses it, and returns the ID of its data.
	mark(ctx context.Context, dir *Directory, loc location) (id string, err error)
	// openLog opens a log, and returns a description of it for the startup message. trim is 0 if
	// the log is never trimmed.
	openLog(ctx context.Context, name string, trim Option) (log Log, found string, err error)
	// setting stores the value unless the named setting already has one. It returns the value that
	// is stored afterward.
	setting(ctx context.Context, name, value string) (string, error)
}

// sharedBackend is a store that several processes use. Each kind of store implements the three
// methods below, and gets the methods of backend by embedding the type shared.
type sharedBackend interface {
	backend
	// engineAt returns the log at a path, which includes the prefix. It sends no request.
	engineAt(path string) (sharedEngine, error)
	// objectsAt returns the objects under a path, which includes the prefix. It sends no request.
	objectsAt(path string) snapshots.Objects
	bulk() bulkStore
}

// bulkStore is the part of a shared store that copies and checks entire logs. The path of a log is
// its name with the prefix.
type bulkStore interface {
	// Bounds returns the bounds that several logs had at one instant during the call.
	Bounds(ctx context.Context, paths []string) ([]sharedlog.Bounds, error)
	// CountMissing returns how many slots in the range from first to last are missing from a log.
	// The range must not include the log's last slot. If counting is expensive in a store, the
	// store is allowed to examine only the newest slots.
	CountMissing(ctx context.Context, path string, first, last uint64) (uint64, error)
	// Append adds slots to a log that has the given bounds and that no process uses. An empty log
	// starts at bounds.First. After an error, some of the slots may have been added, but without
	// gaps.
	Append(ctx context.Context, path string, bounds sharedlog.Bounds, slots [][]byte) error
	// Clear deletes the slots and the floor of a log that no process uses.
	Clear(ctx context.Context, path string) error
}

// sharedEngine is a log in a shared store.
type sharedEngine interface {
	Log
	live.Linearizable
	Trim(ctx context.Context, floor uint64) error
}

// limited is a shared store with a quota.
type limited interface {
	// maintain measures the store and frees the space of deleted data. Watch calls it every minute.
	maintain(ctx context.Context, logger *slog.Logger)
	// fits reports whether there is space for a snapshot of the given size. trimmed is true if the
	// snapshot belongs to a log that is trimmed. Such a log keeps more snapshots in the store.
	fits(bytes int64, trimmed bool) bool
	metrics(w io.Writer)
}

// kindOf returns the kind that STORE selects.
func kindOf(store string) (*kind, error) {
	if store == "" || store == fileEngine {
		return fileKind, nil
	}
	for _, k := range kinds {
		if _, ok := k.schemes[schemeOf(store)]; ok {
			return k, nil
		}
	}
	return nil, fmt.Errorf("%q is not a store that this program supports; use %s",
		serve.Redact(store), usage())
}

// schemeOf returns what comes before "://", or "".
func schemeOf(store string) string { return store[:max(0, strings.Index(store, "://"))] }

// kindNamed returns the kind with the engine name from a directory marker. A later version may have
// written an unknown name, in which case the result is a placeholder that has only that name.
func kindNamed(engine string) *kind {
	for _, k := range kinds {
		if k.engine == engine {
			return k
		}
	}
	return &kind{engine: engine, title: engine}
}

func usage() string {
	var forms []string
	for _, k := range kinds {
		forms = append(forms, k.usage)
	}
	return strings.Join(forms, ", or ")
}

// kinds are the stores that STORE can select. To add one, write a file that declares a kind, and
// list it here.
var kinds = []*kind{fileKind, postgresKind, etcdKind, dynamodbKind}
