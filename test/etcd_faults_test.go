//go:build system

package test

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// A market has clients that move money between a few wallets, so many transfers compete for one
// balance. They send each request to a random process, and repeat it until they know its outcome.
type market struct {
	t     *testing.T
	pays  []*Process
	paid  [3]atomic.Int64 // by process: the successful transfers that it has reported
	sent  atomic.Int64
	mu    sync.Mutex
	moves map[string]move // by transfer ID: those that were acknowledged
}

type move struct{ from, to, amount int }

const (
	wallets       = 4
	walletBalance = 1000
)

func walletID(n int) string { return fmt.Sprint("w", n) }

// send repeats a request until a process gives it a status below 500.
func (m *market) send(key, method, path string, body any) (reply *Reply, process int) {
	for m.t.Context().Err() == nil {
		process = rand.N(len(m.pays))
		reply, _ = payKey(m.pays[process].Client(m.t).As("admin"), key).Try(method, path, body)
		if reply.Status != 0 && reply.Status < 500 {
			return reply, process
		}
		time.Sleep(10 * time.Millisecond)
	}
	runtime.Goexit() // The test has failed, and is waiting for this client.
	return nil, 0
}

// step sends one transfer twice concurrently, and then looks for it in a statement.
func (m *market) step(random *rand.Rand) {
	order := random.Perm(wallets)
	sent := move{order[0], order[1], 1 + random.IntN(walletBalance)}
	key := fmt.Sprint(m.sent.Add(1))
	body := payBody(walletID(sent.from), walletID(sent.to), int64(sent.amount))
	var twin *Reply
	var sending sync.WaitGroup
	sending.Go(func() { twin, _ = m.send(key, "POST", "/transfers", body) })
	reply, process := m.send(key, "POST", "/transfers", body)
	sending.Wait()
	if twin == nil {
		return
	}
	if reply.Body != twin.Body || (reply.Status != 201 && reply.Status != 409) {
		m.t.Errorf("the key %s got %v and %v, want one transfer or rejection", key, reply, twin)
	}
	if reply.Status != 201 {
		return
	}

	var transfer struct{ ID string }
	json.Unmarshal([]byte(reply.Body), &transfer)
	m.mu.Lock()
	if _, exists := m.moves[transfer.ID]; exists {
		m.t.Errorf("two keys got the transfer %s", transfer.ID)
	}
	m.moves[transfer.ID] = sent
	known := m.countEntries(sent.to)
	m.mu.Unlock()
	m.paid[process].Add(1)

	// A cursor beyond the statement's end gets 400, so this fails if the statement is stale.
	path := fmt.Sprintf("/accounts/%s/entries?cursor=%d", walletID(sent.to), known)
	if page, process := m.send("", "GET", path, nil); page.Status != 200 {
		m.t.Errorf("process %d lacks some of %d entries: %v", process, known, page)
	}
}

// countEntries returns how many entries of a wallet are acknowledged. The caller holds mu.
func (m *market) countEntries(wallet int) int {
	count := 1 // the deposit
	for _, move := range m.moves {
		if move.from == wallet || move.to == wallet {
			count++
		}
	}
	return count
}

// awaitProgress waits until each of these processes has reported 20 more transfers.
func (m *market) awaitProgress(processes ...int) {
	m.t.Helper()
	for _, i := range processes {
		goal := m.paid[i].Load() + 20
		eventually(m.t, fmt.Sprint("process ", i, " pays"), func() bool {
			return m.paid[i].Load() >= goal
		})
	}
}

// checkStatements fails unless a process has exactly the acknowledged transfers, and no overdraft.
func (m *market) checkStatements(p *Process) {
	type entry struct {
		Transfer string
		Amount   int `json:",string"`
		Balance  int `json:",string"`
	}
	admin, total := p.Client(m.t).As("admin"), 0
	for wallet := range wallets {
		var entries []entry
		for cursor := "0"; cursor != ""; {
			path := "/accounts/" + walletID(wallet) + "/entries?limit=500&cursor=" + cursor
			page := decode[struct {
				Items []entry
				Next  string
			}](admin.Get(path).Want(200))
			entries, cursor = append(entries, page.Items...), page.Next
		}
		if want := m.countEntries(wallet); len(entries) != want {
			m.t.Errorf("wallet %d has %d entries, want %d", wallet, len(entries), want)
		}
		balance := walletBalance
		for _, e := range entries[1:] {
			move := m.moves[e.Transfer]
			want := map[int]int{move.from: -move.amount, move.to: move.amount}[wallet]
			balance += want
			if e.Amount != want || e.Balance != balance || balance < 0 {
				m.t.Fatalf("wallet %d has %+v, want %+v and the balance %d", wallet, e, move, balance)
			}
		}
		admin.Get("/accounts/" + walletID(wallet)).WantText(fmt.Sprintf(`"amount":"%d"`, balance))
		total += balance
	}
	admin.Get("/accounts/cash").WantText(fmt.Sprintf(`"amount":"%d"`, total))
}

func awaitHealth(t *testing.T, p *Process, status int) {
	t.Helper()
	eventually(t, fmt.Sprint("/health has the status ", status), func() bool {
		return p.Client(t).Get("/health").Status == status
	})
}

