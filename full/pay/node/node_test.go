package node_test

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"
	"dongne/full/pay/ledger"
	"dongne/full/pay/node"

	"github.com/google/go-cmp/cmp"
)

var krw = ledger.Currency{'K', 'R', 'W'}

func config(dir string, shards int) node.Config {
	return node.Config{
		Name:    "test",
		Store:   "file",
		Dir:     dir,
		Shards:  shards,
		Now:     time.Now,
		Rand:    rand.New(rand.NewPCG(1, 2)),
		Logger:  slog.New(slog.DiscardHandler),
		Timeout: testwait.Timeout,
	}
}

// client sends privileged requests to one node, as the user "bank".
type client struct {
	*node.Node
	t        testing.TB
	config   node.Config
	keyCount int // the number of idempotency keys generated so far
}

func openNode(t testing.TB, config node.Config) *client {
	t.Helper()
	c := &client{t: t, config: config}
	c.start()
	return c
}

// openBank is openNode, followed by opening an asset account "cash" and an empty account "a".
func openBank(t testing.TB, config node.Config) *client {
	t.Helper()
	c := openNode(t, config)
	c.openAccount("cash", ledger.Settings{Asset: true})
	c.openAccount("a", ledger.Settings{})
	return c
}

func (c *client) start() {
	c.t.Helper()
	var err error
	c.Node, err = node.Open(c.t.Context(), c.config)
	must(c.t, err)
}

func (c *client) stop() {
	c.t.Helper()
	must(c.t, c.Close())
}

// verify stops the node, verifies its logs and returns the report.
func (c *client) verify() string {
	c.t.Helper()
	c.stop()
	var report strings.Builder
	must(c.t, node.Verify(c.t.Context(), c.config, &report))
	return report.String()
}

// withKey returns a copy of req that is a privileged request by the user "bank". Its idempotency
// key is fmt.Sprint(key...).
func withKey(req ledger.Request, key ...any) ledger.Request {
	req.Key, req.By, req.Privileged = ledger.NewKey("bank", fmt.Sprint(key...)), "bank", true
	return req
}

var must = testcheck.NoError

// do sends a privileged request as the user "bank". It generates an idempotency key unless the
// request has one. It fails the test on an error, but not on a rejection.
func (c *client) do(req ledger.Request) node.Response {
	c.t.Helper()
	if req.Key == (ledger.Key{}) {
		c.keyCount++
		req.Key = ledger.NewKey("bank", fmt.Sprint(c.keyCount))
	}
	req.By, req.Privileged = "bank", true
	response, err := c.Do(c.t.Context(), req, 0)
	if err != nil {
		c.t.Fatalf("Do(%+v): %v", req, err)
	}
	return response
}

func (c *client) openAccount(id string, settings ledger.Settings) {
	c.t.Helper()
	open := &ledger.OpenAccount{Account: id, Currency: krw, Settings: settings}
	if response := c.do(ledger.Request{Action: open}); response.Rejection != 0 {
		c.t.Fatalf("open %q: %v", id, response.Rejection)
	}
}

func newMove(from, to string, amount int64) ledger.Move {
	return ledger.Move{
		Currency: krw, Legs: []ledger.Leg{{Account: from, Amount: -amount}, {Account: to, Amount: amount}},
	}
}

func moveRequest(from, to string, amount int64) ledger.Request {
	m := newMove(from, to, amount)
	return ledger.Request{Action: &m}
}

func (c *client) balances(accounts ...string) map[string]string {
	c.t.Helper()
	balances := make(map[string]string)
	for _, id := range accounts {
		a, err := c.Account(c.t.Context(), id)
		must(c.t, err)
		balances[id] = a.Posted.Amount
	}
	return balances
}

