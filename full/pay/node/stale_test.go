//go:build system

package node

import (
	"log/slog"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/testserver/etcd/etcdtest"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/pay/ledger"
)

// TestRetryOnAnotherNodeWaitsForPayee simulates a node that crashes after it commits a cross-shard
// transfer, but before it finishes the transfer in the payee's shard. A second node has read the
// commit in the payer's shard, but has not read the payee's shard. That node must not acknowledge a
// retry until the payee has the money.
func TestRetryOnAnotherNodeWaitsForPayee(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 1)
	start := func(seed uint64) *Node {
		n, err := Open(t.Context(), Config{
			Name:         "test",
			Store:        "etcd://" + strings.Join(cluster.Endpoints(), ","),
			Dir:          t.TempDir(),
			Shards:       2,
			Now:          time.Now,
			Rand:         rand.New(rand.NewPCG(seed, 0)),
			Logger:       slog.New(slog.DiscardHandler),
			PollInterval: time.Hour,
			Timeout:      time.Minute,
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { n.Close() })
		return n
	}
	first := start(1)
	krw := ledger.Currency{'K', 'R', 'W'}
	var accounts [2]string // one account ID for each shard
	for _, id := range []string{"p", "q", "r", "s", "t", "u"} {
		accounts[ledger.ShardOf(id, 2)] = id
	}
	for _, id := range accounts {
		open := ledger.Request{By: "x", Privileged: true, Key: ledger.NewKey("x", id),
			Action: &ledger.OpenAccount{Account: id, Currency: krw, Settings: ledger.Settings{Overdraft: true}}}
		if _, err := first.Do(t.Context(), open, 0); err != nil {
			t.Fatal(err)
		}
	}
	second := start(2)
	first.StopLoops()
	second.StopLoops()
	req := ledger.Request{By: "x", Privileged: true, Key: ledger.NewKey("x", "pay"),
		Action: &ledger.Move{Currency: krw,
			Legs: []ledger.Leg{{Account: accounts[0], Amount: -5}, {Account: accounts[1], Amount: 5}}}}
	first.RunFirstSteps(t, req, 3) // all except the last one
	// This makes the second node read the decision.
	if _, err := second.Account(t.Context(), accounts[0]); err != nil {
		t.Fatal(err)
	}
	if err := cluster.Pause(0); err != nil {
		t.Fatal(err)
	}
	second.config.Timeout = 100 * time.Millisecond
	if _, err := second.Do(t.Context(), req, 0); err == nil || sharedlog.OutcomeOf(err) != sharedlog.Unknown {
		t.Errorf("while etcd is paused, the retry returned %v, want an unknown outcome", err)
	}
	if err := cluster.Resume(0); err != nil {
		t.Fatal(err)
	}
	second.config.Timeout = time.Minute
	response, err := second.Do(t.Context(), req, 0)
	if err != nil || response.Rejection != 0 || !response.Replayed {
		t.Errorf("the retry returned %+v, %v, want a successful replay", response, err)
	}
	if payee, err := second.Account(t.Context(), accounts[1]); err != nil || payee.Posted.Amount != "5" {
		t.Errorf("after the retry, the payee has %s, %v; want 5", payee.Posted.Amount, err)
	}
}

// TestPayeesNeedOneRead checks that an ownerLookup reads the log of the payees' shard only once.
// The holds in a batch share one lookup, and a separate read for each hold could use up the batch's
// timeout.
func TestPayeesNeedOneRead(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 1)
	n, err := Open(t.Context(), Config{Name: "test", Store: "etcd://" + cluster.Endpoints()[0],
		Dir: t.TempDir(), Shards: 2, Now: time.Now, Rand: rand.New(rand.NewPCG(1, 0)),
		Logger: slog.New(slog.DiscardHandler), Timeout: time.Minute})
	testcheck.NoError(t, err)
	defer n.Close()
	n.StopLoops()
	krw := ledger.Currency{'K', 'R', 'W'}
	var accounts [2]string // one account ID for each shard
	for _, id := range []string{"p", "q", "r", "s", "t", "u"} {
		accounts[ledger.ShardOf(id, 2)] = id
	}
	open := &ledger.OpenAccount{Account: accounts[1], Currency: krw}
	_, err = n.Do(t.Context(), ledger.Request{By: "x", Privileged: true, Action: open}, 0)
	testcheck.NoError(t, err)
	legs := []ledger.Leg{{Account: accounts[0], Amount: -5}, {Account: accounts[1], Amount: 5}}
	hold := ledger.Request{Action: &ledger.Hold{Move: ledger.Move{Currency: krw, Legs: legs}}}

	owners := ownerLookup{node: n}
	_, err = owners.checkPayee(t.Context(), &hold)
	testcheck.NoError(t, err)
	testcheck.NoError(t, cluster.Pause(0))
	n.config.Timeout = 100 * time.Millisecond
	if result, err := owners.checkPayee(t.Context(), &hold); err != nil || result.Rejection != 0 {
		t.Errorf("the second checkPayee = %+v, %v; want success without reading the store", result, err)
	}
	testcheck.NoError(t, cluster.Resume(0))
}
