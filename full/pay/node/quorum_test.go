//go:build system

package node_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/testserver/etcd/etcdtest"
	"dongne/full/internal/testutil/testwait"
)

// TestEtcdWithoutQuorum checks that writes time out with an unknown outcome and that fresh reads
// fail. Once the quorum is back, a retry of the write succeeds.
func TestEtcdWithoutQuorum(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 3)
	conf := config(t.TempDir(), 1)
	conf.Store = "etcd://" + strings.Join(cluster.Endpoints(), ",")
	c := openBank(t, conf)
	c.stop()
	c.config.Timeout = time.Second
	c.config.PollInterval = time.Hour // a write queued behind a poll would never start
	c.start()
	c.StopLoops()
	for _, i := range []int{1, 2} {
		must(t, cluster.Pause(i))
	}
	req := withKey(moveRequest("cash", "a", 5), "in doubt")
	ctx, cancel := context.WithTimeout(t.Context(), testwait.Timeout)
	defer cancel()
	_, err := c.Do(ctx, req, 0)
	// Retry as long as the write times out before it is even sent.
	for sharedlog.OutcomeOf(err) == sharedlog.NotApplied && ctx.Err() == nil {
		_, err = c.Do(ctx, req, 0)
	}
	if ctx.Err() != nil || sharedlog.OutcomeOf(err) != sharedlog.Unknown || err == nil {
		t.Errorf("Do = %v, want an unknown outcome", err)
	}
	if _, err := c.Account(ctx, "a"); err == nil || ctx.Err() != nil {
		t.Errorf("a fresh read = %v, want an error", err)
	}
	if _, _, err := c.Events("", 10); err != nil {
		t.Errorf("Events = %v, want it to succeed from the local state", err)
	}
	for _, i := range []int{1, 2} {
		must(t, cluster.Resume(i))
	}
	if err := retryOnEachNode(t.Context(), []*client{c}, 0, req); err != nil {
		t.Error(err)
	}
	c.stop()
	var sharedErr *sharedlog.Error
	_, err = c.Do(t.Context(), moveRequest("cash", "a", 1), 0)
	if !errors.As(err, &sharedErr) || sharedErr.Outcome != sharedlog.NotApplied {
		t.Errorf("Do after Close = %v, want the outcome NotApplied", err)
	}
	c.config.Timeout = testwait.Timeout
	c.start()
	if got := c.balances("a"); got["a"] != "5" {
		t.Errorf("the balance of account a is %s, want 5", got["a"])
	}
	c.stop()
}

// Without the store, a miss is neither a loss nor a success, so the check waits until a stop.
func TestComparisonWaitsForTheStore(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 1)
	first, second := openWithoutPolling(t, cluster.Endpoints()[0])
	second.StopLoops()
	accounts := first.openInEachShard()
	first.do(moveRequest(accounts[0], accounts[1], 10))
	second.balances(accounts[0])
	must(t, cluster.Pause(0))
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	second.CompareShards(ctx)
	if ctx.Err() == nil {
		t.Error("the comparison has ended without the store")
	}
	second.wantGauge(false)
	must(t, cluster.Resume(0))
}
