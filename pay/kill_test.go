//go:build system

package main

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

	"dongne/internal/serve/servetest"
	"dongne/internal/testsize"
	"dongne/internal/testutil/testwait"
	"dongne/pay/ledger"

	"github.com/google/go-cmp/cmp"
)

// ask is a request, and the answer that it got, if any.
type ask struct {
	key, path, body string
	status          int // 0: no definite answer
	answer          string
}

// victim is a pay process that is killed and started again.
type victim struct {
	servetest.Process
	t    *testing.T
	bank as // of the latest start
}

// startVictim starts a process on an empty ledger and opens the tellers' accounts.
func startVictim(t *testing.T, shards int) *victim {
	t.Helper()
	return startVictimWith(t, []string{"DATA_DIR=" + t.TempDir(), fmt.Sprint("SHARDS=", shards)})
}

func startVictimWith(t *testing.T, env []string) *victim {
	t.Helper()
	v := &victim{t: t}
	v.Binary = servetest.Build(t)
	v.Env = env
	v.start()
	for _, id := range tellerAccounts {
		account := object{"id": id, "currency": "KRW"}
		if id == "cash" {
			account["kind"] = "asset"
		}
		v.bank.Post("/accounts", account, "Idempotency-Key", id).Want(201)
	}
	return v
}

func (v *victim) start() {
	v.t.Helper()
	v.Start(v.t)
	v.bank = as{v.Client(v.t).As("bank"), "bank"}
}

// send sends a request once and reports whether it got a definite answer, which must be the same
// as any earlier one.
func (v *victim) send(a *ask) bool {
	reply, err := v.bank.Try("POST", a.path, a.body, "Idempotency-Key", a.key)
	if err != nil || reply.Status >= 500 {
		return false
	}
	text := withoutTrace(reply.Body)
	if a.status != 0 && (a.status != reply.Status || a.answer != text) {
		v.t.Errorf("%s %s was answered\n%d %s\nand again\n%d %s",
			a.path, a.body, a.status, a.answer, reply.Status, text)
	}
	a.status, a.answer = reply.Status, text
	return true
}

// withoutTrace is a body without what differs from one request to the next.
func withoutTrace(body string) string {
	body = strings.ReplaceAll(body, `"replayed":true`, `"replayed":false`) // of a batch's items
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

// teller makes a client's requests: transfers and holds, then what can be done with its own.
type teller struct {
	name string
	luck *rand.Rand
	n    int
	made []string // ids of its transfers and holds
}

var tellerAccounts = []string{"cash", "a", "b", "c", "d"}

func (m *teller) next() *ask {
	m.n++
	a := &ask{key: m.name + "-" + strconv.Itoa(m.n), path: "/transfers"}
	from := m.luck.IntN(len(tellerAccounts))
	to := (from + 1 + m.luck.IntN(len(tellerAccounts)-1)) % len(tellerAccounts)
	transfer := fmt.Sprintf(`"from":%q,"to":%q,"amount":{"amount":"%d","currency":"KRW"}`, tellerAccounts[from], tellerAccounts[to], 1+m.luck.IntN(100))
	switch k := m.luck.IntN(10); {
	case k == 0:
		a.path = "/transfers:batch"
		a.body = fmt.Sprintf(`{"items":[{%s},{%s,"linked":true},{%s}]}`, transfer, transfer, transfer)
	case k <= 2:
		a.body = fmt.Sprintf(`{%s,"hold":true}`, transfer)
	case k <= 6 || len(m.made) == 0:
		a.body = fmt.Sprintf(`{%s,"memo":"from %s"}`, transfer, m.name)
	default:
		what := []string{"capture", "void", "refund"}[m.luck.IntN(3)]
		a.path = "/transfers/" + m.made[m.luck.IntN(len(m.made))] + "/" + what
		a.body = `{}`
		if what != "void" && m.luck.IntN(2) == 0 {
			a.body = `{"amount":{"amount":"7","currency":"KRW"}}`
		}
	}
	return a
}

func (m *teller) note(a *ask) {
	var t ledger.Transfer
	if a.status == http.StatusCreated && json.Unmarshal([]byte(a.answer), &t) == nil && t.Parent == "" {
		m.made = append(m.made, t.ID)
	}
}

// TestKilled kills a process under load. After each restart, every request is sent again: a
// request that was answered gets the same answer, any other has one effect or none, and the
// balances are exact.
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
	luck := rand.New(rand.NewPCG(seed, 0))
	v := startVictim(t, shards)
	balances := map[string]int64{}
	for _, id := range tellerAccounts {
		balances[id] = 0
	}
	tellers := make([]*teller, 8)
	for i := range tellers {
		tellers[i] = &teller{name: fmt.Sprint("t", i), luck: rand.New(rand.NewPCG(seed, uint64(i+1)))}
	}
	for range testsize.Kills(t) {
		asked := v.load(tellers, time.Duration(luck.Int64N(int64(120*time.Millisecond))))
		v.start()
		for i, list := range asked {
			for _, a := range list {
				if !v.send(a) {
					t.Fatalf("%s %s is not answered after a start", a.path, a.body)
				}
				addUp(t, balances, a.answer)
				tellers[i].note(a)
			}
		}
		if diff := cmp.Diff(balances, v.settledBalances()); diff != "" {
			t.Fatalf("balances after a kill (-answers +accounts)\n%s", diff)
		}
	}
	v.Kill()
	v.verify()
}

func (v *victim) verify() {
	v.t.Helper()
	if out := v.MustRun(v.t, "verify"); !strings.HasSuffix(out, "\nvalid\n") {
		v.t.Errorf("verify wrote\n%s", out)
	}
}

// load lets the tellers ask until the process is killed, after a time, and returns what each asked.
func (v *victim) load(tellers []*teller, after time.Duration) [][]*ask {
	asked := make([][]*ask, len(tellers))
	var group sync.WaitGroup
	for i, teller := range tellers {
		group.Go(func() {
			for {
				a := teller.next()
				asked[i] = append(asked[i], a)
				if !v.send(a) {
					return // killed
				}
			}
		})
	}
	time.Sleep(after)
	v.Kill()
	group.Wait()
	return asked
}

// addUp adds what an answer says was moved.
func addUp(t *testing.T, balances map[string]int64, answer string) {
	var batch struct {
		Items []struct{ Transfer *ledger.Transfer }
	}
	var one ledger.Transfer
	if json.Unmarshal([]byte(answer), &batch) == nil && len(batch.Items) > 0 {
		for _, item := range batch.Items {
			if item.Transfer != nil {
				addLegs(t, balances, item.Transfer)
			}
		}
	} else if json.Unmarshal([]byte(answer), &one) == nil && one.ID != "" {
		addLegs(t, balances, &one)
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
			amount = -amount // an asset
		}
		balances[leg.Account] += amount
	}
}

var unsettled = regexp.MustCompile(`(?m)^pay_(settling|unfinished)\{.*\} [1-9]`)

// settledBalances waits until no transfer is between shards, and returns the posted balances.
func (v *victim) settledBalances() map[string]int64 {
	v.t.Helper()
	testwait.Eventually(v.t, "no transfer is between shards", func() bool {
		return !unsettled.MatchString(v.bank.Get("/metrics").Want(200).Body)
	})
	got := map[string]int64{}
	for _, id := range tellerAccounts {
		amount, err := strconv.ParseInt(get[accountJSON](v.bank, "/accounts/"+id).Posted.Amount, 10, 64)
		must(v.t, err)
		got[id] = amount
	}
	return got
}
