package services

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"dongne/full/internal/wait"
	"dongne/full/maelstrom/edn"
	"dongne/full/maelstrom/services/paycheck"
)

const (
	currency    = "KRW"
	bankAccount = "bank" // an asset account, through which money enters the system
	hotAccount  = "hot"  // an account that takes part in half of all payments
	walletCount = 5
	// Clients open up to maxExtraAccounts more accounts during the run. They all choose from the
	// same IDs, so some of those requests conflict.
	maxExtraAccounts          = 40
	hotBalance                = 5000 // the initial balance of the hot account
	walletBalance             = 1000
	maxPayment                = 300 // large enough that some payments fail for insufficient funds
	overdraftAccount          = "overdrawn"
	minPollInterval           = 50 * time.Millisecond // between two polls of the events
	maxPollInterval           = 400 * time.Millisecond
	expiryWaitAfterClockFault = 5 * time.Second
	finalRequestTimeout       = time.Minute // for one request after all faults have ended
	maxFinalReplays           = 250         // requests that each client replays at the end
	finalFetchConcurrency     = 8           // concurrent requests to one node at the end
)

// A payWorkload runs the clients of pay, and checks what they observed.
type payWorkload struct {
	*run
	nodeNames       []string
	pool            *targetPool
	expiryOneIn     int // passed on to each payer; see payer.expiryOneIn
	payers          []*payer
	followers       []*follower
	cancelFollowers context.CancelFunc
	followersDone   sync.WaitGroup
	history         paycheck.History
	pendingAtEnd    int // requests that had no final response when the last fault ended
}

func newPay(r *run) workload {
	return &payWorkload{
		run:             r,
		nodeNames:       r.cluster.names,
		pool:            newTargetPool(),
		expiryOneIn:     5,
		cancelFollowers: func() {},
	}
}

func (p *payWorkload) env(string) []string { return []string{fmt.Sprint("SHARDS=", p.Shards)} }

// setUp opens and funds the accounts, and starts the followers.
func (p *payWorkload) setUp(ctx context.Context) error {
	cause := fmt.Errorf("no node accepted them within %v", setupTimeout)
	setupCtx, cancel := context.WithTimeoutCause(ctx, setupTimeout, cause)
	defer cancel()
	p.newClients()
	if err := p.payers[0].openAccounts(setupCtx); err != nil {
		return fmt.Errorf("open the accounts: %w", err)
	}
	ctx, p.cancelFollowers = context.WithCancel(ctx)
	for _, f := range p.followers {
		p.followersDone.Go(func() { f.run(ctx) })
	}
	return nil
}

func (p *payWorkload) newClients() {
	for i := range p.Concurrency {
		p.payers = append(p.payers, &payer{
			user:        p.newUser("w", 0, i),
			pool:        p.pool,
			expiryOneIn: p.expiryOneIn,
			sharded:     p.Shards > 1,
			versions:    map[string]int{},
		})
	}
	for i := range p.Readers {
		p.followers = append(p.followers, &follower{user: p.newUser("r", p.Concurrency, i), pool: p.pool})
	}
}

func (p *payWorkload) runClients(ctx context.Context) {
	forEachConcurrently(p.payers, func(w *payer) { w.run(ctx) })
}

// awaitConvergence retries every request that has no final response. It then waits until the nodes
// agree about all accounts twice in a row, and no transfer is in transit between shards.
func (p *payWorkload) awaitConvergence(ctx context.Context) time.Duration {
	start := p.record.now()
	recoveryCtx, cancel := context.WithTimeout(ctx, p.Recovery)
	defer cancel()
	for _, w := range p.payers {
		p.pendingAtEnd += len(w.postponed)
	}
	forEachConcurrently(p.payers, func(w *payer) { w.resolvePostponed(recoveryCtx) })
	for streak := 0; streak < 2 && wait.Sleep(recoveryCtx, convergencePollInterval) == nil; {
		streak++
		agree := p.accountsAgree(recoveryCtx)
		if agree && p.Shards > 1 {
			agree = p.metricsAreZero(recoveryCtx, inTransitMetrics...)
		}
		if !agree {
			streak = 0
		}
	}
	elapsed := p.record.now() - start
	p.awaitExpiries(ctx)
	return elapsed
}