func TestPayOnEtcdSurvivesKillsAndPartitions(t *testing.T) {
	c := startCluster(t, 3)
	m := &market{t: t, pays: []*Process{c.newPay(0), c.newPay(1), c.newPay(2)}, moves: map[string]move{}}
	m.pays[0].MustRun(t, "init")
	for _, p := range m.pays {
		p.Start(t)
	}
	m.send("cash", "POST", "/accounts", `{"id":"cash","currency":"KRW","kind":"asset"}`)
	for wallet := range wallets {
		id := walletID(wallet)
		m.send("open-"+id, "POST", "/accounts", map[string]string{"id": id, "currency": "KRW"})
		m.send("fund-"+id, "POST", "/transfers", payBody("cash", id, walletBalance))
	}
	working, stop := context.WithCancel(t.Context())
	defer stop()
	var clients sync.WaitGroup
	t.Cleanup(clients.Wait)
	for seed := range uint64(8) {
		clients.Go(func() {
			random := rand.New(rand.NewPCG(seed, 0))
			for working.Err() == nil {
				m.step(random)
			}
		})
	}

	// Each fault hits each member in turn, so it also hits a leader.
	for i, p := range m.pays {
		others := []int{(i + 1) % 3, (i + 2) % 3}
		p.Kill()
		c.members[i].Kill()
		m.awaitProgress(others...)
		c.start(c.members[i])
		p.Start(t)
		m.awaitProgress(0, 1, 2)

		c.cut.Store(c.peerURLs[i], true) // The process now uses this member, which falls behind.
		m.awaitProgress(0, 1, 2)
		c.cut.Clear()

		c.cut.Store(fmt.Sprint("pay", i), true)
		awaitHealth(t, p, 503)
		m.awaitProgress(others...)
		p.Client(t).As("admin").Get("/accounts/cash").WantProblem(503, "unavailable")
		c.cut.Clear()
		m.awaitProgress(i)
	}

	c.members[0].Kill()
	c.cut.Store(c.peerURLs[1], true)
	for _, p := range m.pays {
		awaitHealth(t, p, 503)
	}
	c.members[1].Kill()
	c.members[2].Kill()
	c.cut.Clear()
	c.start(c.members...)
	m.awaitProgress(0, 1, 2)
	stop()
	clients.Wait()

	fresh := c.newPay(3)
	fresh.Start(t)
	for _, p := range append(m.pays, fresh) {
		awaitHealth(t, p, 200)
		m.checkStatements(p)
	}
	t.Logf("%d requests made %d transfers", m.sent.Load(), len(m.moves))
}

func TestCutOffMemberCausesNoStaleRead(t *testing.T) {
	c := startCluster(t, 3)
	writer := startLedger(t, c)
	reader := c.newPay(1, "ETCD="+c.url(1, ""))
	reader.Start(t)
	c.cut.Store(c.peerURLs[1], true)
	eventually(t, "a deposit succeeds", func() bool {
		return payKey(writer.Client(t).As("admin"), "new").Post("/transfers", oneWon).Status == 201
	})
	reader.Client(t).As("admin").Get("/accounts/shop").WantProblem(503, "unavailable")
	c.cut.Clear()
	awaitHealth(t, reader, 200)
	wantShopBalance(t, reader, 1)
}

// Without a turn, the far process would lose every slot for as long as the near one is busy.
func TestFarProcessIsNotStarved(t *testing.T) {
	c := startCluster(t, 1)
	near := startLedger(t, c)
	far := c.newPay(1, intercept(t, c, func(w http.ResponseWriter, r *http.Request, etcd http.Handler) {
		time.Sleep(10 * time.Millisecond)
		etcd.ServeHTTP(w, r)
	}))
	far.Start(t)
	const maxSlots = 20_000
	var nearSlots atomic.Int64
	working, stop := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	defer clients.Wait()
	defer stop()
	for range 16 {
		clients.Go(func() {
			for working.Err() == nil && nearSlots.Load() < maxSlots {
				payKey(near.Client(t).As("admin"), nearSlots.Add(1)).Try("POST", "/transfers", oneWon)
			}
		})
	}
	for key := range 20 {
		payKey(far.Client(t).As("admin"), -key).Post("/transfers", oneWon).Want(201)
	}
	if nearSlots.Load() >= maxSlots {
		t.Errorf("20 transfers of the far process waited for %d of the near one", maxSlots)
	}
}

// If each of these requests had its own timeout, the last one would wait for 15 minutes.
func TestPayWithoutQuorumFailsAllWaitingRequests(t *testing.T) {
	c := startCluster(t, 1)
	p := startLedger(t, c)
	c.cut.Store("pay0", true)
	var clients sync.WaitGroup
	for key := range 300 {
		clients.Go(func() {
			reply, err := payKey(p.Client(t).As("admin"), key).Try("POST", "/transfers", oneWon)
			if reply.Status != 503 {
				t.Errorf("got %v, %v, want 503", reply, err)
			}
		})
	}
	clients.Wait()
	p.Client(t).Get("/health").WantProblem(503, "unhealthy").WantText("quorum")

	c.cut.Clear() // The first request's write now arrives.
	awaitHealth(t, p, 200)
	for key := range 300 {
		payKey(p.Client(t).As("admin"), key).Post("/transfers", oneWon).Want(201)
	}
	wantShopBalance(t, p, 300)
}
