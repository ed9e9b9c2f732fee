package node_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/testsize"
	"dongne/full/pay/ledger"
	"dongne/full/pay/node"

	"github.com/google/go-cmp/cmp"
)

// TestRestartsChangeNothing sends the same random requests to two nodes. One keeps its entire
// history in memory. The other saves a checkpoint as often as it can, and is restarted after each
// round. At a restart, its checkpoint is current, outdated or missing. Everything that a client can
// observe must be the same on both nodes.
func TestRestartsChangeNothing(t *testing.T) {
	for _, shards := range []int{1, 3} {
		t.Run(fmt.Sprint("shards=", shards), func(t *testing.T) {
			t.Parallel()
			random := rand.New(rand.NewPCG(testsize.Seed(t), uint64(shards)))
			synctest.Test(t, func(t *testing.T) { testRestarts(t, shards, random) })
		})
	}
}

func testRestarts(t *testing.T, shards int, random *rand.Rand) {
	g := &generator{random: random}
	start := func(saveBytes int) *client {
		conf := config(t.TempDir(), shards)
		conf.SaveBytes = saveBytes
		c := openNode(t, conf)
		c.StopLoops()
		c.openAccount("cash", ledger.Settings{Asset: true, Overdraft: true})
		for _, id := range generatedAccounts[1:] {
			c.openAccount(id, ledger.Settings{Offset: 540, PerDay: 5000})
		}
		return c
	}
	memory, saved := start(1<<30), start(1)
	defer func() { must(t, errors.Join(memory.Close(), saved.Close())) }()
	outdated := t.TempDir()
	for round := range 6 {
		for range 25 {
			requests := g.requests()
			want, got := send(memory, requests), send(saved, requests)
			if diff := cmp.Diff(want, got); diff != "" {
				t.Fatalf("responses (-memory +saved):\n%s", diff)
			}
			g.recordResponses(want)
		}
		time.Sleep(10 * time.Minute)
		memory.RunMaintenance(t)
		saved.RunMaintenance(t)
		saved.stop()
		switch round {
		case 1: // keep a copy of the checkpoint
			replaceDir(t, outdated, historyDir(saved.config))
		case 2: // restart from that outdated copy
			replaceDir(t, historyDir(saved.config), outdated)
		case 3: // restart without a checkpoint
			must(t, os.RemoveAll(historyDir(saved.config)))
		}
		saved.start()
		saved.StopLoops()
		if diff := cmp.Diff(observe(memory, g), observe(saved, g)); diff != "" {
			t.Fatalf("round %d (-memory +saved):\n%s", round, diff)
		}
	}
	if want, got := memory.verify(), saved.verify(); want != got {
		t.Errorf("Verify wrote\n%s\nwant\n%s", got, want)
	}
}

// send performs one request with Do, or several with Batch.
func send(c *client, requests []ledger.Request) []node.Response {
	c.t.Helper()
	if len(requests) == 1 {
		return []node.Response{c.do(requests[0])}
	}
	responses, errs := c.Batch(c.t.Context(), requests)
	must(c.t, errors.Join(errs...))
	return responses
}