// awaitExpiries waits until every hold that has an expiry time has expired. Otherwise a hold could
// expire while the final state is being fetched.
func (p *payWorkload) awaitExpiries(ctx context.Context) {
	wait.Sleep(ctx, time.Until(p.pool.lastExpiry()))
	timeout := p.Recovery
	if slices.Contains(p.Nemesis, clock) { // after a clock jump, pay suspends expiry for minutes
		timeout = min(timeout, expiryWaitAfterClockFault)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	// The metric pay_due counts the holds and claimable transfers that are overdue for expiry.
	for !p.metricsAreZero(ctx, "pay_due{") {
		if wait.Sleep(ctx, convergencePollInterval) != nil {
			return
		}
	}
}

// accountsAgree reports whether all nodes return the same state for every account.
func (p *payWorkload) accountsAgree(ctx context.Context) bool {
	var first []paycheck.Account
	for i, name := range p.nodeNames {
		all := make([]paycheck.Account, len(p.pool.accountIDs()))
		for k, id := range p.pool.accountIDs() {
			if p.payers[0].client.get(ctx, name, "/accounts/"+id, &all[k]) != nil {
				return false
			}
		}
		if i == 0 {
			first = all
		} else if !reflect.DeepEqual(first, all) {
			return false
		}
	}
	return true
}

// inTransitMetrics are the metrics that count unfinished transfers between shards.
var inTransitMetrics = []string{"pay_settling{", "pay_unfinished{"}

// metricsAreZero reports whether the given metrics are 0 for every shard on every node. Each metric
// is given as the prefix of its lines in /metrics, such as "pay_due{".
func (p *payWorkload) metricsAreZero(ctx context.Context, metrics ...string) bool {
	for _, name := range p.nodeNames {
		requestCtx, cancel := context.WithTimeout(ctx, requestTimeout)
		response, err := p.payers[0].client.exchange(requestCtx, name, http.MethodGet, "/metrics", nil, nil)
		cancel()
		if err != nil || response.status != http.StatusOK ||
			!allShardsReportZero(string(response.body), p.Shards, metrics...) {
			return false
		}
	}
	return true
}

// allShardsReportZero reports whether body, a response from /metrics, has the value 0 for each of
// the metrics on each shard.
func allShardsReportZero(body string, shards int, metrics ...string) bool {
	samples := 0
	for line := range strings.Lines(body) {
		if !slices.ContainsFunc(metrics, func(name string) bool { return strings.HasPrefix(line, name) }) {
			continue
		}
		samples++
		if !strings.HasSuffix(strings.TrimSpace(line), " 0") {
			return false
		}
	}
	return samples == shards*len(metrics)
}

// fetchFinalState replays a sample of the requests, collects the clients' observations, and fetches
// the complete state of every node.
func (p *payWorkload) fetchFinalState(ctx context.Context) {
	p.stop()
	forEachConcurrently(p.payers, func(w *payer) { w.replaySample(ctx) })
	for _, w := range p.payers {
		p.history.Requests = append(p.history.Requests, w.requests...)
		p.history.Reads = append(p.history.Reads, w.reads...)
		p.history.StatementReads = append(p.history.StatementReads, w.statementReads...)
	}
	slices.SortStableFunc(p.history.Requests, func(a, b *paycheck.Request) int {
		return cmp.Compare(a.SentAt, b.SentAt)
	})
	for _, f := range p.followers {
		p.history.Polls = append(p.history.Polls, f.polls...)
	}
	for i, name := range p.nodeNames {
		fetcher := &stateFetcher{
			client:  p.payers[0].client,
			node:    name,
			process: process{record: p.record, number: p.record.unusedProcess() + i, final: true},
		}
		p.history.FinalStates = append(p.history.FinalStates, fetcher.fetchAll(ctx, p.pool.accountIDs()))
	}
}

func (p *payWorkload) stop() {
	p.cancelFollowers()
	p.followersDone.Wait()
	for _, w := range p.payers {
		w.client.http.CloseIdleConnections()
	}
	for _, f := range p.followers {
		f.client.http.CloseIdleConnections()
	}
}

// payCounts are the outcomes of the clients' requests.
type payCounts struct {
	acknowledged, rejected, abandoned, undecided int // by paycheck.Decision

	resolved  int             // requests that got a final response after an attempt with an unknown outcome
	replays   int             // final responses other than the first one of each request
	byKind    map[string]int  // the number of acknowledged requests of each kind
	latencies []time.Duration // sorted
}

func (p *payWorkload) count() payCounts {
	count := payCounts{byKind: map[string]int{}}
	for _, r := range p.history.Requests {
		switch r.Decision() {
		case paycheck.Applied:
			count.acknowledged++
			count.byKind[requestKind(r)]++
		case paycheck.Rejected:
			count.rejected++
		case paycheck.Abandoned:
			count.abandoned++
		case paycheck.Undecided:
			count.undecided++
		}
		if len(r.Responses) > 0 {
			count.latencies = append(count.latencies, r.Responses[0].ReceivedAt-r.SentAt)
			count.replays += len(r.Responses) - 1
			if r.UnknownAttempts > 0 {
				count.resolved++
			}
		}
	}
	slices.Sort(count.latencies)
	return count
}

func (p *payWorkload) check(recovery time.Duration) checkResult {
	count := p.count()
	fields := edn.Of(
		"requests", len(p.history.Requests),
		"acknowledged", count.acknowledged,
		"refused", count.rejected,
		"declined", count.abandoned,
		"unknown-then-resolved", count.resolved,
		"resolved-at-the-end", p.pendingAtEnd,
		"open", count.undecided,
		"replays", count.replays,
		"reads", len(p.history.Reads),
		"statements", len(p.history.StatementReads),
		"polls", len(p.history.Polls),
	)
	for _, kind := range sortedKeys(count.byKind) {
		fields = fields.With("acknowledged-"+kind, count.byKind[kind])
	}
	if len(p.history.FinalStates) > 0 {
		fields = fields.With("events", len(p.history.FinalStates[0].Events))
		if p.Shards > 1 {
			started, aborted := paycheck.CountCrossShard(p.history.FinalStates[0].Events)
			fields = fields.With("between-shards", started).With("aborted", aborted)
		}
	}
	fields = fields.With("recovery-ms", milliseconds(recovery))
	fields = fields.With("ack-latencies", quantiles(count.latencies))
	return checkResult{
		acknowledged: count.acknowledged,
		violations:   paycheck.Check(&p.history),
		fields:       fields,
	}
}

// requestKind returns the kind of an acknowledged request, such as "hold" or "batch".
func requestKind(r *paycheck.Request) string {
	var transfer struct{ Kind, Status string }
	json.Unmarshal(r.Responses[0].Body, &transfer) // the checks report a malformed body
	switch {
	case r.Path == paycheck.AccountsPath:
		return "account"
	case r.Path == paycheck.BatchPath:
		return "batch"
	case strings.HasSuffix(r.Path, "/void") && transfer.Status == "failed":
		return "cancel"
	}
	return transfer.Kind
}
