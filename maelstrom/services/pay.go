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

	"dongne/internal/wait"
	"dongne/maelstrom/edn"
	"dongne/maelstrom/services/books"
)

const (
	currency      = "KRW"
	bank          = "bank" // an asset: what it pays comes from outside
	hot           = "hot"  // one party of half of all payments
	walletsCount  = 5
	openedMax     = 40   // accounts that clients open during the run, several clients each
	hotBalance    = 5000 // at first
	walletBalance = 1000
	paymentMax    = 300 // so payments are refused now and then
	overdrawer    = "overdrawn"
	pollMin       = 50 * time.Millisecond // between two polls of the events
	pollMax       = 400 * time.Millisecond
	leaptMax      = 5 * time.Second // for holds to expire, if they do
	finalMax      = time.Minute     // for one answer, once all has healed
	replaysMax    = 250             // of one client's requests that are asked once more at the end
	finalsAtOnce  = 8               // requests of one node at the end
)

// payments is the load of pay.
type payments struct {
	*run
	names       []string // of the nodes
	market      *market
	expiryOneIn int // see payer
	payers      []*payer
	followers   []*follower
	watching    context.CancelFunc
	watched     sync.WaitGroup
	history     books.History
	unsettled   int // requests that were open when all had healed
}

func newPay(r *run) load {
	return &payments{run: r, names: r.cluster.names, market: newMarket(), expiryOneIn: 5, watching: func() {}}
}

func (p *payments) env(string) []string { return []string{fmt.Sprint("SHARDS=", p.Shards)} }

// setUp opens the accounts and pays the first money in, and lets the events be followed.
func (p *payments) setUp(ctx context.Context) error {
	cause := fmt.Errorf("no node accepted them within %v", setupMax)
	limited, cancel := context.WithTimeoutCause(ctx, setupMax, cause)
	defer cancel()
	p.newClients()
	if err := p.payers[0].open(limited); err != nil {
		return fmt.Errorf("open the accounts: %w", err)
	}
	ctx, p.watching = context.WithCancel(ctx)
	for _, f := range p.followers {
		p.watched.Go(func() { f.run(ctx) })
	}
	return nil
}

func (p *payments) newClients() {
	for i := range p.Concurrency {
		p.payers = append(p.payers, &payer{user: p.newUser("w", 0, i), market: p.market,
			expiryOneIn: p.expiryOneIn, sharded: p.Shards > 1, versions: map[string]int{}})
	}
	for i := range p.Readers {
		p.followers = append(p.followers, &follower{user: p.newUser("r", p.Concurrency, i), market: p.market})
	}
}

func (p *payments) work(ctx context.Context) { together(p.payers, func(w *payer) { w.run(ctx) }) }

// settle has every request answered that is still open, and waits until all nodes tell the same of all accounts.
func (p *payments) settle(ctx context.Context) time.Duration {
	began := p.record.now()
	limited, cancel := context.WithTimeout(ctx, p.Recovery)
	defer cancel()
	for _, w := range p.payers {
		p.unsettled += len(w.later)
	}
	together(p.payers, func(w *payer) { w.finish(limited) })
	for agreed := 0; agreed < 2 && wait.Sleep(limited, lookEvery) == nil; {
		agreed++
		if !p.agreed(limited) || p.Shards > 1 && !p.none(limited, onTheWay...) {
			agreed = 0
		}
	}
	took := p.record.now() - began
	p.expire(ctx)
	return took
}

