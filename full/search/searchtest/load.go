package searchtest

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testwait"
	"dongne/full/internal/wait"
	"dongne/full/search/demo"
	"dongne/full/search/segment"
	"dongne/full/search/shard"
)

const (
	writers, searchers = 2, 3
	maxBatchWrites     = 20
	// Clients pause this long after a failed request. They also pause after each successful one,
	// except in long runs; see Load.Start.
	pause    = 10 * time.Millisecond
	pageSize = 100 // listings on a page
)

// markerWords appear at the end of titles, and nowhere else.
var markerWords = strings.Fields("uno dos tres cuatro cinco seis siete ocho")

// A Load is a set of clients that continuously write and search on random nodes, and check every
// response.
type Load struct {
	Model
	Client servetest.Client // takes complete URLs
	Steady bool             // no faults, so all requests must fully succeed
	// Complete and Partial count the searches with complete and with incomplete results. All
	// pages of a search count as one.
	Complete, Partial atomic.Int64

	t                testing.TB
	seed             uint64
	searchersStarted uint64
	regions          []shard.Region
	nodes            []*Process
	writers          []*writer
}

// A writer owns a set of listings that no other writer changes.
type writer struct {
	name        string
	rng         *rand.Rand
	nextListing func() segment.Document
	documents   int

	batch int
	body  string                      // the current batch, which is resent until it is acknowledged
	done  func(position string) error // records the acknowledgment in the model
}

// NewLoad returns clients for the given number of listings. Call Fill to write them. The clients'
// behavior depends on the seed and on the responses.
func NewLoad(t testing.TB, seed uint64, documents int, regions []shard.Region, nodes ...*Process) *Load {
	l := &Load{t: t, seed: seed, regions: regions, nodes: nodes, Client: servetest.NewClient(t, "")}
	for i := range writers {
		l.writers = append(l.writers, &writer{
			name:        string(rune('a' + i)),
			rng:         rand.New(rand.NewPCG(seed, uint64(i))),
			nextListing: demo.Listings(seed+uint64(i), regions),
			documents:   documents / writers,
		})
	}
	return l
}

// Fill sets the regions and writes all listings.
func (l *Load) Fill() {
	l.t.Helper()
	l.SetRegions(l.regions)
	for _, w := range l.writers {
		w.composeBatch(&l.Model, w.documents)
	}
	l.FlushWrites()
}

// SetRegions sets the regions through the first node.
func (l *Load) SetRegions(regions []shard.Region) {
	l.t.Helper()
	l.Client.Put(l.nodes[0].URL+"/regions", map[string]any{"items": regions}).Want(http.StatusNoContent)
}

// send makes a request that is canceled with ctx. It reports whether there is a response to check.
// Unless Steady is set, nodes may be down, so a failed or rejected request is not checked.
func (l *Load) send(
	ctx context.Context, method, url, body string, headers ...string,
) (*servetest.Reply, bool) {
	reply, err := l.Client.Send(l.Client.Request(method, url, body, headers...).WithContext(ctx))
	unavailable := err != nil || reply.Status == http.StatusServiceUnavailable ||
		reply.Status == http.StatusTooManyRequests
	if ctx.Err() != nil || unavailable && !l.Steady {
		wait.Sleep(ctx, pause)
		return reply, false
	}
	return reply, true
}

// composeBatch prepares a batch of count random writes, and records them in the model as started.
func (w *writer) composeBatch(m *Model, count int) {
	writes, lines := map[string]*Listing{}, strings.Builder{}
	for _, i := range w.rng.Perm(w.documents)[:count] {
		id := w.name + strconv.Itoa(i)
		writes[id] = nil
		if count < w.documents && w.rng.IntN(5) == 0 {
			fmt.Fprintf(&lines, `{"delete":%q}`+"\n", id)
			continue
		}
		d := w.nextListing()
		for !d.Placed {
			d = w.nextListing()
		}
		listing := &Listing{
			id,
			d.Title + " " + markerWords[w.rng.IntN(len(markerWords))],
			d.Body, d.Category, max(d.Price, 0), d.Region, d.Lon, d.Lat,
			time.UnixMilli(d.Created).UTC().Format(time.RFC3339Nano),
		}
		writes[id] = listing
		json.NewEncoder(&lines).Encode(listing)
	}
	w.body, w.done = lines.String(), m.begin(writes)
	w.batch++
}

// write sends a writer's batch once.
func (l *Load) write(ctx context.Context, w *writer, server *Process) {
	reply, ok := l.send(ctx, "POST", server.URL+"/documents:bulk", w.body,
		"Idempotency-Key", fmt.Sprint(w.name, "-", w.batch))
	if !ok {
		return
	}
	var written struct {
		Position string
		Rejected int `json:"rejected_total"`
	}
	if !l.decode(reply, &written) || written.Rejected > 0 || w.done(written.Position) != nil {
		l.failf("the bulk write was not fully accepted: %v", reply)
	}
	w.body = ""
}

// decode decodes the JSON body of a successful response into result. For any other response, it
// fails the test and returns false.
func (l *Load) decode(reply *servetest.Reply, result any) bool {
	ok := reply.Status == http.StatusOK && json.Unmarshal([]byte(reply.Body), result) == nil
	if !ok {
		l.failf("got %v, want status 200 with JSON", reply)
	}
	return ok
}

func (l *Load) failf(format string, arguments ...any) {
	if !l.t.Failed() { // report only the first failure
		l.t.Errorf("DONGNE_SEED=%d: %s", l.seed, fmt.Sprintf(format, arguments...))
	}
}

// Start runs the clients until stop is called or the test fails. They pause between requests,
// except in the long runs, which set DONGNE_SEEDS.
func (l *Load) Start() (stop func()) {
	ctx, cancel := context.WithCancel(l.t.Context())
	noPause := os.Getenv("DONGNE_SEEDS") != ""
	var group sync.WaitGroup
	repeat := func(rng *rand.Rand, do func(to *Process)) {
		group.Go(func() {
			for ctx.Err() == nil && !l.t.Failed() {
				do(l.nodes[rng.IntN(len(l.nodes))])
				if !noPause {
					wait.Sleep(ctx, pause)
				}
			}
		})
	}
	for _, w := range l.writers {
		repeat(w.rng, func(to *Process) {
			if w.body == "" {
				w.composeBatch(&l.Model, 1+w.rng.IntN(maxBatchWrites))
			}
			l.write(ctx, w, to)
		})
	}
	for range searchers {
		l.searchersStarted++
		rng := rand.New(rand.NewPCG(l.seed, 1<<32+l.searchersStarted))
		repeat(rng, func(to *Process) { l.randomSearch(ctx, rng, to) })
	}
	return func() {
		cancel()
		group.Wait()
	}
}

// FlushWrites resends each unacknowledged batch until it is acknowledged. The clients must be
// stopped.
func (l *Load) FlushWrites() {
	l.t.Helper()
	for _, w := range l.writers {
		testwait.Eventually(l.t, "a batch is acknowledged", func() bool {
			if w.body != "" {
				l.write(l.t.Context(), w, l.nodes[w.rng.IntN(len(l.nodes))])
			}
			return w.body == ""
		})
	}
}

// AwaitResults waits until the clients have received n more complete search results.
func (l *Load) AwaitResults(n int) {
	l.t.Helper()
	target := l.Complete.Load() + int64(n)
	testwait.Eventually(l.t, "searches succeed", func() bool { return l.Complete.Load() >= target })
}