// observe returns the results of all kinds of reads.
func observe(c *client, g *generator) map[string]any {
	c.t.Helper()
	ctx := c.t.Context()
	seen := map[string]any{}
	note := func(name string, err error, values ...any) {
		c.t.Helper()
		must(c.t, err)
		seen[name] = values
	}
	earlier := time.Now().Add(-25 * time.Minute)
	accounts, next, err := c.FullView().Accounts(ctx, "", "", 100)
	note("accounts", err, accounts, next)
	trial, err := c.TrialBalance(ctx, earlier)
	note("trial balance", err, trial)
	for name, view := range map[string]node.View{"all": c.FullView(), "bo": c.UserView("bo")} {
		events, next, err := view.Events("", 10_000)
		var bodies []string
		for _, event := range events {
			bodies = append(bodies, string(event.Body))
		}
		note("events of "+name, err, bodies, next)
	}
	for _, id := range g.transfers {
		transfer, err := c.Transfer(ctx, id.Transfer())
		note(id.Transfer(), err, transfer)
	}
	filters := []ledger.Filter{{}, {Reference: "order 1"}, {Status: "expired"}, {Status: "failed"}}
	for _, id := range generatedAccounts {
		filters = append(filters, ledger.Filter{Accounts: []string{id}, Counterparty: "a"})
		for i, query := range []node.StatementQuery{
			{Limit: 1000}, {Limit: 7, NewestFirst: true}, {Limit: 7, From: earlier}, {Limit: 7, Cursor: "40"},
		} {
			page, next, asOf, err := c.Statement(ctx, id, query)
			note(fmt.Sprint("statement ", i, " of ", id), err, page, next, asOf)
		}
	}
	for _, filter := range filters {
		for cursor, more := "", true; more; more = cursor != "" {
			transfers, next, err := c.FullView().Transfers(ctx, cursor, filter, 40)
			note(fmt.Sprintf("transfers %+v after %q", filter, cursor), err, transfers, next)
			cursor = next
		}
	}
	return seen
}

var generatedAccounts = []string{"cash", "a", "b", "c", "d"}

// generator creates random requests, many of which refer to earlier ones.
type generator struct {
	random    *rand.Rand
	sent      [][]ledger.Request
	transfers []ledger.ID
}

func choose[T any](g *generator, values ...T) T { return values[g.random.IntN(len(values))] }

// requests returns one of three things at random: an earlier list of requests to retry, a batch in
// which some requests are linked, or a single request.
func (g *generator) requests() []ledger.Request {
	var requests []ledger.Request
	switch kind := g.random.IntN(8); {
	case kind == 0 && len(g.sent) > 0:
		return choose(g, g.sent...)
	case kind <= 2 || len(g.transfers) == 0:
		for range 6 {
			requests = append(requests, ledger.Request{Action: g.payment(), Linked: g.random.IntN(3) == 0})
		}
		requests[len(requests)-1].Linked = false
	case kind == 3:
		requests = []ledger.Request{{Action: g.payment()}}
	default:
		requests = []ledger.Request{{Action: g.followUp()}}
	}
	for i := range requests {
		requests[i] = withKey(requests[i], len(g.sent), " item ", i)
	}
	g.sent = append(g.sent, requests)
	return requests
}

func (g *generator) payee() string { return choose(g, "a", "a", "b", "c", "d", "cash", "nobody") }

// payment returns a random transfer, hold or claimable transfer.
func (g *generator) payment() ledger.Action {
	m := newMove(choose(g, "cash", "cash", "cash", "a", "b"), g.payee(), 2+g.random.Int64N(60))
	m.Memo = choose(g, "", "자전거")
	m.Reference = choose(g, "", "order 1", "order 2")
	expires := choose(g, 0, time.Now().Add(15*time.Minute).UnixNano())
	switch g.random.IntN(5) {
	case 0, 1:
		return &ledger.Hold{Move: m, Expires: expires}
	case 2:
		m.Legs = m.Legs[:1]
		return &ledger.Claimable{Move: m, Recipient: "bo", Expires: expires}
	}
	return &m
}

// followUp returns an action on one of the latest transfers.
func (g *generator) followUp() ledger.Action {
	id := choose(g, g.transfers[max(0, len(g.transfers)-12):]...)
	return choose[ledger.Action](g,
		&ledger.Capture{Transfer: id},
		&ledger.Capture{Transfer: id, Amount: 1, Legs: []ledger.Leg{{Account: g.payee(), Amount: 1}}},
		&ledger.Refund{Transfer: id, Amount: 1},
		&ledger.Refund{Transfer: id},
		&ledger.Claim{Transfer: id, Account: g.payee()},
		&ledger.Void{Transfer: id})
}

// recordResponses remembers the transfers that were created.
func (g *generator) recordResponses(responses []node.Response) {
	for _, response := range responses {
		if response.Transfer != nil && response.Transfer.Parent == "" && !response.Replayed {
			id, _ := ledger.ParseTransfer(response.Transfer.ID)
			g.transfers = append(g.transfers, id)
		}
	}
}
