package services

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/maelstrom/services/paycheck"
)

const maxFakeRunTime = 5 * time.Minute // the longest wait for a bug to be triggered often enough

// A memoryTransport passes each request to the handler for the request's host. It simulates a
// latency of one millisecond.
type memoryTransport map[string]http.Handler

func (d memoryTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	select {
	case <-time.After(time.Millisecond):
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}
	w := httptest.NewRecorder()
	d[r.URL.Host].ServeHTTP(w, r)
	return w.Result(), nil
}

// runAgainstFake runs the workload against a fakePay with the given bug, or without one if bug is
// "". The three nodes share one state.
func runAgainstFake(t *testing.T, bug string) *payWorkload {
	t.Helper()
	fake := newFakePay(bug)
	names := []string{"n1", "n2", "n3"}
	urls, network := map[string]string{}, memoryTransport{}
	for i, name := range names {
		urls[name], network[name] = "http://"+name, fake.handler(i)
	}
	r := &run{
		Options: Options{
			Concurrency: 6, Readers: 3, Rate: 1200, Seed: 7,
			MinWriteTimeout: 200 * time.Millisecond, Recovery: 2 * time.Second,
		},
		record: newRecorder(),
	}
	p := &payWorkload{run: r, nodeNames: names, pool: newTargetPool(), cancelFollowers: func() {}}
	r.connect = func(user string) *client {
		return &client{user: user, nodes: names, baseURLs: urls, http: &http.Client{Transport: network}}
	}
	defer p.stop()
	p.expiryOneIn = 0 // the fake does not implement expiry
	if err := p.setUp(t.Context()); err != nil {
		t.Fatal(err)
	}
	clientCtx, cancel := context.WithTimeout(t.Context(), maxFakeRunTime)
	defer cancel()
	fake.mu.Lock()
	fake.lossy, fake.onEnoughTriggers = true, cancel
	fake.mu.Unlock()
	p.runClients(clientCtx)
	// Resolve the postponed requests first, without a deadline. With the bug "a stale node", the
	// nodes might never agree, so awaitConvergence can run into its time limit.
	forEachConcurrently(p.payers, func(w *payer) {
		w.resolvePostponed(t.Context())
		w.postponed = nil
	})
	p.awaitConvergence(t.Context())
	p.fetchFinalState(t.Context())
	return p
}

// Losing requests and responses is not a violation.
func TestLossyButCorrectPayHasNoViolations(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { expectViolation(t, "", "", runAgainstFake(t, "")) })
}

// expectViolation checks that a run has a violation that contains want. If bug is "", the run must
// have no violation instead.
func expectViolation(t *testing.T, bug, want string, p *payWorkload) {
	t.Helper()
	result := p.check(0)
	for _, r := range p.history.Requests {
		if r.Decision() == paycheck.Undecided {
			t.Errorf("%s has no final response", r)
		}
	}
	if bug == "" && result.acknowledged < 100 {
		t.Errorf("%d requests were acknowledged, want at least 100", result.acknowledged)
	}
	found := slices.ContainsFunc(result.violations, func(violation string) bool {
		return strings.Contains(violation, want)
	})
	switch {
	case bug == "" && len(result.violations) > 0:
		t.Errorf("check() returned violations, want none:\n%s", strings.Join(result.violations, "\n"))
	case bug != "" && !found:
		t.Errorf("check() returned no violation that contains %q, only:\n%s",
			want, strings.Join(result.violations, "\n"))
	}
}

// Every shard must report 0 for the given metrics. Other metrics are ignored.
func TestAllShardsReportZero(t *testing.T) {
	allZero := `# HELP pay_settling transfers on their way between shards
# TYPE pay_settling gauge
pay_settling{shard="0"} 0
pay_settling{shard="1"} 0
pay_unfinished{shard="0"} 0
pay_unfinished{shard="1"} 0
pay_slots_total{shard="0"} 17
`
	withValue := func(sample, value string) string {
		return strings.Replace(allZero, sample+" 0", sample+" "+value, 1)
	}
	for _, c := range []struct {
		name, metrics string
		shards        int
		want          bool
	}{
		{"all zero", allZero, 2, true},
		{"settling", withValue(`pay_settling{shard="1"}`, "1"), 2, false},
		{"unfinished", withValue(`pay_unfinished{shard="0"}`, "10"), 2, false},
		{"a shard is missing", allZero, 3, false},
		{"no such metrics", "", 1, false},
	} {
		if got := allShardsReportZero(c.metrics, c.shards, inTransitMetrics...); got != c.want {
			t.Errorf("%s: allShardsReportZero(…, %d) = %v, want %v", c.name, c.shards, got, c.want)
		}
	}
}

// Clients cancel the transfer that was last seen on its way between shards.
func TestPoolPicksNewestTransferToCancel(t *testing.T) {
	pool := newTargetPool()
	if id := pool.pick(nil, toCancel); id != "" {
		t.Errorf("pick(toCancel) on an empty pool = %q, want \"\"", id)
	}
	for i := range 2 * maxRecentTransfers {
		pool.addTarget(toCancel, fmt.Sprint(i))
	}
	// The 48 transfers have the IDs "0" to "47".
	if id := pool.pick(nil, toCancel); id != "47" || len(pool.recent[toCancel]) != maxRecentTransfers {
		t.Errorf("pick(toCancel) = %q from %q, want \"47\" from the last %d transfers",
			id, pool.recent[toCancel], maxRecentTransfers)
	}
}
