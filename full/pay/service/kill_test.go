//go:build system

package service

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testwait"
	"dongne/full/pay/ledger"

	"github.com/google/go-cmp/cmp"
)

// An exchange is a request together with its response, if the response has arrived.
type exchange struct {
	key, path, body string
	status          int // 0 until there is a definite response
	response        string
}

// A payProcess is a running pay binary, which tests kill and restart.
type payProcess struct {
	servetest.Process
	t    *testing.T
	bank userClient // a client for the most recently started process
}

// startProcess starts a process on an empty ledger and opens loadAccounts.
func startProcess(t *testing.T, shards int) *payProcess {
	t.Helper()
	return startProcessWithEnv(t, []string{"DATA_DIR=" + t.TempDir(), fmt.Sprint("SHARDS=", shards)})
}

func startProcessWithEnv(t *testing.T, env []string) *payProcess {
	t.Helper()
	proc := &payProcess{t: t}
	proc.Binary = servetest.Program(t, "..")
	proc.Env = append([]string{"DEMO=true"}, env...)
	proc.start()
	for _, id := range loadAccounts {
		account := object{"id": id, "currency": "KRW"}
		if id == "cash" {
			account["kind"] = "asset"
		}
		proc.bank.Post("/accounts", account, "Idempotency-Key", id).Want(201)
	}
	return proc
}

func (proc *payProcess) start() {
	proc.t.Helper()
	proc.Start(proc.t)
	proc.bank = userClient{proc.Client(proc.t).As("bank"), "bank"}
}

// send sends a request once and reports whether it got a definite response, which is any response
// with a status below 500. If an earlier attempt also got a definite response, send fails the test
// unless the two responses are equal.
func (proc *payProcess) send(request *exchange) bool {
	reply, err := proc.bank.Try("POST", request.path, request.body, "Idempotency-Key", request.key)
	if err != nil || reply.Status >= 500 {
		return false
	}
	text := normalizeResponse(reply.Body)
	if request.status != 0 && (request.status != reply.Status || request.response != text) {
		proc.t.Errorf("%s %s returned\n%d %s\nbut its retry returned\n%d %s",
			request.path, request.body, request.status, request.response, reply.Status, text)
	}
	request.status, request.response = reply.Status, text
	return true
}

// normalizeResponse removes the parts of a body that differ between a request and its retry.
func normalizeResponse(body string) string {
	body = strings.ReplaceAll(body, `"replayed":true`, `"replayed":false`) // in the items of a batch
	var fields map[string]json.RawMessage
	if json.Unmarshal([]byte(body), &fields) != nil {
		return body
	}
	delete(fields, "trace_id")
	text, err := json.Marshal(fields)
	if err != nil {
		return body
	}
	return string(text)
}

// A requestGenerator creates one client's random requests. These are transfers and holds, followed
// by captures, voids and refunds of the ones that the client has created.
type requestGenerator struct {
	name        string
	rng         *rand.Rand
	count       int
	transferIDs []string // the transfers and holds that this client has created
}

// loadAccounts lists the accounts that the generated requests use. Only "cash" is an asset account.
var loadAccounts = []string{"cash", "a", "b", "c", "d"}

func (g *requestGenerator) next() *exchange {
	g.count++
	request := &exchange{key: g.name + "-" + strconv.Itoa(g.count), path: "/transfers"}
	from := g.rng.IntN(len(loadAccounts))
	to := (from + 1 + g.rng.IntN(len(loadAccounts)-1)) % len(loadAccounts)
	transfer := fmt.Sprintf(`"from":%q,"to":%q,"amount":{"amount":"%d","currency":"KRW"}`,
		loadAccounts[from], loadAccounts[to], 1+g.rng.IntN(100))
	switch k := g.rng.IntN(10); {
	case k == 0:
		request.path = "/transfers:batch"
		request.body = fmt.Sprintf(`{"items":[{%s},{%s,"linked":true},{%s}]}`, transfer, transfer, transfer)
	case k <= 2:
		request.body = fmt.Sprintf(`{%s,"hold":true}`, transfer)
	case k <= 6 || len(g.transferIDs) == 0:
		request.body = fmt.Sprintf(`{%s,"memo":"from %s"}`, transfer, g.name)
	default:
		action := []string{"capture", "void", "refund"}[g.rng.IntN(3)]
		request.path = "/transfers/" + g.transferIDs[g.rng.IntN(len(g.transferIDs))] + "/" + action
		request.body = `{}`
		if action != "void" && g.rng.IntN(2) == 0 {
			request.body = `{"amount":{"amount":"7","currency":"KRW"}}`
		}
	}
	return request
}

// recordResponse remembers the transfer or hold that a request created.
func (g *requestGenerator) recordResponse(request *exchange) {
	var t ledger.Transfer
	isCreated := request.status == http.StatusCreated &&
		json.Unmarshal([]byte(request.response), &t) == nil
	if isCreated && t.Parent == "" {
		g.transferIDs = append(g.transferIDs, t.ID)
	}
}