// expire waits until everything has expired whose time was drawn so, which would change what nodes say while they are asked.
func (p *payments) expire(ctx context.Context) {
	wait.Sleep(ctx, time.Until(p.market.lastExpiry()))
	patience := p.Recovery
	if slices.Contains(p.Nemesis, clock) { // after which pay lets nothing expire for minutes
		patience = min(patience, leaptMax)
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for !p.none(ctx, "pay_due{") && wait.Sleep(ctx, lookEvery) == nil {
	}
}

func (p *payments) agreed(ctx context.Context) bool {
	var first []books.Account
	for i, name := range p.names {
		all := make([]books.Account, len(p.market.opened()))
		for k, id := range p.market.opened() {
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

// onTheWay are the metrics of transfers between shards that are not at their end.
var onTheWay = []string{"pay_settling{", "pay_unfinished{"}

// none says whether these metrics are 0 at every node, for every shard.
func (p *payments) none(ctx context.Context, metrics ...string) bool {
	for _, name := range p.names {
		asking, cancel := context.WithTimeout(ctx, requestMax)
		a, err := p.payers[0].client.exchange(asking, name, http.MethodGet, "/metrics", nil, nil)
		cancel()
		if err != nil || a.status != http.StatusOK || !noneLeft(string(a.body), p.Shards, metrics...) {
			return false
		}
	}
	return true
}

// noneLeft says whether metrics tell of every shard that nothing is on its way.
func noneLeft(body string, shards int, metrics ...string) bool {
	told := 0
	for line := range strings.Lines(body) {
		if !slices.ContainsFunc(metrics, func(name string) bool { return strings.HasPrefix(line, name) }) {
			continue
		}
		told++
		if !strings.HasSuffix(strings.TrimSpace(line), " 0") {
			return false
		}
	}
	return told == shards*len(metrics)
}

// observe asks for many of the requests once more, and then every node for all that it knows.
func (p *payments) observe(ctx context.Context) {
	p.stop()
	together(p.payers, func(w *payer) { w.repeat(ctx) })
	for _, w := range p.payers {
		p.history.Requests = append(p.history.Requests, w.requests...)
		p.history.Reads = append(p.history.Reads, w.reads...)
		p.history.StatementReads = append(p.history.StatementReads, w.pages...)
	}
	slices.SortStableFunc(p.history.Requests, func(a, b *books.Request) int { return cmp.Compare(a.SentAt, b.SentAt) })
	for _, f := range p.followers {
		p.history.Polls = append(p.history.Polls, f.polls...)
	}
	for i, name := range p.names {
		look := &look{client: p.payers[0].client, node: name, process: process{record: p.record, number: p.record.fresh() + i, final: true}}
		p.history.FinalStates = append(p.history.FinalStates, look.everything(ctx, p.market.opened()))
	}
}

func (p *payments) stop() {
	p.watching()
	p.watched.Wait()
	for _, w := range p.payers {
		w.client.http.CloseIdleConnections()
	}
	for _, f := range p.followers {
		f.client.http.CloseIdleConnections()
	}
}

// payCounts are the outcomes of the clients' requests.
type payCounts struct {
	acknowledged, refused, never, open int             // by books.Decision
	unsure                             int             // completed after an attempt with an unknown outcome
	replays                            int             // final responses after the first
	byKind                             map[string]int  // acknowledged requests
	latencies                          []time.Duration // sorted
}

func (p *payments) count() payCounts {
	count := payCounts{byKind: map[string]int{}}
	for _, r := range p.history.Requests {
		switch r.Decision() {
		case books.Applied:
			count.acknowledged++
			count.byKind[kindOf(r)]++
		case books.Rejected:
			count.refused++
		case books.Abandoned:
			count.never++
		case books.Undecided:
			count.open++
		}
		if len(r.Responses) > 0 {
			count.latencies = append(count.latencies, r.Responses[0].ReceivedAt-r.SentAt)
			count.replays += len(r.Responses) - 1
			if r.UnknownAttempts > 0 {
				count.unsure++
			}
		}
	}
	slices.Sort(count.latencies)
	return count
}

func (p *payments) judge(recovery time.Duration) judgement {
	count := p.count()
	fields := edn.Of(
		"requests", len(p.history.Requests),
		"acknowledged", count.acknowledged,
		"refused", count.refused,
		"declined", count.never,
		"unknown-then-resolved", count.unsure,
		"resolved-at-the-end", p.unsettled,
		"open", count.open,
		"replays", count.replays,
		"reads", len(p.history.Reads),
		"statements", len(p.history.StatementReads),
		"polls", len(p.history.Polls),
	)
	for _, kind := range sorted(count.byKind) {
		fields = fields.With("acknowledged-"+kind, count.byKind[kind])
	}
	if len(p.history.FinalStates) > 0 {
		fields = fields.With("events", len(p.history.FinalStates[0].Events))
		if p.Shards > 1 {
			began, aborted := books.CountCrossShard(p.history.FinalStates[0].Events)
			fields = fields.With("between-shards", began).With("aborted", aborted)
		}
	}
	return judgement{acknowledged: count.acknowledged, wrong: books.Check(&p.history),
		fields: fields.With("recovery-ms", milliseconds(recovery)).With("ack-latencies", quantiles(count.latencies))}
}

// kindOf names what a request asks for.
func kindOf(r *books.Request) string {
	var made struct{ Kind, Status string }
	json.Unmarshal(r.Responses[0].Body, &made) // the checks report a malformed body
	switch {
	case r.Path == books.AccountsPath:
		return "account"
	case r.Path == books.BatchPath:
		return "batch"
	case strings.HasSuffix(r.Path, "/void") && made.Status == "failed":
		return "cancel"
	}
	return made.Kind
}
