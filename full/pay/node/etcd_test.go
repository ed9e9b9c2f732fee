package node_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"dongne/full/internal/serve"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/testserver/etcd/etcdtest"
	"dongne/full/internal/testutil/testwait"
	"dongne/full/pay/ledger"
	"dongne/full/pay/node"

	"github.com/google/go-cmp/cmp"
)

// TestSharedEtcd runs three nodes on one etcd cluster, and kills an etcd server during the load.
// Clients retry each request on the next node until it succeeds. Each request must take effect
// once, and all nodes must agree.
func TestSharedEtcd(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 3)
	nodes := make([]*client, 3)
	for i := range nodes {
		conf := config(t.TempDir(), 2)
		conf.Store = "etcd://" + strings.Join(cluster.Endpoints(), ",")
		conf.Rand = rand.New(rand.NewPCG(uint64(i), 1))
		nodes[i] = openNode(t, conf)
	}
	c := nodes[0]
	c.openAccount("cash", ledger.Settings{Asset: true})
	const clients, requests = 6, 30
	want := map[string]int64{}
	for i := range clients {
		c.openAccount(fmt.Sprint("a", i), ledger.Settings{})
		want[fmt.Sprint("a", i)] = 0
	}
	var group sync.WaitGroup
	for i := range clients {
		group.Go(func() {
			for k := range requests {
				if i == 0 && k == requests/3 {
					if err := cluster.Kill(0); err != nil {
						t.Error(err)
					}
				}
				req := withKey(moveRequest("cash", fmt.Sprint("a", (i+k)%clients), int64(k+1)), i, ".", k)
				if err := retryOnEachNode(t.Context(), nodes, i+k, req); err != nil {
					t.Errorf("client %d, request %d: %v", i, k, err)
					return
				}
			}
		})
	}
	group.Wait()
	for i := range clients {
		for k := range requests {
			want[fmt.Sprint("a", (i+k)%clients)] += int64(k + 1)
		}
	}
	var states []string
	for i, n := range nodes {
		for id, sum := range want {
			if got := n.balances(id); got[id] != fmt.Sprint(sum) {
				t.Errorf("process %d: %s has %s, want %d", i, id, got[id], sum)
			}
		}
	}
	for _, c := range nodes {
		states = append(states, c.verify())
	}
	if diff := cmp.Diff(states[0], states[2]); diff != "" {
		t.Errorf("the first and the third process read different ledgers (-first +third):\n%s", diff)
	}
}

// retryOnEachNode sends a request to each node in turn until one returns a result. It starts with
// nodes[start], and wraps around at the end. It fails if the result is a rejection.
func retryOnEachNode(ctx context.Context, nodes []*client, start int, req ledger.Request) error {
	ctx, cancel := context.WithTimeout(ctx, testwait.Timeout)
	defer cancel()
	for i := start; ; i++ {
		response, err := nodes[i%len(nodes)].Do(ctx, req, time.Second)
		switch {
		case err == nil && response.Rejection != 0:
			return fmt.Errorf("rejected: %v", response.Rejection)
		case err == nil:
			return nil
		case ctx.Err() != nil:
			return err
		}
	}
}

// TestNotReadyAfterLogStops deletes all keys in etcd, which stops the log permanently. Reads,
// writes and the readiness check must then fail.
func TestNotReadyAfterLogStops(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 1)
	conf := config(t.TempDir(), 1)
	conf.Store = "etcd://" + cluster.Endpoints()[0]
	c := openBank(t, conf)
	testwait.Eventually(t, "the node is ready", func() bool {
		return c.Ready(t.Context()) == nil && c.WriteFailure() == ""
	})
	// In etcd's API, the range from "\x00" to "\x00" (here in base64) means all keys.
	allKeys := strings.NewReader(`{"key":"AA==","range_end":"AA=="}`)
	response, err := http.Post("http://"+cluster.Endpoints()[0]+"/v3/kv/deleterange", "application/json", allKeys)
	if err != nil || response.StatusCode != http.StatusOK {
		t.Fatalf("deleting all keys = %v, %v, want 200", response, err)
	}
	response.Body.Close()
	req := withKey(moveRequest("cash", "a", 5), "late")
	if _, err := c.Do(t.Context(), req, 0); !errors.Is(err, sharedlog.ErrStopped) {
		t.Errorf("a write = %v, want %v", err, sharedlog.ErrStopped)
	}
	if _, err := c.Account(t.Context(), "a"); !errors.Is(err, sharedlog.ErrStopped) {
		t.Errorf("a read = %v, want %v", err, sharedlog.ErrStopped)
	}
	problem, ok := errors.AsType[*serve.Error](c.Ready(t.Context()))
	if !ok || problem.Code() != "log-stopped" || c.WriteFailure() == "" {
		t.Errorf("Ready = %v and WriteFailure = %q, want log-stopped and a message", problem, c.WriteFailure())
	}
	if err := c.Close(); !errors.Is(err, sharedlog.ErrStopped) {
		t.Errorf("Close = %v, want ErrStopped", err)
	}
}

// TestCursorAheadOfProcess gives a process a cursor for an event that it has not read. The cursor is
// valid if the store has that event. If it does not, as after a restore, the client must be told.
func TestCursorAheadOfProcess(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 1)
	open := func(prefix string) *client {
		conf := config(t.TempDir(), 1)
		conf.Store = "etcd://" + cluster.Endpoints()[0] + prefix
		conf.PollInterval = time.Hour
		return openNode(t, conf)
	}
	writer, lagging, restored := open("/a"), open("/a"), open("/b")
	writer.openAccount("a", ledger.Settings{})
	cursor := writer.FullView().End()
	if _, next, err := lagging.FullView().Events(cursor, 1); err != nil || next != cursor {
		t.Errorf("Events(%q) on a lagging process = %q, %v; want the same cursor", cursor, next, err)
	}
	if _, _, err := restored.FullView().Events(cursor, 1); !errors.Is(err, node.ErrInvalidCursor) {
		t.Errorf("Events(%q) on an older ledger = %v, want ErrInvalidCursor", cursor, err)
	}
}

// openWithoutPolling opens two nodes with two shards each, which read the store only on demand.
func openWithoutPolling(t *testing.T, endpoint string) (first, second *client) {
	open := func(seed uint64) *client {
		conf := config(t.TempDir(), 2)
		conf.Store = "etcd://" + endpoint
		conf.Rand = rand.New(rand.NewPCG(seed, 1))
		conf.PollInterval = time.Hour
		c := openNode(t, conf)
		t.Cleanup(c.stop)
		return c
	}
	return open(1), open(2)
}

// The second node has read a transfer in one shard, and is behind in the other one.
func TestAnotherWriterIsNoLoss(t *testing.T) {
	t.Parallel()
	first, second := openWithoutPolling(t, etcdtest.Start(t, 1).Endpoints()[0])
	accounts := first.openInEachShard()
	for _, current := range accounts {
		first.do(moveRequest(accounts[0], accounts[1], 10))
		second.balances(current)
		second.CompareShards(t.Context())
		second.wantGauge(false)
	}
}