// TestRequestsAcrossShards sends transfers, holds, captures and refunds between accounts in three
// shards, and checks all balances.
func TestRequestsAcrossShards(t *testing.T) {
	c := openNode(t, config(t.TempDir(), 3))
	accounts := []string{"cash", "a", "b", "c", "d", "e", "f"}
	homes := map[int]bool{}
	for _, id := range accounts {
		c.openAccount(id, ledger.Settings{Asset: id == "cash"})
		homes[ledger.ShardOf(id, 3)] = true
	}
	if len(homes) != 3 {
		t.Fatalf("the accounts are in the shards %v, want all three", homes)
	}
	for _, id := range accounts[1:] {
		response := c.do(moveRequest("cash", id, 1000))
		if response.Rejection != 0 || response.Transfer.Status != "posted" {
			t.Fatalf("funding an account = %+v, want a posted transfer", response)
		}
	}
	split := ledger.Request{Action: &ledger.Move{Currency: krw, Legs: []ledger.Leg{
		{Account: "a", Amount: -100}, {Account: "b", Amount: -50},
		{Account: "c", Amount: 90}, {Account: "d", Amount: 60},
	}}}
	if response := c.do(split); response.Rejection != 0 {
		t.Fatalf("a transfer with four legs = %+v, want success", response)
	}
	for _, payer := range accounts[1:] { // In any shard, an overdraft is rejected, and so is its retry.
		req := moveRequest(payer, "f", 5000)
		if payer == "f" {
			req = moveRequest("f", "a", 5000)
		}
		req.Key = ledger.NewKey("bank", "too much of "+payer)
		first, again := c.do(req), c.do(req)
		if first.Rejection != ledger.InsufficientFunds || !strings.Contains(first.Detail, payer) {
			t.Errorf("overdrawing %s = %+v, want InsufficientFunds with the account's ID", payer, first)
		}
		first.Replayed = true
		if cmp.Diff(first, again) != "" {
			t.Errorf("the response is %+v, but its replay is %+v", first, again)
		}
	}
	for _, payee := range accounts[2:] {
		hold := ledger.Request{Action: &ledger.Hold{Move: newMove("a", payee, 30)}}
		id, _ := ledger.ParseTransfer(c.do(hold).Transfer.ID)
		split := &ledger.Capture{
			Transfer: id, Amount: 20, Legs: []ledger.Leg{
				{Account: payee, Amount: 15}, {Account: "nobody", Amount: 5},
			},
		}
		if response := c.do(ledger.Request{Action: split}); response.Rejection != ledger.AccountUnknown {
			t.Errorf("a capture to an unknown account = %+v, want AccountUnknown", response)
		}
		capture := &ledger.Capture{Transfer: id, Amount: 20, Final: true}
		if response := c.do(ledger.Request{Action: capture}); response.Rejection != 0 {
			t.Errorf("capture = %+v, want success", response)
		}
		refund := &ledger.Refund{Transfer: id, Amount: 5}
		if response := c.do(ledger.Request{Action: refund}); response.Rejection != 0 {
			t.Errorf("refund = %+v, want success", response)
		}
		got, err := c.Transfer(t.Context(), "tr_"+id.String())
		if err != nil || got.Status != "captured" || got.Captured.Amount != "20" ||
			got.Voided.Amount != "10" || got.Refunded.Amount != "5" || got.Remaining.Amount != "0" {
			t.Errorf("the hold for %s is %+v, %v; want 20 captured, 10 voided and 5 refunded", payee, got, err)
		}
	}
	want := map[string]string{
		"cash": "6000", "a": "825", "b": "965", "c": "1105", "d": "1075", "e": "1015", "f": "1015",
	}
	if diff := cmp.Diff(want, c.balances(accounts...)); diff != "" {
		t.Errorf("balances (-want +got)\n%s", diff)
	}
	if report := c.verify(); !strings.HasSuffix(report, "\nvalid\n") {
		t.Errorf("Verify did not report a valid ledger:\n%s", report)
	}
}

// TestConcurrentRequestsWithSameKey checks that only one of several concurrent requests with the
// same key takes effect, and that all of them return the same transfer.
func TestConcurrentRequestsWithSameKey(t *testing.T) {
	for _, shards := range []int{1, 4} {
		c := openBank(t, config(t.TempDir(), shards))
		req := withKey(moveRequest("cash", "a", 10), "once")
		ids := make([]string, 32)
		var group sync.WaitGroup
		for i := range ids {
			group.Go(func() {
				response, err := c.Do(t.Context(), req, testwait.Timeout)
				if err != nil || response.Rejection != 0 {
					t.Errorf("Do = %+v, %v, want success", response, err)
					return
				}
				ids[i] = response.Transfer.ID
			})
		}
		group.Wait()
		for _, id := range ids {
			if id != ids[0] {
				t.Errorf("one key created the transfers %s and %s", id, ids[0])
			}
		}
		other := moveRequest("cash", "a", 11)
		other.Key = req.Key
		if response := c.do(other); response.Rejection != ledger.KeyReused {
			t.Errorf("another amount with the same key = %+v, want KeyReused", response)
		}
		other = moveRequest("a", "cash", 10)
		other.Key = req.Key
		if response := c.do(other); response.Rejection != ledger.KeyReused {
			t.Errorf("the reverse transfer with the same key = %+v, want KeyReused", response)
		}
		if got := c.balances("a"); got["a"] != "10" {
			t.Errorf("the balance of account a is %s, want 10", got["a"])
		}
		c.stop()
	}
}

// TestRejectedTransferDoesNotUseDailyLimit checks that a rejected transfer does not count toward
// the daily limit, even if it is the payee's shard that rejects it.
func TestRejectedTransferDoesNotUseDailyLimit(t *testing.T) {
	c := openNode(t, config(t.TempDir(), 8))
	defer c.stop()
	c.openAccount("cash", ledger.Settings{Asset: true, PerDay: 100})
	for i := range 9 { // At least one payee is in another shard.
		response := c.do(moveRequest("cash", fmt.Sprint("ghost", i), 100))
		if response.Rejection != ledger.AccountUnknown {
			t.Errorf("paying an unknown account = %+v, want AccountUnknown", response)
		}
	}
	c.openAccount("a", ledger.Settings{})
	// The first payment is accepted (code 0) and uses up the limit, so the second is rejected.
	for _, want := range []ledger.Code{0, ledger.LimitExceeded} {
		if response := c.do(moveRequest("cash", "a", 100)); response.Rejection != want {
			t.Errorf("paying 100: the rejection is %v, want %v", response.Rejection, want)
		}
	}
}