// TestKilled kills a process under load, and repeats every request after the restart. A request
// that had a response must get the same response again. Any other request must take effect at most
// once. The balances must match the responses exactly.
func TestKilled(t *testing.T) {
	for _, shards := range []int{1, 3} {
		t.Run(fmt.Sprint("shards=", shards), func(t *testing.T) {
			t.Parallel()
			testKilled(t, shards)
		})
	}
}

func testKilled(t *testing.T, shards int) {
	seed := testsize.Seed(t)
	rng := rand.New(rand.NewPCG(seed, 0))
	proc := startProcess(t, shards)
	balances := map[string]int64{}
	for _, id := range loadAccounts {
		balances[id] = 0
	}
	generators := make([]*requestGenerator, 8)
	for i := range generators {
		generators[i] = &requestGenerator{name: fmt.Sprint("t", i), rng: rand.New(rand.NewPCG(seed, uint64(i+1)))}
	}
	for range testsize.Kills(t) {
		sent := proc.loadUntilKilled(generators, time.Duration(rng.Int64N(int64(120*time.Millisecond))))
		proc.start()
		for i, list := range sent {
			for _, request := range list {
				if !proc.send(request) {
					t.Fatalf("%s %s got no definite response after the restart", request.path, request.body)
				}
				addToBalances(t, balances, request.response)
				generators[i].recordResponse(request)
			}
		}
		if diff := cmp.Diff(balances, proc.settledBalances()); diff != "" {
			t.Fatalf("balances after a kill (-from responses +from accounts)\n%s", diff)
		}
		if shards > 1 {
			proc.wantShardsAgree()
		}
	}
	proc.Kill()
	proc.verify()
}

// wantShardsAgree waits for the check that follows a start.
func (proc *payProcess) wantShardsAgree() {
	proc.t.Helper()
	proc.AwaitLog(proc.t, "shards compared")
	proc.bank.Get("/metrics").WantText("\npay_shards_disagree 0\n")
}

func (proc *payProcess) verify() {
	proc.t.Helper()
	if out := proc.MustRun(proc.t, "verify"); !strings.HasSuffix(out, "\nvalid\n") {
		proc.t.Errorf("verify did not report a valid ledger:\n%s", out)
	}
}

// loadUntilKilled sends requests from all generators concurrently, kills the process after the
// given duration, and returns each generator's requests.
func (proc *payProcess) loadUntilKilled(generators []*requestGenerator, duration time.Duration) [][]*exchange {
	sent := make([][]*exchange, len(generators))
	var group sync.WaitGroup
	for i, generator := range generators {
		group.Go(func() {
			for {
				request := generator.next()
				sent[i] = append(sent[i], request)
				if !proc.send(request) {
					return // killed
				}
			}
		})
	}
	time.Sleep(duration)
	proc.Kill()
	group.Wait()
	return sent
}

// addToBalances adds the legs of the transfers in a response to balances.
func addToBalances(t *testing.T, balances map[string]int64, response string) {
	var batch struct {
		Items []struct{ Transfer *ledger.Transfer }
	}
	var transfer ledger.Transfer
	if json.Unmarshal([]byte(response), &batch) == nil && len(batch.Items) > 0 {
		for _, item := range batch.Items {
			if item.Transfer != nil {
				addLegs(t, balances, item.Transfer)
			}
		}
	} else if json.Unmarshal([]byte(response), &transfer) == nil && transfer.ID != "" {
		addLegs(t, balances, &transfer)
	}
}

func addLegs(t *testing.T, balances map[string]int64, transfer *ledger.Transfer) {
	if transfer.Kind == "hold" || transfer.Kind == "void" {
		return
	}
	for _, leg := range transfer.Legs {
		amount, err := strconv.ParseInt(leg.Amount.Amount, 10, 64)
		if err != nil {
			t.Error(err)
		}
		if leg.Account == "cash" {
			amount = -amount // A credit decreases an asset account.
		}
		balances[leg.Account] += amount
	}
}

// unsettledMetric matches a metric that counts at least one unfinished cross-shard transfer.
var unsettledMetric = regexp.MustCompile(`(?m)^pay_(settling|unfinished)\{.*\} [1-9]`)

// settledBalances waits until all cross-shard transfers have settled, and returns the posted
// balances.
func (proc *payProcess) settledBalances() map[string]int64 {
	proc.t.Helper()
	testwait.Eventually(proc.t, "all cross-shard transfers have settled", func() bool {
		return !unsettledMetric.MatchString(proc.bank.Get("/metrics").Want(200).Body)
	})
	got := map[string]int64{}
	for _, id := range loadAccounts {
		amount, err := strconv.ParseInt(get[accountJSON](proc.bank, "/accounts/"+id).Posted.Amount, 10, 64)
		must(proc.t, err)
		got[id] = amount
	}
	return got
}
