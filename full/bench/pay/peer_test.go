package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/full/bench/load"
	"dongne/full/bench/proc"
)

const (
	fewAccounts         = 6
	smallOpeningBalance = 100
)

// A memoryEngine is an in-memory engine. It is the model that all systems are compared with.
type memoryEngine struct {
	mu            sync.Mutex
	balances      map[string]int64   // guarded by mu
	keys          map[string]payment // guarded by mu
	results       map[string]result  // guarded by mu, by key
	transferCount int                // guarded by mu
	bug           string             // a deliberate bug for the checks to detect; empty for none
}

func newMemoryEngine(accounts int, opening int64) *memoryEngine {
	m := &memoryEngine{balances: map[string]int64{}, keys: map[string]payment{}, results: map[string]result{}}
	m.balances[accountName(bank)] = -int64(accounts) * opening
	for i := 1; i <= accounts; i++ {
		m.balances[accountName(i)] = opening
	}
	return m
}

func (m *memoryEngine) pay(_ context.Context, p payment) (result, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if earlier, ok := m.keys[p.key]; ok && m.bug != "forgets keys" {
		if earlier != p {
			return result{status: keyReused}, nil
		}
		r := m.results[p.key]
		r.replayed = m.bug != "hides replays"
		if m.bug == "pays again" {
			m.balances[p.from] -= p.amount
			m.balances[p.to] += p.amount
		}
		return r, nil
	}
	r := result{status: posted}
	payerBalance, payerExists := m.balances[p.from]
	_, payeeExists := m.balances[p.to]
	switch {
	case !payerExists || !payeeExists:
		r.status = unknownAccount
	case payerBalance < p.amount && p.from != accountName(bank) && m.bug != "overdraws":
		r.status = insufficientFunds
	default:
		m.transferCount++
		r.transfer = strconv.Itoa(m.transferCount)
		// The bug "loses" does not move the money of every hundredth transfer. The bug "mints"
		// credits one transfer twice.
		if m.bug != "loses" || m.transferCount%100 != 50 {
			m.balances[p.from] -= p.amount
			m.balances[p.to] += p.amount
		}
		if m.bug == "mints" && m.transferCount == 50 {
			m.balances[p.to] += p.amount
		}
	}
	m.keys[p.key], m.results[p.key] = p, r
	return r, nil
}

func (m *memoryEngine) payMany(ctx context.Context, ps []payment) ([]result, error) {
	results := make([]result, len(ps))
	for i, p := range ps {
		results[i], _ = m.pay(ctx, p)
	}
	return results, nil
}

func (m *memoryEngine) readLedger(context.Context) (ledgerState, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return ledgerState{Balances: maps.Clone(m.balances), Transfers: m.transferCount}, nil
}

func (m *memoryEngine) prepare(context.Context) error { return nil }
func (m *memoryEngine) close() error                  { return nil }

// memoryServer serves m over HTTP in this process.
func memoryServer(t *testing.T, m *memoryEngine) *server {
	srv := httptest.NewServer(peerHandler(m))
	t.Cleanup(srv.Close)
	addr := srv.Listener.Addr().String()
	idle := must(proc.Start(nil, "sleep", "600")) // a placeholder for the server's process
	t.Cleanup(idle.Stop)
	return &server{
		Server:     &proc.Server{Process: idle, Addr: addr},
		readLedger: func(ctx context.Context) (ledgerState, error) { return readPeerLedger(ctx, addr) },
		readEffects: func(ctx context.Context) (effects, error) {
			ledger, err := m.readLedger(ctx)
			return effects{transfers: ledger.Transfers, balances: fmt.Sprint(ledger.Balances)}, err
		},
	}
}

