// Package elastic stores listings in an OpenSearch or Elasticsearch (7.10 or later) cluster instead
// of search's built-in indexes. It is tested against OpenSearch. Start reading at Open, and then at
// Engine.Search.
//
// # Matching
//
// The cluster does not analyze text. Package text splits each listing into words and folds them,
// which normalizes differences such as case. The cluster stores the folded words. The engine holds
// the index's vocabulary in memory: every word, and the number of listings that contain it. sync.go
// keeps the vocabulary current.
//
// To run a query, package interpret rewrites it, and the vocabulary expands each of the query's
// patterns to the words that match. The cluster then looks up exactly those words. This engine
// therefore finds the same listings as the built-in one.
//
// # Storage
//
// Everything is in one index. Listings are routed by ID, so each has exactly one copy, and every
// search queries all shards. The regions and the custom synonyms are one document each. The
// mapping's _meta records the versions of the mapping and of package text. Open rejects an index
// with other versions, and Rebuild copies such an index into a new one.
//
// Writes go to the alias NAME-write, with the option require_alias. Deleting the index also deletes
// the alias, so writes then fail. Without the alias, the cluster would create a new index
// automatically, which would lack this package's mapping.
package elastic

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"dongne/full/internal/serve"
	"dongne/full/internal/wait"
)

// Config contains the settings of an Engine.
type Config struct {
	// Address is elasticsearch://[user:password@]host:9200/index, with ?tls=true for HTTPS.
	Address  string
	Shards   int // used only if the index does not exist
	Patience int // multiplier for timeouts; 0 means 1
	Client   *http.Client
	Logger   *slog.Logger
}

// Engine stores and searches listings in one index of a cluster. Any number of goroutines and
// processes can use the same index. Failures of the cluster are returned as *serve.Error.
type Engine struct {
	*cluster
	index  string
	logger *slog.Logger

	snapshot     atomic.Pointer[snapshot]
	syncRequests chan chan<- error
	writes       atomic.Int64 // the number of writes by this process
	syncedWrites atomic.Int64 // how many of them the snapshot includes
	writeBlocked atomic.Bool  // whether the last call to Ready found a write block

	stop       context.CancelFunc
	background sync.WaitGroup
}

// Open connects to the index, creates it if it does not exist, and loads its vocabulary. It fails
// if the cluster is unavailable or the index must be rebuilt. The caller must call Close.
func Open(ctx context.Context, config Config) (*Engine, error) {
	c, index, err := connect(config)
	if err != nil {
		return nil, err
	}
	if err := c.prepareIndex(ctx, index, config.Shards); err != nil {
		return nil, err
	}
	e := &Engine{
		cluster:      c,
		index:        index,
		logger:       cmp.Or(config.Logger, slog.Default()),
		syncRequests: make(chan chan<- error),
	}
	if err := e.loadFirstSnapshot(ctx); err != nil {
		return nil, err
	}
	rewritten, err := e.reindex(ctx)
	if err != nil { // the next start tries again
		e.logger.Warn("cannot repair listings that have letters newer than Unicode 15", "error", err)
	}
	if rewritten > 0 {
		e.logger.Info("repaired listings that have letters newer than Unicode 15", "listings", rewritten)
		if err := e.loadFirstSnapshot(ctx); err != nil {
			return nil, err
		}
	}
	ctx, e.stop = context.WithCancel(context.WithoutCancel(ctx))
	e.background.Go(func() { e.follow(ctx) })
	return e, nil
}

// loadFirstSnapshot reads the index's vocabulary and settings. If shards are unavailable, it
// retries for a short time, because another process might have just created the index.
func (e *Engine) loadFirstSnapshot(ctx context.Context) error {
	deadline := time.Now().Add(e.timeout)
	for {
		loaded, err := e.advance(ctx, &snapshot{}, nil)
		if err == nil {
			e.snapshot.Store(loaded)
			return nil
		}
		if !errors.Is(err, errShardsUnavailable) || time.Now().After(deadline) {
			return err
		}
		if err := wait.Sleep(ctx, syncInterval); err != nil {
			return err
		}
	}
}

// Close stops the engine's background work.
func (e *Engine) Close() {
	e.stop()
	e.background.Wait()
}

// Ready queries the cluster, and returns a serve.Problem with status 503 if the index cannot be
// searched.
func (e *Engine) Ready(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, e.timeout/2)
	defer cancel()
	err := e.probe(ctx)
	if err == nil {
		return nil
	}
	code := "cluster-unavailable"
	if problem, ok := errors.AsType[*serve.Error](err); ok {
		code = problem.Code()
	}
	return serve.Problem(http.StatusServiceUnavailable, code, "%s", serve.Detail(err)).Because(err)
}

func (e *Engine) probe(ctx context.Context) error {
	info, err := e.describeIndex(ctx, e.index)
	if err != nil {
		return err
	}
	if err := info.checkUsable(); err != nil {
		return err
	}
	e.writeBlocked.Store(info.writeBlocked())
	_, err = e.search(ctx, e.index, nil, object{"size": 0, "track_total_hits": false})
	return err
}

// WriteFailure returns the reason why writes fail, or "" if they do not. It sends no request, and
// reports what the last call to Ready found.
func (e *Engine) WriteFailure() string {
	if e.writeBlocked.Load() {
		return fmt.Sprintf("the index %s is blocked for writes", e.index)
	}
	return ""
}