// forEachSystem runs f as a subtest for each system, newly started with a few accounts. A peer that
// is not installed is skipped, or fails the test if CI is set.
func forEachSystem(t *testing.T, f func(t *testing.T, sys system, s *server)) {
	for _, sys := range findSystems(must(proc.Build(t.Context(), t.TempDir(), "dongne/full/pay"))) {
		t.Run(sys.name, func(t *testing.T) {
			if sys.skipReason != "" {
				if os.Getenv("CI") != "" {
					t.Fatalf("%s is required in CI, but was %s", sys.name, sys.skipReason)
				}
				t.Skip(sys.skipReason)
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			dir := must(os.MkdirTemp("", "dongne-bench-")) // PostgreSQL's user cannot enter t.TempDir()
			defer os.RemoveAll(dir)
			s := must(sys.start(ctx, config{Dir: dir, Accounts: fewAccounts, Opening: smallOpeningBalance}))
			defer s.Stop()
			f(t, sys, s)
		})
	}
}

// An outcome holds the parts of a transfer's response that all systems have in common.
type outcome struct {
	status   int
	code     string // the problem code of a rejection
	replayed bool
}

func (r result) toOutcome() outcome {
	w := r.toWire()
	return outcome{status: w.Status, code: w.Code, replayed: w.Replayed}
}

// traceID matches the only part of a response body that differs in a replay.
var traceID = regexp.MustCompile(`"trace_id":"[0-9a-f]*",`)

// sendPayment sends a payment. It returns the outcome, and the response body without its trace ID.
func sendPayment(conn *load.HTTP, p payment) (outcome, []byte, error) {
	body := fmt.Appendf(nil, `{"from":%q,"to":%q,"amount":{"amount":"%d","currency":"%s"}}`,
		p.from, p.to, p.amount, currency)
	conn.WatchHeader = "Idempotency-Replayed"
	status, text, err := conn.Do("POST", "/transfers?wait=10s", keyHeader(p.key), body)
	if err != nil {
		return outcome{}, nil, err
	}
	var problem struct{ Code string }
	if err := json.Unmarshal(text, &problem); err != nil {
		return outcome{}, nil, fmt.Errorf("status %d: %q: %w", status, text, err)
	}
	got := outcome{status: status, code: problem.Code, replayed: conn.WatchedValue == "true"}
	return got, traceID.ReplaceAll(text, nil), nil
}

// nextPayment returns a random payment between a few accounts. Many of the payments are rejected,
// repeat an earlier payment, or reuse an earlier payment's key with another amount.
func (s *scenario) nextPayment() payment {
	if len(s.earlier) > 0 && s.rng.IntN(4) == 0 {
		p := s.earlier[s.rng.IntN(len(s.earlier))]
		if s.rng.IntN(3) == 0 {
			p.amount++
		}
		return p
	}
	s.paymentCount++
	from := 1 + s.rng.IntN(fewAccounts)
	to := 1 + (from+s.rng.IntN(fewAccounts-1))%fewAccounts // any account except from
	p := payment{
		key:    fmt.Sprintf("key-%d", s.paymentCount),
		from:   accountName(from),
		to:     accountName(to),
		amount: 1 + s.rng.Int64N(smallOpeningBalance),
	}
	// Occasionally use an account that does not exist, or the bank.
	switch s.rng.IntN(20) {
	case 0:
		p.from = "nobody"
	case 1:
		p.to = "nobody"
	case 2:
		p.from = accountName(bank)
	}
	return p
}

func newRNG(t *testing.T) *rand.Rand {
	seed := uint64(time.Now().UnixNano())
	t.Logf("seed %d", seed)
	return rand.New(rand.NewPCG(seed, 1))
}

func TestSystemsMatchModel(t *testing.T) {
	forEachSystem(t, func(t *testing.T, sys system, s *server) {
		before := must(s.readLedger(t.Context()))
		conn := must(load.DialHTTP(t.Context(), s.Addr))
		defer conn.Close()
		rng := newRNG(t)
		sc := scenario{rng: rng, model: newMemoryEngine(fewAccounts, smallOpeningBalance), conn: conn}
		t.Run("one by one", sc.testSingleTransfers)
		if sys.supportsBatches {
			t.Run("batches", sc.testBatches)
		}
		after := must(s.readLedger(t.Context()))
		got := fmt.Sprint(after.Transfers-before.Transfers, after.Balances)
		want := fmt.Sprint(sc.model.transferCount, sc.model.balances)
		if got != want {
			t.Errorf("the transfer count and balances are %s, want the model's %s", got, want)
		}
		t.Run("concurrent", func(t *testing.T) {
			if err := checkConcurrentPayments(t.Context(), s, rng.Uint64()); err != nil {
				t.Error(err)
			}
		})
	})
}

// A scenario sends the same random payments to a system and to the model, from one client.
type scenario struct {
	rng          *rand.Rand
	model        *memoryEngine
	conn         *load.HTTP
	earlier      []payment // payments that were the first to use their key
	paymentCount int       // new payments so far
}

func (s *scenario) testSingleTransfers(t *testing.T) {
	bodies, seen := map[string][]byte{}, map[outcome]int{}
	for range 300 {
		p := s.nextPayment()
		modelResult, _ := s.model.pay(t.Context(), p)
		want := modelResult.toOutcome()
		got, body, err := sendPayment(s.conn, p)
		if err != nil {
			t.Fatal(err)
		}
		if got != want {
			t.Fatalf("payment %d, %+v: got %+v (%s), want %+v", s.paymentCount, p, got, body, want)
		}
		if first := bodies[p.key]; got.replayed && !bytes.Equal(first, body) {
			t.Fatalf("payment %d: the first response was %s and the replay is %s, want them equal",
				s.paymentCount, first, body)
		}
		// Status 422 means that the key belongs to a different payment.
		if !got.replayed && got.status != http.StatusUnprocessableEntity {
			bodies[p.key] = body
			s.earlier = append(s.earlier, p)
		}
		seen[got]++
	}
	if len(seen) < 6 {
		t.Errorf("the payments had the outcomes %v, want at least 6 different ones", seen)
	}
}

func (s *scenario) testBatches(t *testing.T) {
	for round := range 60 {
		var items []string
		var want []outcome
		keys := map[string]bool{}
		for range 1 + s.rng.IntN(8) {
			p := s.nextPayment()
			if keys[p.key] { // systems differ in how they treat a repeated key within a batch
				continue
			}
			keys[p.key] = true
			modelResult, _ := s.model.pay(t.Context(), p)
			want = append(want, modelResult.toOutcome())
			if !modelResult.replayed && modelResult.status != keyReused {
				s.earlier = append(s.earlier, p)
			}
			items = append(items,
				fmt.Sprintf(`{"key":%q,"from":%q,"to":%q,"amount":{"amount":"%d","currency":"%s"}}`,
					p.key, p.from, p.to, p.amount, currency))
		}
		status, text, err := s.conn.Do("POST", "/transfers:batch", keyHeader(fmt.Sprintf("batch-%d", round)),
			[]byte(`{"items":[`+strings.Join(items, ",")+`]}`))
		if err != nil || status != http.StatusOK {
			t.Fatalf("batch %d: status %d: %s (%v), want status 200", round, status, text, err)
		}
		if diff := cmp.Diff(want, parseBatchOutcomes(t, text), cmp.AllowUnexported(outcome{})); diff != "" {
			t.Fatalf("batch %d of %s: outcomes (-want +got):\n%s", round, items, diff)
		}
	}
}

// parseBatchOutcomes returns the outcome of each item in a batch response.
func parseBatchOutcomes(t *testing.T, text []byte) []outcome {
	var body struct {
		Items []struct {
			Status   int
			Replayed bool
			Code     string // the peers put the code here, and the pay service puts it in Problem
			Problem  struct{ Code string }
		}
	}
	if err := json.Unmarshal(text, &body); err != nil {
		t.Fatalf("Unmarshal(%s) = %v, want a batch response", text, err)
	}
	var got []outcome
	for _, item := range body.Items {
		code := item.Code + item.Problem.Code // at most one of the two is set
		got = append(got, outcome{status: item.Status, code: code, replayed: item.Replayed})
	}
	return got
}

// checkConcurrentPayments has concurrent clients send payments between a few accounts. Each payment
// is sent twice. It then checks the responses and the ledger.
func checkConcurrentPayments(ctx context.Context, s *server, seed uint64) error {
	const clients, paymentsPerClient = 16, 60
	before, err := s.readLedger(ctx)
	if err != nil {
		return err
	}
	var (
		mu           sync.Mutex
		outcomes     = map[string]outcome{} // guarded by mu, by key
		originals    = map[string]int{}     // guarded by mu; responses per key that were not replays
		acknowledged = newTally(fewAccounts)
	)
	err = load.RunClients(ctx, s.Addr, clients, func(conn *load.HTTP, client int) error {
		// Clients 0 and 1 use the same source number, as do clients 2 and 3 and so on. Each order
		// is therefore sent twice.
		source := newOrderSource(seed, client/2, fewAccounts, randomAccounts)
		for range paymentsPerClient {
			o := source.next()
			p := payment{key: o.key, from: accountName(o.from), to: accountName(o.to), amount: o.amount}
			got, body, err := sendPayment(conn, p)
			if err != nil {
				return err
			}
			if got.status != http.StatusCreated && got.code != "insufficient-funds" {
				return fmt.Errorf("key %s: got %+v: %s; want status 201 or insufficient-funds", o.key, got, body)
			}
			mu.Lock()
			if !got.replayed {
				originals[o.key]++
			}
			if got.status == http.StatusCreated && !got.replayed {
				acknowledged.add(o)
			}
			// Apart from the replay flag, both responses for a key must be the same.
			got.replayed = false
			other, ok := outcomes[o.key]
			outcomes[o.key] = got
			mu.Unlock()
			if ok && other != got {
				return fmt.Errorf("key %s: got both %+v and %+v, want the same outcome", o.key, got, other)
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	for key, n := range originals {
		if n != 1 {
			return fmt.Errorf("key %s: %d responses are not replays, want 1", key, n)
		}
	}
	const wantPayments = clients / 2 * paymentsPerClient
	postedCount := int(acknowledged.acked.Load())
	if len(outcomes) != wantPayments || postedCount == len(outcomes) || postedCount == 0 {
		return fmt.Errorf("%d payments, %d of them posted; want %d, some rejected",
			len(outcomes), postedCount, wantPayments)
	}
	after, err := s.readLedger(ctx)
	if err != nil {
		return err
	}
	return acknowledged.check(before, after)
}

func TestConcurrentPaymentsDetectBugs(t *testing.T) {
	// Each bug of memoryEngine maps to a part of the expected error. The empty key means no bug.
	for bug, want := range map[string]string{
		"":             "",
		"forgets keys": "and {status:",            // two different outcomes for one key
		"overdraws":    "want 480, some rejected", // none of the 480 payments is rejected
		"loses":        "its acknowledged transfers add up to",
		"mints":        "its acknowledged transfers add up to",
	} {
		t.Run(bug, func(t *testing.T) {
			m := newMemoryEngine(fewAccounts, smallOpeningBalance)
			m.bug = bug
			err := checkConcurrentPayments(t.Context(), memoryServer(t, m), 1)
			if !errorMatches(err, want) {
				t.Errorf("checkConcurrentPayments: error %v, want %q", err, want)
			}
		})
	}
}

// errorMatches reports whether err's text contains want. If want is empty, err must be nil.
func errorMatches(err error, want string) bool {
	if want == "" {
		return err == nil
	}
	return err != nil && strings.Contains(err.Error(), want)
}

func TestTallyRejectsWrongLedgers(t *testing.T) {
	before := ledgerState{Balances: map[string]int64{"bank": -200, "a1": 100, "a2": 100}, Transfers: 2}
	tallied := newTally(2)
	tallied.add(order{key: "k", from: 1, to: 2, amount: 30})
	// Each key is a part of the expected error, or empty for the correct ledger. Each value is the
	// ledger after the transfer, with its balances and its number of transfers.
	for want, after := range map[string]ledgerState{
		"":                 {map[string]int64{"bank": -200, "a1": 70, "a2": 130}, 3},
		"the ledger has 2": {map[string]int64{"bank": -200, "a1": 70, "a2": 130}, 4},
		"its acknowledged transfers add up to 70": {map[string]int64{"bank": -200, "a1": 60, "a2": 140}, 3},
		"add up to -200":            {map[string]int64{"bank": -199, "a1": 70, "a2": 130}, 3},
		"the ledger has 4 accounts": {map[string]int64{"bank": -200, "a1": 70, "a2": 130, "a3": 0}, 3},
	} {
		err := tallied.check(before, after)
		if !errorMatches(err, want) {
			t.Errorf("check(%v): error %v, want %q", after, err, want)
		}
	}
	unbalanced := ledgerState{Balances: map[string]int64{"bank": -199, "a1": 100, "a2": 100}, Transfers: 2}
	if err := newTally(2).check(unbalanced, unbalanced); !errorMatches(err, "the sum of all balances is 1") {
		t.Errorf("check of an unbalanced ledger: error %v, want one about the sum of all balances", err)
	}
	overdrawn := ledgerState{Balances: map[string]int64{"bank": -199, "a1": 200, "a2": -1}, Transfers: 2}
	if err := newTally(2).check(overdrawn, overdrawn); !errorMatches(err, "the balance of a2 is -1") {
		t.Errorf("check of an overdrawn account: error %v, want one about the balance of a2", err)
	}
}

func TestOrderSourceDistribution(t *testing.T) {
	keys := map[string]bool{}
	pairs := map[[2]int]int{}
	hotFrom, hotTo := 0, 0
	for client := range 2 {
		// Both sources use 5 accounts. They have different seeds, so that their keys differ.
		hot := newOrderSource(7, client, 5, true)
		uniform := newOrderSource(8, client, 5, randomAccounts)
		for range 1000 {
			for _, o := range []order{hot.next(), uniform.next()} {
				validAccounts := o.from != o.to && min(o.from, o.to) >= 1 && max(o.from, o.to) <= 5
				validAmount := o.amount >= 1 && o.amount <= maxAmount
				if !validAccounts || !validAmount || keys[o.key] {
					t.Fatalf("next() = %+v, want two different accounts from 1 to 5, a valid amount and a new key", o)
				}
				keys[o.key] = true
				pairs[[2]int{o.from, o.to}]++
			}
		}
	}
	hot := newOrderSource(9, 0, 5, true)
	for range 1000 {
		o := hot.next()
		switch hotAccount {
		case o.from:
			hotFrom++
		case o.to:
			hotTo++
		}
	}
	if hotFrom < 400 || hotTo < 400 || hotFrom+hotTo != 1000 {
		t.Errorf("the hot account paid %d times and was paid %d times, "+
			"want 1000 in total and at least 400 each", hotFrom, hotTo)
	}
	// There are 5 × 4 ordered pairs of different accounts.
	if len(pairs) != 20 {
		t.Errorf("%d pairs of accounts were drawn, want all 20", len(pairs))
	}
}

// must returns value, and panics if err is not nil. Use it for setup that is not expected to fail.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
